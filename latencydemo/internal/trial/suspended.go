package trial

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/host"
	"felix/internal/runrecord"
)

// A process of the trial can stop running for a while, for example because of SIGSTOP, a frozen container or a suspended
// machine. Such a period is called a gap. A gap distorts latencies and rates, so this file reports gaps and rejects long ones.

// judgeGaps invalidates the trial if a process was suspended during the measurement, and warns about shorter gaps.
func (t *trial) judgeGaps() {
	var suspended []string
	var (
		shortGaps           int
		longestShort        int64
		longestShortProcess string
	)
	for _, p := range t.processResults() {
		longestSuspension := int64(0)
		for _, g := range t.measuredGaps(p) {
			if g.Continued || g.Ns >= int64(maxGap) {
				longestSuspension = max(longestSuspension, g.Ns)
				continue
			}
			shortGaps++
			if g.Ns > longestShort {
				longestShort, longestShortProcess = g.Ns, p.Name
			}
		}
		if longestSuspension > 0 {
			suspended = append(suspended, fmt.Sprintf("%s for %v", p.Name, inMillis(longestSuspension)))
		}
	}
	if len(suspended) > 0 {
		t.suspended = true
		t.invalidate("suspended: a process did not run for a while: %s", strings.Join(suspended, ", "))
	}
	if shortGaps > 0 {
		t.warn("%d pauses in which a process did not run for %v or more; the longest: %s for %v",
			shortGaps, host.MinGap, longestShortProcess, inMillis(longestShort))
	}
}

func inMillis(ns int64) time.Duration { return time.Duration(ns).Round(time.Millisecond) }

// maxGap is the length from which a gap invalidates the trial. A gap that was ended by SIGCONT (gapLine.Continued) means that
// somebody stopped the process on purpose, and invalidates the trial even if it is as short as host.MinGap.
const maxGap = 500 * time.Millisecond

// measuredGaps returns the gaps of p that overlap the measurement, which includes the wait for the last deliveries.
func (t *trial) measuredGaps(p processResult) []gapLine {
	var during []gapLine
	for _, g := range p.Gaps {
		if start := g.End - g.Ns; start < t.drainEnd && g.End > t.measureStart {
			during = append(during, g)
		}
	}
	return during
}

// maxRecordedGaps is the maximum number of gaps per process in the trial's record.
const maxRecordedGaps = 10

// gapRecords returns the longest gaps of p in chronological order.
func (t *trial) gapRecords(p processResult) []runrecord.Gap {
	gaps := t.measuredGaps(p)
	slices.SortStableFunc(gaps, func(a, b gapLine) int { return cmp.Compare(b.Ns, a.Ns) })
	gaps = gaps[:min(len(gaps), maxRecordedGaps)]
	slices.SortFunc(gaps, func(a, b gapLine) int { return cmp.Compare(a.End, b.End) })
	out := make([]runrecord.Gap, 0, len(gaps))
	for _, g := range gaps {
		out = append(out, runrecord.Gap{AtNs: g.End - g.Ns - t.measureStart, Ns: g.Ns, Continued: g.Continued})
	}
	return out
}

// gapLine is a host.Gap converted to the clock that all processes share.
type gapLine struct {
	End       int64 `json:"end"`       // end of the gap, in ns
	Ns        int64 `json:"ns"`        // length of the gap
	Continued bool  `json:"continued"` // whether SIGCONT ended the gap
}

func (p *process) gapLines(gaps []host.Gap) []gapLine {
	lines := make([]gapLine, 0, len(gaps))
	for _, g := range gaps {
		lines = append(lines, gapLine{End: p.clock.At(g.End), Ns: int64(g.Length), Continued: g.Continued})
	}
	return lines
}
