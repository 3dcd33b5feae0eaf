package engine

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/judge/gate"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/store"
)

// This file has all that sets the number of pairs: SetPairs before the arms are known, and FitPairs afterwards.

// Schedule says how many pairs are run, and how. gate.Plan and gate.Experiment explain its fields.
type Schedule struct {
	Pairs, FirstPair   int
	AllPairs           bool
	Within             gate.Goal
	KeepServer         int // see BlockPairs
	Seed               uint64
	Cooldown, Sentinel time.Duration
	CoolAlone          bool
	FitsTimers         bool // see gate.Plan
}

// BlockPairs returns the number of pairs for which the servers stay up.
func (s *Schedule) BlockPairs() int { return max(1, s.KeepServer) }

// WantedPairs overrides the numbers of pairs in the rules. Each field is optional.
type WantedPairs struct {
	Fixed      int   // the user's number for every case
	GateBlocks int   // the gate's number for every case, in blocks
	Looks      []int // the user's; a single one replaces GateBlocks
	AtMost     int   // for a command that stops by a rule of its own
}

// SetPairs completes the rules for so many arms, and sets the number of pairs.
func (d *Draft) SetPairs(w WantedPairs, arms int) (err error) {
	switch {
	case w.GateBlocks == 0 || w.Fixed > 0:
	case len(w.Looks) == 0:
		w.Fixed = w.GateBlocks * d.BlockPairs()
	case len(w.Looks) > 1 || w.Looks[0] < stat.FewestPairs || w.Looks[0] > store.MaxTrials:
		return cli.Usagef(fmt.Sprintf("give one number from %d to %d", stat.FewestPairs, store.MaxTrials),
			"--looks %v: %s gives every case the same number of pairs", w.Looks, d.Gate)
	default:
		w.Fixed, w.Looks = w.Looks[0], nil
	}
	d.Pairs, d.AllPairs, d.looksGiven = w.Fixed, w.Fixed > 0, len(w.Looks) > 0
	if d.looksGiven {
		d.Spec.Looks = w.Looks
	}
	if arms > 2 && len(d.Spec.Looks) > 0 || d.looksGiven || d.BlockPairs() > 1 {
		d.Spec.Early = 0
	}
	switch d.Spec, err = d.Spec.Resolve(); {
	case err != nil:
		return cli.Usagef("give increasing numbers of pairs, as --looks 12,20,30", "%w", err)
	case d.AllPairs && d.Pairs < d.Spec.FirstStop():
		return cli.Usagef("give more --pairs, or an earlier first look with --looks",
			"--pairs %d: the gate's first look needs %d", d.Pairs, d.Spec.FirstStop())
	case d.Within > 0 && (len(d.Spec.Looks) > 0 || d.AllPairs):
		return cli.Usagef("leave out --looks, and looks or pairs in the gate's file; --budget limits the time", "--within cannot be used with fixed numbers of pairs")
	}
	d.Pairs = cmp.Or(w.AtMost, d.mostPairs())
	return nil
}

// pairsOfTwoSystems is the fewest pairs of every case if base and head are different systems. The question is then where each is
// better, so the first regression must not end the measuring.
const pairsOfTwoSystems = 12

// FitPairs fits the pairs to the arms and their cases. It fails if there are too few ever to detect a regression.
func (d *Draft) FitPairs() error {
	if len(d.Spec.Looks) == 0 && !d.Arms.ManyArms() && d.Arms[0].Grid.Cells[0].Case.System != d.Arms.Head().Grid.Cells[0].Case.System {
		d.Spec.Early = max(d.Spec.Early, pairsOfTwoSystems)
	}
	if !d.needsWarmUpPair() {
		d.FirstPair = experiment.WarmUpPair + 1
	}
	err := d.checkPairs()
	const tooFewPairs = "for which --looks has too few pairs" // which may have been chosen for fewer cases
	if err != nil && d.looksGiven {
		err = cmp.Or(d.Arms.DropScouts(tooFewPairs), d.checkPairs())
	}
	cases := d.Arms[0].Grid.Cells
	endsInCostCases := !cases[0].Cost && cases[len(cases)-1].Cost
	if err != nil && endsInCostCases && d.DefaultGrids {
		err = cmp.Or(d.Arms.dropCostCases(tooFewPairs), d.checkPairs())
	}
	return err
}

