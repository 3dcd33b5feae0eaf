package main

import (
	"fmt"
	"io"
	"time"

	"felix/internal/cli"
	"felix/latencydemo/internal/trial"
)

const (
	progressInterval = 200 * time.Millisecond // minimum time between redraws
	progressBarWidth = 24                     // in characters
)

// showProgress displays the progress of a benchmark run in a status line on stderr: the current phase and, while measuring, a
// progress bar, the time left and the message rate. It does nothing if stderr is not a terminal. Calling stop clears the line.
func showProgress(plan *trial.Plan, stderr io.Writer) (stop func()) {
	live := cli.NewLive(stderr)
	if !live.Shown() {
		return func() {}
	}
	var lastDrawn time.Time
	plan.Progress = func(progress trial.Progress) {
		if time.Since(lastDrawn) < progressInterval {
			return
		}
		lastDrawn = time.Now()
		live.Show(progressText(progress))
	}
	return func() { live.Show("") }
}

// progressText describes the state of a run in one line.
func progressText(p trial.Progress) string {
	text := fmt.Sprintf("%-11s ", p.Phase)
	if p.Phase != trial.PhaseMeasure {
		return text + fmt.Sprintf("%.1f s", p.Elapsed.Seconds())
	}
	text += cli.Bar(p.Share, progressBarWidth)
	// Share is the completed fraction of the measurement. Extrapolating from a tiny fraction would make the estimate jump.
	const minShareForEstimate = 0.02
	if p.Share > minShareForEstimate {
		left := time.Duration((1 - p.Share) / p.Share * float64(p.Measured))
		text += fmt.Sprintf("  %.0f s left", left.Seconds())
	}
	if p.Measured > 0 {
		text += fmt.Sprintf("   %s msg/s", thousands(float64(p.Delivered)/p.Measured.Seconds()))
	}
	return text
}
