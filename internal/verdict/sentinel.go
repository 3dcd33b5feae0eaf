package verdict

import (
	"fmt"
	"math"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// Sentinel is the speed of the machine beside both trials of a pair: that of base, the old version, and that of head. A fixed
// probe measures it. No commit changes the probe, so a difference comes from the machine.
type Sentinel struct {
	Name string  `json:"name"` // "cpu" or "loopback"
	Base float64 `json:"base"` // a rate, so higher is faster; 0 or NaN if there is no reading
	Head float64 `json:"head"`
}

// SentinelKind is the kind of a record that holds the speed of the machine instead of a trial's results. It has the arm,
// pair and case of the trial that it stands beside.
const SentinelKind = "sentinel"

// sentinelRates returns the readings of such a record by probe. They are stored where other records have a trial's rates.
func sentinelRates(r *runrecord.Record) map[string]float64 {
	rates := map[string]float64{}
	if r.Error != nil {
		return rates
	}
	if cpu := runrecord.DeliveredMsgsPerSec.Value(r); positive(cpu) { // not messages, but rounds of the CPU probe
		rates["cpu"] = cpu
	}
	if loopback := runrecord.DeliveredBytesPerSec.Value(r); positive(loopback) {
		rates["loopback"] = loopback
	}
	return rates
}

// SentinelResult tells whether the machine was faster or slower beside head than beside base. If it was, base and head
// cannot be compared.
type SentinelResult struct {
	Name    string `json:"name"`
	N       int    `json:"n"`     // pairs over all cells
	Ratio   Number `json:"ratio"` // head/base of the probe's rate, estimated as for metrics
	Low     Number `json:"low"`
	High    Number `json:"high"`
	SD      Number `json:"sd"`
	PSlower Number `json:"p_slower"` // p-value of "slower beside head by more than the fail margin"
	PFaster Number `json:"p_faster"` // p-value of "faster beside head by more than the fail margin"
	Moved   bool   `json:"moved"`    // whether the machine was certainly slower or faster
}

func (r *SentinelResult) String() string {
	return fmt.Sprintf("the machine did not run base and head at the same speed: %s head/base %.3f%s n=%d", r.Name, r.Ratio,
		bracket(r.Low, r.High), r.N)
}

// sentinelReadings collects the readings over the valid pairs of all cells (benchmark cases), because all ran on one
// machine. missing is the number of pairs without any complete reading.
//
// It leaves out pairs whose trials ran at the same time. They share one reading, and its ratio of 1 would hide a change that
// the other pairs show.
func sentinelReadings(cells []examinedCell) (byProbe map[string]*pairedValues, missing, pairs int) {
	byProbe = map[string]*pairedValues{}
	for i := range cells {
		for _, p := range cells[i].validPairs {
			if p.Base.Together != nil && p.Head.Together != nil {
				continue
			}
			pairs++
			complete := false
			for _, v := range p.Sentinels {
				if !positive(v.Base) || !positive(v.Head) {
					continue
				}
				complete = true
				if byProbe[v.Name] == nil {
					byProbe[v.Name] = &pairedValues{sign: -1} // -1: a higher rate is better
				}
				byProbe[v.Name].add(v.Base, v.Head)
			}
			if !complete {
				missing++
			}
		}
	}
	return byProbe, missing, pairs
}

// testSentinel tests both directions, because a machine that became faster beside head also distorts the comparison.
func (s *Spec) testSentinel(probe string, readings *pairedValues) SentinelResult {
	changes := readings.changes // logarithms; positive if the machine was slower beside head
	margin := math.Log1p(s.FailMargin)
	r := SentinelResult{
		Name: probe, N: len(changes), SD: Number(stat.StandardDeviation(changes)),
		PSlower: Number(stat.SignedRank(changes, margin).Greater),
		PFaster: Number(stat.SignedRank(changes, -margin).Less),
	}
	r.Ratio, r.Low, r.High, _ = readings.ratio()
	r.Moved = min(float64(r.PSlower), float64(r.PFaster)) <= s.level() // up to this level, a p-value is certain enough
	return r
}
