package verdict

import (
	"fmt"
	"math"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// Sentinel guards a benchmark comparison against a machine that changes speed. It holds two readings of a probe, a small
// fixed workload: one taken next to a trial of base, the old version, and one next to the paired trial of head, the new
// version. No commit changes the probe, so any difference comes from the machine.
type Sentinel struct {
	Name string  `json:"name"` // the probe: "cpu" or "loopback"
	Base float64 `json:"base"` // a rate, so higher is faster; 0 or NaN if there is no reading
	Head float64 `json:"head"`
}

// SentinelKind is the Kind of a record that holds probe readings instead of benchmark results. The record has the same arm,
// pair and case as the trial that it accompanies.
const SentinelKind = "sentinel"

// sentinelRates returns the readings of a sentinel record by probe name. Such a record stores them in its delivery rate
// fields.
func sentinelRates(r *runrecord.Record) map[string]float64 {
	rates := map[string]float64{}
	if r.Error != nil {
		return rates
	}
	if cpu := runrecord.DeliveredMsgsPerSec.Value(r); positive(cpu) { // iterations of the CPU probe, not messages
		rates["cpu"] = cpu
	}
	if loopback := runrecord.DeliveredBytesPerSec.Value(r); positive(loopback) {
		rates["loopback"] = loopback
	}
	return rates
}

// SentinelResult says whether the machine ran at a different speed for head than for base. If so, the two cannot be
// compared.
type SentinelResult struct {
	Name    string `json:"name"`
	N       int    `json:"n"`     // number of pairs, over all benchmark cases
	Ratio   Number `json:"ratio"` // head/base of the probe's rate, estimated as for metrics
	Low     Number `json:"low"`   // Low and High bound the confidence interval of Ratio
	High    Number `json:"high"`
	SD      Number `json:"sd"`       // standard deviation of log(head/base)
	PSlower Number `json:"p_slower"` // p-value of "slower for head by more than the fail margin"
	PFaster Number `json:"p_faster"` // p-value of "faster for head by more than the fail margin"
	Moved   bool   `json:"moved"`    // whether PSlower or PFaster is statistically significant
}

func (r *SentinelResult) String() string {
	return fmt.Sprintf("the machine did not run base and head at the same speed: %s head/base %.3f%s n=%d", r.Name, r.Ratio,
		formatInterval(r.Low, r.High), r.N)
}

// sentinelReadings pools the readings of the valid pairs of all cells (benchmark cases), because all cells ran on one
// machine. It also returns how many pairs it considered, and how many of them have no probe with both readings.
//
// It skips pairs whose trials ran at the same time. Such trials share one reading, and the resulting ratio of 1 would hide
// a change that the other pairs show.
func sentinelReadings(cells []examinedCell) (byProbe map[string]*pairedValues, missing, pairs int) {
	byProbe = map[string]*pairedValues{}
	for i := range cells {
		for _, p := range cells[i].validPairs {
			if p.Base.Together != nil && p.Head.Together != nil {
				continue
			}
			pairs++
			hasReading := false
			for _, sentinel := range p.Sentinels {
				if !positive(sentinel.Base) || !positive(sentinel.Head) {
					continue
				}
				hasReading = true
				if byProbe[sentinel.Name] == nil {
					byProbe[sentinel.Name] = &pairedValues{sign: -1} // -1: a higher rate is better
				}
				byProbe[sentinel.Name].add(sentinel.Base, sentinel.Head)
			}
			if !hasReading {
				missing++
			}
		}
	}
	return byProbe, missing, pairs
}

// testSentinel tests both directions, because a machine that was faster for head also distorts the comparison.
func (s *Spec) testSentinel(probe string, readings *pairedValues) SentinelResult {
	changes := readings.changes // logarithms; positive if the machine was slower for head
	margin := math.Log1p(s.FailMargin)
	r := SentinelResult{
		Name: probe, N: len(changes), SD: Number(stat.StandardDeviation(changes)),
		PSlower: Number(stat.SignedRank(changes, margin).Greater),
		PFaster: Number(stat.SignedRank(changes, -margin).Less),
	}
	r.Ratio, r.Low, r.High, _ = readings.ratio()
	r.Moved = min(float64(r.PSlower), float64(r.PFaster)) <= s.level()
	return r
}
