package explain

import (
	"math"
	"slices"
)

// A profile can lack much of the CPU time that the kernel has counted. Without permission, perf does not sample the kernel. And
// Go's profiler samples only at the kernel's tick, so it misses a load that keeps in step with the tick.

// MinCoverage is the share of the CPU time that profiles must hold to rule out a function.
const MinCoverage = 0.7

// coverage compares profiles with the measured CPU time. Its fields are NaN if that is unknown.
type coverage struct {
	share     float64
	missingUs float64 // per unit of work
}

func coverageOf(profiles []Profile, process string) coverage {
	var sampledNs, usedNs, work float64
	for _, p := range profiles {
		if p.Process == process && p.UsedNs > 0 {
			usedNs, work = usedNs+p.UsedNs, work+p.Work
			for _, cost := range p.Costs {
				sampledNs += float64(cost.CPU)
			}
		}
	}
	return coverage{share: sampledNs / usedNs, missingUs: max(0, usedNs-sampledNs) / 1e3 / work}
}

// lowestCoverage returns the lowest share of any process, or NaN if none is known.
func lowestCoverage(profiles []Profile) float64 {
	lowest := math.NaN()
	for process := range workByProcess(profiles) {
		if share := coverageOf(profiles, process).share; share < lowest || math.IsNaN(lowest) {
			lowest = share
		}
	}
	return lowest
}

// withoutSparse leaves out the profiles that hold less than half as much of their CPU time as the side's profiles do together.
// They would pass for a variation between runs, which hides every change.
func withoutSparse(side []Profile) []Profile {
	return slices.DeleteFunc(slices.Clone(side), func(p Profile) bool {
		return coverageOf([]Profile{p}, p.Process).share < coverageOf(side, p.Process).share/2
	})
}

// withinGap reports whether the function may seem cheaper on one side only because that side's profiles lack more time.
func (f *Function) withinGap(base, head coverage) bool {
	cheaper, costlier := base, head
	if f.Delta < 0 {
		cheaper, costlier = head, base
	}
	return cheaper.share < MinCoverage && f.sizeOfChange() <= cheaper.missingUs-costlier.missingUs
}
