package main

import (
	"math"
	"time"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
)

// plannedCheck tests the accuracy of the benchmark itself. It runs a workload against a simulated broker with known behaviour,
// such as a delay of 1 ms, and compares the benchmark's reading with what the broker really did.
type plannedCheck struct {
	name, unit string
	load       workload.Load
	streams    int   // number of streams, each with its own publisher
	total      int64 // number of messages
	broker     trial.SimulatedBroker
	truth      func(trial.Served) float64      // the true value, given the broker's own measurements
	read       func(*runrecord.Record) float64 // the benchmark's reading; NaN if missing

	// The check passes if the reading is within the larger of these two tolerances.
	tolerance    float64 // as a fraction of the true value
	minTolerance float64 // absolute, in the unit of the check
}

// maxError is the maximum relative error of an acceptable reading.
const maxError = 0.02

// calibrationChecks is a variable so that tests can leave out the long checks.
var calibrationChecks = plannedChecks

// plannedChecks returns the checks of a calibration. The first one must have the shortest delay.
func plannedChecks() []plannedCheck {
	const p50, p99 = 500, 990 // per mille
	return []plannedCheck{
		// The arguments are name, streams, messages, metric, percentile and simulated delays.
		latencyCheck("delay 10us", 1, 5000, runrecord.P50, p50, 10*time.Microsecond),
		latencyCheck("delay 100us", 1, 5000, runrecord.P50, p50, 100*time.Microsecond),
		latencyCheck("delay 1ms", 1, 500, runrecord.P50, p50, time.Millisecond),
		latencyCheck("delay 10ms", 10, 500, runrecord.P50, p50, 10*time.Millisecond),
		latencyCheck("delay 100ms", 20, 400, runrecord.P50, p50, 100*time.Millisecond),
		latencyCheck("p99", 1, 2000, runrecord.P99, p99, spreadDelays()...),
		{
			name: "rate", unit: "msg/s", load: workload.LoadFlood, streams: 1, total: 20_000,
			broker: trial.SimulatedBroker{Rate: 20_000},
			truth:  func(s trial.Served) float64 { return s.PerSec },
			read:   runrecord.DeliveredMsgsPerSec.Value, tolerance: maxError,
		},
		countCheck("lost", 100, trial.SimulatedBroker{LoseEvery: 100},
			func(c *runrecord.Counts) int64 { return c.Unaccounted }),
		countCheck("duplicate", 200, trial.SimulatedBroker{RepeatEvery: 50},
			func(c *runrecord.Counts) int64 { return c.Duplicate }),
		countCheck("reordered", 500, trial.SimulatedBroker{SwapEvery: 20},
			func(c *runrecord.Counts) int64 { return c.Reordered }),
	}
}

// latencyCheck returns a check of one latency percentile. The metric and perMille must agree, for example P99 and 990.
func latencyCheck(
	name string, streams int, total int64, metric runrecord.Metric, perMille int, delays ...time.Duration,
) plannedCheck {
	return plannedCheck{
		name: name, unit: metric.Unit(), load: workload.LoadClosed, streams: streams, total: total,
		broker: trial.SimulatedBroker{Delays: delays},
		truth:  func(s trial.Served) float64 { return percentile(s.Delays, perMille) },
		read:   metric.Value, tolerance: maxError, minTolerance: float64(5 * time.Microsecond),
	}
}

// countCheck returns a check that exactly truth out of 10,000 messages are counted as faulty (lost, for example).
func countCheck(name string, truth float64, broker trial.SimulatedBroker, read func(*runrecord.Counts) int64) plannedCheck {
	return plannedCheck{
		name: name, unit: "messages", load: workload.LoadFlood, streams: 1, total: 10_000, broker: broker,
		truth: func(trial.Served) float64 { return truth },
		read:  func(r *runrecord.Record) float64 { return float64(read(&r.Counts)) },
	}
}

// spreadDelays returns 1,000 quantiles of an exponential distribution with a mean of 500 us, in a fixed, shuffled order.
func spreadDelays() (delays []time.Duration) {
	const n, mean = 1000, float64(500 * time.Microsecond)
	const stride = 617 // coprime with n, so every quantile occurs exactly once
	for i := range n {
		q := (float64(i*stride%n) + 0.5) / n
		delays = append(delays, time.Duration(-mean*math.Log(1-q)))
	}
	return delays
}

// percentile returns the nearest-rank percentile of sorted, in nanoseconds, or NaN if sorted is empty.
func percentile(sorted []time.Duration, perMille int) float64 {
	if len(sorted) == 0 {
		return math.NaN()
	}
	rank := (len(sorted)*perMille + 999) / 1000 // rounded up; starts at 1
	return float64(sorted[rank-1])
}
