package verdict

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
)

// SentinelResult says whether the machine ran at a different speed for head than for base. If so, the two cannot be
// compared.
type SentinelResult struct {
	Name         string `json:"name"`
	N            int    `json:"n"`     // number of pairs, over all benchmark cases
	Ratio        Number `json:"ratio"` // head/base of the probe's rate, estimated as for metrics
	Low          Number `json:"low"`   // Low and High bound the confidence interval of Ratio
	High         Number `json:"high"`
	SD           Number `json:"sd"`       // standard deviation of log(head/base)
	PSlower      Number `json:"p_slower"` // p-value of "slower for head by more than the fail margin"
	PFaster      Number `json:"p_faster"` // p-value of "faster for head by more than the fail margin"
	SpeedChanged bool   `json:"moved"`    // whether PSlower or PFaster is statistically significant
}

func (r *SentinelResult) String() string { return r.reason().String() }

func (r *SentinelResult) reason() Reason {
	return Reason{Code: CodeMachine}.Saying("the machine did not run %s and %s at the same speed: %s speed for %s is %s, n=%d",
		BaseSide, HeadSide, r.Name, HeadSide, contrast.Within(r.Ratio, r.Low, r.High), r.N)
}

// sentinelReadings pools the readings of all valid pairs by probe. It mixes the benchmark cases,
// because they all ran on one machine.
func sentinelReadings(cases []examinedCase) map[string]*pairing.Values {
	byProbe := map[string]*pairing.Values{}
	var all []*pairing.Pair
	for i := range cases {
		all = append(all, cases[i].validPairs...)
	}
	slices.SortStableFunc(all, func(a, b *pairing.Pair) int {
		return cmp.Or(a.Head.StartedAt.Compare(b.Head.StartedAt), a.Index-b.Index)
	})
	for _, p := range all {
		// Trials that ran at the same time share one reading. The resulting ratio of 1 would
		// hide a change that the other pairs show.
		if p.Base.Together == nil || p.Head.Together == nil {
			addReadings(byProbe, p.Sentinels)
		}
	}
	return byProbe
}

// addReadings adds each sentinel that has both readings to byProbe.
func addReadings(byProbe map[string]*pairing.Values, sentinels []pairing.Sentinel) {
	for _, s := range sentinels {
		if !stat.Positive(s.Base) || !stat.Positive(s.Head) {
			continue
		}
		if byProbe[s.Name] == nil {
			byProbe[s.Name] = &pairing.Values{Inverted: true} // the readings are speeds
		}
		byProbe[s.Name].Add(pairing.Value{Figure: s.Base}, pairing.Value{Figure: s.Head})
	}
}

// testSentinel tests both directions, because a machine that was faster for head also distorts the comparison.
func (s *Spec) testSentinel(probe string, readings *pairing.Values) SentinelResult {
	changes := readings.Changes() // logarithms; positive if the machine was slower for head
	margin, test := math.Log1p(s.FailMargin), stat.NewSequence(changes)
	r := SentinelResult{
		Name:    probe,
		N:       len(changes),
		SD:      Number(stat.StandardDeviation(changes)),
		PSlower: Number(test.FarAbove(margin)),
		PFaster: Number(test.FarBelow(-margin)),
	}
	r.Ratio, r.Low, r.High = numbersOf(readings.Estimate())
	r.SpeedChanged = s.significant(min(r.PSlower, r.PFaster))
	return r
}
