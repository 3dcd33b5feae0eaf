package settle

import (
	"cmp"
	"math"
	"slices"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
)

// DefaultBudget is less than the default gate needs for a pass.
const DefaultBudget = 3 * time.Minute

// Case is the state of an unclear case.
type Case struct {
	Pairs    int                   // so far
	PairTime time.Duration         // of each
	Main     *verdict.MetricResult // nil before the first valid pair
	Wanted   bool                  // the gate needs more pairs of it, for any of its metrics
}

// Clock is the time that the pairs have.
type Clock struct{ Used, Budget time.Duration }

// urgency says why a case should get a pair. A lower value goes first.
type urgency int

const (
	looksChanged urgency = iota
	unseen               // one pair tells more than the two sessions did
	undecided
	unseenButLate // it is better to decide some cases than to glance at all
	refinable     // its main figure is decided
	finished
)

func (c *Case) urgency(clock Clock) urgency {
	const headStarts = 6 // in a budget; a slow and noisy case often looks changed, and must not take all the time
	decided := c.Main != nil && gate.IsSettled(c.Main)
	switch {
	case clock.Used+c.PairTime > clock.Budget:
		return finished
	case c.Pairs == 0 && clock.Used < clock.Budget/2:
		return unseen
	case c.Pairs == 0:
		return unseenButLate
	case !decided && c.looksChanged() && time.Duration(c.Pairs)*c.PairTime < clock.Budget/headStarts:
		return looksChanged
	case !decided && c.Pairs < verdict.DefaultMaxPairs:
		return undecided
	case c.Wanted || c.Pairs < gate.FewestGoalPairs:
		return refinable
	}
	return finished
}

// looksChanged reports whether the main figure is better or worse by more than the middle between its margins.
func (c *Case) looksChanged() bool {
	return c.Main != nil && c.Main.Size() > math.Log1p((c.Main.FailMargin+c.Main.PassMargin)/2)
}

// cost is the time that the case will have had at its next chance of a decision. It counts half if there is a change to prove.
func (c *Case) cost() time.Duration {
	cost := time.Duration(max(stat.FewestPairs, c.Pairs+1)) * c.PairTime
	if c.looksChanged() {
		return cost / 2
	}
	return cost
}

// Next returns the index of the case that gets the next pair, or -1 if none needs one or has the time for it. The cases are in
// the order of suspicion. Unless thorough is set, a regression that is settled leaves pairs only to cases that may be another.
func Next(cases []Case, clock Clock, thorough bool) int {
	least := refinable
	regressed := func(c Case) bool { return c.Main != nil && c.Main.Outcome == verdict.Fail && gate.IsSettled(c.Main) }
	if !thorough && slices.ContainsFunc(cases, regressed) {
		least = unseen
	}
	var due []int
	for i := range cases {
		if cases[i].urgency(clock) <= least {
			due = append(due, i)
		}
	}
	if len(due) == 0 {
		return -1
	}
	return slices.MinFunc(due, func(i, k int) int {
		a, b := &cases[i], &cases[k]
		if order := cmp.Compare(a.urgency(clock), b.urgency(clock)); order != 0 || a.Pairs == 0 {
			return order
		}
		return cmp.Compare(a.cost(), b.cost())
	})
}
