package scout

import (
	"math"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

// AgreeingPairs is the number of pairs that must all look worse for a scout to become a case of the gate.
const AgreeingPairs = 2

// LooksWorse reports whether the changes of a metric lie beyond the middle between its margins: each of the first two, and later
// their estimate.
func LooksWorse(changes []float64, failMargin, passMargin float64) bool {
	middle := (failMargin + passMargin) / 2
	if len(changes) > AgreeingPairs {
		return pairing.Pool(changes).Ratio > 1+middle
	}
	return len(changes) > 0 && slices.Min(changes) > math.Log1p(middle)
}

// WhyLeftOut says why base cannot carry a scout, or returns "". One trial tells that, unless the bench or the machine has spoilt it.
func WhyLeftOut(c *pairing.PairedCase) string {
	const chances = 2
	pairs := c.Complete()
	if len(pairs) == 0 || slices.ContainsFunc(pairs, func(p *pairing.Pair) bool { return p.Base == nil || pairing.IsValid(p.Base) }) {
		return ""
	}
	found := pairs[len(pairs)-1].Base.MainFinding()
	if disturbed := found.Blame == finding.BlameMachine || found.Blame == finding.BlameBench; disturbed && len(pairs) < chances {
		return ""
	}
	return found.Text
}

// HasOwnFault reports whether head has a fault in a scout that base cannot carry, and base does not share it. Falling behind under
// such a load is none.
func HasOwnFault(c *pairing.PairedCase) bool {
	return slices.ContainsFunc(c.Pairs, func(p pairing.Pair) bool {
		if !p.Head.HasFault() {
			return false
		}
		cause := p.Head.MainFinding().Cause()
		inBase := func(p pairing.Pair) bool { return p.Base != nil && p.Base.MainFinding().Cause() == cause }
		return cause != finding.CauseBehind && !slices.ContainsFunc(c.Pairs, inBase)
	})
}

// SharesServer reports whether a scout has run on a server that starts too slowly for each scout to get its own.
func SharesServer(c *pairing.PairedCase) bool {
	kept := func(r *runrecord.Record) bool { return r != nil && r.ServerID != "" }
	return slices.ContainsFunc(c.Pairs, func(p pairing.Pair) bool { return kept(p.Head) })
}
