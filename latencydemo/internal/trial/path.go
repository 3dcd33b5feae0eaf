package trial

import (
	"cmp"
	"context"

	"felix/latencydemo/internal/trial/plan"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target/sut"
)

// stopServers is stopSide for the broker. On a path it first cleans up at the far end, which may be on the same server.
func (t *trial) stopServers() *role.Result {
	t.closeGuard()
	var far *role.Result
	if path, ok := t.target.(sut.Path); ok {
		far = t.stopSide("far end", path.FarServer())
	}
	if far != nil {
		t.Add(far.Warn...)
	}
	return t.stopSide("broker", t.broker)
}

// readEnds looks for the missing messages of a path at each end that stores, to tell how far they have come. No limit of a stream
// is taken to explain one, because the messages of other people fill it too.
func (t *trial) readEnds(ctx context.Context, path sut.Path) {
	near, far := path.Stores()
	clock := t.newClock(plan.PhaseFinalRead, t.Times().FinalRead)
	if far != nil {
		l := leg{store: far, access: t.access.Far, rewritten: t.Form}
		t.Searches = l.searchForMissing(t)
		if err := t.readLeg(ctx, l, clock); err != nil {
			t.SearchFailure = cmp.Or(t.SearchFailure, err.Error())
		}
	}
	if near != nil {
		l := leg{store: near, access: t.access, pooled: true}
		t.NearSearches = l.searchForMissing(t)
		_ = t.readLeg(ctx, l, clock) // each search knows whether it is complete
	}
}
