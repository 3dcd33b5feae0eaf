package engine

import (
	"fmt"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// This file implements --canary, a self-test of the regression check. With --canary 20%, base and head
// are the same build, but head is slowed down by 20 % on purpose. A check that still passes would miss
// a real regression too.

// slowHead looks at a trial. If that is the reference of its benchmark case, slowHead derives
// the slowdown from it, and sets the flags for the later trials of that case.
func (x *Engine) slowHead(trial session.Done) error {
	hasCanary := x.Canary != 0
	if !hasCanary || !x.isCanaryReference(trial) {
		return nil
	}
	headFlags, baseFlags, err := canaryFlags(trial.Record, x.Canary)
	x.Arms[0].Flags[trial.Case], x.Arms.Head().Flags[trial.Case] = baseFlags, headFlags
	return err
}

// isCanaryReference reports whether the slowdown is relative to this trial. The reference is base's trial in
// the warm-up pair, which is never judged.
func (x *Engine) isCanaryReference(trial session.Done) bool {
	if trial.Pair != experiment.WarmUpPair || trial.Record.Interrupted {
		return false
	}
	reference := x.Arms[0]
	if x.AsGiven { // base may run a different case
		reference = x.Arms.Head()
	}
	return trial.Arm.Name == reference.Name
}

// canaryFlags returns the benchmark flags that make head slower than the reference trial by the given share,
// such as 0.2 for 20 %.
func canaryFlags(reference *runrecord.Record, share float64) (headFlags, baseFlags []string, err error) {
	if reference.Case.MeasuresRate() {
		// Cap the publish rate. A delay would have no effect, because publishers already block on full
		// queues.
		rate, ok := sustainedPublishRate(reference)
		if !ok {
			return nil, nil, unusableReference(reference, "rate")
		}
		limit := rate / (1 + share) // at 20 %, 120,000 messages/s become 100,000
		return []string{"--canary-rate", fmt.Sprintf("%.1f", limit)}, nil, nil
	}

	p50Ns := runrecord.P50.Value(reference)
	hasMedian := p50Ns > 0 // false for NaN, which stands for a missing value
	if !reference.Valid || !hasMedian {
		return nil, nil, unusableReference(reference, "median")
	}
	// Head waits after timestamping each message, which adds to the latency. Waiting also keeps a processor
	// busy, so base waits equally long, but before the timestamp.
	wait := time.Duration(share * p50Ns).String()
	return []string{"--canary-delay", wait}, []string{"--canary-pause", wait}, nil
}

// sustainedPublishRate returns how many published messages per second the trial got through. ok is false if
// the trial is invalid or has no rate.
func sustainedPublishRate(r *runrecord.Record) (perSec float64, ok bool) {
	rate, _ := r.CompletedRates()
	deliveriesPerMessage := max(1, r.Case.Fanout)
	if r.Case.RunKind().Has(runrecord.CapacityMsgsPerSec) {
		// The capacity is already expressed in published messages.
		rate = r.Rates.CapacityMsgsPerSec
		deliveriesPerMessage = 1
	}
	if !r.Valid || rate == nil || *rate <= 0 {
		return 0, false
	}
	return *rate / float64(deliveriesPerMessage), true
}

// unusableReference returns the error for a reference trial that lacks the named figure.
func unusableReference(reference *runrecord.Record, figure string) error {
	return cli.Usagef("run it again, or measure the case alone with matrix run",
		"canary: the first trial of base has no %s, so head cannot be slowed by a share of it: %s",
		figure, reference.Case.Key)
}
