package absolute

import (
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Doubt says why r cannot tell how a metric of growth goes on. r must have its trend.
func Doubt(r *runrecord.Record, m runrecord.Metric) string {
	t := m.Trend(r)
	if m == runrecord.RSSGrowth && t.Ns == 0 {
		return WhyUnseen(r)
	}
	return TrendDoubt(t)
}

// TrendDoubt says why t is not decided.
func TrendDoubt(t *runrecord.Trend) string {
	switch t.Doubt {
	case runrecord.DoubtShort:
		return "the run is too short to tell whether the rise lasts"
	case runrecord.DoubtHeap:
		return "the run is too short to tell a leak from a JVM's heap that fills"
	case runrecord.DoubtNative:
		return "the JVM's heap shows no leak, but the run is too short to tell its filling from a leak outside it"
	case runrecord.DoubtStore:
		return "a leak could hide among what the server stores, until that has reached its limit"
	case runrecord.DoubtReturns:
		return "it rises at the end, but only to a level that the run has had before"
	case runrecord.DoubtMachine:
		return "the rise goes with other programs' load or the machine's speed"
	case runrecord.DoubtUnseen:
		return "it is unknown for too much of the run"
	case runrecord.DoubtFewCycles:
		return "the run has fewer than 4 cycles of its rate"
	case runrecord.DoubtRestart:
		return "a restart could hide a rise, and the stretches without one are too short"
	case runrecord.DoubtPlanned:
		return "the case changes it on purpose"
	}
	return string(t.Doubt)
}

// WhyUnseen says why r lacks the memory of the server.
func WhyUnseen(r *runrecord.Record) string {
	if r.Case.Topology == workload.TopologyInprocess {
		return "the server shares its process with the bench"
	}
	if optional.OrZero(r.Server().Reported).MaxRSSBytes != nil {
		return "the server has reported its memory too seldom"
	}
	return "the bench cannot see the server's memory, and the server does not report it"
}
