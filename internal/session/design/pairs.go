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
type Pairs struct {
	Arms  []*session.Arm // all arms must have the same number of cells
	Pairs int            // number of pairs per cell, not counting pair 0
	Seed  uint64         // seed of the random order
	Only  []int          // indices of the cells to measure; nil = all

	// InTurns reports whether the trials of a pair in this cell run concurrently and take turns
	// publishing. If InTurns is nil, all trials run one after the other.
	InTurns func(cell int) bool
	// Before, if not nil, is called before the first trial of a pair. Returning false ends the session.
	Before func(pair int) bool
	// After, if not nil, is called when all cells have completed the pair. Returning false ends the
	// session.
	After func(pair int) bool

	finished     map[trialKey]bool // trials that ended without being interrupted
	pair         int               // number of the current pair
	pendingCells []int             // cells that still need the current pair, in running order
	pairBegun    bool              // whether pendingCells has been computed for the current pair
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
	for p.pair <= p.Pairs {
		if !p.pairBegun && !p.beginPair() {
			return session.Trial{}, false
		}
		if next, found := p.nextInPair(); found {
			return next, true
		}
		if !p.endPair() {
			return session.Trial{}, false
		}
	}
	return session.Trial{}, false
}

// beginPair queues the cells that need the current pair, and reports whether the comparison goes on.
func (p *Pairs) beginPair() bool {
	p.pendingCells = p.cellsLeft()
	hasWork := len(p.pendingCells) > 0 // in a resumed session the pair may be complete already
	if hasWork && p.Before != nil && !p.Before(p.pair) {
		return false
	}
	p.pairBegun = true
	return true
}

// nextInPair returns the next trial of the current pair, or false if all cells have completed it.
func (p *Pairs) nextInPair() (t session.Trial, found bool) {
	for len(p.pendingCells) > 0 {
		if next, found := p.nextInCell(p.pendingCells[0]); found {
			return next, true
		}
		p.pendingCells = p.pendingCells[1:]
	}
	return session.Trial{}, false
}

// endPair advances to the next pair, and reports whether the comparison goes on.
func (p *Pairs) endPair() bool {
	if p.After != nil && !p.After(p.pair) {
		return false
	}
	p.pair++
	p.pairBegun = false
	return true
}

// cellsLeft returns the cells that still need the current pair, in random order.
func (p *Pairs) cellsLeft() []int {
	var left []int
	for _, cell := range shuffledCells(p.Seed, p.pair, len(p.Arms[0].Grid.Cells)) {
		wanted := p.Only == nil || slices.Contains(p.Only, cell)
		if wanted && !p.isComplete(cell, p.pair) {
			left = append(left, cell)
		}
	}
	return left
}

// nextInCell returns the next trial of the current pair in a cell, or false if the pair is
// complete. If the cell's trials take turns (see InTurns), t.Others holds the trials to start
// together with t.
func (p *Pairs) nextInCell(cell int) (t session.Trial, found bool) {
	var left []session.Trial
	for _, name := range p.Order(cell, p.pair) {
		if p.finished[trialKey{name, cell, p.pair}] {
			continue
		}
		left = append(left, session.Trial{
			Arm:      p.armNamed(name),
			Slot:     session.Slot{Cell: cell, Trial: p.pair + 1}, // trials count from 1, pairs from 0
			Attempt:  1,
			Attempts: 1,
			Pair:     p.pair,
		})
	}
	if len(left) == 0 {
		return session.Trial{}, false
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
	for _, a := range p.Arms {
		if !p.finished[trialKey{a.Name, cell, pair}] {
			return false
		}
	}
	return true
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
// because they never count anyway.
func (p *Pairs) OfIncompletePairs(done []session.Done) []session.Done {
	p.indexFinished(done)
	return slices.DeleteFunc(slices.Clone(done), func(d session.Done) bool {
		return d.Record.Interrupted || p.isComplete(d.Cell, d.Pair)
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
