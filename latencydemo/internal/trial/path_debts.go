package trial

import (
	"context"
	"maps"
	"time"

	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/finalread"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/target/sut"
)

// A message that has not come through a path is not lost while the near end will still hand it to the middle. That a log holds
// it says nothing, since a log also keeps what the middle has taken and thrown away. So the server is asked about its consumers.

// longestRedelivery is the latest redelivery for which a drain waits by itself. It is twice the default ack_wait of JetStream.
const longestRedelivery = time.Minute

// goOnAlong follows a run that has left deliveries of a path missing. It waits once more if the near end is going to repeat
// messages, and asks the ends about the rest, whose number it returns.
func (w *arrivalWait) goOnAlong(ctx context.Context, path sut.Path, missing int64) int64 {
	w.askForDebts(ctx, path)
	for _, debt := range w.debts {
		if after := optional.OrZero(debt).Redelivery; after <= longestRedelivery {
			w.extra = max(w.extra, after)
		}
	}
	if w.extra > 0 {
		w.clock.Limit += w.plan.Sizes.IdleTimeout + w.extra
		if missing = w.run(ctx); missing == 0 {
			return 0
		}
		w.askForDebts(ctx, path)
	}
	w.seen.Ends.Waited = w.plan.Sizes.IdleTimeout + w.extra
	w.askEndsForDrops(ctx, path, time.Now().Add(-w.seen.Ends.Waited))
	return missing
}

// askForDebts sets l.debts. The subscribers must still be reading, or they would miss what the middle has just passed on.
func (l *load) askForDebts(ctx context.Context, near sut.Debtor) {
	ctx, cancel := context.WithTimeout(ctx, max(role.CloseTimeout, l.plan.Sizes.IdleTimeout))
	defer cancel()
	l.debts = map[int]*driver.Debt{}
	for stream := range l.plan.Case.AllStreams() {
		for _, node := range l.system.access.KnownNodes() {
			if debt, err := near.Owed(ctx, l.system.access.At(node), stream); err == nil {
				l.debts[stream] = &debt
				break
			}
		}
	}
}

// findOwed returns FinalRead.Owed, for which it reads again the part of the near end that may be owed. held is the read of the whole,
// with its searches.
func (f *finalReader) findOwed(ctx context.Context, held leg, ofWhole map[string]*finalread.Search) map[string]int64 {
	if f.debts == nil {
		return nil
	}
	rest := leg{store: owedPart{held.store, f.debts}, access: held.access, pooled: true}
	searches := f.searchForMissing(&rest)
	maps.DeleteFunc(rest.streams, func(stream int, _ map[int]*finalread.Search) bool {
		return optional.OrZero(f.debts[stream]).Messages == 0
	})
	_ = f.readLeg(ctx, rest) // each search knows whether it is complete
	owed := map[string]int64{}
	for id, s := range searches {
		switch debt := f.debts[s.Stream()]; {
		case debt == nil:
			owed[id] = ofWhole[id].Found()
		case s.Complete:
			owed[id] = min(debt.Messages, s.Found())
		default:
			owed[id] = debt.Messages
		}
	}
	return owed
}

// owedPart is a store whose streams begin where their debts do.
type owedPart struct {
	sut.Store
	debts map[int]*driver.Debt
}

func (p owedPart) ReadBack(ctx context.Context, a *role.Access, r driver.Reading) error {
	r.From = p.debts[r.Stream].From
	return p.Store.ReadBack(ctx, a, r)
}
