package gate

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/display"
	"felix/internal/runrecord"
	"felix/internal/verdict"
)

// CaseNames maps the full names of cases to short ones, which only tell the cases apart.
type CaseNames map[string]string

// NamesOf returns the names of all cases that the verdicts mention.
func NamesOf(verdicts ...*verdict.Verdict) CaseNames {
	var full []string
	for _, v := range verdicts {
		for _, m := range slices.Concat(v.Metrics, v.Shown) {
			full = append(full, m.Cell)
		}
		for i := range v.Dropped {
			full = append(full, v.Dropped[i].Cell)
		}
		for i := range v.Anomalies {
			full = append(full, v.Anomalies[i].Case)
		}
		for i := range v.Faults {
			full = append(full, v.Faults[i].Cell)
		}
	}
	return cells.ShortestNames(full)
}

// Of returns the short name of a case.
func (n CaseNames) Of(full string) string { return cmp.Or(n[full], full) }

// Shorten returns the sentences with short names of cases, and with the labels of the metrics that follow them. A
// single case needs no name.
func (n CaseNames) Shorten(sentences []string) []string {
	longestFirst := func(a, b string) int { return cmp.Compare(len(b), len(a)) }
	var replacements []string
	for _, full := range slices.SortedFunc(maps.Keys(n), longestFirst) {
		short := n[full] + ": "
		if len(n) == 1 {
			short = ""
		}
		for _, m := range runrecord.Metrics() {
			replacements = append(replacements, verdict.CellMetric(full, m), short+m.Label())
		}
		replacements = append(replacements, full+": ", short)
	}
	replacer := strings.NewReplacer(replacements...)
	shortened := make([]string, len(sentences))
	for i, s := range sentences {
		shortened[i] = replacer.Replace(s)
	}
	return shortened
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
