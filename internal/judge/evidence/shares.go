package evidence

import (
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"

	"felix/internal/judge/compare"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// Allowed is not equal: a guarantee that lets a server refuse or repeat messages does not make a head that does it more often
// as good as base. Anomalies come in bursts, so the unit of the tests is the trial, not the message.
const (
	// shareMargin is the part of a share, or of its rest if that is smaller, by which head may exceed it. It is wide, because
	// what an overloaded server sheds is a small difference between two large rates.
	shareMargin = 0.2

	// A trial of head is stark if its share is over starkFactor times that of any trial of base. A single one forbids a pass if
	// the share is at least starkShare.
	starkFactor = 10
	starkShare  = 0.01
)

// Case holds the trials of both sides in one case.
type Case struct {
	Name       string
	Base, Head Trials
}

// Shares compares one kind of anomaly in the valid trials of one case.
type Shares struct {
	Case   string                `json:"cell"`
	Kind   runrecord.AnomalyKind `json:"kind"`
	Base   Side                  `json:"base"`
	Head   Side                  `json:"head"`
	Weight Weight                `json:"weight"`
	// Divide is the share that best tells the trials of head from those of base. It is set unless Weight is Clear.
	Divide float64 `json:"divide,omitempty"`
}

// Side is one side of Shares.
type Side struct {
	Trials int   `json:"trials"` // that have looked for the anomaly; those that share a server process count as one
	Count  int64 `json:"count"`
	Of     int64 `json:"of"`
}

// Tally returns the sum of all trials.
func (s Side) Tally() runrecord.Tally {
	return runrecord.Tally{Count: s.Count, Of: s.Of, Known: s.Trials > 0}
}

// Text states both shares, given the names of the sides.
func (s *Shares) Text(head, base string) string {
	return fmt.Sprintf("%s: %s in %s, %s in %s, n=%d and %d trials",
		s.Kind, s.Head.Tally(), head, s.Base.Tally(), base, s.Head.Trials, s.Base.Trials)
}

// CompareShares returns the shares of each anomaly that either side of a case has. Head is guilty if its share is higher at
// the significance level, which holds for all of them together.
func CompareShares(cases []Case, level float64) []Shares {
	var all []Shares
	var ofBase, ofHead [][]float64
	for _, c := range cases {
		for _, kind := range runrecord.AnomalyKinds {
			inBase, inHead := c.Base.Anomaly(kind), c.Head.Anomaly(kind)
			if inBase.Count+inHead.Count == 0 {
				continue
			}
			base, head := c.Base.shares(kind), c.Head.shares(kind)
			ofBase, ofHead = append(ofBase, base), append(ofHead, head)
			all = append(all, Shares{
				Case: c.Name, Kind: kind,
				Base: Side{Trials: len(base), Count: inBase.Count, Of: inBase.Of},
				Head: Side{Trials: len(head), Count: inHead.Count, Of: inHead.Of},
			})
		}
	}
	for i := range all {
		if all[i].Weight = weighShares(ofBase[i], ofHead[i], level, len(all)); all[i].Weight != Clear {
			all[i].Divide = divide(ofBase[i], ofHead[i])
		}
	}
	return all
}

// shares returns the share of each server process whose trials have looked for the anomaly.
func (ts Trials) shares(kind runrecord.AnomalyKind) []float64 {
	var shares []float64
	var blocks stat.Blocks
	for _, t := range ts {
		if tally := t.anomaly(kind); tally.Known {
			shares = append(shares, tally.Share())
			blocks.Add(t.serverID)
		}
	}
	return blocks.Reduce(shares, func(block []float64) float64 { return floats.Sum(block) / float64(len(block)) })
}

// Tolerated returns the highest share that counts as equal to this one.
func Tolerated(share float64) float64 { return share + shareMargin*min(share, math.Abs(1-share)) }

// weighShares ignores pairs, so that every command has the same test. What the trials of a pair have in common only makes it
// more cautious.
func weighShares(base, head []float64, level float64, tests int) Weight {
	if len(base) == 0 || len(head) == 0 {
		return Clear
	}
	tolerated := make([]float64, len(base))
	for i, share := range base {
		tolerated[i] = Tolerated(share)
	}
	p := compare.OfValues(tolerated, head).Greater * float64(tests)
	stark := starkFactor * slices.Max(base)
	switch {
	case p <= level, slices.Min(head) > stark && chanceOfOneSide(len(head), len(base)) <= level:
		return Guilty
	case p <= compare.RiskOfShares, slices.Max(head) > stark && slices.Max(head) >= starkShare:
		return Suspect
	}
	return Clear
}

// chanceOfOneSide returns the probability that an event hits all trials of head and none of base, for the rate of events that
// makes it greatest. Hardly any of many tests has just that rate, so it is not corrected for their number.
func chanceOfOneSide(head, base int) float64 {
	rate := float64(head) / float64(head+base)
	return math.Pow(rate, float64(head)) * math.Pow(1-rate, float64(base))
}

// divide returns Shares.Divide. It lies halfway between two shares that were seen.
func divide(base, head []float64) (best float64) {
	seen := slices.Compact(slices.Sorted(slices.Values(slices.Concat(base, head))))
	bestLead := 0
	for i := 1; i < len(seen); i++ {
		inBase, inHead := len(base)-stat.CountBelow(base, seen[i]), len(head)-stat.CountBelow(head, seen[i])
		if lead := inHead*len(base) - inBase*len(head); lead > bestLead {
			bestLead, best = lead, (seen[i-1]+seen[i])/2
		}
	}
	return best
}
