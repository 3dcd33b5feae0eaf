package usage

import (
	"felix/internal/machine/meters"
	"felix/internal/small/thin"
)

// Thinning bounds the readings of a trial. It begins to join them after 27 minutes, when they take 3 MB.
var Thinning = thin.Rules[meters.Reading]{
	Ns:   func(r *meters.Reading) int64 { return r.Ns },
	Join: meters.Reading.Join,
	Figures: []func(*meters.Reading) float64{
		func(r *meters.Reading) float64 { return r.Share(r.ServerCPUNs) },
		func(r *meters.Reading) float64 { return r.Share(r.ServerWaitNs) },
		func(r *meters.Reading) float64 { return r.Share(r.ThrottledNs) },
		func(r *meters.Reading) float64 { return r.Share(r.OthersCPUNs) },
		func(r *meters.Reading) float64 { return r.Share(r.StealNs) },
		func(r *meters.Reading) float64 { return r.Share(r.Waited.DiskNs) },
		func(r *meters.Reading) float64 {
			const packetsLikeOneCPU = 10
			return r.Share(r.Retransmitted * int64(SampleEvery) / packetsLikeOneCPU)
		},
		func(r *meters.Reading) float64 { // it is a maximum, so the length of r does not matter
			return min(1, float64(max(0, r.ServerIdleNs))/float64(SampleEvery))
		},
		func(r *meters.Reading) float64 {
			const aboveAnyIdleness = 2
			if r.State >= meters.StateOnDisk && !r.Thinned {
				return aboveAnyIdleness
			}
			return 0
		},
	},
}
