package clock

import "golang.org/x/sys/unix"

// clockUptimeRaw is CLOCK_UPTIME_RAW from <time.h>, the clock that the Go runtime uses. Darwin's CLOCK_MONOTONIC would
// drift from the runtime's clock: it keeps running while the machine sleeps, and its rate is adjusted.
const clockUptimeRaw = 8

const clockSource = "clock_gettime(CLOCK_UPTIME_RAW)"

func monotonicNs() int64 {
	var ts unix.Timespec
	if err := unix.ClockGettime(clockUptimeRaw, &ts); err != nil {
		return 0 // cannot happen: the clock has existed since macOS 10.12
	}
	return ts.Nano()
}
