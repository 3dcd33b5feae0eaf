package design

import (
	"math"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/session"
	"felix/internal/small/phrase"
)

// Pairs decides the order of the trials of a comparison.
//
// A pair is one trial of each arm in one case, run back to back in balanced random order. The next pair goes to the case of Only
// that has had the fewest. Pair 0 only warms up the machine and is discarded later. With the arms A and B and the cases x and y,
// one possible order is:
//
//	pair 0: yA yB xB xA
//	pair 1: xA xB yB yA
//	pair 2: yA yB xB xA
//
// If servers stay up, a case runs a block of PerBlock pairs before the next case has its turn. The block of a scout is one pair,
// and the scouts of a round follow each other, so that they can share their servers.
type Pairs struct {
	Arms     []*session.Arm // all arms must have the same number of cases
	Pairs    int            // most pairs per case, not counting pair 0
	First    int            // the pair with which each case begins; 1 leaves out pair 0
	Seed     uint64         // seed of the random order
	Only     []int          // indices of the cases to measure; nil = all. After may change it
	PerBlock int            // pairs of a case in one block; 0 = 1
	Scouting bool           // scouts have no pair 0, and run only when Only names them; a long case always does so

	// InTurns reports whether the trials of a pair in this case run concurrently and take turns
	// publishing. If InTurns is nil, all trials run one after the other.
	InTurns func(caseIndex int) bool
	// Before, if not nil, is called before a case begins a block, with its first pair. Returning false ends the session.
	Before func(caseIndex, pair int) bool
	// After, if not nil, is called when a case has completed a block, with its last pair. A resumed session first calls it with
	// the highest pair that is complete. Returning false ends the session.
	After func(pair int) bool

	finished    map[trialKey]bool // trials that ended without being interrupted
	begun       bool              // whether case and lastPair are set
	caseIndex   int               // that runs its block
	sharesBlock bool              // another scout follows that one in the same round
	lastPair    int               // of that block
}

// trialKey identifies one trial of the comparison.
type trialKey struct {
	arm             string
	caseIndex, pair int
}

// Next implements Design. It returns the next trial, given all trials so far, or false if the
// comparison is over.
func (p *Pairs) Next(done []session.Done) (t session.Trial, more bool) {
	p.indexFinished(done)
	if p.begun && p.OpenPair(p.caseIndex) <= p.lastPair {
		return p.nextTrial(), true
	}
	if !p.begun {
		p.lastPair = -1
		for caseIndex := range p.Arms[0].Grid.Cells {
			if open := p.OpenPair(caseIndex); open > p.firstPair(caseIndex) {
				p.lastPair = max(p.lastPair, open-1)
			}
		}
	}
	if p.lastPair >= p.First && p.After != nil && !p.After(p.lastPair) || !p.beginBlock() {
		return session.Trial{}, false
	}
	return p.nextTrial(), true
}

// beginBlock chooses the case whose turn it is, and reports whether the comparison goes on.
func (p *Pairs) beginBlock() bool {
	size, cases := max(1, p.PerBlock), len(p.Arms[0].Grid.Cells)
	block, behind := math.MaxInt, []int(nil)
	for caseIndex := range cases {
		open := p.OpenPair(caseIndex)
		if open > p.Pairs || (p.Only != nil || p.waitsToBeNamed(caseIndex)) && !slices.Contains(p.Only, caseIndex) {
			continue
		}
		if own := blockOf(open, p.blockSize(caseIndex)); own < block {
			block, behind = own, []int{caseIndex}
		} else if own == block {
			behind = append(behind, caseIndex)
		}
	}
	if len(behind) == 0 {
		return false
	}
	scouts := slices.DeleteFunc(slices.Clone(behind), func(caseIndex int) bool { return !p.isScout(caseIndex) })
	if p.sharesBlock && len(scouts) > 0 {
		behind = scouts
	}
	order := shuffledCases(p.Seed, max(0, (block-1)*size+1), cases)
	p.caseIndex = order[slices.IndexFunc(order, func(caseIndex int) bool { return slices.Contains(behind, caseIndex) })]
	p.begun, p.lastPair = true, min(p.Pairs, block*p.blockSize(p.caseIndex))
	p.sharesBlock = p.isScout(p.caseIndex) && len(scouts) > 1
	return p.Before == nil || p.Before(p.caseIndex, p.OpenPair(p.caseIndex))
}

func (p *Pairs) isScout(caseIndex int) bool { return p.Arms[0].Grid.Cells[caseIndex].IsShortScout() }

func (p *Pairs) onlyScouts(caseIndex int) bool {
	return p.Arms[0].Grid.Cells[caseIndex].IsOnlyScouted(p.Scouting)
}

