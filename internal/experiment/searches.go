package experiment

import (
	"math"
	"slices"
	"time"

	"felix/internal/experiment/ratesearch"
	"felix/internal/judge/pairing"
	"felix/internal/session"
	"felix/internal/small/phrase"
)

// Searches is the policy that finds the capacity of each arm within the budget. In each round, every search that is still open runs
// one trial, in balanced random order, so that a change in the machine's speed affects them alike. The round of a trial, its Pair, is
// the number of trials that its arm has had.
type Searches struct {
	Of   []*ratesearch.Capacity
	Seed uint64 // of the random order

	// Dropped reports whether the search of an arm is no longer needed. It may be nil.
	Dropped func(*session.Arm) bool
	// Enough is asked before each round but the first, unless an answer awaits its longer trial. It may be nil.
	Enough func() bool
}

// Decide implements Policy.
func (s *Searches) Decide(x *Experiment) (Decision, error) {
	short, unconfirmed := s.openTrials(x, math.MinInt64)
	roundTime := x.TimeOf(short...)
	// As much is kept for each search that has yet to confirm its answer.
	open, _ := s.openTrials(x, (x.Budget-x.Used()-roundTime)/time.Duration(max(1, unconfirmed)))
	if len(open) == 0 {
		return Decision{}, nil
	}
	round := slices.MinFunc(open, func(a, b Step) int { return a[0].Pair - b[0].Pair })[0].Pair
	due := slices.DeleteFunc(slices.Clone(open), func(step Step) bool { return step[0].Pair > round })
	names := phrase.Each(s.Of, func(search *ratesearch.Capacity) string { return search.Arm.Name })
	order := pairing.Orders(names, round+1, s.Seed)[round]
	slices.SortFunc(due, func(a, b Step) int { return slices.Index(order, a[0].Arm.Name) - slices.Index(order, b[0].Arm.Name) })

	d := Decision{Next: due[:1], Unit: phrase.Either(len(s.Of) > 1, "round", "trial")}
	begun := slices.ContainsFunc(x.Done(), func(d session.Done) bool { return d.Pair == round && !d.Record.Interrupted })
	if begun || len(s.Of) == 1 && s.Enough == nil {
		return d, nil
	}
	if round > 0 && unconfirmed == 0 && s.Enough != nil && s.Enough() {
		return Decision{}, nil
	}
	d.Needs = roundTime
	return d, nil
}

// openTrials returns the next trial of each search that wants one, given the time that each has beyond a short trial. unconfirmed is
// the number of answers that await a longer trial.
func (s *Searches) openTrials(x *Experiment, spare time.Duration) (steps []Step, unconfirmed int) {
	for _, search := range s.Of {
		if s.Dropped != nil && s.Dropped(search.Arm) {
			continue
		}
		own := session.TrialsOf(search.Arm, x.Done())
		found := search.Found(own)
		if found.Unconfirmed && !found.OutOfRoom {
			unconfirmed++
		}
		if next, more := search.Next(own, spare); more {
			next.Pair = found.Trials
			steps = append(steps, Step{next})
		}
	}
	return steps, unconfirmed
}

// Rest implements Policy. Nobody knows beforehand how noisy the trials will be.
func (s *Searches) Rest(*Experiment) time.Duration { return 0 }
