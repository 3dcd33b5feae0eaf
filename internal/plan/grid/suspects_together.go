package grid

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"felix/internal/plan/workload"
)

// Together returns the case of the investigation with the changes of several suspects, and those that it has taken. It passes over
// a suspect that contradicts an earlier one.
//
// It works on the resolved cells, because a stored grid has nothing else.
func (g *Grid) Together(suspects []Suspect) (together workload.PlannedCase, taken []Suspect) {
	base := &g.Cells[0]
	together = *base
	var names []string
	for _, s := range suspects {
		cell, next := &g.Cells[s.Cell], together
		next.Varied = slices.Concat(together.Varied, cell.Varied)
		if !mergeFields(&next.Case, base.Case, cell.Case) || !mergeFields(&next.Sizes, base.Sizes, cell.Sizes) {
			continue
		}
		var err error
		if next.Case, err = next.Case.Resolve(); err != nil {
			continue
		}
		together, taken, names = next, append(taken, s), append(names, cell.Name)
	}
	together.Name = strings.Join(names, " ")
	return together, taken
}

// mergeFields gives into the fields in which changed differs from base. It fails if into has a third value in one of them.
func mergeFields[T workload.Case | workload.Sizes](into *T, base, changed T) (ok bool) {
	equal := func(a, b reflect.Value) bool { return reflect.DeepEqual(a.Addr().Interface(), b.Addr().Interface()) }
	for i := range reflect.TypeFor[T]().NumField() {
		field, was, is := reflect.ValueOf(into).Elem().Field(i), reflect.ValueOf(&base).Elem().Field(i), reflect.ValueOf(&changed).Elem().Field(i)
		settings, areSettings := reflect.TypeAssert[*map[string]string](field.Addr())
		switch {
		case equal(was, is):
		case areSettings:
			before, _ := reflect.TypeAssert[map[string]string](was)
			after, _ := reflect.TypeAssert[map[string]string](is)
			if *settings, ok = mergeSettings(*settings, before, after); !ok {
				return false
			}
		case equal(field, was) || equal(field, is):
			field.Set(is)
		default:
			return false
		}
	}
	return true
}

// mergeSettings is mergeFields for the keys of a section. It leaves its arguments as they are.
func mergeSettings(into, base, changed map[string]string) (merged map[string]string, ok bool) {
	merged = map[string]string{}
	maps.Copy(merged, into)
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(base)), maps.Keys(changed)) {
		switch level := changed[key]; {
		case level == base[key]:
		case into[key] != base[key] && into[key] != level:
			return nil, false
		case level == "":
			delete(merged, key)
		default:
			merged[key] = level
		}
	}
	return merged, true
}
