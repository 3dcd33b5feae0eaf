package main

import (
	"fmt"
	"time"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/session"
)

// This file shows the progress of an A/B comparison. The compared builds, called arms, are measured in
// pairs of one trial each. A status line shows the running trial, and every pair leaves a permanent line:
//
//	pair 3 of 30  payload=64    base p50 41.2 us  head p50 43.0 us

// showTrial updates the status line. The session calls it when a trial starts.
func (x *experiment) showTrial(t session.Trial) {
	shareDone := float64(t.Pair) / float64(x.pairs+1) // x.pairs does not include the warm-up pair
	bar := cli.Bar(shareDone, progressBarWidth)
	timeLeft := time.Duration(x.pairs-t.Pair) * x.pairTime()
	cellName := x.arms[0].Grid.Cells[t.Cell].Name
	x.live.Show(fmt.Sprintf("%-11s %s  at most %s left   pair %d of %d   %s %s",
		x.opts.kind(), bar, about(timeLeft), t.Pair, x.pairs, cellName, t.Arm.Name))
}

// trialEnded adds a trial's result to the line of its pair, and prints the line once the pair is over. The
// session calls it after each trial.
func (x *experiment) trialEnded(trial session.Done) {
	armOrder := x.design.Order(trial.Cell, trial.Pair)
	if trial.Arm.Name == armOrder[0] {
		x.pairLine = x.pairHeading(trial.Cell, trial.Pair)
	}
	x.pairLine += fmt.Sprintf("  %s %s", trial.Arm.Name, trialSummary(trial.Record))

	// With --canary, the first trial determines how much head is slowed down. An error ends the session.
	x.FailOn(x.slowHead(trial))

	pairIsOver := trial.Arm.Name == armOrder[len(armOrder)-1] || x.interrupted()
	if pairIsOver && x.usesGate() { // without the gate, the calling command prints its own progress
		x.say(x.pairLine)
	}
}

// pairHeading returns the start of a pair's line: its number and the name of its benchmark case.
func (x *experiment) pairHeading(cell, pair int) string {
	cellName := x.arms[0].Grid.Cells[cell].Name
	if pair == warmUpPair {
		return fmt.Sprintf("pair 0, discarded  %s  ", cellName)
	}
	return fmt.Sprintf("pair %d of %d  %s  ", pair, x.pairs, cellName)
}

// trialSummary describes the result of a trial in a few words.
func trialSummary(r *runrecord.Record) string {
	switch {
	case r.Interrupted:
		return "interrupted"
	case r.Error != nil:
		return "FAILED"
	case !r.Valid && len(r.Reasons) > 0:
		return "INVALID: " + r.Reasons[0]
	case !r.Valid:
		return "INVALID"
	}
	// A metric that the record lacks is NaN, and so fails its comparison below.
	bytesPerSec := runrecord.DeliveredBytesPerSec.Value(r)
	capacity := runrecord.CapacityMsgsPerSec.Value(r)
	p50Ns := runrecord.P50.Value(r)
	switch {
	case r.Case.MeasuresThroughput() && bytesPerSec > 0:
		return fmt.Sprintf("%.1f MB/s", bytesPerSec/1e6)
	case capacity > 0:
		return fmt.Sprintf("capacity %.1fk messages/s", capacity/1e3)
	case p50Ns > 0:
		return fmt.Sprintf("p50 %.1f us", p50Ns/1e3)
	}
	return "valid"
}