// waitsToBeNamed reports whether the case has no part in the first round. Long cases come last, so if the first is one, there
// is no other to begin with.
func (p *Pairs) waitsToBeNamed(caseIndex int) bool {
	return p.onlyScouts(caseIndex) && !p.Arms[0].Grid.Cells[0].Long
}

func (p *Pairs) firstPair(caseIndex int) int {
	if p.onlyScouts(caseIndex) {
		return 1
	}
	return p.First
}

func (p *Pairs) blockSize(caseIndex int) int {
	if p.Arms[0].Grid.Cells[caseIndex].Scout {
		return 1
	}
	return max(1, p.PerBlock)
}

// OpenPair returns the first pair that a case has not completed.
func (p *Pairs) OpenPair(caseIndex int) int {
	pair := p.firstPair(caseIndex)
	for p.isComplete(caseIndex, pair) {
		pair++
	}
	return pair
}

// CompleteRounds returns the number of pairs that every case has completed, including the warm-up pair. Those that are only
// scouted do not count.
func (p *Pairs) CompleteRounds() int {
	rounds := math.MaxInt
	for caseIndex := range p.Arms[0].Grid.Cells {
		if !p.waitsToBeNamed(caseIndex) {
			rounds = min(rounds, p.OpenPair(caseIndex)-p.First)
		}
	}
	return rounds
}

// nextTrial returns the next trial of the current block. If the case's trials take turns (see InTurns), t.Others holds the trials
// to start together with t.
func (p *Pairs) nextTrial() (t session.Trial) {
	caseIndex, pair := p.caseIndex, p.OpenPair(p.caseIndex)
	var left []session.Trial
	for _, name := range p.Order(caseIndex, pair) {
		if p.finished[trialKey{name, caseIndex, pair}] {
			continue
		}
		left = append(left, session.Trial{
			Arm:      p.armNamed(name),
			Slot:     session.Slot{Case: caseIndex, Trial: pair + 1}, // trials count from 1, pairs from 0
			Attempt:  1,
			Attempts: 1,
			Pair:     pair,
			Block:    blockOf(pair, p.blockSize(caseIndex)),

			EndsBlock: pair == p.lastPair && !p.sharesBlock,
		})
	}
	t = left[0]
	if p.InTurns != nil && p.InTurns(caseIndex) {
		t.Others = left[1:]
	}
	return t
}

// armNamed returns the arm with the given name, which must exist.
func (p *Pairs) armNamed(name string) *session.Arm {
	i := slices.IndexFunc(p.Arms, func(a *session.Arm) bool { return a.Name == name })
	return p.Arms[i]
}

// Order returns the names of the arms in running order, for one pair of one case.
func (p *Pairs) Order(caseIndex, pair int) []string {
	names := phrase.Each(p.Arms, func(a *session.Arm) string { return a.Name })
	caseSeed := p.Seed + uint64(caseIndex)
	orderByPair := pairing.Orders(names, pair+1, caseSeed)
	return orderByPair[pair]
}

// isComplete reports whether all arms have run their trial of a pair.
func (p *Pairs) isComplete(caseIndex, pair int) bool {
	return !slices.ContainsFunc(p.Arms, func(a *session.Arm) bool { return !p.finished[trialKey{a.Name, caseIndex, pair}] })
}

// CompletePairs returns the number of complete pairs, summed over all cases and including the
// warm-up pairs.
func (p *Pairs) CompletePairs(done []session.Done) int {
	p.indexFinished(done)
	n := 0
	for caseIndex := range p.Arms[0].Grid.Cells {
		n += p.OpenPair(caseIndex) - p.firstPair(caseIndex)
	}
	return n
}

// OfIncompletePairs returns the finished trials whose pair is incomplete. These trials must run
// again, because the trials of a pair must run back to back. Interrupted trials are omitted,
// because they never count anyway. So are those with a fault, which must go on counting.
func (p *Pairs) OfIncompletePairs(done []session.Done) []session.Done {
	p.indexFinished(done)
	return slices.DeleteFunc(slices.Clone(done), func(d session.Done) bool {
		warmUpOfBase := d.Pair == 0 && d.Arm == p.Arms[0] // a canary needs its result
		return d.Record.Interrupted || d.Record.HasFault() && !warmUpOfBase || p.isComplete(d.Case, d.Pair)
	})
}

// indexFinished rebuilds p.finished from done.
func (p *Pairs) indexFinished(done []session.Done) {
	p.finished = map[trialKey]bool{}
	for _, d := range done {
		if !d.Record.Interrupted {
			p.finished[trialKey{d.Arm.Name, d.Case, d.Pair}] = true
		}
	}
}
