package runrecord

import (
	"slices"

	"felix/internal/small/optional"
)

// Method numbers the bench's ways of measuring. Build.BenchDigest changes with every edit of the measuring code, but there is a new
// Method only when figures are known to move with it. Measuring.Distorts says which.
type Method int

const (
	// MethodGreedyLoops has busy loops that keep a CPU until the next tick, so that some messages wait for milliseconds.
	MethodGreedyLoops Method = iota
	// MethodYieldingLoops has busy loops that give way.
	MethodYieldingLoops

	// CurrentMethod is that of this code.
	CurrentMethod = MethodYieldingLoops
)

// AwakeByLoops is the value of Host.AwakeBy if busy loops ran.
const AwakeByLoops = "busy loops"

// RanLoops reports whether busy loops kept the machine's CPUs awake.
func (h *Host) RanLoops() bool { return optional.OrZero(h.AwakeBy) == AwakeByLoops }

// Measuring says how some trials of one bench were measured.
type Measuring struct {
	Method Method
	Loops  bool // busy loops ran, in any trial and on any machine
}

// MeasuringChanged tells a reader why two measurements are not Comparable.
const MeasuringChanged = "the measuring changed: the busy loops of the older bench lengthened the tail"

// MeasuringOf returns how the trials were measured.
func MeasuringOf(trials ...*Record) (how Measuring) {
	for _, r := range trials {
		how.Add(r)
	}
	return how
}

// Add takes in one more trial.
func (how *Measuring) Add(r *Record) {
	how.Method = max(how.Method, r.Method) // a trial that left no result has none
	how.Loops = how.Loops || r.Host.RanLoops() || slices.ContainsFunc(r.Machines, func(m Machine) bool { return m.RanLoops() })
}

// Distorts reports whether the bench is known to have made a good part of the metric.
func (how Measuring) Distorts(m Metric) bool {
	return how.Method == MethodGreedyLoops && how.Loops && m.followsTail()
}

// Comparable reports whether a difference in each of the metrics may be put down to what was measured.
func (how Measuring) Comparable(other Measuring, metrics ...Metric) bool {
	return how.Method == other.Method || !slices.ContainsFunc(metrics, how.Distorts) && !slices.ContainsFunc(metrics, other.Distorts)
}

// followsTail reports whether a few slow messages decide the metric.
func (m Metric) followsTail() bool {
	const median = 50
	return m.Info().Percentile > median || m == ConnectP99
}
