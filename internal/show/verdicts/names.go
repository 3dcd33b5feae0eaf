package verdicts

import (
	"cmp"
	"maps"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/verdict"
	"felix/internal/show/display"
)

// CaseNames maps the full names of cases to short ones, which only tell the cases apart.
type CaseNames map[string]string

// NamesOf returns the names of all cases that the verdicts mention. A scout has the name that its grid gives it.
func NamesOf(verdicts ...*verdict.Verdict) CaseNames {
	var full []string
	scouts := map[string]string{}
	for _, v := range verdicts {
		for _, s := range v.Scouts {
			if s.Case != "" {
				scouts[s.Case] = s.Name
			}
		}
		for _, m := range slices.Concat(v.Metrics, v.Shown) {
			full = append(full, m.Case)
		}
		for i := range v.Dropped {
			full = append(full, v.Dropped[i].Case)
		}
		for i := range v.Anomalies {
			full = append(full, v.Anomalies[i].Case)
		}
		for i := range v.Faults {
			full = append(full, v.Faults[i].Case)
		}
	}
	names := bycase.ShortestNames(slices.DeleteFunc(full, func(name string) bool { return scouts[name] != "" }))
	maps.Copy(names, scouts)
	return names
}

// Of returns the short name of a case.
func (n CaseNames) Of(full string) string { return cmp.Or(n[full], full) }

// Wording words reasons with these names, and with those of the sides if they have any.
func (n CaseNames) Wording(sides contrast.Sides) verdict.Wording {
	return verdict.Wording{Cases: n, Sides: sides}
}

// Remarks returns, as details, what each short name stands for.
func (n CaseNames) Remarks() []display.Remark {
	var remarks []display.Remark
	for _, full := range slices.Sorted(maps.Keys(n)) {
		if n[full] != full {
			remarks = append(remarks, display.Remark{Label: "case", Text: n[full] + ": " + full, Detail: true})
		}
	}
	return remarks
}
