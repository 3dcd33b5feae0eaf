package session

import (
	"context"
	"fmt"
	"time"

	"felix/internal/host"
)

// quietWindow is the length of one sample of the machine's background load.
const quietWindow = time.Second

// waitQuiet delays a trial (benchmark run) until other programs leave the machine nearly idle. It gives up after limit or
// when ctx is cancelled. After a timeout the trial runs anyway; its noise grade depends only on the load during the trial.
func waitQuiet(ctx context.Context, limit time.Duration, say func(string)) {
	if limit <= 0 {
		return
	}
	deadline := time.Now().Add(limit)
	for announced := false; ; announced = true {
		watch := host.StartNoise()
		pause(ctx, quietWindow)
		noise := watch.Stop() // no need to subtract this process, which was asleep
		switch {
		case ctx.Err() != nil:
			return
		case noise.Grade == nil:
			say("cannot tell whether the machine is quiet: " + noise.Unavailable)
			return
		case *noise.Grade == host.Quiet:
			return
		case !time.Now().Before(deadline):
			say(fmt.Sprintf("still %s after %v: the trial runs anyway", noiseText(noise), limit))
			return
		case !announced:
			say(fmt.Sprintf("waiting up to %v for a quiet machine: %s", limit, noiseText(noise)))
		}
	}
}

// noiseText describes the background load for a message. The load must be known: n.Grade must not be nil.
func noiseText(n host.Noise) string {
	othersPercent, stealPercent := 100*(*n.OthersCPU), 100*(*n.Steal)
	return fmt.Sprintf("%s (other programs use %.0f %% of the CPU, the hypervisor takes %.0f %%)",
		*n.Grade, othersPercent, stealPercent)
}

// pause waits for d, or until ctx is cancelled.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
