package transport

import (
	"fmt"
	"slices"
	"strings"
)

// Offload says whether the kernel should handle several packets in one system call.
type Offload uint8

// OffloadAuto chooses the setting that measured best, and gives no warning if the system does not
// support it. OffloadOn gives a warning then.
const (
	OffloadAuto Offload = iota
	OffloadOn
	OffloadOff
)

// on reports whether the offload should be used. OffloadAuto means on, because of these measurements:
//   - GSO: without it the throughput is half.
//   - GRO: it saves a third of the CPU time for each gigabyte. Single messages did not get measurably
//     slower in 8 pairs of runs (ratio of the p50: 0.995 [0.981, 1.010]).
//   - GSOMerge: for batches of 64 messages of 4 KiB, the ratio of joined to single send calls is
//     1.028 [1.009, 1.049] in throughput and 0.969 [0.960, 0.977] in CPU time, n=10.
func (o Offload) on() bool { return o != OffloadOff }

var offloadTexts = []string{"auto", "on", "off"}

func (o Offload) String() string {
	if int(o) < len(offloadTexts) {
		return offloadTexts[o]
	}
	return fmt.Sprintf("%d?", uint8(o))
}

// ParseOffload parses the text of String. The error lists the valid names.
func ParseOffload(s string) (Offload, error) {
	if i := slices.Index(offloadTexts, s); i >= 0 {
		return Offload(i), nil
	}
	return OffloadAuto, fmt.Errorf("%q: want one of %s", s, strings.Join(offloadTexts, ", "))
}
