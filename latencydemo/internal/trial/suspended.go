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

// A process of the trial can stop running for a while, for example because of SIGSTOP, a frozen
// container or a suspended machine. Such a period is called a gap. Gaps distort latencies and
// rates, so each process reports its gaps, and those during the measurement are judged:
//
//   - A suspension invalidates the trial. It is a gap that is long or was caused on purpose.
//   - Any other gap is a pause, and causes only a warning.

const (
	// minSuspension is the length from which every gap is a suspension.
	minSuspension = 500 * time.Millisecond
	// maxRecordedGaps is the maximum number of gaps per process in the trial's record.
	maxRecordedGaps = 10
)

// gapLine is a host.Gap as a process reports it, with times on the clock that all processes share.
type gapLine struct {
	End       int64 `json:"end"`       // end of the gap, in ns
	Ns        int64 `json:"ns"`        // length of the gap
	Continued bool  `json:"continued"` // whether SIGCONT ended the gap
}

func (g gapLine) start() int64 { return g.End - g.Ns }

// isSuspension reports whether g invalidates the trial. SIGCONT means that somebody had stopped the
// process on purpose, so such a gap counts however short it is.
func isSuspension(g gapLine) bool { return g.Continued || g.Ns >= int64(minSuspension) }

// gapLines converts the gaps that p has observed to the shared clock.
func (p *process) gapLines(gaps []host.Gap) []gapLine {
	lines := make([]gapLine, 0, len(gaps))
	for _, g := range gaps {
		lines = append(lines, gapLine{End: p.clock.At(g.End), Ns: int64(g.Length), Continued: g.Continued})
	}
	return lines
}

// judgeGaps invalidates the trial if a process was suspended during the measurement, and warns
// about pauses.
func (j *judgement) judgeGaps() {
	processes := j.processes
	j.invalidateIfSuspended(processes)
	j.warnAboutPauses(processes)
}

// invalidateIfSuspended names each suspended process, with its longest suspension, in the reason.
func (j *judgement) invalidateIfSuspended(processes []processResult) {
	var suspended []string
	for _, p := range processes {
		var longestNs int64
		for _, g := range j.measuredGaps(p) {
			if isSuspension(g) {
				longestNs = max(longestNs, g.Ns)
			}
		}
		if longestNs > 0 {
			suspended = append(suspended, fmt.Sprintf("%s for %v", p.Name, roundToMillis(longestNs)))
		}
	}
	if len(suspended) > 0 {
		j.suspended = true
		j.invalidate("suspended: a process did not run for a while: %s", strings.Join(suspended, ", "))
	}
}

// warnAboutPauses gives one warning for the pauses of all processes, and names the longest pause.
func (j *judgement) warnAboutPauses(processes []processResult) {
	var (
		pauses         int
		longestNs      int64
		longestProcess string
	)
	for _, p := range processes {
		for _, g := range j.measuredGaps(p) {
			if isSuspension(g) {
				continue
			}
			pauses++
			if g.Ns > longestNs {
				longestNs = g.Ns
				longestProcess = p.Name
			}
		}
	}
	if pauses > 0 {
		j.warn("%d pauses in which a process did not run for %v or more; the longest: %s for %v",
			pauses, host.MinGap, longestProcess, roundToMillis(longestNs))
	}
}

// gapRecords returns the longest gaps of p for the trial's record, in chronological order.
func (j *judgement) gapRecords(p processResult) []runrecord.Gap {
	longestFirst := func(a, b gapLine) int { return cmp.Compare(b.Ns, a.Ns) }
	earliestFirst := func(a, b gapLine) int { return cmp.Compare(a.End, b.End) }

	gaps := j.measuredGaps(p)
	slices.SortStableFunc(gaps, longestFirst)
	kept := gaps[:min(len(gaps), maxRecordedGaps)]
	slices.SortFunc(kept, earliestFirst)

	records := make([]runrecord.Gap, 0, len(kept))
	for _, g := range kept {
		records = append(records, runrecord.Gap{AtNs: g.start() - j.measureStart, Ns: g.Ns, Continued: g.Continued})
	}
	return records
}

// measuredGaps returns the gaps of p that overlap the measurement, which includes the wait for the
// last deliveries.
func (j *judgement) measuredGaps(p processResult) []gapLine {
	var during []gapLine
	for _, g := range p.Gaps {
		if g.start() < j.drainEnd && g.End > j.measureStart {
			during = append(during, g)
		}
	}
	return during
}

func roundToMillis(ns int64) time.Duration { return time.Duration(ns).Round(time.Millisecond) }
