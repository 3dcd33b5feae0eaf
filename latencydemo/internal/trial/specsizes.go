package trial

import (
	"time"

	"felix/internal/optional"
	"felix/internal/workload"
)

// Sizes holds the length and the timeouts of a trial. Trials of the same case may have different sizes.
type Sizes struct {
	Total           int64         // messages to measure, over all publishers; 0 = no limit, or auto if Duration is 0 too
	Duration        time.Duration // length of the measurement; 0 = no limit
	Warmup          int64         // messages over all publishers; < 0 = auto
	SendWindow      int64         // the broker's receive window in bytes; 0 = as configured, or 64 MiB if that is unknown
	MaxDeliveries   int64         // ends a measurement that has no other limit; 0 = 3,000,000
	AllowUndersized bool          // only warn if a throughput trial is too small
	IdleTimeout     time.Duration // longest wait without a delivery; 0 = 5 s
	Seed            uint64        // seeds the payloads and the random arrival times
	ConnStats       time.Duration // sampling interval of connection statistics; 0 = 250 ms, < 0 = only at the end
	TraceEvery      int64         // trace one in every TraceEvery messages; 0 = auto, < 0 = none
	Canary          Canary        // a deliberate slowdown; zero value = none
	Turn            Turn          // the time slice for publishing, if trials run concurrently; zero value = always
}

// SetFrom copies the user's sizes into z, leaving Canary and Turn unchanged.
//
// The two types say "default" and "none" differently:
//
//	                       given                   z
//	Warmup                 nil = auto              < 0 = auto
//	ConnStats, TraceEvery  nil = default, 0 = off  0 = default, < 0 = off
func (z *Sizes) SetFrom(given workload.Sizes) {
	const autoWarmup = -1
	z.Total = given.Total
	z.Duration = given.Duration
	z.SendWindow = given.SendWindow
	z.MaxDeliveries = given.MaxDeliveries
	z.AllowUndersized = given.AllowUndersized
	z.IdleTimeout = given.IdleTimeout
	z.Warmup = optional.Or(given.Warmup, autoWarmup)
	z.Seed = optional.Or(given.Seed, workload.DefaultSeed)
	if given.ConnStats != nil {
		z.ConnStats = negativeIfZero(*given.ConnStats)
	}
	if given.TraceEvery != nil {
		z.TraceEvery = negativeIfZero(*given.TraceEvery)
	}
}

// negativeIfZero translates the user's "0 = off" to the "< 0 = off" of Sizes.
func negativeIfZero[T ~int64](interval T) T {
	if interval == 0 {
		return -1
	}
	return interval
}

// setDefaults fills in the fields whose zero value stands for a fixed default.
func (z *Sizes) setDefaults() {
	if z.IdleTimeout == 0 {
		z.IdleTimeout = workload.DefaultIdleTimeout
	}
	if z.MaxDeliveries == 0 {
		z.MaxDeliveries = workload.DefaultMaxDeliveries
	}
	if z.ConnStats == 0 {
		z.ConnStats = workload.DefaultConnStats
	}
}
