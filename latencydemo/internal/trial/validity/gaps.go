package validity

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"felix/internal/machine/pause"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
)

// A process of the trial can stop running for a while, for example because of SIGSTOP, a frozen
// container or a suspended machine. Such a period is called a gap. Gaps distort latencies and
// rates, so each process reports its gaps, and those during the measurement are judged:
//
//   - A suspension invalidates the trial. It is a gap that is long or was caused on purpose.
//   - Any other gap is a pause, and causes only a warning.

// minSuspension is the length from which every gap is a suspension.
const minSuspension = 500 * time.Millisecond

// isSuspension reports whether g invalidates the trial. SIGCONT means that somebody had stopped the
// process on purpose, so such a gap counts however short it is.
func isSuspension(g role.GapLine) bool { return g.Continued || g.Ns >= int64(minSuspension) }

// judgeGaps names each suspended process with its longest suspension, and gives one warning for the pauses of all processes.
func (j *judgement) judgeGaps() {
	var suspended []string
	var pauses, longestNs int64
	var longestProcess string
	for _, p := range j.Processes {
		var suspendedNs int64
		for _, g := range j.MeasuredGaps(p) {
			if isSuspension(g) {
				suspendedNs = max(suspendedNs, g.Ns)
			} else if pauses++; g.Ns > longestNs {
				longestNs, longestProcess = g.Ns, p.Name
			}
		}
		if suspendedNs > 0 {
			suspended = append(suspended, fmt.Sprintf("%s for %v", p.Name, roundToMillis(suspendedNs)))
		}
	}
	if len(suspended) > 0 {
		j.suspended = true
		j.Invalidate(finding.CodeSuspended, "suspended: a process did not run for a while: %s", strings.Join(suspended, ", "))
	}
	if pauses > 0 {
		j.Add(finding.CodePauses.Warning("%d pauses in which a process did not run for %v or more; the longest: %s for %v",
			pauses, pause.MinGap, longestProcess, roundToMillis(longestNs)).Counting(pauses, 0))
	}
}

func roundToMillis(ns int64) time.Duration { return time.Duration(ns).Round(time.Millisecond) }

// warnIfObscured names the percentiles that the bench's own delays have set.
func (j *judgement) warnIfObscured(own runrecord.OwnDelays) {
	labels := slices.Concat(obscuredLabels("", own.EndToEnd), obscuredLabels("ack ", own.AckRTT))
	if len(labels) == 0 {
		return
	}
	var count, totalNs int64
	for _, d := range j.CountedDelays {
		count, totalNs = count+d.Count, totalNs+d.TotalNs
	}
	code, who := finding.CodeOwnDelays, "the bench"
	if own.Shared {
		code, who = finding.CodeSharedDelays, "the process of both bench and broker"
	}
	longest := recorder.LongestDelay(j.CountedDelays)
	j.Warn(code, "%s was late %s, for %s in all; the longest: process %q %s for %s. Do not judge the server by %s",
		who, phrase.Count(count, "time"), phrase.Duration(totalNs), longest.Process, runrecord.DelayWords(string(longest.Cause)),
		phrase.Duration(longest.LongestNs), strings.Join(labels, ", "))
}

func obscuredLabels(prefix string, shares []runrecord.OwnShare) (labels []string) {
	for _, s := range shares {
		if s.Obscured() {
			labels = append(labels, prefix+s.Label())
		}
	}
	return labels
}
