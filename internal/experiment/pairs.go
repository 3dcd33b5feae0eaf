package experiment

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"felix/internal/judge/pairing"
	"felix/internal/session"
	"felix/internal/small/phrase"
)

// WarmUpPair is the number of the pair that only warms up the machine. It is never judged.
const WarmUpPair = 0

// Pairs is the order of the trials of a comparison. A policy chooses the cases that may get the next pair.
//
// A pair is one trial of each arm in one case, in balanced random order. It goes to the chosen case that has had the fewest. With the
// arms A and B and the cases x and y, one possible order is:
//
//	pair 0: yA yB xB xA
//	pair 1: xA xB yB yA
//	pair 2: yA yB xB xA
//
// If servers stay up, a case runs a block of pairs before the next case has its turn. The block of a scout is one pair, and the
// scouts of a round follow each other, so that they can share their servers.
type Pairs struct {
	Arms     []*session.Arm // all have the same number of cases
	First    int            // the pair with which each case begins; 1 leaves out WarmUpPair
	Seed     uint64         // of the random order
	PerBlock int            // pairs of a case in one block; 0 = 1
	Scouting bool           // scouts have no WarmUpPair, and run only when they are chosen; a long case always does so
}

// Next returns the next block of pairs among the chosen cases, or none if all of those have had pair last. nil chooses all cases but
// those that wait to be named.
func (p *Pairs) Next(done []session.Done, chosen []int, last int) (steps []Step) {
	had := hadOf(done)
	block, behind := math.MaxInt, []int(nil)
	for c := range p.cases() {
		open := p.open(had, c)
		if open > last || (chosen != nil || p.waitsToBeNamed(c)) && !slices.Contains(chosen, c) {
			continue
		}
		if own := blockOf(open, p.blockSize(c)); own < block {
			block, behind = own, []int{c}
		} else if own == block {
			behind = append(behind, c)
		}
	}
	if behind == nil {
		return nil
	}
	scouts := slices.DeleteFunc(slices.Clone(behind), func(c int) bool { return !p.isScout(c) })
	if n := len(done); n > 0 && len(scouts) > 0 && p.isScout(done[n-1].Case) && done[n-1].Pair == block {
		behind = scouts
	}
	order := shuffled(p.Seed, uint64(max(0, (block-1)*max(1, p.PerBlock)+1)), p.cases())
	c := order[slices.IndexFunc(order, func(c int) bool { return slices.Contains(behind, c) })]
	first, end := p.open(had, c), min(last, block*p.blockSize(c))
	for pair := first; pair <= end; pair++ {
		step := slices.DeleteFunc(p.step(c, pair), func(t session.Trial) bool { return had[keyOf(t)] })
		for i := range step {
			step[i].BeginsBlock, step[i].EndsBlock = pair == first, pair == end && !(p.isScout(c) && len(scouts) > 1)
		}
		steps = append(steps, step)
	}
	return slices.DeleteFunc(steps, func(s Step) bool { return len(s) == 0 })
}

// step returns the trials of one pair of a case.
func (p *Pairs) step(c, pair int) (step Step) {
	names := phrase.Each(p.Arms, func(a *session.Arm) string { return a.Name })
	for _, name := range pairing.Orders(names, pair+1, p.Seed+uint64(c))[pair] {
		step = append(step, trialOfPair(p.Arms[slices.Index(names, name)], c, pair, blockOf(pair, p.blockSize(c))))
	}
	return step
}

func trialOfPair(a *session.Arm, c, pair, block int) session.Trial {
	return session.Trial{Arm: a, Slot: session.Slot{Case: c, Trial: pair + 1}, Attempt: 1, Attempts: 1, Pair: pair, Block: block}
}

// Latest returns the number of the last pair that a case has completed. It is WarmUpPair or less before the first that counts.
func (p *Pairs) Latest(done []session.Done, c int) int {
	var own []session.Done
	for i := range done {
		if done[i].Case == c {
			own = append(own, done[i])
		}
	}
	return p.open(hadOf(own), c) - 1
}

// Complete returns the number of complete pairs of all cases, with their warm-up pairs.
func (p *Pairs) Complete(done []session.Done) (n int) {
	had := hadOf(done)
	for c := range p.cases() {
		n += p.open(had, c) - p.firstPair(c)
	}
	return n
}

// AllBegun reports whether every case has had its first pair, except for those that wait to be named.
func (p *Pairs) AllBegun(done []session.Done) bool {
	had := hadOf(done)
	for c := range p.cases() {
		if !p.waitsToBeNamed(c) && p.open(had, c) == p.firstPair(c) {
			return false
		}
	}
	return true
}

// torn returns the trials whose pair is incomplete. Those must run again, because the trials of a pair must run back to back. It omits
// interrupted trials, which never count, and those with a fault, which must go on counting.
func (p *Pairs) torn(done []session.Done) []session.Done {
	had := hadOf(done)
	return slices.DeleteFunc(slices.Clone(done), func(d session.Done) bool {
		warmUpOfBase := len(p.Arms) > 0 && d.Pair == WarmUpPair && d.Arm == p.Arms[0] // a canary needs its result
		return d.Record.Interrupted || d.Record.HasFault() && !warmUpOfBase || p.isComplete(had, d.Case, d.Pair)
	})
}

