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

// With --canary 20%, both arms (base and head) are the same build, and head is slowed by 20 % on purpose. A gate that does not
// fail then would miss a real regression too.

// slowHead gives head the flags that slow it in one cell. They depend on how fast base was there, so slowHead is called after
// every trial and uses only that of base in the first pair, which is never judged.
func (x *experiment) slowHead(d session.Done) error {
	measured := x.arms[0]
	if !x.usesGate() { // in matrix reproduce, base can be another case, so head itself is the measure
		measured = x.head()
	}
	if x.opts.slowBy == 0 || d.Pair > 0 || d.Arm.Name != measured.Name || d.Record.Interrupted {
		return nil
	}
	headFlags, baseFlags, err := canaryFlags(d.Record, x.opts.slowBy)
	x.head().Flags[d.Cell] = headFlags
	if len(baseFlags) > 0 && x.arms[0].Knows(x.Stop.Soft, baseFlags[0], baseFlags[1]) { // an older build may not
		x.arms[0].Flags[d.Cell] = baseFlags
	}
	return err
}

// canaryFlags returns the flags of latencydemo that slow head by a share of what base did, and the flags that base needs then.
func canaryFlags(base *runrecord.Record, share float64) (headFlags, baseFlags []string, err error) {
	const hint = "run it again, or measure the case alone with matrix run"
	if base.Case.MeasuresRate() {
		// Limit the rate of publishing. A wait would have no effect, because publishers wait for full queues anyway.
		rate := base.Rates.DeliveredMsgsPerSec
		deliveries := float64(max(1, base.Case.Fanout)) // of each published message
		if base.Case.Ramp > 0 {
			// The trial has searched for the capacity, which counts published messages.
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
	if !base.Valid || !(p50 > 0) { // NaN if the record lacks it
		return nil, nil, cli.Usagef(hint,
			"canary: the first trial of base has no median, so head cannot be slowed by a share of it: %s", base.Case.Key)
	}
	// Head waits after the time stamp of each message, which adds to the latency. A wait also keeps a processor busy, so base
	// waits as long, but before the time stamp.
	wait := time.Duration(share * p50).String()
	return []string{"--canary-delay", wait}, []string{"--canary-pause", wait}, nil
}

// parseShare reads the value of --canary, such as 20% or 0.2, and returns it as a fraction.
func parseShare(text string) (float64, error) {
	number, percent := strings.CutSuffix(text, "%")
	x, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	if percent {
		x /= 100
	}
	if err != nil || !(x > 0 && x <= 10) { // refuses NaN too
		return 0, cli.Usagef("write it as --canary 20%", "--canary %q: want a share such as 20%%", text)
	}
	return x, nil
}
