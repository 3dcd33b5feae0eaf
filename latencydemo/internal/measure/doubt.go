package measure

import (
	"cmp"
	"slices"
)

// allowForDoubt accounts for the messages that may or may not arrive: those that the server has refused in part, those that got no
// answer, and after a failure of the server also those that a client gave up while it was sending them. The ones that did arrive
// become expected. They have no place in the order, because their publisher may have gone on over another connection.
func (a *SubscriberAccount) allowForDoubt(senders []sentBy, serverFailed bool) {
	r := &a.Result
	for _, sent := range senders {
		unanswered := sent.InDoubt
		if !serverFailed {
			unanswered = Subtract(unanswered, sent.Unsent)
		}
		doubtful := normalize(slices.Concat(sent.Partly, unanswered))
		if len(doubtful) > 0 {
			a.InDoubtDelivered += int64(rangesLen(Subtract(doubtful, r.missingOf(sent.publisher, sent.Offered))))
		}
		if r.OrderPromised {
			late := r.receivedFrom(sent.publisher).Reordered
			reordered := Subtract(late, doubtful)
			r.Reordered -= rangesLen(late) - rangesLen(reordered)
			a.Reordered = a.AppendRanges(a.Reordered, sent.publisher, reordered)
		}
	}
	a.Expected += a.InDoubtDelivered
}

// receivedFrom returns what has arrived from a publisher. Its Head is 0 if nothing has.
func (r *ReceiverResult) receivedFrom(publisher uint32) Received {
	byPublisher := func(got Received, publisher uint32) int { return cmp.Compare(got.Publisher, publisher) }
	if i, found := slices.BinarySearchFunc(r.Publishers, publisher, byPublisher); found {
		return r.Publishers[i]
	}
	return Received{}
}
