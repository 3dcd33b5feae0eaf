package verdicts

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"felix/internal/judge/contrast"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// figure is one metric of one load, between two arms.
type figure struct {
	*verdict.MetricResult
	part    part
	main    bool // the load is about this metric
	urgency urgency
}

// urgency orders the figures by how much a reader needs them.
type urgency int

const (
	failed    urgency = iota
	asked             // the user wants the size of its change
	changed           // judged, and significantly better or worse
	open              // it keeps the gate from a pass
	tolerated         // it has passed only by a waiver, or between its margins
	aside             // significantly better or worse, but not judged
	ordinary          // it gives the reader a picture of the loads
	minor             // left to the details
)

// figures returns all of them, the most urgent first.
func (s *summary) figures() (all []figure) {
	for _, p := range s.parts {
		results, hasMain := p.Figures(), map[string]bool{}
		var amounts []verdict.MetricResult
		if s.within != nil {
			amounts = s.within.Cases
		}
		for i := range results {
			m := &results[i]
			if !m.IsJudged() && p.Twin(m) != nil {
				continue
			}
			f := figure{MetricResult: m, part: p, main: m.IsJudged() && !m.Scouted && !hasMain[m.Case]}
			hasMain[m.Case] = hasMain[m.Case] || f.main
			if f.urgency = s.urgencyOf(f); verdict.Find(amounts, m.Case, m.Metric) != nil {
				f.urgency = min(f.urgency, asked)
			}
			all = append(all, f)
		}
	}
	slices.SortStableFunc(all, func(a, b figure) int { return cmp.Compare(a.urgency, b.urgency) })
	return all
}

func (s *summary) urgencyOf(f figure) urgency {
	differs, gateFailed := f.HasInterval() && f.Finding().Differs(), s.outcome == verdict.Fail && !s.systemsDiffer
	switch {
	case repeatsRate(f):
		return minor
	case s.systemsDiffer && f.main: // so that a full screen favours neither system
		return asked
	case !f.IsJudged() && !gateFailed && len(s.parts) == 1 && (differs || isWorthMorePairs(f)):
		return aside
	case !f.IsJudged(), f.part.secondary && !f.main:
		return minor
	case f.Outcome == verdict.Fail && !s.systemsDiffer && !f.part.secondary:
		return failed
	case differs || f.ExceedsMargin() || f.Main && costFailsIn(f):
		return changed
	case f.part.UnprovedGain != nil && f.Main && f.part.UnprovedGain.Case == f.Case:
		return open
	case gateFailed && f.main && (len(s.names) == 1 || len(s.parts) > 1):
		return ordinary
	case gateFailed:
		return minor
	case f.Outcome != verdict.Pass:
		return open
	case f.Waived || !f.Scouted && f.Harm() > math.Log1p(f.FailMargin):
		return tolerated
	case f.main || !f.Scouted && (len(s.names) == 1 || s.systemsDiffer):
		return ordinary
	}
	return minor
}

// mainOf returns the rate or the median latency of the load of f, or nil.
func mainOf(f figure) *verdict.MetricResult {
	all := f.part.Figures()
	if i := slices.IndexFunc(all, func(m verdict.MetricResult) bool { return m.Case == f.Case && m.Main && m.Pairs > 0 }); i >= 0 {
		return &all[i]
	}
	return nil
}

// repeatsRate reports whether f is a second rate of a load, and decides nothing that its main rate does not.
func repeatsRate(f figure) bool {
	if f.Main || f.Metric.Info().Kind != runrecord.RateMetric {
		return false
	}
	main := mainOf(f)
	if main == nil || main.Metric.Info().Kind != runrecord.RateMetric || !main.IsJudged() {
		return false
	}
	decides := f.IsJudged() && f.Outcome != verdict.Pass && f.Outcome != main.Outcome && main.Outcome != verdict.Fail
	return !decides && !f.Waived
}

// isCost reports whether a metric is one that a user of the server does not feel by itself.
func isCost(m runrecord.Metric) bool {
	return m.Info().Kind == runrecord.CostMetric || m.Info().Kind == runrecord.MemoryMetric
}

