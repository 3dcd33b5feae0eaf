package runsize

import (
	"cmp"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
)

// Throughput trials that share the machine publish in slices: for SliceTime each, and then they wait until all has arrived.
const (
	// SliceTime is short against the changes of a machine's speed, and long against the time to fill and drain the path.
	SliceTime = 50 * time.Millisecond
	// autoSlices gives a trial 0.4 s of its own. More would make its pairs steadier, but a verdict no sooner.
	autoSlices = 8
	// SlicedWarmupFactor is how much each second of a trial's own time counts in an automatic warm-up. The long slice that
	// follows warms it up further.
	SlicedWarmupFactor = 2
)

// Slices returns the number of slices that a trial measures, given its --duration or 0.
func Slices(duration time.Duration) int {
	if duration == 0 {
		return autoSlices
	}
	return int((duration-1)/SliceTime) + 1
}

// LongSlice returns how long a trial publishes on after its warm-up, without a rest, given its --duration or 0. A thorough one and the
// warm-up together last as long as the trial would measure alone, and so fill every buffer that would fill then.
func LongSlice(duration time.Duration, thorough bool, warmup time.Duration) time.Duration {
	const usual, share = 200 * time.Millisecond, 10
	alone := cmp.Or(duration, MinThroughputTime)
	short := max(min(usual, alone/2), alone/share)
	if thorough {
		return max(short, alone-warmup)
	}
	return short
}

// CanSlice reports whether trials of c can share the machine in slices. The publishers must learn at once when the last
// message of a slice has arrived, and nothing in the case may follow the wall clock or make that wait long.
func CanSlice(c *workload.Case) bool {
	clientsInOneProcess := c.Topology == workload.TopologyProcesses || c.Topology == workload.TopologyExternal
	everythingArrivesSoon := c.Policy == workload.PolicyLossless && c.Link == (levels.Link{}) && len(c.Slow) == 0 && len(c.Stall) == 0
	return c.Load == workload.LoadSaturate && c.Probe == workload.ProbeNone && clientsInOneProcess && everythingArrivesSoon && !c.HasCrowd()
}
