package trial_test

import (
	"fmt"
	"hash/maphash"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
	"felix/latencydemo/internal/trial/validity"
)

// A trial flows from its plan through its observations and its record to a verdict. No step changes what an earlier one has made.
func TestNoStepChangesItsInput(t *testing.T) {
	for kind, spec := range simulatedKinds(t) {
		onLogServer(t, kind.Name+"/a server that loses", func(t *testing.T) {
			server := logServer{loses: thirdOf("")}
			followSteps(t, resolve(t, server.host(t, spec)))
		})
		if workload.Has(&spec.Case, workload.PausedSubscribers) { // Felix stores nothing for them
			continue
		}
		t.Run(kind.Name+"/Felix", func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				s := meanwhile(spec, func() { m.Pause(100*time.Millisecond, false) }, 0)
				if kind == workload.RampRun { // which would otherwise go on as long as Felix follows it
					s.Sizes.Duration = time.Second
				}
				followSteps(t, resolve(t, m.Host(s)))
			})
		})
	}
}

func followSteps(t *testing.T, p *runplan.Plan) {
	t.Helper()
	made, then := map[string]any{}, map[string]uint64{}
	// step checks all that was made before, and adds what the step has made.
	step := func(name string, err error, results map[string]any) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		now := map[string]uint64{}
		for what, v := range made {
			now[what] = digest(reflect.ValueOf(v), map[uintptr]bool{})
		}
		if diff := cmp.Diff(then, now); diff != "" {
			t.Fatalf("%s has changed its input (-before +after):\n%s", name, diff)
		}
		for what, v := range results {
			made[what], then[what] = v, digest(reflect.ValueOf(v), map[uintptr]bool{})
		}
	}
	step("resolving", nil, map[string]any{"plan": p})
	o, err := trial.Observe(t.Context(), p)
	step("observing", err, map[string]any{"observations": &o})
	out, evidence, err := recorder.Record(p, o)
	step("recording", err, map[string]any{"record": out, "evidence": &evidence})
	verdict := validity.Judge(out.Record, p, o, evidence)
	step("judging", nil, map[string]any{"verdict": &verdict})
	verdict.Onto(out.Record)
	_, err = trial.Conclude(p, o)
	step("concluding", err, nil)
}

var digestSeed = maphash.MakeSeed()

// digest returns a hash of all data that v holds or points to, exported or not. It leaves out functions, channels and files. visiting
// has the pointers on the way to v.
func digest(v reflect.Value, visiting map[uintptr]bool) (sum uint64) {
	pair := func(a, b uint64) uint64 { return maphash.Comparable(digestSeed, [2]uint64{a, b}) }
	switch kind := v.Kind(); {
	case kind == reflect.Pointer && !v.IsNil() && !visiting[v.Pointer()] && v.Type() != reflect.TypeFor[*os.File]():
		visiting[v.Pointer()] = true
		defer delete(visiting, v.Pointer())
		return pair(1, digest(v.Elem(), visiting))
	case kind == reflect.Interface:
		return digest(v.Elem(), visiting)
	case kind == reflect.Struct && v.Type() != reflect.TypeFor[time.Location](): // which is loaded at its first use
		for _, field := range v.Fields() {
			sum = pair(sum, digest(field, visiting))
		}
	case kind == reflect.Slice || kind == reflect.Array:
		for i := range v.Len() {
			sum = pair(sum, digest(v.Index(i), visiting))
		}
	case kind == reflect.Map:
		for key, value := range v.Seq2() {
			sum += pair(digest(key, visiting), digest(value, visiting)) // in any order
		}
	case v.CanInt():
		return uint64(v.Int())
	case v.CanUint():
		return v.Uint()
	case kind == reflect.String || kind == reflect.Bool || v.CanFloat():
		return maphash.String(digestSeed, fmt.Sprint(v))
	}
	return sum
}
