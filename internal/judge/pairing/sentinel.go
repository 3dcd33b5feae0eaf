package pairing

import (
	"slices"

	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// Sentinel guards a benchmark comparison against a machine that changes speed. It holds two readings
// of a probe, a small fixed workload. One was taken next to a trial of base and one next to the
// paired trial of head. No commit changes the probe, so any difference comes from the machine.
//
// Only sessions of older releases have these. Newer trials have their own runrecord.Speed.
type Sentinel struct {
	Name string  `json:"name"` // the probe: "cpu" or "loopback"
	Base float64 `json:"base"` // a rate, so higher is faster; 0 or NaN if there is no reading
	Head float64 `json:"head"`
}

// SentinelKind is the Kind of a record that holds probe readings instead of benchmark results. The record has the same arm,
// pair and case as the trial that it accompanies.
const SentinelKind = "sentinel"

// sentinelsOf reads two such records, either of which may be nil. They reuse the fields of the delivered rate: "messages" are
// iterations of the CPU probe, and bytes are those of the loopback probe.
func sentinelsOf(base, head *runrecord.Record) []Sentinel {
	rate := func(r *runrecord.Record, m runrecord.Metric) float64 {
		if r == nil || r.Error != nil || !stat.Positive(m.Value(r)) {
			return 0
		}
		return m.Value(r)
	}
	cpu, loopback := runrecord.DeliveredMsgsPerSec, runrecord.DeliveredBytesPerSec
	both := []Sentinel{{"cpu", rate(base, cpu), rate(head, cpu)}, {"loopback", rate(base, loopback), rate(head, loopback)}}
	return slices.DeleteFunc(both, func(s Sentinel) bool { return s.Base == 0 && s.Head == 0 })
}
