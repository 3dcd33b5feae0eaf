package harm

import (
	"context"
	"slices"
	"time"
)

// Conclude notes the final counts of the clients. Those in other processes have not told them before.
func (g *Guard) Conclude(published, received int64) {
	g.taken.Store(published)
	g.received.Store(received)
}

// AwaitCounts must follow the load. It returns when every server that counts its drops has told a count from after now. If ctx is
// done first, Close says that the drops are unknown.
func (g *Guard) AwaitCounts(ctx context.Context) {
	const pause = 50 * time.Millisecond
	for loadEnd := time.Now(); ; g.look(ctx) {
		overdue := g.countedBefore(loadEnd)
		if len(overdue) == 0 {
			return
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			g.looking.Lock()
			defer g.looking.Unlock()
			for _, s := range overdue {
				s.doubts = append(s.doubts, Doubt{Label: s.Label, Text: "the server has dropped messages of others, because it has told no count since the load"})
			}
			return
		}
	}
}

// countedBefore returns the sites with a count of drops that is older than t.
func (g *Guard) countedBefore(t time.Time) (overdue []*site) {
	g.looking.Lock()
	defer g.looking.Unlock()
	for _, s := range g.sites {
		isOld := func(r *room) bool { return r.CountAge > 0 && s.history[len(s.history)-1].at.Add(-r.CountAge).Before(t) }
		if slices.ContainsFunc(s.rooms, isOld) {
			overdue = append(overdue, s)
		}
	}
	return overdue
}
