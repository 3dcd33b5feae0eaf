package asking

import (
	"slices"
	"time"
)

// noteChange keeps the time between two answers of different processes.
func (l *ledger) noteChange(between Span) {
	const most = 1000 // a balancer may give each question to another process
	if len(l.ChangedAt) < most {
		l.ChangedAt = append(l.ChangedAt, between)
	}
}

// aroundOutage is how long before our clients lose a server, and after they have it back, a node may change its process.
const aroundOutage = int64(2 * time.Second)

// changesApartFrom counts the changes of the process that none of the outages explains.
func (a *Account) changesApartFrom(outages []Span) int {
	n := a.Changes
	for _, change := range a.ChangedAt {
		if slices.ContainsFunc(outages, change.Widened(aroundOutage).Touches) {
			n--
		}
	}
	return n
}

// Restarted reports whether a node has had another process after one of h.Outages than before. It returns nil if the answers do not tell.
func (h Heard) Restarted(outage Span) *bool {
	stayed := map[string]bool{} // by process
	for _, a := range h.Accounts {
		switch {
		case a.Unverified || a.changesApartFrom(h.Outages) > 1:
		case slices.ContainsFunc(a.ChangedAt, outage.Widened(aroundOutage).Touches):
			return new(true)
		case a.Process != "" && !a.Cached && a.Answered.Contains(outage):
			stayed[a.Process] = true
		}
	}
	if h.Nodes == 0 || len(stayed) < h.Nodes {
		return nil
	}
	return new(false)
}
