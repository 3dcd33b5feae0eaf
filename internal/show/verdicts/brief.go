package verdicts

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// brief is what a verdict shows without -v, and above the collapsed tables of its Markdown.
type brief struct {
	gate.TwoArms
	whole            bool // every metric is shown
	reasons, further []verdict.Reason
}

// briefOf keeps the first few reasons on single metrics, and all others. Whoever compares two systems wants all figures, and so
// does whoever asks for the size of the changes, or measures one case that has not failed.
func briefOf(t gate.TwoArms) brief {
	const mostOnMetrics = 3
	b := brief{TwoArms: t, whole: t.SystemsDiffer || t.Within != nil || len(NamesOf(t.Verdict)) == 1 && t.Outcome != verdict.Fail}
	onMetrics := 0
	for _, r := range t.Reasons {
		switch onMetric := r.Metric != "" && (r.Code == verdict.CodeWorse || r.Code == verdict.CodeOpen); {
		case r.Code == verdict.CodeWithinLimit, r.Code == verdict.CodeWorse && t.SystemsDiffer: // a remark or the chart says it
		case !onMetric:
			b.reasons = append(b.reasons, r)
		case onMetrics < mostOnMetrics:
			b.reasons, onMetrics = append(b.reasons, r), onMetrics+1
		default:
			b.further = append(b.further, r)
		}
	}
	return b
}

// sentences returns the reasons in words, and counts the further ones.
func (b brief) sentences(words verdict.Wording) []string {
	sentences := words.All(b.reasons)
	if len(b.further) > 0 {
		state := phrase.Either(b.further[0].Code == verdict.CodeWorse, "failed", "undecided")
		sentences = append(sentences, fmt.Sprintf("and %d more %s", len(b.further), state))
	}
	return sentences
}

func (b brief) furtherRemarks(words verdict.Wording) (remarks []display.Remark) {
	for _, text := range words.All(b.further) {
		remarks = append(remarks, display.Remark{Label: "also", Text: text, Detail: true})
	}
	return remarks
}

// shows reports whether m is the main figure, has changed significantly, or has passed only by a waiver or between its margins.
func (b brief) shows(m *verdict.MetricResult) bool {
	tolerated := m.Outcome == verdict.Pass && (m.Waived || !m.Scouted && m.Harm() > math.Log1p(m.FailMargin))
	return b.whole || m.Metric == b.Main || m.ExceedsMargin() || tolerated && b.Outcome != verdict.Fail
}

// metrics returns those that it shows.
func (b brief) metrics() []verdict.MetricResult {
	return slices.DeleteFunc(slices.Clone(b.Metrics), func(m verdict.MetricResult) bool { return !b.shows(&m) })
}

// detailsUnless leaves the remarks to -v unless they matter.
func detailsUnless(matter bool, remarks []display.Remark) []display.Remark {
	for i := range remarks {
		remarks[i].Detail = remarks[i].Detail || !matter
	}
	return remarks
}
