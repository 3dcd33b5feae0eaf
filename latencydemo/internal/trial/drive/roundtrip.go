package drive

import (
	"sync/atomic"
	"time"

	"felix/latencydemo/internal/trial/role"
)

// shortestRoundTrip keeps the least of the times that clients pass to driver.Server.NoteRoundTrip.
type shortestRoundTrip struct {
	ns atomic.Int64 // 0 before the first
}

// watching returns an access whose clients tell r of their round trips.
func (r *shortestRoundTrip) watching(a *role.Access) *role.Access {
	watched := *a
	watched.RoundTrip = r.note
	return &watched
}

func (r *shortestRoundTrip) note(d time.Duration) {
	for {
		if least := r.ns.Load(); least != 0 && least <= int64(d) || r.ns.CompareAndSwap(least, int64(d)) {
			return
		}
	}
}
