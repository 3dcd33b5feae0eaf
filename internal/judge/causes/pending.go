package causes

import (
	"slices"

	"felix/internal/machine/serverstats"
	"felix/internal/machine/waitfor"
)

// IsFinal reports whether the cause of a stall stands, whatever the rest of the run adds. It does unless its own row of the table,
// or an earlier one, is pending.
func (u *Usual) IsFinal(s Stall) bool {
	if !u.observed.Ongoing {
		return true
	}
	t := u.sceneOf(s)
	for _, c := range stallRules {
		switch {
		case c.pending != nil && c.pending(t):
			return false
		case c.holds(t):
			return true
		}
	}
	return false
}

// untilTheEnd is for the statistics of the connections, and the limits that the server has announced.
func untilTheEnd(*scene) bool { return true }

// machinesPending is for the samples of other ranks. They cannot outweigh that the server was seen frozen.
func machinesPending(t *scene) bool { return t.observed.LacksRanks && !t.frozen }

// pausesPending is for Observed.ServerPauses, which matter if the bench stood still and so could not watch the server.
func pausesPending(t *scene) bool {
	return !t.frozen && !t.cpu.inside && t.explains(float64(t.late.stoppedNs))
}

// threadsPending is for whether the threads that have waited for the disk handle messages.
func threadsPending(t *scene) bool {
	return t.onDisk || t.observed.sum(waitedNs[waitfor.Disk], t.Span) > 0
}

// loadEndPending is for the end of the load, after which no batch fills.
func loadEndPending(t *scene) bool { return t.mayLinger() }

// waitsPending is for Process.WaitsCount.
func waitsPending(t *scene) bool { return t.benchLate() }

// reportPending reports whether a node that tells its CPU time has yet to answer for the end of the stall.
func reportPending(t *scene) bool {
	return slices.ContainsFunc(t.observed.Reports, func(s serverstats.Series) bool {
		return len(s) > 0 && s[len(s)-1].End < t.Span.To && s[len(s)-1].ServerCPUNs != serverstats.Unknown
	})
}

// pausesOfPublishersPending is reportPending for a node that tells of its slow subscribers. Only the end tells whether the pauses
// were ours.
func pausesOfPublishersPending(t *scene) bool {
	return pausedPublishers(t) || slices.ContainsFunc(t.observed.Reports, func(s serverstats.Series) bool {
		return len(s) > 0 && s[len(s)-1].End < t.Span.To && s[len(s)-1].PausedNs != serverstats.Unknown
	})
}

// expiryPending is also for the wait for the disk that would rule expired keys out.
func expiryPending(t *scene) bool {
	return reportPending(t) || removedKeys(t) && threadsPending(t)
}
