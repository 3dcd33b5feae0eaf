package verdict

import (
	"math"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

// agreeingPairs is the number of pairs after which a scout that still looks worse becomes a case of the gate.
const agreeingPairs = 2

// looksWorse reports whether the median change of a metric lies beyond the middle between its margins. So one pair does not
// clear a strong suspicion, but two do.
func looksWorse(changes []float64, failMargin, passMargin float64) bool {
	middle := (failMargin + passMargin) / 2
	return len(changes) > 0 && stat.Median(changes) > math.Log1p(middle)
}

// delaysMayHideWorse reports whether the bench's delays may hide that head is worse in a latency that scoutValues lacks. Stalls of the machine
// hit both sides alike, so it must not look worse as measured. They can also give base the tail that head has anyway, and no other
// metric would show that. So several pairs must have a p99 of the messages that no stall has held up, and it must not look worse either.
func delaysMayHideWorse(pairs []*pairing.Pair, m runrecord.Metric, failMargin, passMargin float64) bool {
	const pairsForTail = 3
	if !slices.ContainsFunc(pairs, func(p *pairing.Pair) bool { return m.Obscured(p.Base) != nil || m.Obscured(p.Head) != nil }) {
		return false
	}
	seemsWorse := func(v pairing.Values) bool { return looksWorse(v.Changes(), failMargin, passMargin) }
	undelayed := pairing.Read(pairs, m.Undelayed)
	tailIsOpen := m == runrecord.P99 && (undelayed.Offered-undelayed.Lost < pairsForTail || seemsWorse(undelayed))
	return tailIsOpen || seemsWorse(pairing.Read(pairs, m.Value))
}

// whyLeftOut says why base cannot carry a scout, or returns "". One trial tells that, unless the bench or the machine has spoilt it.
func whyLeftOut(c *pairing.PairedCase) string {
	const chances = 2
	pairs := c.Complete()
	if len(pairs) == 0 || slices.ContainsFunc(pairs, func(p *pairing.Pair) bool { return p.Base == nil || pairing.IsValid(p.Base) }) {
		return ""
	}
	found := pairs[len(pairs)-1].Base.MainFinding()
	if found.Code == finding.CodeUnfairSlices { // the case goes on without them
		return ""
	}
	if disturbed := found.Blame == finding.BlameMachine || found.Blame == finding.BlameBench; disturbed && len(pairs) < chances {
		return ""
	}
	return found.Text
}

// hasOwnFault reports whether head has a fault in a scout that base cannot carry, and base does not share it. Falling behind under
// such a load is none.
func hasOwnFault(c *pairing.PairedCase) bool {
	return slices.ContainsFunc(c.Pairs, func(p pairing.Pair) bool {
		if !p.Head.HasFault() {
			return false
		}
		cause := p.Head.MainFinding().Cause()
		inBase := func(p pairing.Pair) bool { return p.Base != nil && p.Base.MainFinding().Cause() == cause }
		return cause != finding.CauseBehind && !slices.ContainsFunc(c.Pairs, inBase)
	})
}

// sharesServer reports whether a scout has run on a server that starts too slowly for each scout to get its own.
func sharesServer(c *pairing.PairedCase) bool {
	kept := func(r *runrecord.Record) bool { return r != nil && r.ServerID != "" }
	return slices.ContainsFunc(c.Pairs, func(p pairing.Pair) bool { return kept(p.Head) })
}
