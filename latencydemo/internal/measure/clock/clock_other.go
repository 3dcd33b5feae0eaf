//go:build !(linux || freebsd || netbsd || openbsd || dragonfly || darwin)

package clock

import "time"

// On these platforms Clock has no monotonic clock shared between processes, so it starts from the wall clock. The processes
// of one machine still agree, unless the wall clock is set between their start times.
const clockSource = "wall clock"

func monotonicNs() int64 { return time.Now().UnixNano() }
