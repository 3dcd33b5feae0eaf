package series

import (
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/estimate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// figure is a metric by which --against compares the real broker with a probe, which is a minimal stand-in such as a relay.
type figure struct {
	runrecord.MetricInfo
	roundTrip bool // the probe measures round trips, so its value must be halved
}

// comparedFigures returns the figures by which to compare the workload c with probe, the most important one first.
func comparedFigures(c, probe workload.Case) (figures []figure) {
	for _, info := range runrecord.ProbeMetrics(&c, probe.Probe) {
		figures = append(figures, figure{info, info.Kind == runrecord.LatencyMetric && probe.Probe.Echo()})
	}
	return figures
}

// summarize compares the case with the probe, using the pairs in which both trials are valid.
func summarize(c, probe workload.Case, pairs []*pairing.Pair) *runrecord.Paired {
	var losses pairing.Losses
	for _, p := range pairs {
		losses.Count(pairing.IsValid(p.Base), pairing.IsValid(p.Head))
	}
	pairs = pairing.Valid(pairs)
	s := &runrecord.Paired{Pairs: len(pairs), DroppedByCase: losses.InHead, DroppedByProbe: losses.Lost - losses.InHead}
	for _, f := range comparedFigures(c, probe) {
		s.Metrics = append(s.Metrics, f.compare(pairs))
	}
	return s
}

// compare estimates the ratio of the case to the probe from the valid pairs that measured the figure. If
// there is no such pair, the result has only a name and a unit.
func (f figure) compare(pairs []*pairing.Pair) runrecord.PairedMetric {
	usable := slices.DeleteFunc(slices.Clone(pairs), func(p *pairing.Pair) bool {
		return f.Metric.Obscured(p.Base) != nil || f.Metric.Obscured(p.Head) != nil
	})
	obscured := bycase.TooManyObscured(len(pairs)-len(usable), len(pairs))
	if obscured {
		usable = pairs
	}
	values := pairing.Read(usable, f.oneWay)
	if values.N() == 0 {
		return runrecord.PairedMetric{Name: f.Label, Unit: f.Unit}
	}
	e := values.Estimate()
	probeValues, caseValues := values.Sides(stat.Median)
	return runrecord.PairedMetric{
		Name:        f.Label,
		Unit:        f.Unit,
		N:           values.N(),
		Obscured:    obscured,
		Ratio:       optional.Number(e.Ratio),
		Low:         optional.Number(e.Low),
		High:        optional.Number(e.High),
		Coverage:    optional.Number(e.Coverage),
		Case:        optional.Number(e.Head),
		Probe:       optional.Number(e.Base),
		CaseSpread:  optional.Number(stat.Spread(caseValues)),
		ProbeSpread: optional.Number(stat.Spread(probeValues)),
	}
}

// comparisonOf reads back what compare has stored.
func comparisonOf(m *runrecord.PairedMetric) estimate.Comparison {
	c := estimate.Comparison{Pairs: m.N, Coverage: optional.OrNaN(m.Coverage)}
	c.Change = contrast.Within(optional.OrNaN(m.Ratio), optional.OrNaN(m.Low), optional.OrNaN(m.High))
	c.Base, c.Head, c.Unit, c.Enough = optional.OrNaN(m.Probe), optional.OrNaN(m.Case), m.Unit, c.Coverage >= stat.Confidence
	return c
}

// oneWay returns the figure of a trial. That of a round trip is halved, because the case measures one way only.
func (f figure) oneWay(r *runrecord.Record) float64 {
	if f.roundTrip && r.Case.Probe.Echo() {
		return f.Value(r) / 2
	}
	return f.Value(r)
}
