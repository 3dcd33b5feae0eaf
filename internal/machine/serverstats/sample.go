// Package serverstats holds what a server has used over time, whether the kernel has shown that or the server has reported it. A
// Series of any run has a bounded size, and knows its gaps.
package serverstats

import "felix/internal/machine/procfs"

// Unknown stands for a figure that was not seen.
const Unknown = procfs.NoCount

// Known returns nil for a figure that is Unknown.
func Known(figure int64) *int64 {
	if figure == Unknown {
		return nil
	}
	return &figure
}

// Sum is Unknown if either figure is.
func Sum(a, b int64) int64 {
	if a == Unknown || b == Unknown {
		return Unknown
	}
	return a + b
}

// A Sample is what a server, or one of its nodes, has used in one period. It has no pointers, so that thousands of them cost the
// garbage collector nothing. Times are in ns.
type Sample struct {
	End, Ns int64
	Thinned bool // it stands for several ordinary samples, and so does not tell when in it something happened

	ServerCPUNs         int64
	ServerRSSBytes      int64 // at its end; of joined samples, the highest
	ServerRSSRangeBytes int64 // how far below that the lowest of them was

	// Only the server itself tells these. runrecord.ReportedNode describes them.
	MainThreadNs, CollectorNs, DiskNs, ExpiryNs, PausedNs int64
	// These two bound what is alive in its heap, and are known only if it has collected garbage. Of joined samples, they are the lowest.
	SurvivedBytes, RetainedBytes int64
}

// Gap returns a sample of which only the period is known.
func Gap(start, end int64) Sample {
	return Sample{
		End: end, Ns: end - start, ServerCPUNs: Unknown, ServerRSSBytes: Unknown,
		MainThreadNs: Unknown, CollectorNs: Unknown, DiskNs: Unknown, ExpiryNs: Unknown, PausedNs: Unknown,
		SurvivedBytes: Unknown, RetainedBytes: Unknown,
	}
}

// Start returns when the period begins.
func (s *Sample) Start() int64 { return s.End - s.Ns }

// Share returns a time as a share of the period, and 0 if it is Unknown.
func (s *Sample) Share(ns int64) float64 { return float64(max(0, ns)) / float64(max(1, s.Ns)) }

// Join returns s and the sample that follows it as one. It keeps the peak and the trough of the memory, and guesses no time that
// either lacks.
func (s Sample) Join(next Sample) Sample {
	joined := Sample{
		End: next.End, Ns: s.Ns + next.Ns, Thinned: true, ServerRSSBytes: max(s.ServerRSSBytes, next.ServerRSSBytes),
		ServerCPUNs: Sum(s.ServerCPUNs, next.ServerCPUNs), MainThreadNs: Sum(s.MainThreadNs, next.MainThreadNs),
		CollectorNs: Sum(s.CollectorNs, next.CollectorNs), DiskNs: Sum(s.DiskNs, next.DiskNs),
		ExpiryNs: Sum(s.ExpiryNs, next.ExpiryNs), PausedNs: Sum(s.PausedNs, next.PausedNs),
		SurvivedBytes: lowest(s.SurvivedBytes, next.SurvivedBytes), RetainedBytes: lowest(s.RetainedBytes, next.RetainedBytes),
	}
	joined.ServerRSSRangeBytes = joined.ServerRSSBytes - lowest(s.ServerRSSBytes-s.ServerRSSRangeBytes, next.ServerRSSBytes-next.ServerRSSRangeBytes)
	return joined
}

// lowest is Unknown only if both figures are.
func lowest(a, b int64) int64 {
	if a == Unknown || b == Unknown {
		return max(a, b)
	}
	return min(a, b)
}
