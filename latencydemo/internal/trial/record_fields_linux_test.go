package trial_test

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/racetest"
)

// TestEveryFieldOfTheRecordIsHeld checks the records of real runs by claims: sums, orders, and equalities with what
// other sources say about the same run. The claims are in the files record_*_linux_test.go. Then the test checks the
// claims. It changes one field of the records after the other to a wrong value, and a claim must fail each time. So a
// new field of the record fails this test until a run gives it a value and a claim checks that value.
//
// A false claim fails the test, unless a busy machine has disturbed that very run. The exact claims fail it even then.
// Chance decides which fields a real run fills, so it is enough that one of several rounds shows a field to be checked.
func TestEveryFieldOfTheRecordIsHeld(t *testing.T) {
	racetest.Slow(t)
	if apart(t) {
		return
	}
	identity := identityOfBuild(t)
	if identity.Race {
		racetest.Elsewhere(t, "268 MB take minutes under the race detector, and the other tests of this package run the same code")
	}
	const rounds = 4
	lasting := unchecked(t, identity)
	for round := 1; round < rounds && len(lasting) > 0; round++ {
		t.Logf("after round %d:\n%s", round, strings.Join(slices.Sorted(maps.Values(lasting)), "\n"))
		again := unchecked(t, identity)
		maps.DeleteFunc(lasting, func(key, _ string) bool { return again[key] == "" })
	}
	for _, text := range slices.Sorted(maps.Values(lasting)) {
		t.Error(text)
	}
}

// held makes a run, and fails the test unless every claim about its record is true. Unlike calm.Check it never skips, because a
// claim that is always false must fail on a busy machine too.
func held(t *testing.T, run recordedRun, identity runrecord.Build) *witness {
	const tries = 4
	for n := 1; ; n++ {
		w, exact, all := observe(t, run), &claims{}, &claims{}
		w.build = identity
		w.holdExactly(exact)
		if w.hold(all); len(all.broken) == 0 {
			return w
		}
		if !reflect.DeepEqual(identityOfBuild(t), identity) {
			t.Skip("somebody is working in this tree: it changed during the runs")
		}
		broken, excuse := strings.Join(all.broken, "\n"), calm.Disturbance(w.r)
		if len(exact.broken) > 0 || excuse == "" || n == tries {
			t.Fatalf("%s, try %d:\n%s", w.name, n, broken)
		}
		t.Logf("%s: try %d does not count, because %s:\n%s", w.name, n, excuse, broken)
	}
}

// unchecked makes the runs once, and returns the fields that they or the claims leave out, by a key that is the same in every round.
func unchecked(t *testing.T, identity runrecord.Build) map[string]string {
	var runs []*witness
	for _, run := range recordedRuns(t) {
		runs = append(runs, held(t, run, identity))
	}
	found := map[string]string{}
	filled := map[string]bool{}
	noticed := map[string]bool{} // by field and kind of change
	for _, w := range runs {
		fields := fieldsOf(reflect.ValueOf(w.r).Elem())
		for _, f := range fields {
			filled[f.path] = filled[f.path] || slices.ContainsFunc(f.values, saysSomething)
			for what, edits := range f.spoils(fields) {
				key := f.path + ": " + what
				if !noticed[key] && len(edits) > 0 {
					noticed[key] = w.notices(edits)
				}
			}
		}
	}
	for path, ok := range filled {
		if !ok && !isUnclaimed(path) {
			found[path] = path + ": no run gives it a value: add one that does, or tell in unclaimed which test does"
		}
	}
	for key, ok := range noticed {
		if path, _, _ := strings.Cut(key, ": "); !ok && !isUnclaimed(path) && unclaimed[key] == "" {
			found[key] = key + ": no claim fails: claim something of the field"
		}
	}
	for key := range unclaimed {
		path, _, _ := strings.Cut(key, ": ")
		if _, isField := filled[path]; !isField {
			found["unclaimed "+key] = fmt.Sprintf("unclaimed has %q, which no record has", key)
		}
	}
	return found
}

// isUnclaimed reports whether unclaimed names the field, or a list that contains it. Such a list can be empty in one run and
// have elements in the next: a process has gaps only if the machine happens to pause. Likewise, only
// a machine with a CPU limit reports throttling.
func isUnclaimed(path string) bool {
	for key := range unclaimed {
		if path == key || strings.HasPrefix(path, key+"[].") || slices.Contains(unclaimedWhole, key) && strings.HasPrefix(path, key+".") {
			return true
		}
	}
	return false
}

