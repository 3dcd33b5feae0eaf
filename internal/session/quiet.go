package session

import (
	"context"
	"fmt"
	"time"

	"felix/internal/host"
)

// quietWindow is how long the machine is watched before it counts as quiet.
const quietWindow = time.Second

// waitQuiet waits for a quiet machine, but no longer than the limit and only until ctx ends. Then the trial runs anyway.
// Its noise grade depends on what happens during the trial.
func waitQuiet(ctx context.Context, limit time.Duration, say func(string)) {
	if limit <= 0 {
		return
	}
	deadline := time.Now().Add(limit)
	for said := false; ; said = true {
		watch := host.StartNoise()
		pause(ctx, quietWindow)
		n := watch.Stop() // this process used almost no CPU time
		switch {
		case ctx.Err() != nil:
			return
		case n.Grade == nil:
			say("cannot tell whether the machine is quiet: " + n.Unavailable)
			return
		case *n.Grade == host.Quiet:
			return
		case !time.Now().Before(deadline):
			say(fmt.Sprintf("still %s after %v: the trial runs anyway", noiseText(n), limit))
			return
		case !said:
			say(fmt.Sprintf("waiting up to %v for a quiet machine: %s", limit, noiseText(n)))
		}
	}
}

func noiseText(n host.Noise) string {
	return fmt.Sprintf("%s (other programs use %.0f %% of the CPU, the hypervisor takes %.0f %%)", *n.Grade,
		100**n.OthersCPU, 100**n.Steal)
}

// pause waits for d, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
