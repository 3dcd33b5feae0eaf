package verdicts

import (
	"cmp"
	"maps"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/evidence"
	"felix/internal/judge/verdict"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// CaseNames maps the keys of cases to the plain names of their loads.
type CaseNames map[string]string

// NamesOf returns the names of all cases that the verdicts mention.
func NamesOf(verdicts ...*verdict.Verdict) CaseNames {
	var keys []string
	for _, v := range verdicts {
		keys = slices.Concat(keys,
			phrase.Each(v.Figures(), func(m verdict.MetricResult) string { return m.Case }),
			phrase.Each(v.Scouts, func(s verdict.Scout) string { return s.Case }),
			phrase.Each(v.Dropped, func(d verdict.CaseDrops) string { return d.Case }),
			phrase.Each(v.Anomalies, func(s evidence.Shares) string { return s.Case }),
			phrase.Each(v.Faults, func(f verdict.Fault) string { return f.Case }))
	}
	return bycase.PlainNames(slices.DeleteFunc(keys, func(key string) bool { return key == "" }))
}

// Of returns the plain name of a case.
func (n CaseNames) Of(full string) string { return cmp.Or(n[full], full) }

// Wording words reasons with these names, and with those of the sides if they have any.
func (n CaseNames) Wording(sides contrast.Sides) verdict.Wording {
	return verdict.Wording{Cases: n, Sides: sides}
}

// Facts returns what each name stands for.
func (n CaseNames) Facts() (facts doc.Facts) {
	for _, key := range slices.Sorted(maps.Keys(n)) {
		if n[key] != key {
			facts = append(facts, doc.Fact{Label: "load", Text: n[key] + ": " + key})
		}
	}
	return facts
}
