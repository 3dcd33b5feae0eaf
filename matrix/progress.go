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

// progress shows how far matrix run is. A terminal gets one line that changes all the time, and a lasting line for each trial
// that is not valid. Without a terminal, each trial gets a lasting line.
type progress struct {
	plan *plan
	live *cli.Live // the line that changes

	quit      chan struct{} // closed to end redraw
	redrawing sync.WaitGroup

	left []session.Slot // the trials that are still to do, the running one first

	mu      sync.Mutex // guards the fields below, which redraw reads on its own goroutine
	end     time.Time  // when all trials should be done
	total   int        // number of trials
	done    int
	running string // the trial that runs now
	last    string // the results of the trial before
}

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

// redrawInterval is long, because drawing takes CPU time while a trial measures.
const redrawInterval = time.Second

// redraw keeps the changing line up to date until close is called.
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

// close removes the changing line.
func (p *progress) close() {
	close(p.quit)
	p.redrawing.Wait()
}

// text returns the changing line.
func (p *progress) text() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	share := float64(p.done) / float64(max(1, p.total))
	text := fmt.Sprintf("%-11s %s  %s left   %d of %d", "matrix", cli.Bar(share, 24), p.timeLeft(), p.done, p.total)
	if p.running != "" {
		text += "   " + p.running
	}
	if p.last != "" {
		text += "   last " + p.last
	}
	return text
}

// timeLeft returns how long the trials that are left should take. The caller holds mu.
func (p *progress) timeLeft() string { return about(max(0, time.Until(p.end))) }

// estimateEnd sets end, from how long the trials have taken so far. The caller holds mu, unless p is still new. Redraw must not
// call it, because two goroutines must not use the plan's model at once.
func (p *progress) estimateEnd() { p.end = time.Now().Add(p.plan.timeFor(p.left)) }

// start shows that a trial begins.
func (p *progress) start(s session.Slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.estimateEnd()
	p.running = fmt.Sprintf("%s trial %d", p.plan.grid.Cells[s.Cell].Name, s.Trial)
}

// finish shows the result of a trial. If complete is false, the same trial will be tried again.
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

// add adds trials that will be repeated.
func (p *progress) add(repeats []session.Slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left = append(p.left, repeats...)
	p.total += len(repeats)
	p.estimateEnd()
}

// dropRest removes the trials that are left, because they will not run.
func (p *progress) dropRest() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total -= len(p.left)
	p.left = nil
	p.estimateEnd()
}

// describeResult returns the main results of a trial, or why it has none that count. It adds how noisy the machine was, if that
// disturbed the trial.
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

// mainResults returns the results by which a trial is judged: its rates, its capacity, or its p50 and p99.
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
	if r.SizeGrade == string(workload.GradeCapped) { // the trial ended early, at its limit of deliveries
		results = append(results, "capped")
	}
	if len(results) == 0 {
		return "no figures"
	}
	return strings.Join(results, "  ")
}
