package design

import (
	"slices"

	"felix/internal/session"
	"felix/internal/verdict"
)

// Pairs decides the order of the trials of a comparison.
//
// A pair is one trial of each arm in one cell, run back to back in balanced random order. All cells
// run pair 0, then all cells run pair 1, and so on. Pair 0 only warms up the machine and is
// discarded later. With the arms A and B and the cells x and y, one possible order is:
//
//	pair 0: yA yB xB xA
//	pair 1: xA xB yB yA
//	pair 2: yA yB xB xA
//
// If servers stay up, a cell runs a block of PerBlock pairs before the next cell has its turn.
type Pairs struct {
	Arms     []*session.Arm // all arms must have the same number of cells
	Pairs    int            // number of pairs per cell, not counting pair 0
	Seed     uint64         // seed of the random order
	Only     []int          // indices of the cells to measure; nil = all
	PerBlock int            // pairs of a cell in one block; 0 = 1

	// InTurns reports whether the trials of a pair in this cell run concurrently and take turns
	// publishing. If InTurns is nil, all trials run one after the other.
	InTurns func(cell int) bool
	// Before, if not nil, is called before the first trial of a block, with its first pair. Returning false ends the session.
	Before func(pair int) bool
	// After, if not nil, is called when all cells have completed a block, with its last pair. Returning false
	// ends the session.
	After func(pair int) bool

	finished     map[trialKey]bool // trials that ended without being interrupted
	pair         int               // the first pair of the current block
	pendingCells []int             // cells that still need the current block, in running order
	blockBegun   bool              // whether pendingCells has been computed for the current block
}

// trialKey identifies one trial of the comparison.
type trialKey struct {
	arm        string
	cell, pair int
}

// Next implements Design. It returns the next trial, given all trials so far, or false if the
// comparison is over.
func (p *Pairs) Next(done []session.Done) (t session.Trial, more bool) {
	p.indexFinished(done)
	for p.pair <= p.Pairs && (p.blockBegun || p.beginBlock()) {
		for ; len(p.pendingCells) > 0; p.pendingCells = p.pendingCells[1:] {
			if next, found := p.nextInCell(p.pendingCells[0]); found {
				return next, true
			}
		}
		if !p.endBlock() {
			break
		}
	}
	return session.Trial{}, false
}

// beginBlock queues the cells that need the current block, and reports whether the comparison goes on.
func (p *Pairs) beginBlock() bool {
	p.pendingCells = p.cellsLeft()
	hasWork := len(p.pendingCells) > 0 // in a resumed session the pair may be complete already
	if hasWork && p.Before != nil && !p.Before(p.pair) {
		return false
	}
	p.blockBegun = true
	return true
}

// endBlock advances to the next block, and reports whether the comparison goes on.
func (p *Pairs) endBlock() bool {
	if p.After != nil && !p.After(p.lastPair()) {
		return false
	}
	p.pair = p.lastPair() + 1
	p.blockBegun = false
	return true
}

// lastPair returns the last pair of the current block.
func (p *Pairs) lastPair() int { return min(p.Pairs, blockOf(p.pair, p.PerBlock)*max(1, p.PerBlock)) }

// openPair returns the first pair of the current block that a cell has not completed.
func (p *Pairs) openPair(cell int) (pair int, found bool) {
	for pair = p.pair; pair <= p.lastPair(); pair++ {
		if !p.isComplete(cell, pair) {
			return pair, true
		}
	}
	return 0, false
}

// cellsLeft returns the cells that still need the current block, in random order.
func (p *Pairs) cellsLeft() []int {
	var left []int
	for _, cell := range shuffledCells(p.Seed, p.pair, len(p.Arms[0].Grid.Cells)) {
		wanted := p.Only == nil || slices.Contains(p.Only, cell)
		if _, open := p.openPair(cell); wanted && open {
			left = append(left, cell)
		}
	}
	return left
}

// nextInCell returns the next trial of the current block in a cell, or false if the block is
// complete. If the cell's trials take turns (see InTurns), t.Others holds the trials to start
// together with t.
func (p *Pairs) nextInCell(cell int) (t session.Trial, found bool) {
	pair, found := p.openPair(cell)
	if !found {
		return session.Trial{}, false
	}
	var left []session.Trial
	for _, name := range p.Order(cell, pair) {
		if p.finished[trialKey{name, cell, pair}] {
			continue
		}
		left = append(left, session.Trial{
			Arm:      p.armNamed(name),
			Slot:     session.Slot{Cell: cell, Trial: pair + 1}, // trials count from 1, pairs from 0
			Attempt:  1,
			Attempts: 1,
			Pair:     pair,
			Block:    blockOf(pair, p.PerBlock),

			EndsBlock: pair == p.lastPair(),
		})
	}
	t = left[0]
	if p.InTurns != nil && p.InTurns(cell) {
		t.Others = left[1:]
	}
	return t, true
}

// armNamed returns the arm with the given name, which must exist.
func (p *Pairs) armNamed(name string) *session.Arm {
	i := slices.IndexFunc(p.Arms, func(a *session.Arm) bool { return a.Name == name })
	return p.Arms[i]
}

// Order returns the names of the arms in running order, for one pair of one cell.
func (p *Pairs) Order(cell, pair int) []string {
	var names []string
	for _, a := range p.Arms {
		names = append(names, a.Name)
	}
	cellSeed := p.Seed + uint64(cell)
	orderByPair := verdict.Orders(names, pair+1, cellSeed)
	return orderByPair[pair]
}

// isComplete reports whether all arms have run their trial of a pair.
func (p *Pairs) isComplete(cell, pair int) bool {
	return !slices.ContainsFunc(p.Arms, func(a *session.Arm) bool { return !p.finished[trialKey{a.Name, cell, pair}] })
}

// CompletePairs returns the number of complete pairs, summed over all cells and including the
// warm-up pairs.
func (p *Pairs) CompletePairs(done []session.Done) int {
	p.indexFinished(done)
	n := 0
	for cell := range p.Arms[0].Grid.Cells {
		for pair := range p.Pairs + 1 {
			if p.isComplete(cell, pair) {
				n++
			}
		}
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
		return d.Record.Interrupted || d.Record.HasFault() && !warmUpOfBase || p.isComplete(d.Cell, d.Pair)
	})
}

// indexFinished rebuilds p.finished from done.
func (p *Pairs) indexFinished(done []session.Done) {
	p.finished = map[trialKey]bool{}
	for _, d := range done {
		if !d.Record.Interrupted {
			p.finished[trialKey{d.Arm.Name, d.Cell, d.Pair}] = true
		}
	}
}
