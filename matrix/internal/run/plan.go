package run

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"felix/internal/cli/caseflags"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/session"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// plan is the remaining work of matrix run, with an estimate of its duration.
type plan struct {
	grid     *grid.Grid
	model    *grid.DurationModel // estimates how long a trial takes
	opts     *runOptions
	cooldown time.Duration
	trials   int                                       // trials per cell, including recorded and dropped trials
	perBlock int                                       // trials of a cell in one block
	keeps    func(*workload.Case) bool                 // whether the trials of a block share their server
	cold     func(*workload.PlannedCase) time.Duration // what a trial takes to warm a server of its own
	seed     *uint64                                   // seed of the random order; nil if the cells run in grid order

	// blocks holds the remaining trials, grouped by block: trial 1 of every cell that still
	// needs it, then trial 2, and so on. A Slot identifies a trial by cell and number.
	blocks   [][]session.Slot
	recorded int // number of trials completed before the session was resumed
	dropped  int // number of trials per cell removed to fit --budget
}

// newPlan returns the plan for r's remaining trials, shortened to fit the time budget.
func newPlan(r *runner) *plan {
	p := &plan{
		grid:   r.grid,
		model:  r.session.Model,
		opts:   r.opts,
		trials: *r.session.Stored.Trials,
		seed:   r.session.Stored.Seed,

		cooldown: r.session.Cooldown,
		perBlock: max(1, r.session.Stored.KeepServer),
		keeps:    r.session.KeepsServer,
		cold:     r.session.ColdWarmup,
	}
	r.design.Count(r.session.Done) // so that Left omits the trials that are already recorded
	p.recorded = p.trials*len(r.grid.Cells) - r.design.NumLeftOut(p.trials)
	for number := range r.design.NumBlocks() {
		block := r.design.Left(number + 1)
		p.recorded -= len(block)
		if len(block) > 0 {
			p.blocks = append(p.blocks, block)
		}
	}
	p.fitToBudget()
	return p
}

// fitToBudget drops blocks from the end until the plan fits --budget, but always keeps one block.
func (p *plan) fitToBudget() {
	for len(p.blocks) > 1 && p.exceedsBudget() {
		last := len(p.blocks) - 1
		p.dropped += len(trialNumbers(p.blocks[last]))
		p.blocks = p.blocks[:last]
	}
}

// exceedsBudget reports whether --budget is set and the remaining trials are expected to take longer.
func (p *plan) exceedsBudget() bool { return p.opts.Budget > 0 && p.duration() > p.opts.Budget }

// slots returns the remaining trials in the order in which they run.
func (p *plan) slots() []session.Slot { return slices.Concat(p.blocks...) }

// duration estimates the total time of the remaining trials.
func (p *plan) duration() time.Duration { return p.timeFor(p.slots()) }

// TimeFor estimates the total time of the given trials, including the pause before each trial, and the warm-up of a
// server that stays up.
func (p *plan) timeFor(slots []session.Slot) time.Duration {
	var d time.Duration
	for _, s := range slots {
		cell := &p.grid.Cells[s.Case]
		d += p.cooldown + p.model.Trial(cell) + p.cold(cell)
		if (s.Trial-1)%p.perBlock == 0 && p.keeps(&cell.Case) {
			d += session.ServerSetUp(cell)
		}
	}
	return d
}

// lastTrial returns the highest trial number in the plan, which must not be empty.
func (p *plan) lastTrial() int {
	return slices.Max(trialNumbers(p.blocks[len(p.blocks)-1]))
}

// countTrialsFrom returns how many of the remaining trial numbers are at least trial.
func (p *plan) countTrialsFrom(trial int) int {
	numbers := trialNumbers(p.slots())
	before, _ := slices.BinarySearch(numbers, trial)
	return len(numbers) - before
}

// trialNumbers returns the distinct trial numbers of slots, in ascending order.
func trialNumbers(slots []session.Slot) []int {
	numbers := make([]int, len(slots))
	for i, s := range slots {
		numbers[i] = s.Trial
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// write prints the cells, the order of the trials and the estimated duration.
func (p *plan) write(w io.Writer) {
	p.writeCells(w)
	p.writeOrder(w)
	p.writeDuration(w)
}

func (p *plan) writeCells(w io.Writer) {
	g := p.grid
	fmt.Fprintf(w, "grid       %s (%s)\n", g.Name, phrase.ShortHash(g.Digest))
	if g.Why != "" {
		const indent = "           "
		lines := display.WrapWords(strings.Join(strings.Fields(g.Why), " "), display.Width()-len(indent))
		fmt.Fprintf(w, "why        %s\n", strings.Join(lines, "\n"+indent))
	}
	if server := p.opts.target.String(); server != "" {
		fmt.Fprintf(w, "server     %s\n", server)
	}
	if p.opts.DryRun {
		p.opts.target.WriteReading(w)
	}
	caseflags.WriteReading(w, p.opts.Flags, p.opts.Reading)
	cmd.WriteLeftOut(w, g)
	fmt.Fprintf(w, "cases      %d\n", len(g.Cells))
	nameWidth := 0
	for _, cell := range g.Cells {
		nameWidth = max(nameWidth, len(cell.Name))
	}
	for i := range g.Cells {
		cell := &g.Cells[i]
		fmt.Fprintf(w, "  %3d  %-*s  %6s per trial\n", i+1, nameWidth, cell.Name, phrase.About(p.model.Trial(cell)+p.cold(cell)))
	}
}

func (p *plan) writeOrder(w io.Writer) {
	if p.perBlock > 1 {
		blocks := (p.trials + p.perBlock - 1) / p.perBlock
		fmt.Fprintf(w, "trials     %d of every case; %d share a server process and count as one, so n=%d\n",
			p.trials, p.perBlock, blocks)
	} else {
		fmt.Fprintf(w, "trials     %d of every case, in rounds: trial 1 of all cases, then trial 2 …\n", p.trials)
	}
	if p.seed != nil {
		fmt.Fprintf(w, "order      random within each round, seed %d\n", *p.seed)
	} else {
		fmt.Fprintf(w, "order      as listed: if the machine gets slower, the same cases suffer each time\n")
	}
}

func (p *plan) writeDuration(w io.Writer) {
	if p.recorded > 0 {
		fmt.Fprintf(w, "recorded   %d of %d trials already\n", p.recorded, p.trials*len(p.grid.Cells))
	}
	duration := phrase.About(p.duration())
	fmt.Fprintf(w, "duration   about %s for %d trials\n", duration, len(p.slots()))
	if p.dropped > 0 {
		fmt.Fprintf(w, "budget     %v: the last %d of %d trials of every case are dropped\n",
			p.opts.Budget, p.dropped, p.trials)
	}
	if p.exceedsBudget() {
		fmt.Fprintf(w, "budget     %v: leaves cases out, because one trial of every case takes about %s\n",
			p.opts.Budget, duration)
	}
}