// trialKey identifies a trial of a comparison.
type trialKey struct {
	arm     string
	c, pair int
}

func keyOf(t session.Trial) trialKey { return trialKey{t.Arm.Name, t.Case, t.Pair} }

// hadOf returns the trials that have ended without being interrupted.
func hadOf(done []session.Done) map[trialKey]bool {
	had := make(map[trialKey]bool, len(done))
	for _, d := range done {
		had[keyOf(d.Trial)] = had[keyOf(d.Trial)] || !d.Record.Interrupted
	}
	return had
}

func (p *Pairs) isComplete(had map[trialKey]bool, c, pair int) bool {
	return !slices.ContainsFunc(p.Arms, func(a *session.Arm) bool { return !had[trialKey{a.Name, c, pair}] })
}

// open returns the first pair that a case has not completed.
func (p *Pairs) open(had map[trialKey]bool, c int) int {
	pair := p.firstPair(c)
	for p.isComplete(had, c, pair) {
		pair++
	}
	return pair
}

func (p *Pairs) cases() int {
	if len(p.Arms) == 0 { // a ranking may have dropped all
		return 0
	}
	return len(p.Arms[0].Grid.Cells)
}

func (p *Pairs) isScout(c int) bool { return p.Arms[0].Grid.Cells[c].IsShortScout() }

// OnlyScouts reports whether a case has no part in the rounds, and gets pairs only when it is chosen.
func (p *Pairs) OnlyScouts(c int) bool { return p.Arms[0].Grid.Cells[c].IsOnlyScouted(p.Scouting) }

// waitsToBeNamed is OnlyScouts, unless there is no other case to begin with. Long cases come last, so that is so if the first is one.
func (p *Pairs) waitsToBeNamed(c int) bool { return p.OnlyScouts(c) && !p.Arms[0].Grid.Cells[0].Long }

func (p *Pairs) firstPair(c int) int {
	if p.OnlyScouts(c) {
		return WarmUpPair + 1
	}
	return p.First
}

func (p *Pairs) blockSize(c int) int {
	if p.Arms[0].Grid.Cells[c].Scout {
		return 1
	}
	return max(1, p.PerBlock)
}

// blockOf returns the block of a trial or a pair. Both count from 1, and number 0 has block 0 to itself.
func blockOf(number, perBlock int) int {
	perBlock = max(1, perBlock)
	return (number + perBlock - 1) / perBlock
}

// shuffled returns the numbers below n in an order that depends only on the arguments, so that a resumed session keeps it.
func shuffled(seed, round uint64, n int) []int { return rand.New(rand.NewPCG(seed, round)).Perm(n) }

// PairTime estimates how long one pair of a case takes, with its share of the start of servers that stay up for a block.
func (x *Experiment) PairTime(c int) time.Duration {
	step := x.Pairs.step(c, WarmUpPair+1)
	if x.OneServer {
		return x.bareTimeOf(step)
	}
	return x.bareTimeOf(step) + x.setUpTime(step)/time.Duration(x.Pairs.blockSize(c))
}

// TimeUpTo estimates how long it takes until a case has had the pair last.
func (x *Experiment) TimeUpTo(c, last int) (total time.Duration) {
	more := last - x.Pairs.Latest(x.Done(), c)
	if more <= 0 {
		return 0
	}
	if x.OneServer {
		total = x.setUpTime(x.Pairs.step(c, last))
	}
	return total + time.Duration(more)*x.PairTime(c)
}

// NextPairs returns the decision for the result of Pairs.Next.
func (x *Experiment) NextPairs(chosen []int, last int) Decision {
	next := x.Pairs.Next(x.Done(), chosen, last)
	return Decision{Next: next, Unit: phrase.Either(len(next) > 1, "server process", "pair")}
}

// Paired is the policy that gives cases a fixed number of pairs.
type Paired struct {
	Last  int   // the number of the last pair
	Cases []int // nil for all
	Apart bool  // the trials never take turns
	// Enough ends the experiment early. It may be nil.
	Enough func() bool
}

// Decide implements Policy.
func (p Paired) Decide(x *Experiment) (Decision, error) {
	if p.Enough != nil && p.Enough() {
		return Decision{}, nil
	}
	d := x.NextPairs(p.Cases, p.Last)
	if p.Apart {
		d.KeepApart()
	}
	return d, nil
}

// Rest implements Policy.
func (p Paired) Rest(x *Experiment) (rest time.Duration) {
	for c := range x.Pairs.cases() {
		if p.Cases == nil || slices.Contains(p.Cases, c) {
			rest += x.TimeUpTo(c, p.Last)
		}
	}
	return rest
}

// KeepApart lets no trials of d take turns.
func (d Decision) KeepApart() {
	for _, step := range d.Next {
		for i := range step {
			step[i].Apart = true
		}
	}
}
