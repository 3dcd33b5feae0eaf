package session

import (
	"slices"

	"felix/internal/verdict"
)

// Pairs is the design (the order of trials) for comparing arms, such as two builds. A pair is one trial of each arm in a cell
// (a case of their grids), back to back and in balanced random order. All cells run pair 0, then all run pair 1, and so on.
// Pair 0 only warms up the machine and is discarded later.
type Pairs struct {
	Arms  []*Arm // with the same number of cells
	Pairs int    // of every cell, without pair 0
	Seed  uint64 // of the random order
	Only  []int  // the cells to measure; nil = all

	// InTurns reports whether the trials of a pair run at the same time in this cell, and publish in turns. If it is nil, none
	// do.
	InTurns func(cell int) bool
	// Before is called before the first trial of a pair. If it returns false, the session ends. It may be nil.
	Before func(pair int) bool
	// After is called when all cells have completed the pair. If it returns false, the session ends. It may be nil.
	After func(pair int) bool

	ended map[armTrial]bool // the trials that ran to their end
	pair  int               // the current one
	cells []int             // those that still need the current pair, in order
	began bool              // whether cells is set for the current pair
}

type armTrial struct {
	arm        string
	cell, pair int
}

// Next returns the next trial, or false if there is none. done holds all trials so far.
func (p *Pairs) Next(done []Done) (t Trial, more bool) {
	p.count(done)
	for p.pair <= p.Pairs {
		if !p.began {
			p.cells = p.cellsLeft()
			if len(p.cells) > 0 && p.Before != nil && !p.Before(p.pair) {
				return Trial{}, false
			}
			p.began = true
		}
		for ; len(p.cells) > 0; p.cells = p.cells[1:] {
			if t, more := p.nextIn(p.cells[0]); more {
				return t, true
			}
		}
		if p.After != nil && !p.After(p.pair) {
			return Trial{}, false
		}
		p.pair++
		p.began = false
	}
	return Trial{}, false
}

// cellsLeft returns the cells that still need the current pair, in random order.
func (p *Pairs) cellsLeft() []int {
	var left []int
	for _, cell := range cellOrder(false, p.Seed, p.pair, len(p.Arms[0].Grid.Cells)) {
		wanted := p.Only == nil || slices.Contains(p.Only, cell)
		if wanted && !p.isComplete(cell, p.pair) {
			left = append(left, cell)
		}
	}
	return left
}

// nextIn returns the next trial of the current pair in a cell, or false if there is none. In some cells the trials of all
// arms run at the same time, and publish alternately. Then t.Others holds the trials to start together with t.
func (p *Pairs) nextIn(cell int) (t Trial, more bool) {
	var left []Trial
	for _, name := range p.Order(cell, p.pair) {
		if !p.ended[armTrial{name, cell, p.pair}] {
			arm := p.Arms[slices.IndexFunc(p.Arms, func(a *Arm) bool { return a.Name == name })]
			left = append(left, Trial{Arm: arm, Slot: Slot{cell, p.pair + 1}, Attempt: 1, Attempts: 1, Pair: p.pair})
		}
	}
	if len(left) == 0 {
		return Trial{}, false
	}
	t = left[0]
	if p.InTurns != nil && p.InTurns(cell) {
		t.Others = left[1:]
	}
	return t, true
}

// Order returns the names of the arms in the order in which they run in one pair of a cell.
func (p *Pairs) Order(cell, pair int) []string {
	var names []string
	for _, a := range p.Arms {
		names = append(names, a.Name)
	}
	return verdict.Orders(names, pair+1, p.Seed+uint64(cell))[pair]
}

// isComplete reports whether all arms have run their trial of a pair.
func (p *Pairs) isComplete(cell, pair int) bool {
	return !slices.ContainsFunc(p.Arms, func(a *Arm) bool { return !p.ended[armTrial{a.Name, cell, pair}] })
}

// CompletePairs returns how many pairs all cells have completed together, with pair 0 of each.
func (p *Pairs) CompletePairs(done []Done) int {
	p.count(done)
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

// OfIncompletePairs returns the trials of incomplete pairs. The trials of a pair must run back to back, so all of them have to
// run again. Interrupted trials are not among them, because they never count.
func (p *Pairs) OfIncompletePairs(done []Done) []Done {
	p.count(done)
	return slices.DeleteFunc(slices.Clone(done), func(d Done) bool { return d.Record.Interrupted || p.isComplete(d.Cell, d.Pair) })
}

func (p *Pairs) count(done []Done) {
	p.ended = map[armTrial]bool{}
	for _, d := range done {
		if !d.Record.Interrupted {
			p.ended[armTrial{d.Arm.Name, d.Cell, d.Pair}] = true
		}
	}
}
