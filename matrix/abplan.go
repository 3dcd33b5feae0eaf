package main

import (
	"fmt"
	"io"
	"time"

	"felix/internal/gate"
)

// This file describes an experiment before it runs, and estimates how long it will take. Each line
// of the plan starts with a label in a column of its own.

// writePlan prints what will be measured, how long it will take, and how many pairs are needed to
// find a regression.
func (x *experiment) writePlan(w io.Writer) {
	x.writePlannedGate(w)
	x.writePlannedArms(w)
	x.writePlannedCells(w)
	x.writePlannedPairs(w)
	if x.opts.aa { // matrix aa always runs all pairs
		fmt.Fprintf(w, "duration   about %s\n", about(x.timeFor(x.pairs)))
		return
	}
	x.writePlannedTimes(w)
	fmt.Fprintf(w, "at least   %d valid pairs are needed to find a regression\n", x.spec.MinPairs(x.tests))
}

func (x *experiment) writePlannedGate(w io.Writer) {
	failPercent := 100 * x.spec.FailMargin
	passPercent := 100 * x.spec.PassMargin
	fmt.Fprintf(w, "gate       %s: fails if head is surely more than %v %% worse, "+
		"passes if surely less than %v %% (alpha %v, %d tests)\n",
		x.gate.Name, failPercent, passPercent, x.spec.Alpha, x.tests)
}

func (x *experiment) writePlannedArms(w io.Writer) {
	for _, a := range x.arms {
		fmt.Fprintf(w, "%-10s %s\n", a.Name, a.text())
	}
	if x.opts.bench == gate.BenchHead {
		fmt.Fprintf(w, "bench      head: the latencydemo of head measures the brokerd of each arm\n")
	}
}

func (x *experiment) writePlannedCells(w io.Writer) {
	cells := x.arms[0].Grid.Cells
	fmt.Fprintf(w, "cells      %d\n", len(cells))
	for i := range cells {
		trialTime := x.model.Trial(&cells[i])
		fmt.Fprintf(w, "  %3d  %s  %s per trial\n", i+1, cells[i].Name, about(trialTime))
	}
}

func (x *experiment) writePlannedPairs(w io.Writer) {
	if x.resumed {
		pairsPerCell := x.pairs + 1 // with the warm-up pair
		total := len(x.arms[0].Grid.Cells) * pairsPerCell
		if done := x.design.CompletePairs(x.Done); done > 0 {
			fmt.Fprintf(w, "recorded   %d of %d pairs already\n", done, total)
		}
	}
	fmt.Fprintf(w, "pairs      %d of every cell, after one that is discarded, in balanced random order, seed %d\n",
		x.pairs, x.opts.seed)
}

// writePlannedTimes prints when the gate will try to decide, and what can make the experiment longer
// or shorter.
func (x *experiment) writePlannedTimes(w io.Writer) {
	for i, pairs := range x.spec.Looks {
		fmt.Fprintf(w, "look %-5d %d pairs: after about %s\n", i+1, pairs, about(x.timeFor(pairs)))
	}
	if x.explainsFailures() {
		fmt.Fprintf(w, "explains   a failure, from CPU profiles that take up to %s more (not with --no-explain)\n",
			about(x.longestProfilingTime()))
	}
	if x.opts.budget > 0 {
		fmt.Fprintf(w, "budget     %v: the result is inconclusive if the gate cannot decide by then\n", x.opts.budget)
	}
}

// longestProfilingTime estimates how long it takes, at most, to profile one cell.
func (x *experiment) longestProfilingTime() time.Duration {
	var longest time.Duration
	for cell := range x.arms[0].Grid.Cells {
		longest = max(longest, x.profilingTime(cell))
	}
	return longest
}

// timeFor estimates how long the given number of pairs and the warm-up pair take for all cells.
func (x *experiment) timeFor(pairs int) time.Duration {
	return time.Duration(pairs+1) * x.pairTime()
}

// pairTime estimates how long one pair takes for all cells.
func (x *experiment) pairTime() time.Duration {
	// Each trial is preceded by a pause and two speed checks of the machine (sentinels).
	beforeTrial := x.opts.cooldown + 2*x.opts.sentinel
	var total time.Duration
	for _, a := range x.arms {
		for i := range a.Grid.Cells {
			total += beforeTrial + x.model.Trial(&a.Grid.Cells[i])
		}
	}
	return total
}
