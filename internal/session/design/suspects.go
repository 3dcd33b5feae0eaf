package design

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// Suspects decides the trials of an investigation. A round has one trial of the unchanged case and one each of a few others, so that
// the two trials of a pair are seconds apart. All have the number of their round. Whenever the time ends, it has gone to what
// matters most: see urgency.
type Suspects struct {
	Arm     *session.Arm // its grid has an Investigation
	Trials  int          // the most that a suspect gets
	Retries int          // a cell is given up after one more trial in a row that has no figure
	Listed  bool
	Seed    uint64

	// HasTime reports whether there is time for the trials.
	HasTime func([]session.Trial) bool
	// Add adds a case with several levers to the grid. It reports whether that can run.
	Add func(workload.PlannedCase) bool

	round   int
	queue   []int // the cells that the round has yet to measure
	refused []string
}

const (
	perRound     = 5   // cells beside the unchanged case
	largeGain    = 1.2 // which is worth confirming before all suspects have had a look
	mostDoubling = 6   // of the duration of a trial
)

// urgency orders the cells that want a trial, the most urgent first. A round of the first two kinds holds no other.
type urgency int

const (
	usersSetting urgency = iota // its first look
	confirming                  // a large gain
	combining                   // the levers
	firstLook
	promising
	secondLook // in case the first was unlucky
	noInterval // the largest gain first, so that a short budget decides some instead of none
	undecided  // the fewest pairs first
)

type wish struct {
	cell    int
	urgency urgency
	rank    float64 // within its urgency; the least goes first
}

// Next implements session.Design. A round that was interrupted is not continued, because its pairs would be far apart.
func (d *Suspects) Next(done []session.Done) (t session.Trial, more bool) {
	if last := len(done) - 1; d.round > 0 && last >= 0 && d.wantsLonger(done[last], done) {
		if again := d.trial(done[last].Case, done); d.HasTime([]session.Trial{again}) {
			return again, true
		}
	}
	if len(d.queue) == 0 {
		d.planRound(done)
	}
	if len(d.queue) == 0 {
		return t, false
	}
	if slices.Contains(d.queue[1:], 0) && !d.HasTime([]session.Trial{d.trial(d.queue[0], done), d.trial(0, done)}) {
		d.queue = []int{0} // without the unchanged case, the round would have no pair
	}
	t, d.queue = d.trial(d.queue[0], done), d.queue[1:]
	return t, d.HasTime([]session.Trial{t})
}

func (d *Suspects) planRound(done []session.Done) {
	for _, trial := range done {
		d.round = max(d.round, trial.Slot.Trial)
	}
	d.round++
	wishes := d.wishes(done)
	if len(wishes) == 0 || d.isGivenUp(0, done) {
		return
	}
	cells, trials := []int{0}, []session.Trial{d.trial(0, done)}
	for _, w := range wishes[:min(perRound, len(wishes))] {
		trials = append(trials, d.trial(w.cell, done))
		if wishes[0].urgency <= confirming && w.urgency > confirming || !d.HasTime(trials) {
			break
		}
		cells = append(cells, w.cell)
	}
	if len(cells) == 1 {
		return
	}
	if !d.Listed && len(done) > 0 { // the very first trial finds out how long all must be
		rand.New(rand.NewPCG(d.Seed, uint64(d.round))).Shuffle(len(cells), func(i, j int) { cells[i], cells[j] = cells[j], cells[i] })
	}
	d.queue = cells
}

