package measure

import (
	"fmt"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Ledger accounts for every message of a benchmark run: each message was either delivered, reported as dropped, or lost
// without explanation. The unit is the delivery, so a message for three subscribers counts three times.
type Ledger struct {
	// Counts holds the totals over all subscribers. A drop total is nil if the count of any subscriber is unknown, but
	// Unaccounted still excludes the known drops. The caller fills in Published, Refused, Failed and ExpectedUnknown.
	runrecord.Counts
	Unexpected  int64 // total of SubscriberAccount.Unexpected
	Subscribers []SubscriberAccount
}

// SubscriberAccount compares what one subscriber should have received with what arrived:
//
//	lost        = expected - delivered
//	unaccounted = lost - reported drops - discarded on close
//
// Lost is negative if more messages arrived than were expected. Unaccounted is negative if more drops are reported than
// messages are missing.
type SubscriberAccount struct {
	runrecord.Subscriber
	Discarded *int64 // messages discarded on close; nil if unknown
	// Unexpected counts messages that arrived although they were refused, failed or never sent. Each unexpected message
	// masks one lost message in the formulas above.
	Unexpected int64
	Result     ReceiverResult // what the subscriber recorded
}

// Reported holds the drops that the broker and the clients counted after the warm-up.
type Reported struct {
	// Ingress counts, by stream, the messages that the broker dropped on arrival (checkpoints 3 and 4 in
	// docs/backpressure.md). Every subscriber of the stream misses these messages. Drops that were reported to the
	// publisher in an ack are not included. The map is nil if the counts are unknown.
	Ingress map[uint16]uint64
	// Subscribers holds the drops of each subscription, by ReceiverResult.ID. It excludes the drops counted in Ingress.
	Subscribers map[string]runrecord.Dropped
	// Discarded counts the messages discarded on close, by ReceiverResult.ID.
	Discarded map[string]uint64
}

// Account builds the Ledger by comparing what was sent with what arrived. If a subscriber produced no result, pass the
// result of a new Receiver in its place, so that all its messages are listed as missing.
func Account(senders []SenderResult, receivers []ReceiverResult, reported Reported) Ledger {
	var accounts []SubscriberAccount
	for _, r := range receivers {
		accounts = append(accounts, accountOf(r, senders, reported))
	}
	return LedgerOf(accounts)
}

// LedgerOf returns a Ledger with the totals of the given accounts.
func LedgerOf(accounts []SubscriberAccount) Ledger {
	l := Ledger{Subscribers: accounts}
	var ingress, queue, writer, client, discarded knownSum
	for _, a := range accounts {
		l.Expected += a.Expected
		l.Delivered += a.Delivered
		l.Lost += a.Lost
		l.Unaccounted += a.Unaccounted
		l.Unexpected += a.Unexpected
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
func accountOf(r ReceiverResult, senders []SenderResult, reported Reported) SubscriberAccount {
	a := SubscriberAccount{Result: r, Subscriber: runrecord.Subscriber{
		ID:        r.ID,
		Stream:    int(r.Stream),
		Delivered: int64(r.Delivered),
		Dropped:   reported.Subscribers[r.ID],
		Duplicate: int64(r.Duplicate),
	}}
	if reported.Ingress != nil {
		a.Dropped.Ingress = new(int64(reported.Ingress[r.Stream]))
	}
	if n, known := reported.Discarded[r.ID]; known {
		a.Discarded = new(int64(n))
	}
	if r.EndToEnd != nil {
		s := r.EndToEnd.Summary()
		a.P50Ns, a.P99Ns = s.P50Ns, s.P99Ns
	}
	missingIsExact := true // whether a.Missing lists every missing message and no others
	for _, s := range senders {
		for _, sent := range s.Streams {
			if sent.Stream != r.Stream {
				continue
			}
			a.Expected += int64(sent.Expected())
			// Refused and failed messages were not expected, so they are not missing.
			for _, gap := range subtract(r.missingOf(s.Publisher, sent.Offered), sent.Excluded) {
				a.Missing = append(a.Missing, runrecord.Missing{
					Publisher: int(s.Publisher), Stream: a.Stream, FirstSeq: gap.First, LastSeq: gap.Last,
				})
			}
			missingIsExact = missingIsExact && sent.ExcludedLost == 0 // otherwise sent.Excluded is incomplete
		}
	}
	for _, p := range r.Publishers {
		missingIsExact = missingIsExact && p.Untracked == 0
	}
	a.Lost = a.Expected - a.Delivered
	dropped := optional.OrZero(a.Dropped.Ingress) + optional.OrZero(a.Dropped.Subscriber) +
		optional.OrZero(a.Dropped.Writer) + optional.OrZero(a.Dropped.Client)
	a.Unaccounted = a.Lost - dropped - optional.OrZero(a.Discarded)
	if !missingIsExact {
		a.Unexpected = max(0, -a.Lost) // only a lower bound
		return a
	}
	// Delivered includes unexpected messages, so Lost falls short of the number of missing messages by their count.
	var missing int64
	for _, m := range a.Missing {
		missing += int64(m.LastSeq - m.FirstSeq + 1)
	}
	a.Unexpected = max(0, missing-a.Lost)
	return a
}

// Faults returns one sentence for each problem that makes the run invalid, or nil if there is none. If lossless is true,
// every lost message is a fault, even if its drop was reported.
func (l Ledger) Faults(lossless bool) []string {
	var faults []string
	for _, a := range l.Subscribers {
		addIfNonzero := func(n int64, what string) {
			if n != 0 {
				faults = append(faults, fmt.Sprintf("subscriber %s: %d %s", a.ID, n, what))
			}
		}
		if l.ExpectedUnknown {
			text := fmt.Sprintf("subscriber %s: delivered %d of an unknown number of messages", a.ID, a.Delivered)
			faults = append(faults, text)
			addIfNonzero(max(0, a.Lost), "or more messages missing")
		} else {
			addIfNonzero(a.Unaccounted, fmt.Sprintf("of %d expected messages unaccounted", a.Expected))
			if lossless && a.Unaccounted == 0 { // otherwise the loss was reported just above
				addIfNonzero(a.Lost, fmt.Sprintf("of %d expected messages lost in a lossless run", a.Expected))
			}
			addIfNonzero(a.Unexpected, "messages delivered that were refused, failed or never sent")
		}
		addIfNonzero(a.Duplicate, "duplicate messages")
		if a.Result.OrderPromised {
			addIfNonzero(int64(a.Result.Reordered), "messages reordered, though their order is promised")
		}
		addIfNonzero(int64(a.Result.Foreign), "messages of another run or stream")
		addIfNonzero(int64(a.Result.Corrupt), "corrupt messages")
		addIfNonzero(int64(a.Result.Ambiguous), "messages that were late or duplicate (too many gaps to tell which)")
	}
	return faults
}

// knownSum adds up optional counts. The total is nil if any count was nil, or if no count was added.
type knownSum struct {
	sum      int64
	nonEmpty bool
	unknown  bool
}

func (k *knownSum) add(n *int64) {
	k.nonEmpty = true
	k.unknown = k.unknown || n == nil
	k.sum += optional.OrZero(n)
}

func (k *knownSum) total() *int64 {
	if !k.nonEmpty || k.unknown {
		return nil
	}
	return &k.sum
}
