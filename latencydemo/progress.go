package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"felix/internal/cli"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/judge"
	"felix/latencydemo/internal/trial/plan"
)

const (
	progressInterval = 200 * time.Millisecond // minimum time between redraws
	progressBarWidth = 24                     // in characters
)

// runWithProgress runs one trial (benchmark run) and shows its progress in a status line on stderr.
// There is no such line if stderr is not a terminal, or if the user gave "--json -".
func runWithProgress(ctx context.Context, o *options, plan *plan.Plan, stderr io.Writer) (*judge.Outcome, error) {
	// A child process always gets "--json -" from its parent, regardless of the user's flags.
	userWantsJSON := o.jsonToStdout() && !o.hasParent()
	if !userWantsJSON {
		clearLine := showProgress(plan, stderr)
		defer clearLine()
	}
	return trial.Run(ctx, plan)
}

// showProgress sets plan.Progress to a callback that redraws the status line, if stderr is a terminal.
func showProgress(p *plan.Plan, stderr io.Writer) (clearLine func()) {
	live := cli.NewLive(stderr)
	if !live.Shown() {
		return func() {}
	}
	var lastDrawn time.Time
	p.Progress = func(progress plan.Progress) {
		if time.Since(lastDrawn) < progressInterval {
			return
		}
		lastDrawn = time.Now()
		live.Show(progressText(progress))
	}
	return func() { live.Show("") }
}

// progressText describes the state of a run in one line: the current phase and, while measuring, a
// progress bar, the time left and the message rate.
func progressText(p plan.Progress) string {
	text := fmt.Sprintf("%-11s ", p.Phase)
	if p.Phase != plan.PhaseMeasure {
		return text + fmt.Sprintf("%.1f s", p.Elapsed.Seconds())
	}
	done := p.Share // the completed fraction of the measurement, which has taken p.Measured
	text += cli.Bar(done, progressBarWidth)

	const minDoneForEstimate = 0.02 // extrapolating from less would make the estimate jump
	if done > minDoneForEstimate {
		left := time.Duration((1 - done) / done * float64(p.Measured))
		text += fmt.Sprintf("  %.0f s left", left.Seconds())
	}
	if p.Measured > 0 {
		msgsPerSec := float64(p.Delivered) / p.Measured.Seconds()
		text += fmt.Sprintf("   %s msg/s", thousands(msgsPerSec))
	}
	return text
}
