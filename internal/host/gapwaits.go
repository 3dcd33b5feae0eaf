package host

import "time"

// waitSamples tells a GapWatch how long the threads of this process have recently waited for a CPU.
// Reading the kernel's running total costs about 100 us, so it is not sampled on every check of the
// clocks.
type waitSamples struct {
	latest   time.Duration // the total at the latest sample
	latestAt time.Time
	previous time.Duration // the total at the sample before
}

const (
	// The machine is busy if threads wait for a CPU for more than this share of the time.
	busyWaitShare = 0.05

	// The number of checks from one sample to the next, on a quiet and on a busy machine.
	checksPerQuietSample = 40
	checksPerBusySample  = 4
)

func firstWaitSample(now time.Time) waitSamples {
	total, _ := waitedForCPU() // 0 if unknown
	return waitSamples{latest: total, latestAt: now, previous: total}
}

// sample records the current total, and returns the number of checks until the next sample is due.
func (s *waitSamples) sample() (checks int) {
	total, _ := waitedForCPU() // 0 if unknown
	now := time.Now()
	waited := total - s.latest
	elapsed := now.Sub(s.latestAt)

	s.previous = s.latest
	s.latest = total
	s.latestAt = now

	if float64(waited) > busyWaitShare*float64(elapsed) {
		return checksPerBusySample
	}
	return checksPerQuietSample
}

// recent returns the time waited in a period that covers everything since the previous check. It
// counts from the older sample, because the latest one may have been taken after that check. known
// is false if the kernel does not report waits.
func (s *waitSamples) recent() (waited time.Duration, known bool) {
	total, known := waitedForCPU()
	if !known {
		return total, false
	}
	return total - s.previous, true
}
