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
	t := u.signalsOf(s)
	for _, c := range table {
		switch {
		case c.scope&stall == 0:
		case c.pending != nil && c.pending(t):
			return false
		case c.rule(t) != nil:
			return true
		}
	}
	return false
}

// untilTheEnd is for the statistics of the connections, and the limits that the server has announced.
func untilTheEnd(*Signals) bool { return true }

// machinesPending is for the samples of other ranks. They cannot outweigh that the server was seen frozen.
func machinesPending(t *Signals) bool { return t.observed.LacksRanks && !t.frozen }

// pausesPending is for Observed.ServerPauses, which matter if the bench stood still and so could not watch the server.
func pausesPending(t *Signals) bool {
	return !t.frozen && !t.cpu.inside && t.explains(float64(t.late.stoppedNs))
}

// threadsPending is for whether the threads that have waited for the disk handle messages.
func threadsPending(t *Signals) bool {
	return t.onDisk || t.observed.sum(waitedNs[waitfor.Disk], t.span) > 0
}

// loadEndPending is for the end of the load, after which no batch fills.
func loadEndPending(t *Signals) bool { return t.mayLinger() }

// waitsPending is for Process.WaitsCount.
func waitsPending(t *Signals) bool { return t.benchLate() }

// reportPending reports whether a node that tells its CPU time has yet to answer for the end of the stall.
func reportPending(t *Signals) bool {
	return slices.ContainsFunc(t.observed.Reports, func(s serverstats.Series) bool {
		return len(s) > 0 && s[len(s)-1].End < t.span.To && s[len(s)-1].ServerCPUNs != serverstats.Unknown
	})
}

// pausesOfPublishersPending is reportPending for a node that tells of its slow subscribers. Only the end tells whether the pauses
// were ours.
func pausesOfPublishersPending(t *Signals) bool {
	return pausedForReader(t) != nil || slices.ContainsFunc(t.observed.Reports, func(s serverstats.Series) bool {
		return len(s) > 0 && s[len(s)-1].End < t.span.To && s[len(s)-1].PausedNs != serverstats.Unknown
	})
}

// expiryPending is also for the wait for the disk that would rule expired keys out.
func expiryPending(t *Signals) bool {
	return reportPending(t) || expiring(t) != nil && threadsPending(t)
}
