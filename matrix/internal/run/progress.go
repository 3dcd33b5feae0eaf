package run

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"felix/internal/cli"
	"felix/internal/judge/proviso"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/show/display"
	"felix/internal/show/runkind"
	"felix/internal/small/phrase"
	"felix/matrix/internal/cmd"
)

// progress displays the progress of matrix run, which performs a long series of trials (single
// benchmark measurements).
//
// On a terminal it redraws one status line in place, and prints a permanent line only for trials that
// are not valid. Without a terminal it prints a permanent line for every trial.
type progress struct {
	plan *plan
	live *cli.Live // the status line

	quit      chan struct{} // closed to stop the redraw goroutine
	redrawing sync.WaitGroup

	left []session.Slot // remaining trials, starting with the running trial; redraw does not use it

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
		plan: r.plan,
		live: r.Live,
		quit: make(chan struct{}),
		left: r.plan.slots(),
		done: r.plan.recorded,
	}
	p.total = p.done + len(p.left)
	p.estimateEnd()
	if p.live.Shown() {
		p.redrawing.Go(p.redraw)
	}
	return p
}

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
		"matrix", display.Bar(share, cmd.ProgressBarWidth), p.timeLeft(), p.done, p.total)
	if p.running != "" {
		text += "   " + p.running
	}
	if p.last != "" {
		text += "   last " + p.last
	}
	return text
}

// timeLeft formats the estimated remaining time. The caller must hold p.mu.
func (p *progress) timeLeft() string { return phrase.About(max(0, time.Until(p.end))) }

// estimateEnd updates p.end, using a model of how long trials have taken so far. The caller must hold
// p.mu, except during construction. The redraw goroutine must not call estimateEnd, because the model
// is not safe for concurrent use.
func (p *progress) estimateEnd() { p.end = time.Now().Add(p.plan.timeFor(p.left)) }

// start records that a trial has started.
func (p *progress) start(s session.Slot) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.estimateEnd()
	p.running = p.trialName(s)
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
	onTerminal := p.live.Shown()
	if !onTerminal || !d.Record.Valid {
		p.live.Println(p.permanentLine(d))
	}
}

// permanentLine describes a finished trial. The caller must hold p.mu. For example:
//
//	matrix: [ 3/12] payload=64 trial 1: p50 41 us  p99 97 us (1.2 s; eta 15s)
func (p *progress) permanentLine(d session.Done) string {
	digits := len(strconv.Itoa(p.total))
	count := fmt.Sprintf("[%*d/%d]", digits, p.done, p.total)
	return fmt.Sprintf("matrix: %s %s: %s (%.1f s; eta %s)",
		count, p.trialName(d.Slot), describeResult(d.Record), d.Took.Seconds(), p.timeLeft())
}

// trialName names a trial by its benchmark case and its number.
func (p *progress) trialName(s session.Slot) string {
	return fmt.Sprintf("%s trial %d", p.plan.grid.Cells[s.Case].Name, s.Trial)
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
func (p *progress) dropRest() { p.drop(func(session.Slot) bool { return true }) }

// dropCase removes the remaining trials of one case.
func (p *progress) dropCase(cell int) { p.drop(func(s session.Slot) bool { return s.Case == cell }) }

func (p *progress) drop(isDropped func(session.Slot) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total -= len(p.left)
	p.left = slices.DeleteFunc(p.left, isDropped)
	p.total += len(p.left)
	p.estimateEnd()
}

// describeResult returns the main results of a valid trial, or else what went wrong. If other programs
// disturbed the trial, it appends the machine's noise grade.
func describeResult(r *runrecord.Record) string {
	var text string
	switch r.Outcome() {
	case runrecord.Interrupted:
		text = "INTERRUPTED"
	case runrecord.Failed:
		firstLine, _, _ := strings.Cut(*r.Error, "\n")
		text = "FAILED: " + firstLine
	case runrecord.Invalid:
		text = "INVALID: " + strings.Join(r.Reasons, "; ")
		if advice := r.Obstacle().Hint; advice != "" {
			text += "; hint: " + advice
		}
	default:
		text = mainResults(r)
	}
	if r.Host.Noisy() {
		text += " " + r.Host.Noise.Grade
	}
	return text
}

// mainResults formats the headline figures of a trial: throughput, capacity or latency, depending on what
// the case measures. For example: "43.5k msg/s  178.0 MB/s".
func mainResults(r *runrecord.Record) string {
	results := runkind.ProgressText(r)
	if provisos := proviso.Of(r).Brief(); provisos != "" {
		results = append(results, provisos)
	}
	if len(results) == 0 {
		return "no figures"
	}
	return strings.Join(results, "  ")
}
