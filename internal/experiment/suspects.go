package experiment

import (
	"slices"
	"time"

	"felix/internal/judge/pairing"
	"felix/internal/judge/suspect"
	"felix/internal/plan/workload"
	"felix/internal/session"
)

// Suspects is the policy of an investigation. It runs the pairs that suspect.Next asks for. Each cell of the investigation's grid is
// the head of a comparison. The pairs are numbered through the whole session, so that a record of base tells to which it belongs.
type Suspects struct {
	Head   *session.Arm // its grid has an Investigation
	Base   *session.Arm // see Mirror
	Pairs  int          // the most that a comparison gets
	Listed bool         // base always goes first
	Seed   uint64

	// Admit returns the cell of a head, which it adds to the grid if it is new. If that cannot run, it notes so in the Investigation.
	Admit func(workload.PlannedCase) (cell int, runs bool, err error)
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

// Decide implements Policy. A pair that was interrupted is not continued, because its trials would be far apart.
func (d *Suspects) Decide(x *Experiment) (Decision, error) {
	for {
		head, more := suspect.Next(d.Head.Grid, x.Records(), d.Pairs)
		if !more {
			return Decision{}, nil
		}
		cell, runs, err := d.Admit(head)
		if err != nil {
			return Decision{}, err
		}
		if runs {
			d.Mirror(x.Done())
			return Decision{Next: []Step{d.pairOf(x, cell)}, Unit: "pair"}, nil
		}
	}
}

// Rest implements Policy. Each pair may open or close further suspects.
func (d *Suspects) Rest(*Experiment) time.Duration { return 0 }

// pairOf returns the next pair of a cell.
func (d *Suspects) pairOf(x *Experiment, cell int) Step {
	pair, ofCell := WarmUpPair+1, 1
	for _, t := range x.Done() {
		if pair = max(pair, t.Pair+1); t.Arm == d.Head && t.Case == cell {
			ofCell++
		}
	}
	step := Step{trialOfPair(d.Base, cell, pair, pair), trialOfPair(d.Head, cell, pair, pair)}
	if order := pairing.Orders([]string{pairing.Base, pairing.Head}, ofCell+1, d.Seed+uint64(cell)); !d.Listed && order[ofCell][0] == pairing.Head {
		slices.Reverse(step)
	}
	g := d.Head.Grid
	if cell == 0 && g.HasLongTrials() { // the head would only tell whether the windows have blocked, which is not worth its time
		step = Step{trialOfPair(d.Base, cell, pair, pair)}
	}
	step[0].Apart = cell == 0 // the counters are those of a trial that has the machine to itself
	inTurns := x.TakesTurns(step)
	for i, t := range step {
		if c := t.GridCase(); !inTurns && g.Investigation.Brief && c.Case.MeasuresThroughput() && !g.IsShortened(c) {
			step[i].Sizes = new(c.Sizes)
			step[i].Sizes.Duration = 0 // without slices, only a run of automatic length is sure to outlast the buffers
		}
	}
	return step
}