var unclaimedWhole = []string{"host.throttling", "anomalies", "own_delays", "episode_totals", "phases", "activity", "bottleneck", "processes[].threads"}

// field is one field of the record. Its values are those in every element of the lists that contain it.
type field struct {
	path   string
	values []reflect.Value
}

// undivided lists structs that are compared as a whole.
var undivided = []reflect.Type{reflect.TypeFor[workload.Case](), reflect.TypeFor[time.Time](), reflect.TypeFor[finding.Code]()}

// fieldsOf returns the fields of a struct, and of everything inside it. An empty list has no fields.
func fieldsOf(record reflect.Value) []*field {
	var all []*field
	byPath := map[string]*field{}
	var walk func(v reflect.Value, path string)
	walkStruct := func(v reflect.Value, path string) {
		for i := range v.NumField() {
			f := v.Type().Field(i)
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name == "-" { // not in the record: it only decides how another field is written
				continue
			}
			walk(v.Field(i), strings.TrimPrefix(path+"."+cmp.Or(name, f.Name), "."))
		}
	}
	walk = func(v reflect.Value, path string) {
		if v.Kind() == reflect.Struct && !slices.Contains(undivided, v.Type()) {
			walkStruct(v, path)
			return
		}
		if byPath[path] == nil {
			byPath[path] = &field{path: path}
			all = append(all, byPath[path])
		}
		byPath[path].values = append(byPath[path].values, v)
		switch {
		case v.Kind() == reflect.Pointer && !v.IsNil() && v.Elem().Kind() == reflect.Struct:
			walkStruct(v.Elem(), path)
		case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Struct:
			for i := range v.Len() {
				walkStruct(v.Index(i), path+"[]")
			}
		}
	}
	walkStruct(record, "")
	return all
}

// saysSomething reports whether a value is more than null, 0, "" or an empty list. The value false counts as more.
func saysSomething(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Bool:
		return true
	case reflect.Pointer:
		return !v.IsNil() && (v.Elem().Kind() == reflect.Struct || saysSomething(v.Elem()))
	case reflect.Slice, reflect.Map:
		return v.Len() > 0
	}
	return !v.IsZero()
}

type edit struct{ v, to reflect.Value }

// spoils returns the ways to make a field wrong, by name. They remove its value, set it to 0, invert it, or replace
// it by that of another field of the same struct.
func (f *field) spoils(all []*field) map[string][]edit {
	out := map[string][]edit{}
	add := func(what string, v, to reflect.Value) {
		if (saysSomething(v) || saysSomething(to) || v.Kind() == reflect.Pointer) && !reflect.DeepEqual(v.Interface(), to.Interface()) {
			out[what] = append(out[what], edit{v, to})
		}
	}
	t := f.values[0].Type()
	for _, v := range f.values {
		switch {
		case t.Kind() == reflect.Bool:
			add("the opposite", v, reflect.ValueOf(!v.Bool()).Convert(t))
		case t.Kind() == reflect.Pointer && t.Elem().Kind() != reflect.Struct:
			add("null", v, reflect.Zero(t))
			add("0", v, reflect.New(t.Elem()))
		default:
			add("empty", v, reflect.Zero(t))
		}
	}
	for _, o := range all {
		sameStruct := o.path[:strings.LastIndexByte("."+o.path, '.')] == f.path[:strings.LastIndexByte("."+f.path, '.')]
		if o.path <= f.path || !sameStruct || o.values[0].Type() != t || t.Kind() == reflect.Bool || len(o.values) != len(f.values) {
			continue
		}
		for i, v := range f.values {
			add("swapped with "+o.path, v, o.values[i])
			add("swapped with "+o.path, o.values[i], v)
		}
	}
	return out
}

// notices reports whether a claim fails after the edits. It undoes the edits.
func (w *witness) notices(edits []edit) bool {
	// Copy all values first: if two fields are swapped, each is the source of the other.
	to, was := make([]reflect.Value, len(edits)), make([]reflect.Value, len(edits))
	for i, e := range edits {
		to[i], was[i] = copyOf(e.to), copyOf(e.v)
	}
	for i, e := range edits {
		e.v.Set(to[i])
	}
	defer func() {
		for i, e := range edits {
			e.v.Set(was[i])
		}
	}()
	c := &claims{quiet: true}
	w.hold(c)
	return len(c.broken) > 0
}

func copyOf(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}
