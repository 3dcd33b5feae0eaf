package measure

import (
	"fmt"

	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Ledger tells what became of every message of a trial. It counts deliveries: a message for three subscribers counts three
// times.
type Ledger struct {
	// Counts has the sums over all subscribers. A sum of drops is nil if one of its numbers is unknown, but Unaccounted still
	// subtracts the known numbers. Published, Refused, Failed and ExpectedUnknown are left to the caller.
	runrecord.Counts
	Unexpected  int64
	Subscribers []SubscriberAccount
}

// SubscriberAccount compares what one subscriber should have received with what arrived:
//
//	lost        = expected - delivered
//	unaccounted = lost - dropped at checkpoints - discarded on close
//
// Lost is negative if more messages arrived than were expected. Unaccounted is negative if more drops are reported than
// messages are missing.
type SubscriberAccount struct {
	runrecord.Subscriber
	Discarded *int64 // on close; nil: unknown
	// Unexpected counts messages that arrived although they were refused, failed or never sent. Each of them hides
	// one lost message from the arithmetic above.
	Unexpected int64
	Result     ReceiverResult // what the subscriber recorded
}

// Reported is what the broker and the clients say they dropped in the measure phase.
type Reported struct {
	// Ingress counts the drops at checkpoints 3 and 4, by stream. Every subscriber of the stream misses these messages. Those
	// of which the publisher knows, because it asked for an ack, are left out. Nil means unknown.
	Ingress map[uint16]uint64
	// Subscribers has the drops of each subscription, by ReceiverResult.ID, without those in Ingress.
	Subscribers map[string]runrecord.Dropped
	// Discarded counts the messages discarded on close, by ReceiverResult.ID.
	Discarded map[string]uint64
}

// Account compares what was sent with what arrived. For a subscriber that left no result, pass the result of a new
// Receiver. Then all its messages are listed as missing.
func Account(senders []SenderResult, receivers []ReceiverResult, reported Reported) Ledger {
	var accounts []SubscriberAccount
	for _, r := range receivers {
		accounts = append(accounts, accountOf(r, senders, reported))
	}
	return LedgerOf(accounts)
}

// LedgerOf adds up the accounts of some subscribers.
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

// accountOf is Account for one subscriber.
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
	exact := true // Missing has all missing messages, and no others
	for _, s := range senders {
		for _, sent := range s.Streams {
			if sent.Stream != r.Stream {
				continue
			}
			a.Expected += int64(sent.Expected())
			// Nobody misses the messages that were refused or failed.
			for _, g := range subtract(r.missingOf(s.Publisher, sent.Offered), sent.Excluded) {
				a.Missing = append(a.Missing, runrecord.Missing{
					Publisher: int(s.Publisher), Stream: a.Stream, FirstSeq: g.First, LastSeq: g.Last,
				})
			}
			exact = exact && sent.ExcludedLost == 0 // otherwise Excluded lacks some of them
		}
	}
	for _, p := range r.Publishers {
		exact = exact && p.Untracked == 0
	}
	a.Lost = a.Expected - a.Delivered
	dropped := optional.OrZero(a.Dropped.Ingress) + optional.OrZero(a.Dropped.Subscriber) +
		optional.OrZero(a.Dropped.Writer) + optional.OrZero(a.Dropped.Client)
	a.Unaccounted = a.Lost - dropped - optional.OrZero(a.Discarded)
	if !exact {
		a.Unexpected = max(0, -a.Lost) // at least so many
		return a
	}
	// Delivered counts unexpected messages too. So Lost is smaller than the number of missing ones.
	var missing int64
	for _, m := range a.Missing {
		missing += int64(m.LastSeq - m.FirstSeq + 1)
	}
	a.Unexpected = max(0, missing-a.Lost)
	return a
}

// Faults returns the reasons why the ledger makes a run invalid, one sentence each; none for a valid run. In a
// lossless run every lost message is a reason, even if its drop was counted.
func (l Ledger) Faults(lossless bool) []string {
	var out []string
	for _, a := range l.Subscribers {
		sayIfAny := func(n int64, what string) {
			if n != 0 {
				out = append(out, fmt.Sprintf("subscriber %s: %d %s", a.ID, n, what))
			}
		}
		if l.ExpectedUnknown {
			text := fmt.Sprintf("subscriber %s: delivered %d of an unknown number of messages", a.ID, a.Delivered)
			out = append(out, text)
			sayIfAny(max(0, a.Lost), "or more messages missing")
		} else {
			sayIfAny(a.Unaccounted, fmt.Sprintf("of %d expected messages unaccounted", a.Expected))
			if lossless && a.Unaccounted == 0 { // otherwise the lost messages have a line already
				sayIfAny(a.Lost, fmt.Sprintf("of %d expected messages lost in a lossless run", a.Expected))
			}
			sayIfAny(a.Unexpected, "messages delivered that were refused, failed or never sent")
		}
		sayIfAny(a.Duplicate, "duplicate messages")
		if a.Result.OrderPromised {
			sayIfAny(int64(a.Result.Reordered), "messages reordered, though their order is promised")
		}
		sayIfAny(int64(a.Result.Foreign), "messages of another run or stream")
		sayIfAny(int64(a.Result.Corrupt), "corrupt messages")
		sayIfAny(int64(a.Result.Ambiguous), "messages that were late or duplicate (too many gaps to tell which)")
	}
	return out
}

// knownSum adds up numbers. The sum is unknown if one of them is, or if there are none.
type knownSum struct {
	sum     int64
	any     bool
	unknown bool
}

func (k *knownSum) add(n *int64) {
	k.any = true
	k.unknown = k.unknown || n == nil
	k.sum += optional.OrZero(n)
}

func (k *knownSum) total() *int64 {
	if !k.any || k.unknown {
		return nil
	}
	return &k.sum
}
