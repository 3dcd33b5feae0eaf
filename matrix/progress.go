package main

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/workload"
)

// progress displays the progress of matrix run, which performs a long series of trials (single benchmark measurements).
//
// On a terminal it redraws one status line in place, and prints a permanent line only for trials that are not valid. Without a
// terminal it prints a permanent line for every trial.
type progress struct {
	plan *plan
	live *cli.Live // the status line

	quit      chan struct{} // closed to stop the redraw goroutine
	redrawing sync.WaitGroup

	left []session.Slot // remaining trials, starting with the running trial

	mu      sync.Mutex // guards the fields below, which redraw reads on its own goroutine
	end     time.Time  // estimated time at which the last trial ends
	total   int        // number of trials, including completed trials
	done    int        // number of completed trials
	running string     // name of the running trial
	last    string     // main results of the previous trial
}

// newProgress starts the display. The caller must call close.
func newProgress(r *runner) *progress {
	p := &progress{
		plan: r.plan, live: r.live, left: r.plan.slots(), done: r.plan.recorded,
		quit: make(chan struct{}),
	}
	p.total = p.done + len(p.left)
	p.estimateEnd()
	if p.live.Shown() {
		p.redrawing.Go(p.redraw)
	}
	return p
}

// progressBarWidth is the width of a progress bar, in characters.
const progressBarWidth = 24

// redrawInterval is long because drawing competes for CPU time with the running trial.
const redrawInterval = time.Second

// redraw keeps the status line up to date until close is called.
func (p *progress) redraw() {
	tick := time.NewTicker(redrawInterval)
	defer tick.Stop()
	for {
		p.live.Show(p.text())
		select {
		case <-p.quit:
			p.live.Show("")
			return
		case <-tick.C:
		}
	}
}

// close stops the redraw goroutine, which clears the status line.
func (p *progress) close() {
	close(p.quit)
	p.redrawing.Wait()
}

// text returns the contents of the status line.
func (p *progress) text() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	share := float64(p.done) / float64(max(1, p.total))
	text := fmt.Sprintf("%-11s %s  %s left   %d of %d",
		"matrix", cli.Bar(share, progressBarWidth), p.timeLeft(), p.done, p.total)
	if p.running != "" {
		text += "   " + p.running
	}
	if p.last != "" {
		text += "   last " + p.last
	}
	return text
}

// timeLeft formats the estimated remaining time. The caller must hold p.mu.
func (p *progress) timeLeft() string { return about(max(0, time.Until(p.end))) }

// estimateEnd updates p.end, using a model of how long trials have taken so far. The caller must hold p.mu, except during
// construction. The redraw goroutine must not call estimateEnd, because the model is not safe for concurrent use.
func (p *progress) estimateEnd() { p.end = time.Now().Add(p.plan.timeFor(p.left)) }

// start records that a trial has started.
func (p *progress) start(s session.Slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.estimateEnd()
	p.running = fmt.Sprintf("%s trial %d", p.plan.grid.Cells[s.Cell].Name, s.Trial)
}

// finish displays the result of a trial. complete is false if the trial will be retried.
func (p *progress) finish(d session.Done, complete bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if complete && len(p.left) > 0 {
		p.left = p.left[1:]
		p.done++
	}
	p.estimateEnd()
	p.last = mainResults(d.Record)
	digits := len(fmt.Sprint(p.total))
	line := fmt.Sprintf("[%*d/%d] %s trial %d: %s", digits, p.done, p.total,
		p.plan.grid.Cells[d.Cell].Name, d.Slot.Trial, describeResult(d.Record))
	if !p.live.Shown() || !d.Record.Valid {
		p.live.Println(fmt.Sprintf("matrix: %s (%.1f s; eta %s)", line, d.Took.Seconds(), p.timeLeft()))
	}
}

// add appends repeats of earlier trials to the remaining work.
func (p *progress) add(repeats []session.Slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left = append(p.left, repeats...)
	p.total += len(repeats)
	p.estimateEnd()
}

// dropRest removes all remaining trials, which will not run.
func (p *progress) dropRest() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total -= len(p.left)
	p.left = nil
	p.estimateEnd()
}

// describeResult returns the main results of a valid trial, or else what went wrong. If other programs disturbed the trial, it
// appends the machine's noise grade.
func describeResult(r *runrecord.Record) string {
	var text string
	outcome := session.OutcomeOf(r)
	switch {
	case outcome.Interrupted:
		text = "INTERRUPTED"
	case outcome.Failed:
		firstLine, _, _ := strings.Cut(*r.Error, "\n")
		text = "FAILED: " + firstLine
	case !outcome.Valid:
		text = "INVALID: " + strings.Join(r.Reasons, "; ")
	default:
		text = mainResults(r)
	}
	if outcome.Noisy {
		text += " " + r.Host.Noise.Grade
	}
	return text
}

// mainResults formats the headline figures of a trial: throughput, capacity or latency, depending on what the case measures.
// For example: "43.5k msg/s  178.0 MB/s".
func mainResults(r *runrecord.Record) string {
	var results []string
	if r.Case.MeasuresThroughput() {
		if rate := r.Rates.DeliveredMsgsPerSec; rate != nil {
			results = append(results, fmt.Sprintf("%.1fk msg/s", *rate/1e3))
		}
		if rate := r.Rates.DeliveredBytesPerSec; rate != nil && r.Case.Payload > 0 {
			results = append(results, fmt.Sprintf("%.1f MB/s", *rate/1e6))
		}
	} else if capacity := runrecord.CapacityMsgsPerSec.Value(r); capacity > 0 {
		results = append(results, fmt.Sprintf("capacity %.1fk messages/s", capacity/1e3))
	} else if latency := r.Latency.EndToEnd; latency != nil {
		if latency.P50Ns != nil {
			results = append(results, fmt.Sprintf("p50 %.0f us", float64(*latency.P50Ns)/1e3))
		}
		if latency.P99Ns != nil {
			results = append(results, fmt.Sprintf("p99 %.0f us", float64(*latency.P99Ns)/1e3))
		}
	}
	if r.SizeGrade == string(workload.GradeCapped) { // the trial ended early because it reached its delivery limit
		results = append(results, "capped")
	}
	if len(results) == 0 {
		return "no figures"
	}
	return strings.Join(results, "  ")
}