// needsWarmUpPair reports whether the first pair of each case is discarded. Servers that start anew for each trial gain nothing
// from it, and the random order keeps a cold machine from favouring a side. But a canary takes its size from that pair, and with
// a fixed number of pairs, none replaces a first one whose slices prove unfair.
func (d *Draft) needsWarmUpPair() bool {
	outlivesTrials := d.BlockPairs() > 1 || slices.ContainsFunc(d.Arms, func(a *Arm) bool { return a.Target.Running() })
	return outlivesTrials || d.Canary > 0 || len(d.Spec.Looks) > 0 || d.AllPairs
}

func (d *Draft) checkPairs() error {
	if err := d.CountTests(); err != nil {
		return cli.Usagef("choose other cases with --grid or --only, or other metrics in the gate's file", "%w", err)
	}
	if err := d.fitPlanToBlocks(); err != nil {
		return err
	}
	if err := d.Spec.CheckFeasible(d.Tests); err != nil {
		return cli.Usagef("give the last look more pairs, or use fewer cases", "%w", err)
	}
	return nil
}

// fitPlanToBlocks rounds the numbers of pairs up to whole blocks. A block counts as one pair in the tests, so a case may have
// more pairs, and the last look of a gate file is put off until there are enough blocks. d.Tests must be set.
func (d *Draft) fitPlanToBlocks() (err error) {
	const mostBlocks = 20
	size := d.BlockPairs()
	if size == 1 {
		return nil
	}
	whole := func(pairs int) int { return (pairs + size - 1) / size * size }
	looks := slices.Clone(d.Spec.Looks)
	for i := range looks {
		looks[i] = whole(looks[i])
	}
	d.Spec.Looks = slices.Compact(looks)
	d.Spec.MaxPairs = min(max(whole(verdict.DefaultMaxPairs), mostBlocks*size), store.MaxTrials/size*size)
	last, blocks := &d.Spec.MaxPairs, d.Spec.MinPairs(d.Tests)
	if n := len(d.Spec.Looks); n > 0 {
		last = &d.Spec.Looks[n-1]
	}
	if *last < blocks*size && d.looksGiven || blocks*size > store.MaxTrials {
		return cli.Usagef(fmt.Sprintf("give --looks %d, or a smaller --keep-server", blocks*size),
			"too few server processes to find a regression: the last look needs %d of %d pairs each, but has %d",
			blocks, size, *last/size)
	}
	*last = max(*last, blocks*size)
	d.Spec, err = d.Spec.Resolve()
	d.Pairs = whole(d.mostPairs())
	return err
}

// limitPairs gives each case at most so many blocks, and lets it end after any.
func (d *Draft) limitPairs(blocks int) {
	d.Pairs = blocks * d.BlockPairs()
	d.Spec.Looks, d.Spec.Early, d.Spec.MaxPairs = nil, 0, d.Pairs
}

// mostPairs returns the number of pairs after which a case ends at the latest.
func (c *Comparison) mostPairs() int {
	if c.Within > 0 {
		return max(gate.MaxGoalPairs, c.Spec.MaxPairs)
	}
	if c.AllPairs {
		return c.Pairs
	}
	return c.Spec.MaxPairs
}

// FirstStop returns the number of pairs after which a sound case ends at the earliest.
func (c *Comparison) FirstStop() int {
	if c.Within > 0 {
		return max(gate.FewestGoalPairs, c.Spec.FirstStop())
	}
	return c.Spec.FirstStop()
}

// FewestPairs returns the pairs that a case needs at least to pass.
func (c *Comparison) FewestPairs() int {
	if len(c.Spec.Looks) > 0 {
		return c.Spec.FirstStop()
	}
	return c.FirstStop() * c.BlockPairs()
}
