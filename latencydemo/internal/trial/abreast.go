package trial

import (
	"context"
	"time"

	"felix/internal/baton"
	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/latencydemo/internal/trial/role"
)

// Trials that run abreast share the CPUs, and so see the same speed of the machine. They meet between their phases, so that none
// measures while another starts, warms up or shuts down.

// stagger separates the starts of their measurements. They have the same seed, and would otherwise publish at the same moments.
const stagger = 20 * time.Millisecond

// joinOthers takes the trial's seat, if it runs abreast. It must be called before the trial starts a process.
func (t *trial) joinOthers() error {
	if !t.Sizes.Turn.Abreast {
		return nil
	}
	line, err := baton.Inherited()
	if err != nil {
		return cli.Usagef("leave it out: it is for matrix ab", "--abreast: %w", err)
	}
	t.others = baton.NewSeat(line)
	return nil
}

// meetOthers waits until the other trials have come as far, or have ended.
func (t *trial) meetOthers(ctx context.Context) {
	if t.others == nil {
		return
	}
	if _, err := t.others.Next(ctx, true); err != nil {
		t.leaveOthers()
		if ctx.Err() == nil {
			t.Invalidate(runrecord.CodeBenchFailed, "wait for the other trials: %v", err)
		}
	}
}

// lineUp is meetOthers before the measurement.
func (t *trial) lineUp(ctx context.Context) {
	if t.meetOthers(ctx); t.others != nil {
		role.Sleep(ctx, time.Duration(t.Sizes.Turn.Number-1)*stagger)
	}
}

func (t *trial) leaveOthers() {
	if t.others != nil {
		t.others.Leave()
		t.others = nil
	}
}
