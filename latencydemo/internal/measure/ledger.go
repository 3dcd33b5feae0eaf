package measure

import (
	"fmt"
	"slices"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Ledger accounts for every message of a benchmark run: each message was either delivered, reported as dropped, or lost
// without explanation. The unit is the delivery, so a message for three subscribers counts three times.
type Ledger struct {
	// Counts holds the totals over all subscribers. A drop total is nil if the count of any subscriber is unknown, but
	// Unaccounted still excludes the known drops. The caller fills in Published, Refused, Failed and ExpectedUnknown.
	runrecord.Counts
	Unexpected       int64               // total of SubscriberAccount.Unexpected
	InDoubtDelivered int64               // total of SubscriberAccount.InDoubtDelivered
	Subscribers      []SubscriberAccount // a group has one account

	// The caller sets the guarantee by which Faults judges.
	AtLeastOnce  bool // duplicates are no fault
	MayResend    bool // likewise, but it promises nothing about losses
	Acknowledged bool // the server has acknowledged every expected message
	MayLose      bool // the server has failed, and need not keep messages through that
}

// SubscriberAccount compares what one subscriber should have received with what arrived:
//
//	lost        = expected - delivered
//	unaccounted = lost - reported drops - discarded on close
//
// No count is negative: what would make it so is in Unexpected and Overreported.
type SubscriberAccount struct {
	runrecord.Subscriber
	Discarded *int64 // messages discarded on close; nil if unknown
	// Unexpected counts messages that arrived although they were refused or never sent. They are part of Expected,
	// so that they make up for no loss.
	Unexpected int64
	// Overreported counts the reported drops that exceed the missing messages.
	Overreported int64
	// InDoubtDelivered counts messages that might or might not have arrived, and did; see allowForDoubt.
	InDoubtDelivered int64
	Listed           bool           // Missing, Duplicated and Reordered are complete
	Result           ReceiverResult // what the subscriber recorded

	// The parts of Missing. All are Gone, unless the final read has divided them.
	Gone, Stored, Unknown []runrecord.Missing

	ExcludedUnlisted int64 // messages in Missing that were not expected, at most
}

// Reported holds the drops that the broker and the clients counted after the warm-up.
type Reported struct {
	// Ingress counts, by stream, the messages that the broker dropped on arrival (checkpoints 3 and 4 in
	// docs/reference/broker.md). Every subscriber of the stream misses these messages. Drops that were reported to the
	// publisher in an ack are not included. The map is nil if the counts are unknown.
	Ingress map[uint32]uint64
	// Subscribers holds the drops of each subscription, by ReceiverResult.ID. It excludes the drops counted in Ingress.
	Subscribers map[string]runrecord.Dropped
	// Discarded counts the messages discarded on close, by ReceiverResult.ID.
	Discarded map[string]uint64
	// ServerFailed says that even a message that its client did not accept may arrive.
	ServerFailed bool
}

// Account builds the Ledger by comparing what was sent with what arrived. If a subscriber produced no result, pass the
// result of a new Receiver in its place, so that all its messages are listed as missing.
func Account(senders []SenderResult, receivers []ReceiverResult, reported Reported) Ledger {
	sentTo := map[uint32][]sentBy{} // by stream
	for _, sender := range senders {
		for _, sent := range sender.Streams {
			sentTo[sent.Stream] = append(sentTo[sent.Stream], sentBy{sender.Publisher, sent})
		}
	}
	accounts := make([]SubscriberAccount, 0, len(receivers))
	for _, r := range receivers {
		accounts = append(accounts, accountOf(r, sentTo[r.Stream], reported))
	}
	return LedgerOf(accounts)
}

// sentBy is what one publisher sent to a stream.
type sentBy struct {
	publisher uint32
	SentStream
}

// LedgerOf returns a Ledger with the totals of the given accounts.
func LedgerOf(accounts []SubscriberAccount) Ledger {
	l := Ledger{Subscribers: accounts}
	var ingress, queue, writer, client, discarded knownSum
	for _, a := range accounts {
		l.Expected += a.Expected
		l.Delivered += a.Delivered
		l.Lost += a.Lost
		l.NotAwaited += a.NotAwaited
		l.Unaccounted += a.Unaccounted
		l.FinalRead = l.FinalRead.Plus(a.FinalRead)
		l.Unexpected += a.Unexpected
		l.InDoubtDelivered += a.InDoubtDelivered
		l.Duplicate += a.Duplicate
		l.Reordered += int64(a.Result.Reordered)
		l.Foreign += int64(a.Result.Foreign)
		l.Corrupt += int64(a.Result.Corrupt)
		l.LateWarmup += int64(a.Result.LateWarmup)
		ingress.add(a.Dropped.Ingress)
		queue.add(a.Dropped.Subscriber)
		writer.add(a.Dropped.Writer)
		client.add(a.Dropped.Client)
		discarded.add(a.Discarded)
	}
	l.Dropped.Ingress = ingress.total()
	l.Dropped.Subscriber = queue.total()
	l.Dropped.Writer = writer.total()
	l.Dropped.Client = client.total()
	l.DiscardedOnClose = discarded.total()
	return l
}

// accountOf builds the account of the subscriber that recorded r.
func accountOf(r ReceiverResult, senders []sentBy, reported Reported) SubscriberAccount {
	a := SubscriberAccount{
		Result: r,
		Subscriber: runrecord.Subscriber{
			ID:        r.ID,
			Stream:    int(r.Stream),
			Delivered: int64(r.Delivered),
			Duplicate: int64(r.Duplicate),
		},
	}
	if r.EndToEnd != nil {
		latency := r.EndToEnd.Summary()
		a.P50Ns = latency.P50Ns
		a.P99Ns = latency.P99Ns
	}
	for _, n := range r.Members {
		a.Members = append(a.Members, int64(n))
	}
	for _, got := range r.Publishers {
		a.Duplicated = a.AppendRanges(a.Duplicated, got.Publisher, got.Duplicated)
	}
	a.setReportedDrops(reported)
	missingIsExact := a.setExpectedAndMissing(senders)
	a.Gone = a.Missing
	a.Listed = missingIsExact && !slices.ContainsFunc(r.Publishers, func(got Received) bool { return got.Truncated })
	a.allowForDoubt(senders, reported.ServerFailed)

	shortfall := a.Expected - a.Delivered
	a.Lost = max(0, shortfall) // only a lower bound
	if missingIsExact {
		a.Lost = max(a.Lost, a.MissingCount())
	}
	// Delivered includes the unexpected messages. If 3 messages are missing but the shortfall is only 2, then 1 has arrived.
	a.Unexpected = a.Lost - shortfall
	a.Expected += a.Unexpected
	a.Unaccounted, a.Overreported = max(0, a.Lost-a.ExplainedLosses()), max(0, a.ExplainedLosses()-a.Lost)
	return a
}

// setReportedDrops copies the counts that concern this subscriber. Unknown counts stay nil.
func (a *SubscriberAccount) setReportedDrops(reported Reported) {
	a.Dropped = reported.Subscribers[a.ID]
	if reported.Ingress != nil {
		a.Dropped.Ingress = new(int64(reported.Ingress[a.Result.Stream]))
	}
	if n, known := reported.Discarded[a.ID]; known {
		a.Discarded = new(int64(n))
	}
}

// setExpectedAndMissing compares what was sent to the subscriber's stream with what arrived. It
// reports whether a.Missing lists every missing message and no others. That can be false because
// senders and receivers keep only a limited number of ranges of sequence numbers.
func (a *SubscriberAccount) setExpectedAndMissing(senders []sentBy) (exact bool) {
	for _, sent := range senders {
		a.Expected += int64(sent.Expected())
		notArrived := a.Result.missingOf(sent.publisher, sent.Offered)
		// Refused and failed messages were not expected, so they are not missing.
		a.Missing = a.AppendRanges(a.Missing, sent.publisher, Subtract(notArrived, sent.Excluded))
		a.ExcludedUnlisted += int64(sent.ExcludedUnlisted)
	}
	gapsIncomplete := slices.ContainsFunc(a.Result.Publishers, func(got Received) bool { return got.Untracked != 0 })
	return a.ExcludedUnlisted == 0 && !gapsIncomplete // the first counts what the senders' lists of refused and failed messages lack
}

// AppendRanges appends ranges of one publisher's messages to a list of the record.
func (a *SubscriberAccount) AppendRanges(list []runrecord.Missing, publisher uint32, ranges []SeqRange) []runrecord.Missing {
	for _, r := range ranges {
		list = append(list, runrecord.Missing{Publisher: int(publisher), Stream: a.Stream, FirstSeq: r.First, LastSeq: r.Last})
	}
	return list
}

// MissingCount returns the number of messages in a.Missing.
func (a *SubscriberAccount) MissingCount() int64 {
	var n int64
	for _, m := range a.Missing {
		n += int64(m.LastSeq - m.FirstSeq + 1)
	}
	return n
}

// ExplainedLosses returns the number of messages that are known to have been dropped or discarded.
func (a *SubscriberAccount) ExplainedLosses() int64 {
	return optional.OrZero(a.Dropped.Ingress) +
		optional.OrZero(a.Dropped.Subscriber) +
		optional.OrZero(a.Dropped.Writer) +
		optional.OrZero(a.Dropped.Client) +
		optional.OrZero(a.Discarded)
}

// knownSum adds up optional counts. The total is nil if any count was nil, or if no count was added.
type knownSum struct {
	sum      int64
	nonEmpty bool
	unknown  bool
}

func (k *knownSum) add(n *int64) {
	k.nonEmpty = true
	if n == nil {
		k.unknown = true
		return
	}
	k.sum += *n
}

func (k *knownSum) total() *int64 {
	if !k.nonEmpty || k.unknown {
		return nil
	}
	return &k.sum
}

// Faults returns one sentence for each problem that makes the run invalid, or nil if there is none.
// If lossless is true, every lost message is a fault, even if its drop was reported.
func (l Ledger) Faults(lossless bool) finding.Findings {
	var faults finding.Findings
	for _, a := range l.Subscribers {
		for _, f := range l.faultsOf(a, lossless) {
			f.Text = a.Name() + ": " + f.Text
			faults = append(faults, f)
		}
	}
	return faults
}

// TotalFaults is Faults for all subscribers together. It does not mind Overreported drops.
func (l Ledger) TotalFaults(lossless bool) finding.Findings {
	all := SubscriberAccount{
		Subscriber: runrecord.Subscriber{
			Expected: l.Expected, Delivered: l.Delivered, Lost: l.Lost, Unaccounted: l.Unaccounted, Duplicate: l.Duplicate, FinalRead: l.FinalRead,
		},
		Unexpected: l.Unexpected,
		Result:     ReceiverResult{Reordered: uint64(l.Reordered), Foreign: uint64(l.Foreign), Corrupt: uint64(l.Corrupt)},
	}
	for i := range l.Subscribers {
		r := &l.Subscribers[i].Result
		all.Result.OrderPromised = r.OrderPromised
		all.Result.Redelivered += r.Redelivered
		all.Result.Ambiguous += r.Ambiguous
	}
	return l.faultsOf(all, lossless)
}

func (l Ledger) faultsOf(a SubscriberAccount, lossless bool) finding.Findings {
	var found faultList
	switch lost := max(0, a.Lost-optional.OrZero(a.FinalRead).Removed); { // what no retention limit explains
	case l.ExpectedUnknown:
		found.addUnknownTotal(a)
	case l.MayLose:
		found.addUnexpected(a)
	case l.AtLeastOnce && l.Acknowledged && lost > 0:
		found.addIfNonzero(finding.CodeLost, lost, fmt.Sprintf("of %d acknowledged messages lost, though delivery is at least once", a.Expected))
		found.addUnexpected(a)
	case a.FinalRead != nil:
		found.addIfNonzero(finding.CodeLost, lost, fmt.Sprintf("of %d expected messages lost", a.Expected))
		found.addUnexpected(a)
	default:
		found.addWrongTotals(a, lossless)
		found.addUnexpected(a)
	}
	switch {
	case l.AtLeastOnce, l.MayResend:
	case l.MayLose: // a server that has failed cannot know what has arrived, and says so
		found.addIfNonzero(finding.CodeDoubled, a.Duplicate-int64(a.Result.Redelivered), "duplicate messages")
	default:
		found.addIfNonzero(finding.CodeDoubled, a.Duplicate, "duplicate messages")
	}
	found.addBadDeliveries(a)

	if !l.ExpectedUnknown {
		for i := range found {
			found[i].Counts.Of = a.Expected
		}
	}
	return finding.Findings(found)
}

// faultList collects the faults of one subscriber, such as "3 corrupt messages".
type faultList finding.Findings

// addUnknownTotal adds the faults of a run that was cut short, in which the number of expected
// messages is only a lower bound.
func (f *faultList) addUnknownTotal(a SubscriberAccount) {
	*f = append(*f, finding.CodeCutShort.Reason("delivered %d of an unknown number of messages", a.Delivered))
	f.addIfNonzero(finding.CodeCutShort, a.Lost, "or more messages missing")
}

// addWrongTotals adds the differences between what was expected and what arrived.
func (f *faultList) addWrongTotals(a SubscriberAccount, lossless bool) {
	ofExpected := fmt.Sprintf("of %d expected messages", a.Expected)
	if a.Result.Strangers == 0 { // the counters of drops include other people's messages
		f.addIfNonzero(finding.CodeUnaccounted, a.Overreported, "more drops reported than messages are missing")
	}
	if a.Unaccounted != 0 {
		f.addIfNonzero(finding.CodeUnaccounted, a.Unaccounted, ofExpected+" unaccounted")
	} else if lossless {
		f.addIfNonzero(finding.CodeLost, a.Lost, ofExpected+" lost in a lossless run")
	}
}

func (f *faultList) addUnexpected(a SubscriberAccount) {
	f.addIfNonzero(finding.CodeUnexpected, a.Unexpected, "messages delivered that were refused or never sent")
}

// addBadDeliveries adds what was wrong with the messages that did arrive.
func (f *faultList) addBadDeliveries(a SubscriberAccount) {
	if a.Result.OrderPromised {
		f.addIfNonzero(finding.CodeReordered, int64(a.Result.Reordered), "messages reordered, though their order is promised")
	}
	f.addIfNonzero(finding.CodeForeign, int64(a.Result.Foreign), "misaddressed messages: of another run or stream, or under a wrong name")
	f.addIfNonzero(finding.CodeCorrupt, int64(a.Result.Corrupt), "corrupt messages")
	f.addIfNonzero(finding.CodeLateOrDoubled, int64(a.Result.Ambiguous), "messages that were late or duplicate (too many gaps to tell which)")
}

func (f *faultList) addIfNonzero(code finding.Code, n int64, what string) {
	if n != 0 {
		*f = append(*f, code.Reason("%d %s", n, what).Counting(n, 0))
	}
}
