package series

import (
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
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
	var figures []compare.Figure
	for i, f := range comparedFigures(c, probe) {
		sample, m := f.read(pairs)
		figures, s.Metrics = append(figures, compare.Figure{Sample: sample, Role: compare.RoleAt(i)}), append(s.Metrics, m)
	}
	for i, cell := range compare.Build(compare.OneCase(len(figures)), figures).Cells {
		m := &s.Metrics[i]
		m.N, m.Ratio, m.Case, m.Probe = cell.Pairs, optional.Number(cell.Ratio), optional.Number(cell.Head), optional.Number(cell.Base)
		if cell.Enough {
			m.Low, m.High, m.Coverage = new(cell.Low), new(cell.High), new(cell.Coverage)
		}
	}
	return s
}

// read returns the sample of the valid pairs that measured the figure, and what is stored beside its cell.
func (f figure) read(pairs []*pairing.Pair) (compare.Sample, runrecord.PairedMetric) {
	usable := slices.DeleteFunc(slices.Clone(pairs), func(p *pairing.Pair) bool {
		return f.Metric.Obscured(p.Base) != nil || f.Metric.Obscured(p.Head) != nil
	})
	obscured := bycase.TooManyObscured(len(pairs)-len(usable), len(pairs))
	if obscured {
		usable = pairs
	}
	values := pairing.Read(usable, f.oneWay)
	probeValues, caseValues := values.Sides(stat.Median)
	return values.Sample(compare.Pairs), runrecord.PairedMetric{
		Name:        f.Label,
		Unit:        f.Unit,
		Obscured:    obscured && values.N() > 0,
		CaseSpread:  optional.Number(stat.Spread(caseValues)),
		ProbeSpread: optional.Number(stat.Spread(probeValues)),
	}
}

// oneWay returns the figure of a trial. That of a round trip is halved, because the case measures one way only.
func (f figure) oneWay(r *runrecord.Record) float64 {
	if f.roundTrip && r.Case.Probe.Echo() {
		return f.Value(r) / 2
	}
	return f.Value(r)
}
