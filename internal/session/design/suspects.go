package design

import (
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/judge/suspect"
	"felix/internal/plan/workload"
	"felix/internal/session"
)

// Suspects runs the pairs that suspect.Next asks for, as those of a gate run. Each cell of the investigation's grid is the head of a
// comparison. The pairs are numbered through the whole session, so that a record of base tells to which it belongs.
type Suspects struct {
	Head   *session.Arm // its grid has an Investigation
	Base   *session.Arm // see Mirror
	Pairs  int          // the most that a comparison gets
	Listed bool         // base always goes first
	Seed   uint64

	// InTurns reports whether the trials of a cell can run concurrently, and take turns.
	InTurns func(cell int) bool
	// HasTime reports whether there is time for the trials of a pair.
	HasTime func([]session.Trial) bool
	// Admit returns the cell of a head, which it adds to the grid if it is new. If that cannot run, it notes so in the Investigation.
	Admit func(workload.PlannedCase) (cell int, runs bool)

	second *session.Trial // of a pair whose trials run one after the other
}

// Mirror gives each cell of Base the case with which that of Head is compared. It also tells the trials of base which cell they
// have run in, since a resumed session knows only their keys.
func (d *Suspects) Mirror(done []session.Done) {
	g := d.Head.Grid
	for i := len(d.Base.Grid.Cells); i < len(g.Cells); i++ {
		d.Base.Grid.Cells = append(d.Base.Grid.Cells, g.BaseOf(&g.Cells[i]))
	}
	if len(d.Head.Plans) > 0 {
		d.Base.Plans = slices.Repeat(d.Head.Plans[:1], len(g.Cells))
	}
	cellOfPair := map[int]int{}
	for _, t := range done {
		if t.Arm == d.Head {
			cellOfPair[t.Pair] = t.Case
		}
	}
	for i, t := range done {
		if cell, found := cellOfPair[t.Pair]; found {
			done[i].Case = cell
		}
	}
}

// Next implements session.Design. A pair that was interrupted is not continued, because its trials would be far apart.
func (d *Suspects) Next(done []session.Done) (t session.Trial, more bool) {
	if d.second != nil {
		t, d.second = *d.second, nil
		return t, true
	}
	for {
		head, more := suspect.Next(d.Head.Grid, session.RecordsOf(done), d.Pairs)
		if !more {
			return t, false
		}
		if cell, runs := d.Admit(head); runs {
			d.Mirror(done)
			return d.begin(cell, done)
		}
	}
}

// begin returns the first trial of the next pair of a cell.
func (d *Suspects) begin(cell int, done []session.Done) (first session.Trial, more bool) {
	pair, ofCell := 1, 1 // pair 0 would count as a warm-up
	for _, t := range done {
		if pair = max(pair, t.Pair+1); t.Arm == d.Head && t.Case == cell {
			ofCell++
		}
	}
	arms := []*session.Arm{d.Base, d.Head}
	if order := pairing.Orders([]string{pairing.Base, pairing.Head}, ofCell+1, d.Seed+uint64(cell)); !d.Listed && order[ofCell][0] == pairing.Head {
		slices.Reverse(arms)
	}
	g := d.Head.Grid
	if cell == 0 && g.HasLongTrials() { // the head would only tell whether the windows have blocked, which is not worth its time
		arms = []*session.Arm{d.Base}
	}
	inTurns := cell > 0 && d.InTurns(cell) // the counters are those of a trial that has the machine to itself
	var trials []session.Trial
	for _, a := range arms {
		t := session.Trial{Arm: a, Slot: session.Slot{Case: cell, Trial: pair + 1}, Attempt: 1, Attempts: 1, Pair: pair, Block: pair}
		if c := &a.Grid.Cells[cell]; !inTurns && g.Investigation.Brief && c.Case.MeasuresThroughput() && !g.IsShortened(c) {
			t.Sizes = new(c.Sizes)
			t.Sizes.Duration = 0 // without slices, only a run of automatic length is sure to outlast the buffers
		}
		trials = append(trials, t)
	}
	if !d.HasTime(trials) {
		return first, false
	}
	if first = trials[0]; inTurns {
		first.Others = trials[1:]
	} else if len(trials) > 1 {
		d.second = &trials[1]
	}
	return first, true
}