// wishes returns the cells that want a trial, the most urgent first.
func (d *Suspects) wishes(done []session.Done) (wishes []wish) {
	g := d.Arm.Grid
	result := effect.Investigate(g, bycase.Group(session.RecordsOf(done)))
	for _, row := range result.With(contrast.Unclear) {
		wishes = append(wishes, wishOf(row))
	}
	if relay := g.Investigation.Relay; relay > 0 {
		switch {
		case result.Relay == nil:
			wishes = append(wishes, wish{relay, firstLook, float64(relay)})
		case result.Relay.N < stat.FewestTrials:
			wishes = append(wishes, wish{relay, secondLook, float64(relay)})
		}
	}
	if together := result.Together; together != nil && !together.Against.Enough {
		key := together.Case.Key()
		if g.CellOf(key) < 0 && !slices.Contains(d.refused, key) && !d.Add(together.Case) {
			d.refused = append(d.refused, key)
		}
		if cell := g.CellOf(key); cell >= g.Investigation.Planned {
			wishes = append(wishes, wish{cell: cell, urgency: combining})
		}
	}
	wishes = slices.DeleteFunc(wishes, func(w wish) bool { return d.isGivenUp(w.cell, done) || roundsOf(w.cell, done) >= d.Trials })
	slices.SortStableFunc(wishes, func(a, b wish) int { return cmp.Or(cmp.Compare(a.urgency, b.urgency), cmp.Compare(a.rank, b.rank)) })
	return wishes
}

func wishOf(row effect.Suspect) wish {
	const mostToConfirm = 2 * stat.FewestTrials // after so many pairs, a gain that is still open waits its turn
	pairs, gain := row.Against.Pairs, effect.Gain(row.Against)
	switch {
	case pairs == 0 && row.Undoes:
		return wish{row.Cell, usersSetting, float64(row.Cell)}
	case pairs == 0:
		return wish{row.Cell, firstLook, float64(row.Cell)}
	case pairs <= mostToConfirm && gain >= largeGain:
		return wish{row.Cell, confirming, -gain}
	case pairs <= mostToConfirm && gain >= effect.LeastGain:
		return wish{row.Cell, promising, -gain}
	case pairs == 1:
		return wish{row.Cell, secondLook, -gain}
	case !row.Against.Enough:
		return wish{row.Cell, noInterval, -gain}
	}
	return wish{row.Cell, undecided, float64(pairs)}
}

func roundsOf(cell int, done []session.Done) int {
	rounds := map[int]bool{}
	for _, t := range done {
		if t.Case == cell && !t.Record.Interrupted {
			rounds[t.Slot.Trial] = true
		}
	}
	return len(rounds)
}

// isGivenUp reports whether the last trials of a cell have used up its retries. A cell that has had a figure gets more of them,
// since it is then the machine that spoils a few trials in a row.
func (d *Suspects) isGivenUp(cell int, done []session.Done) bool {
	allowed, inARow := d.Retries, 0
	for i, t := range done {
		switch {
		case t.Case != cell || t.Record.Interrupted || d.wantsLonger(t, done[:i+1]):
		case t.Record.Outcome() == runrecord.Valid:
			allowed, inARow = d.Retries+stat.FewestTrials, 0
		default:
			inARow++
		}
	}
	return inARow > allowed
}

// trial returns the trial of a cell in this round.
func (d *Suspects) trial(cell int, done []session.Done) session.Trial {
	t := session.Trial{Arm: d.Arm, Slot: session.Slot{Case: cell, Trial: d.round}, Attempt: 1, Attempts: 1, Block: d.round}
	if d.mayGrow(cell) {
		t.Sizes = new(d.Arm.Grid.Cells[cell].Sizes)
		t.Sizes.Duration <<= min(mostDoubling, doublings(cell, done))
	}
	return t
}

func (d *Suspects) mayGrow(cell int) bool {
	g := d.Arm.Grid
	return g.Investigation.Brief && !slices.Contains(g.Cells[cell].Varied, "duration")
}

// wantsLonger reports whether t, the last of done, is to be tried again at twice its length.
func (d *Suspects) wantsLonger(t session.Done, done []session.Done) bool {
	return !t.Record.Valid && d.mayGrow(t.Case) && effect.TooBrief(t.Record) && doublings(t.Case, done) <= mostDoubling
}

// doublings returns how often the duration of a cell has been doubled. No cell is briefer than the unchanged case, so that a pair
// differs in length only if it must.
func doublings(cell int, done []session.Done) (n int) {
	ofBase := 0
	for _, t := range done {
		if t.Record.Valid || t.Case != 0 && t.Case != cell || !effect.TooBrief(t.Record) {
			continue
		}
		if t.Case == 0 {
			ofBase++
			n = max(n, ofBase)
		} else {
			n++
		}
	}
	return n
}
