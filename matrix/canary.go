package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/session"
)

// This file implements --canary, a self-test of the regression check. With --canary 20%, base and head are the same build, but
// head is slowed down by 20 % on purpose. A check that still passes would miss a real regression too.

// slowHead sets the flags that slow head down in the cell (benchmark case) of the finished trial d. The slowdown is relative to
// a reference trial: base's trial in the warm-up pair, which is never judged. slowHead is called after every trial and ignores
// all trials but the reference.
func (x *experiment) slowHead(d session.Done) error {
	reference := x.arms[0]
	if !x.usesGate() { // in matrix reproduce, base may run a different case, so head is its own reference
		reference = x.head()
	}
	if x.opts.slowBy == 0 { // no --canary
		return nil
	}
	isReferenceTrial := d.Pair == 0 && d.Arm.Name == reference.Name
	if !isReferenceTrial || d.Record.Interrupted {
		return nil
	}
	headFlags, baseFlags, err := canaryFlags(d.Record, x.opts.slowBy)
	x.head().Flags[d.Cell] = headFlags
	if len(baseFlags) > 0 && x.arms[0].Knows(x.Stop.Soft, baseFlags[0], baseFlags[1]) { // older builds lack the flag
		x.arms[0].Flags[d.Cell] = baseFlags
	}
	return err
}

// canaryFlags returns the benchmark flags that make head slower than the trial base by the given share (0.2 for 20 %). For
// latency cases it also returns a flag and its value for base.
func canaryFlags(base *runrecord.Record, share float64) (headFlags, baseFlags []string, err error) {
	const hint = "run it again, or measure the case alone with matrix run"
	if base.Case.MeasuresRate() {
		// Throughput case: cap the publish rate. A delay would have no effect, because publishers already block on full queues.
		rate := base.Rates.DeliveredMsgsPerSec
		deliveries := float64(max(1, base.Case.Fanout)) // per published message
		if base.Case.Ramp > 0 {
			// A ramp searches for the capacity, which is already expressed in published messages.
			rate, deliveries = base.Rates.CapacityMsgsPerSec, 1
		}
		if !base.Valid || rate == nil || *rate <= 0 {
			return nil, nil, cli.Usagef(hint,
				"canary: the first trial of base has no rate, so head cannot be slowed by a share of it: %s", base.Case.Key)
		}
		published := *rate / deliveries
		return []string{"--canary-rate", fmt.Sprintf("%.1f", published/(1+share))}, nil, nil
	}
	p50 := runrecord.P50.Value(base)
	if !base.Valid || !(p50 > 0) { // p50 is NaN if the record has no median
		return nil, nil, cli.Usagef(hint,
			"canary: the first trial of base has no median, so head cannot be slowed by a share of it: %s", base.Case.Key)
	}
	// Latency case: head waits after timestamping each message, which adds to the latency. Waiting also keeps a processor busy,
	// so base waits equally long, but before the timestamp.
	wait := time.Duration(share * p50).String()
	return []string{"--canary-delay", wait}, []string{"--canary-pause", wait}, nil
}

// parseShare parses the value of --canary, such as "20%" or "0.2", as a fraction.
func parseShare(text string) (float64, error) {
	const maxShare = 10 // 1000 %
	number, isPercent := strings.CutSuffix(text, "%")
	share, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if isPercent {
		share /= 100
	}
	if err != nil || !(share > 0 && share <= maxShare) { // the negation also rejects NaN
		return 0, cli.Usagef("write it as --canary 20%", "--canary %q: want a share such as 20%%", text)
	}
	return share, nil
}
