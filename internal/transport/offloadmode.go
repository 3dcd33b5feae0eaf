package transport

import (
	"fmt"
	"slices"
	"strings"
)

// An Offload is the setting for an optimization that handles several UDP packets per system call:
// Config.GSO (sending), Config.GRO (receiving) or Config.GSOMerge (combining sends).
type Offload uint8

const (
	OffloadAuto Offload = iota // use the setting that measured best; no warning if unsupported
	OffloadOn                  // use the offload; warn if unsupported
	OffloadOff                 // never use the offload
)

// on reports whether the offload should be used. OffloadAuto means on, based on these measurements
// (confidence intervals in brackets):
//   - GSO doubles throughput.
//   - GRO saves a third of the CPU time per gigabyte. Single messages were not measurably slower in 8
//     paired runs: the ratio of median latencies was 0.995 [0.981, 1.010].
//   - GSOMerge multiplies throughput by 1.028 [1.009, 1.049] and CPU time by 0.969 [0.960, 0.977], for
//     batches of 64 messages of 4 KiB (n=10).
func (o Offload) on() bool { return o != OffloadOff }

var offloadTexts = []string{"auto", "on", "off"}

func (o Offload) String() string {
	if int(o) < len(offloadTexts) {
		return offloadTexts[o]
	}
	return fmt.Sprintf("%d?", uint8(o))
}

// ParseOffload parses "auto", "on" or "off". The error lists the valid names.
func ParseOffload(s string) (Offload, error) {
	if i := slices.Index(offloadTexts, s); i >= 0 {
		return Offload(i), nil
	}
	return OffloadAuto, fmt.Errorf("%q: want one of %s", s, strings.Join(offloadTexts, ", "))
}
