package verdicts

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// findings says what is better and what is worse, whatever the margins make of it. Rate, latency, cost and memory each get a line
// for each direction. It leaves out the failures that the reasons have told.
func (b brief) findings(words verdict.Wording) (remarks []display.Remark) {
	figures := slices.DeleteFunc(b.Figures(), func(m verdict.MetricResult) bool {
		return !m.HasInterval() || m.IsSoak() || !m.IsJudged() && b.Twin(&m) != nil
	})
	anyFound := false
	for _, direction := range []contrast.Finding{contrast.Better, contrast.Worse, contrast.Unclear} {
		for _, kind := range []runrecord.MetricKind{runrecord.RateMetric, runrecord.LatencyMetric, runrecord.CostMetric, runrecord.MemoryMetric} {
			var found []*verdict.MetricResult
			for i := range figures {
				m := &figures[i]
				if m.Metric.Info().Kind != kind || m.Finding() != direction {
					continue
				}
				told := m.Outcome == verdict.Fail && !b.SystemsDiffer
				if anyFound = anyFound || direction != contrast.Unclear; !told && (direction != contrast.Unclear || b.isWorthMorePairs(m)) {
					found = append(found, m)
				}
			}
			if len(found) > 0 {
				remarks = append(remarks, display.Remark{Label: string(direction), Text: findingText(found, words)})
			}
		}
	}
	if !anyFound && len(remarks) == 0 && len(figures) > 0 && b.Outcome != verdict.Fail {
		return []display.Remark{{Label: "found", Text: "no figure is significantly better or worse"}}
	}
	return remarks
}

// isWorthMorePairs reports whether an unclear figure has changed much, and only the correction for the other figures keeps it from
// being a finding. A tail latency that is not judged does so too often by chance.
func (b brief) isWorthMorePairs(m *verdict.MetricResult) bool {
	const much = 0.1
	unjudgedLatency := !m.IsJudged() && m.Metric.Info().Kind == runrecord.LatencyMetric
	hasReason := slices.ContainsFunc(b.reasons, func(r verdict.Reason) bool { return r.Case == m.Case && r.Metric == m.Metric })
	return (m.Low == 1 || m.High == 1) && m.Size() > math.Log1p(much) && !unjudgedLatency && !hasReason && b.Outcome != verdict.Fail
}

// findingText words the largest of the changes, and names the others. A judged figure goes before one that is only shown.
func findingText(found []*verdict.MetricResult, words verdict.Wording) string {
	rank := map[bool]int{true: 0, false: 1}
	slices.SortStableFunc(found, func(a, b *verdict.MetricResult) int {
		return cmp.Or(rank[a.IsJudged()]-rank[b.IsJudged()], cmp.Compare(b.Size(), a.Size()))
	})
	first := found[0]
	subject := first.Metric.Label() + phrase.Either(words.Sides.Named(), " of "+words.Sides.Head, "")
	text := words.Of(verdict.Reason{Case: first.Case}.Saying("%s is %s, n=%d", subject, first.Change, first.Pairs))
	if first.Finding() == contrast.Worse && !first.ExceedsMargin() {
		text += ", " + phrase.Either(first.IsJudged(), "not shown to exceed its margin", "not judged")
	}
	if others := found[1:]; len(others) > 0 {
		labels := phrase.Distinct(phrase.Each(others, func(m *verdict.MetricResult) string { return m.Metric.Label() }))
		text += fmt.Sprintf("; -v has %d more (%s)", len(others), phrase.List(labels))
	}
	return text
}
