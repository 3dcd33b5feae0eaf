package trial

import (
	"context"
	"time"

	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target/sut"
)

// dropCounter returns the server whose count of drops may explain missing deliveries. On a path, a drop excuses nothing.
func (l *load) dropCounter() role.BrokerSide {
	if l.plan.Path != nil {
		return uncounted{l.sides.broker}
	}
	return l.sides.broker
}

type uncounted struct{ role.BrokerSide }

func (uncounted) Counters(context.Context) (*role.ServerCounts, error) { return nil, nil }

// askEndsForDrops follows a drain that has waited in vain since the given time. One server at both ends counts as the near one.
func (l *load) askEndsForDrops(ctx context.Context, path sut.Path, since time.Time) {
	if !l.excused().NoServer {
		l.seen.Ends.NearDropped = l.droppedBy(ctx, l.sides.broker, since)
	}
	if l.plan.Path.Server != nil {
		l.seen.Ends.FarDropped = l.droppedBy(ctx, path.FarServer(), since)
	}
}

// droppedBy returns the drops that a server has counted, or 0. It waits a while for a count that is newer than the given time.
func (l *load) droppedBy(ctx context.Context, server role.BrokerSide, since time.Time) (n int64) {
	ctx, cancel := context.WithTimeout(ctx, role.DropsRenewal)
	defer cancel()
	for ; ctx.Err() == nil; role.Sleep(ctx, role.AskDropsEvery) {
		l.report(runplan.Progress{Phase: runplan.PhaseDrain})
		counts, err := server.Counters(ctx)
		if err != nil || counts == nil {
			break
		}
		renewed, hasFallenSilent := counts.DroppedAge <= time.Since(since), counts.DroppedAge > role.DropsRenewal
		if n = int64(counts.Dropped); renewed || hasFallenSilent {
			break
		}
	}
	return n
}

// readEnds looks for the missing messages of a path at each end that stores, to tell how far they have come. No limit of a stream
// is taken to explain one, because the messages of other people fill it too.
func (f *finalReader) readEnds(ctx context.Context, path sut.Path) (found observe.FinalRead) {
	near, far := path.Stores()
	if far != nil {
		l := leg{store: far, access: f.system.access.Far, rewritten: f.plan.Form}
		found.Searches = f.searchForMissing(&l)
		if err := f.readLeg(ctx, l); err != nil {
			found.SearchFailure = err.Error()
		}
	}
	if near != nil {
		l := leg{store: near, access: f.system.access, pooled: true}
		found.NearSearches = f.searchForMissing(&l)
		_ = f.readLeg(ctx, l) // each search knows whether it is complete
		found.Owed = f.findOwed(ctx, l, found.NearSearches)
	}
	return found
}