// costFailsIn reports whether a cost has failed in the load of f.
func costFailsIn(f figure) bool {
	return slices.ContainsFunc(f.part.Metrics, func(m verdict.MetricResult) bool {
		return m.Case == f.Case && m.Outcome == verdict.Fail && isCost(m.Metric) && !f.part.secondary
	})
}

// isWorthMorePairs reports whether an unclear figure has changed much, and only the correction for the other figures keeps it from
// being a finding. A tail latency does so too often by chance.
func isWorthMorePairs(f figure) bool {
	const much = 0.1
	return (f.Low == 1 || f.High == 1) && f.Size() > math.Log1p(much) && f.Metric.Info().Kind != runrecord.LatencyMetric
}

const mostRows = 10

// briefOf returns the figures that fit a screen. Those of one load stand together.
func briefOf(figures []figure) []figure {
	brief := slices.DeleteFunc(slices.Clone(figures), func(f figure) bool { return f.urgency == minor })
	return byLoad(brief[:min(len(brief), mostRows)])
}

// byLoad moves each figure up to the first one of its load. Failed figures stay before all others.
func byLoad(figures []figure) []figure {
	type group struct {
		arms   contrast.Sides
		load   string
		failed bool
	}
	groupOf, place := func(f figure) group { return group{f.part.arms, f.Case, f.urgency == failed} }, map[group]int{}
	for i, f := range slices.Backward(figures) {
		place[groupOf(f)] = i
	}
	return slices.SortedStableFunc(slices.Values(figures), func(a, b figure) int { return place[groupOf(a)] - place[groupOf(b)] })
}

// loadOf names the load of a row, after its arms if there are several.
func (s *summary) loadOf(f figure) string {
	if arms := f.part.arms; arms.Named() {
		return arms.Base + " -> " + arms.Head + phrase.Either(len(s.names) > 1, ": "+s.names.Of(f.Case), "")
	}
	return s.names.Of(f.Case)
}

func (s *summary) table(figures []figure) doc.Table {
	base, head := s.sides.Words()
	load := "load"
	if len(s.parts) > 1 {
		load, base, head = "arms", "first", "second"
	}
	t := doc.Table{Columns: []doc.Column{
		{Heading: load}, {Heading: "figure"}, {Heading: base + " -> " + head, Minor: true},
		{Heading: "change", Right: true}, {Heading: "interval"}, {Heading: "n", Right: true}, {Heading: "result"},
	}}
	for _, f := range figures {
		t.Rows = append(t.Rows, []string{
			s.loadOf(f), f.Metric.Label(), f.Values(), f.Percent(), intervalText(f.MetricResult), strconv.Itoa(f.Pairs), s.resultText(f),
		})
	}
	return t
}

func intervalText(m *verdict.MetricResult) string {
	switch withdrawn := m.Outcome == verdict.CannotJudge && m.Pairs >= stat.FewestPairs; {
	case m.HasInterval():
		return m.Interval()
	case withdrawn:
		return phrase.NotAvailable
	}
	return "too few pairs"
}

func (s *summary) resultText(f figure) string {
	finding := f.Finding()
	worse := phrase.Either(finding == contrast.Worse, "worse, ", "")
	switch {
	case f.Outcome == verdict.Fail:
		return phrase.Either(s.systemsDiffer || f.part.secondary, "worse", "FAIL")
	case f.IsJudged() && f.Outcome != verdict.Pass:
		return worse + "undecided"
	case finding == contrast.Better:
		return "better"
	case f.Main && f.part.UnprovedGain != nil && f.part.UnprovedGain.Case == f.Case:
		return "looks better"
	case !f.IsJudged():
		return worse + "not judged"
	case f.Waived && f.part.Accepted != "":
		return worse + "accepted"
	case f.Waived:
		return "waived up to " + worseText(f.Metric, f.FailMargin)
	case f.Scouted:
		return worse + "only sampled"
	case f.Guard:
		return worse + "not doubled"
	case finding == contrast.Worse:
		return "worse, within margin"
	case f.IsNarrow():
		return f.FindingText()
	}
	return "pass"
}

// worseText formats a share by which a metric is worse, such as a margin, as a change.
func worseText(m runrecord.Metric, worse float64) string {
	return contrast.By(verdict.RatioOf(m, worse)).Percent()
}
