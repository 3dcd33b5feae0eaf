package measure

import "fmt"

// Faults returns one sentence for each problem that makes the run invalid, or nil if there is none.
// If lossless is true, every lost message is a fault, even if its drop was reported.
func (l Ledger) Faults(lossless bool) []string {
	var faults []string
	for _, a := range l.Subscribers {
		var found faultList
		if l.ExpectedUnknown {
			found.addUnknownTotal(a)
		} else {
			found.addWrongTotals(a, lossless)
		}
		found.addBadDeliveries(a)

		for _, text := range found {
			faults = append(faults, fmt.Sprintf("subscriber %s: %s", a.ID, text))
		}
	}
	return faults
}

// faultList collects the faults of one subscriber, such as "3 corrupt messages".
type faultList []string

// addUnknownTotal adds the faults of a run that was cut short, in which the number of expected
// messages is only a lower bound.
func (f *faultList) addUnknownTotal(a SubscriberAccount) {
	*f = append(*f, fmt.Sprintf("delivered %d of an unknown number of messages", a.Delivered))
	f.addIfNonzero(max(0, a.Lost), "or more messages missing")
}

// addWrongTotals adds the differences between what was expected and what arrived.
func (f *faultList) addWrongTotals(a SubscriberAccount, lossless bool) {
	ofExpected := fmt.Sprintf("of %d expected messages", a.Expected)
	if a.Unaccounted != 0 {
		f.addIfNonzero(a.Unaccounted, ofExpected+" unaccounted")
	} else if lossless {
		f.addIfNonzero(a.Lost, ofExpected+" lost in a lossless run")
	}
	f.addIfNonzero(a.Unexpected, "messages delivered that were refused, failed or never sent")
}

// addBadDeliveries adds what was wrong with the messages that did arrive.
func (f *faultList) addBadDeliveries(a SubscriberAccount) {
	f.addIfNonzero(a.Duplicate, "duplicate messages")
	if a.Result.OrderPromised {
		f.addIfNonzero(int64(a.Result.Reordered), "messages reordered, though their order is promised")
	}
	f.addIfNonzero(int64(a.Result.Foreign), "messages of another run or stream")
	f.addIfNonzero(int64(a.Result.Corrupt), "corrupt messages")
	f.addIfNonzero(int64(a.Result.Ambiguous), "messages that were late or duplicate (too many gaps to tell which)")
}

func (f *faultList) addIfNonzero(n int64, what string) {
	if n != 0 {
		*f = append(*f, fmt.Sprintf("%d %s", n, what))
	}
}
