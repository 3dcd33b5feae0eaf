package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"felix/internal/phrase"
	"felix/internal/session"
	"felix/internal/workload"
)

// plan is the remaining work of matrix run, with an estimate of its duration. matrix run measures each cell (benchmark case) of
// a grid several times, and each measurement is a trial.
type plan struct {
	grid   *workload.Grid
	model  *workload.Model // estimates how long a trial takes
	opts   *runOptions
	trials int     // trials per cell, including recorded and dropped trials
	seed   *uint64 // seed of the random order; nil if the cells run in grid order

	// blocks holds the remaining trials, grouped by trial number: trial 1 of every cell that still needs it, then trial 2, and
	// so on. A Slot identifies a trial by cell and number.
	blocks   [][]session.Slot
	recorded int // number of trials completed before the session was resumed
	dropped  int // number of blocks removed to fit --budget
}

// newPlan returns the plan for r's remaining trials. If they exceed the time budget, it drops blocks from the end, but always
// keeps at least one block.
func newPlan(r *runner) *plan {
	r.design.Count(r.Done)
	p := &plan{grid: r.grid, model: r.Model, opts: r.opts, trials: *r.Trials, seed: r.Seed}
	for t := 1; t <= p.trials; t++ {
		left := r.design.Left(t)
		p.recorded += len(r.grid.Cells) - len(left)
		if len(left) > 0 {
			p.blocks = append(p.blocks, left)
		}
	}
	for r.opts.budget > 0 && len(p.blocks) > 1 && p.duration() > r.opts.budget {
		p.blocks = p.blocks[:len(p.blocks)-1]
		p.dropped++
	}
	return p
}

// slots returns the remaining trials in the order in which they run.
func (p *plan) slots() []session.Slot { return slices.Concat(p.blocks...) }

// duration estimates the total time of the remaining trials.
func (p *plan) duration() time.Duration { return p.timeFor(p.slots()) }

// timeFor estimates the total time of the given trials, including the pause before each trial.
func (p *plan) timeFor(slots []session.Slot) time.Duration {
	var d time.Duration
	for _, s := range slots {
		d += p.opts.cooldown + p.model.Trial(&p.grid.Cells[s.Cell])
	}
	return d
}

// lastTrial returns the highest trial number in the plan, which must not be empty.
func (p *plan) lastTrial() int { return p.blocks[len(p.blocks)-1][0].Trial }

// countBlocksFrom returns the number of blocks whose trial number is at least trial.
func (p *plan) countBlocksFrom(trial int) int {
	n := 0
	for _, b := range p.blocks {
		if b[0].Trial >= trial { // all trials of a block have the same number
			n++
		}
	}
	return n
}

// write prints the cells, the order of the trials and the estimated duration.
func (p *plan) write(w io.Writer) {
	g := p.grid
	fmt.Fprintf(w, "grid       %s (%s)\n", g.Name, phrase.ShortHash(g.Digest))
	if g.Why != "" {
		fmt.Fprintf(w, "why        %s\n", strings.Join(strings.Fields(g.Why), " "))
	}
	fmt.Fprintf(w, "cells      %d\n", len(g.Cells))
	width := 0
	for i := range g.Cells {
		width = max(width, len(g.Cells[i].Name))
	}
	for i := range g.Cells {
		c := &g.Cells[i]
		fmt.Fprintf(w, "  %3d  %-*s  %6s a trial\n", i+1, width, c.Name, about(p.model.Trial(c)))
	}
	fmt.Fprintf(w, "trials     %d of every cell, in blocks: trial 1 of all cells, then trial 2 …\n", p.trials)
	if p.seed != nil {
		fmt.Fprintf(w, "order      random within each block, seed %d\n", *p.seed)
	} else {
		fmt.Fprintf(w, "order      as listed: if the machine gets slower, the same cells suffer each time\n")
	}
	if p.recorded > 0 {
		fmt.Fprintf(w, "recorded   %d of %d trials already\n", p.recorded, p.trials*len(g.Cells))
	}
	duration, budget := p.duration(), p.opts.budget
	fmt.Fprintf(w, "duration   about %s for %d trials\n", about(duration), len(p.slots()))
	if p.dropped > 0 {
		fmt.Fprintf(w, "budget     %v: the last %d of %d trials of every cell are dropped\n", budget, p.dropped, p.trials)
	}
	if budget > 0 && duration > budget {
		fmt.Fprintf(w, "budget     %v: will be exceeded, because one trial of every cell takes about %s\n", budget, about(duration))
	}
}

// about formats an estimated duration with a precision that suits its length: "2.5s", "45s", "12m" or "1h05m".
func about(d time.Duration) string {
	switch {
	case d < 10*time.Second:
		return fmt.Sprintf("%.1fs", d.Seconds())
	case d < 2*time.Minute:
		return fmt.Sprintf("%.0fs", d.Seconds())
	case d < time.Hour:
		return fmt.Sprintf("%.0fm", d.Minutes())
	}
	return fmt.Sprintf("%dh%02dm", int(d.Hours()), int(d.Minutes())%60)
}
