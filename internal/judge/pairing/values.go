package pairing

import (
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Value is one figure of one trial. The zero value stands for a trial that lacks it.
type Value struct {
	Figure float64
	Server string // the process that the trial may share with others, or ""
}

// ValueOf returns a figure of the trial r.
func ValueOf(r *runrecord.Record, figure float64) Value {
	return Value{Figure: figure, Server: r.ServerID}
}

// Values holds one figure of pairs of trials. Pairs that share a server process are not independent, so every result has one
// value for each such block of pairs. The zero value has no pairs.
type Values struct {
	Inverted bool // Changes gives log(base/head), so that positive is worse for a rate too
	Signed   bool // figures of 0 and less count too. Then only Sides is of use, since a ratio has no logarithm
	Losses

	base, head []float64
	blocks     stat.Blocks
}

// Read reads a figure from pairs that have both trials.
func Read(pairs []*Pair, figure func(*runrecord.Record) float64) (v Values) {
	for _, p := range pairs {
		v.Add(ValueOf(p.Base, figure(p.Base)), ValueOf(p.Head, figure(p.Head)))
	}
	return v
}

// Judged reads a metric as a gate judges it: so that a positive change is worse, and without obscured values, unless a side has
// ClientDelays. Then every pair counts as it was measured, which favours neither side.
//
// Nothing is corrected for the speed of the machine. The random order makes pairs fair, and a side's own load moves the speed check.
func Judged(pairs []*Pair, m runrecord.Metric) Values {
	if SoakFloor(m) > 0 {
		return soak(pairs, m)
	}
	figure := m.Judged
	if ClientDelaysIn(pairs, m).Found() {
		figure = m.Value
	}
	v := Values{Inverted: m.HigherIsBetter()}
	for _, p := range pairs {
		if m.MixesOrigins(p.Base, p.Head) {
			v.Count(false, false)
		} else {
			v.Add(ValueOf(p.Base, m.Beside(p.Base, p.Head, figure)), ValueOf(p.Head, m.Beside(p.Head, p.Base, figure)))
		}
	}
	return v
}

// Add adds a pair, or counts it as lost if one of its figures is of no use.
func (v *Values) Add(base, head Value) (kept bool) {
	usable := func(figure float64) bool { return optional.Finite(figure) && (figure > 0 || v.Signed) }
	if kept = v.Count(usable(base.Figure), usable(head.Figure)); kept {
		v.base, v.head = append(v.base, base.Figure), append(v.head, head.Figure)
		v.blocks.Add(base.Server, head.Server)
	}
	return kept
}

// N returns the number of blocks.
func (v Values) N() int { return v.blocks.Len() }

// Sides returns the summary, such as the median, of each block of each side.
func (v *Values) Sides(summary func([]float64) float64) (base, head []float64) {
	return v.blocks.Reduce(v.base, summary), v.blocks.Reduce(v.head, summary)
}

// Changes returns the median of log(head/base) in each block.
func (v *Values) Changes() []float64 {
	logs := make([]float64, len(v.base))
	for i := range logs {
		logs[i] = math.Log(v.head[i]) - math.Log(v.base[i]) // the quotient could overflow
	}
	if logs = v.blocks.Medians(logs); v.Inverted {
		for i := range logs {
			logs[i] = -logs[i]
		}
	}
	return logs
}

// Sample returns the pairs, which have run in the design d, with the medians of the sides.
func (v *Values) Sample(d compare.Design) compare.Sample {
	s := compare.OfPairs(d, v.Changes())
	if s.HigherIsBetter = v.Inverted; v.Inverted {
		s = s.Swapped()
	}
	base, head := v.Sides(stat.Median)
	s.Base, s.Head = stat.Median(base), stat.Median(head)
	return s
}

// LevelBesideProbe returns the level that a metric has in the table of latencydemo --against, which holds the case c against a probe.
func LevelBesideProbe(c workload.Case, probe workload.Probe, m runrecord.Metric) compare.Level {
	figures := runrecord.ProbeMetrics(&c, probe)
	role := compare.RoleAt(slices.IndexFunc(figures, func(f runrecord.MetricInfo) bool { return f.Metric == m }))
	return compare.OneCase(len(figures)).SequentialLevel(role, 0)
}

// Losses counts the pairs that give a test nothing, because a trial is not valid or lacks the figure.
type Losses struct{ Offered, Lost, InBase, InHead int }

// Count counts a pair, given which of its trials are of use.
func (l *Losses) Count(base, head bool) (kept bool) {
	l.Offered++
	if !base {
		l.InBase++
	}
	if !head {
		l.InHead++
	}
	if !base || !head {
		l.Lost++
	}
	return base && head
}
