package trial

import (
	"context"
	"time"

	"felix/internal/cli"
	"felix/internal/machine/baton"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// concurrent lets trials share the CPUs, so that they see the same speed of the machine. They meet between their phases, so that none
// measures while another starts, warms up or shuts down.
type concurrent struct {
	turn   runplan.Turn
	log    *journal
	others *baton.Seat // nil unless the trial runs concurrently with others, or lingers
}

// stagger separates the starts of their measurements. They have the same seed, and would otherwise publish at the same moments.
const stagger = 20 * time.Millisecond

// longestLinger bounds the wait of a trial that takes turns by the clock, so that it does not time out with one that hangs.
const longestLinger = 10 * time.Second

// join takes the trial's seat, if it runs concurrently or lingers.
func (a *concurrent) join() error {
	if !a.turn.Concurrent && !a.turn.Lingers {
		return nil
	}
	line, err := baton.Inherited()
	if err != nil {
		return cli.Usagef("leave it out: it is for matrix ab", "--abreast or --linger: %w", err)
	}
	a.others = baton.NewSeat(line)
	return nil
}

// meetOthers waits until the other trials have come as far, or have ended.
func (a *concurrent) meetOthers(ctx context.Context) {
	if a.others == nil {
		return
	}
	if a.turn.Lingers {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, longestLinger)
		defer cancel()
	}
	if _, err := a.others.Next(ctx, true); err != nil {
		a.leave()
		if ctx.Err() == nil {
			a.log.Invalidate(finding.CodeBenchFailed, "wait for the other trials: %v", err)
		}
	}
}

// meetConcurrent is meetOthers for a trial that runs concurrently.
func (a *concurrent) meetConcurrent(ctx context.Context) {
	if a.turn.Concurrent {
		a.meetOthers(ctx)
	}
}

// lineUp is meetOthers before the measurement.
func (a *concurrent) lineUp(ctx context.Context) {
	if a.meetOthers(ctx); a.turn.Concurrent && a.others != nil {
		role.Sleep(ctx, time.Duration(a.turn.Number-1)*stagger)
	}
}

func (a *concurrent) leave() {
	if a.others != nil {
		a.others.Leave()
		a.others = nil
	}
}
