package measure

import "fmt"

// Ledger tells what became of every message of a trial. It counts deliveries: a message for three subscribers counts three
// times. SubscriberAccount explains the fields.
type Ledger struct {
	Expected    uint64  `json:"expected"`
	Delivered   uint64  `json:"delivered"`
	Lost        int64   `json:"lost"`
	Dropped     Dropped `json:"dropped"`
	Discarded   *uint64 `json:"discarded_on_close"`
	Unaccounted int64   `json:"unaccounted"` // the sum over all subscribers; Faults also looks at each of them
	Unexpected  uint64  `json:"unexpected"`

	Duplicate  uint64 `json:"duplicate"`
	Reordered  uint64 `json:"reordered"`
	Foreign    uint64 `json:"foreign"`
	Corrupt    uint64 `json:"corrupt"`
	Ambiguous  uint64 `json:"ambiguous"`
	LateWarmup uint64 `json:"late_warmup"`

	Subscribers []SubscriberAccount `json:"subscribers"`

	// The caller of Account sets ExpectedUnknown if the senders' results do not say how much was published.
	ExpectedUnknown bool `json:"expected_unknown"`
}

// SubscriberAccount compares what one subscriber should have received with what arrived:
//
//	lost        = expected - delivered
//	unaccounted = lost - dropped at checkpoints - discarded on close
type SubscriberAccount struct {
	ID        string  `json:"id"`
	Stream    uint16  `json:"stream"`
	Expected  uint64  `json:"expected"`
	Delivered uint64  `json:"delivered"` // each message once
	Lost      int64   `json:"lost"`      // negative if more messages arrived than were expected
	Dropped   Dropped `json:"dropped"`
	Discarded *uint64 `json:"discarded_on_close"`
	// Unaccounted is negative if more drops are reported than messages are missing.
	Unaccounted int64 `json:"unaccounted"`
	// Unexpected counts messages that arrived although they were refused, failed or never sent. Each of them hides
	// one lost message from the arithmetic above.
	Unexpected uint64 `json:"unexpected"`

	Duplicate     uint64 `json:"duplicate"`
	Reordered     uint64 `json:"reordered"` // arrived after a later message of the same publisher
	OrderPromised bool   `json:"order_promised"`
	Foreign       uint64 `json:"foreign"`     // of another run or stream
	Corrupt       uint64 `json:"corrupt"`     // damaged on the way
	Ambiguous     uint64 `json:"ambiguous"`   // either late or duplicate
	LateWarmup    uint64 `json:"late_warmup"` // sent before the measurement, but arrived during it

	Missing []Range `json:"missing"`
	// MissingUnlisted counts the missing messages that Missing does not list, because its length is bounded.
	MissingUnlisted uint64 `json:"missing_unlisted"`

	P50Ns *int64 `json:"p50_ns"` // of the latency
	P99Ns *int64 `json:"p99_ns"`
}

// Range is a range of messages that one subscriber should have received and did not.
type Range struct {
	Publisher uint16 `json:"publisher"`
	Stream    uint16 `json:"stream"`
	FirstSeq  uint64 `json:"first_seq"`
	LastSeq   uint64 `json:"last_seq"`
}

// Dropped counts the deliveries that were dropped on purpose, at each checkpoint. Checkpoints are the numbered queues on
// the way of a message, which can drop messages when they are full. Null means unknown. A sum over subscribers is null if
// one of its numbers is, but Unaccounted still subtracts the known ones.
type Dropped struct {
	Ingress *uint64 `json:"ingress"` // checkpoints 3 and 4, before the message is copied for each subscriber
	SubscriberDrops
}

func (d Dropped) sum() int64 {
	return int64(value(d.Ingress) + value(d.Subscriber) + value(d.Writer) + value(d.Client))
}

// SubscriberDrops counts the drops at the checkpoints that each subscription has for itself.
type SubscriberDrops struct {
	Subscriber *uint64 `json:"subscriber"` // checkpoint 5, the broker's queue
	Writer     *uint64 `json:"writer"`     // checkpoint 6, the broker's writer queue
	Client     *uint64 `json:"client"`     // checkpoint 7, the client's own queue
}

// Reported is what the broker and the clients say they dropped in the measure phase.
type Reported struct {
	// Ingress counts the drops at checkpoints 3 and 4, by stream. Every subscriber of the stream misses these messages. Those
	// of which the publisher knows, because it asked for an ack, are left out. Nil means unknown.
	Ingress map[uint16]uint64
	// Subscribers has the drops of each subscription, by ReceiverResult.ID.
	Subscribers map[string]SubscriberDrops
	// Discarded counts the messages discarded on close, by ReceiverResult.ID.
	Discarded map[string]uint64
}

// Account compares what was sent with what arrived. For a subscriber that left no result, pass the result of a new
// Receiver. Then all its messages are listed as missing.
func Account(senders []SenderResult, receivers []ReceiverResult, reported Reported) Ledger {
	l := Ledger{Subscribers: make([]SubscriberAccount, 0, len(receivers))}
	var ingress, queue, writer, client, discarded knownSum
	for _, r := range receivers {
		a := accountOf(r, senders, reported)
		l.Expected += a.Expected
		l.Delivered += a.Delivered
		l.Lost += a.Lost
		l.Unaccounted += a.Unaccounted
		l.Unexpected += a.Unexpected
		l.Duplicate += a.Duplicate
		l.Reordered += a.Reordered
		l.Foreign += a.Foreign
		l.Corrupt += a.Corrupt
		l.Ambiguous += a.Ambiguous
		l.LateWarmup += a.LateWarmup
		ingress.add(a.Dropped.Ingress)
		queue.add(a.Dropped.Subscriber)
		writer.add(a.Dropped.Writer)
		client.add(a.Dropped.Client)
		discarded.add(a.Discarded)
		l.Subscribers = append(l.Subscribers, a)
	}
	l.Dropped.Ingress = ingress.total()
	l.Dropped.Subscriber = queue.total()
	l.Dropped.Writer = writer.total()
	l.Dropped.Client = client.total()
	l.Discarded = discarded.total()
	return l
}

// accountOf is Account for one subscriber.
func accountOf(r ReceiverResult, senders []SenderResult, reported Reported) SubscriberAccount {
	a := SubscriberAccount{
		ID:            r.ID,
		Stream:        r.Stream,
		Delivered:     r.Delivered,
		Dropped:       Dropped{SubscriberDrops: reported.Subscribers[r.ID]},
		Duplicate:     r.Duplicate,
		Reordered:     r.Reordered,
		OrderPromised: r.OrderPromised,
		Foreign:       r.Foreign,
		Corrupt:       r.Corrupt,
		Ambiguous:     r.Ambiguous,
		LateWarmup:    r.LateWarmup,
	}
	if reported.Ingress != nil {
		a.Dropped.Ingress = new(reported.Ingress[r.Stream])
	}
	if n, known := reported.Discarded[r.ID]; known {
		a.Discarded = &n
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
			a.Expected += sent.Expected()
			// Nobody misses the messages that were refused or failed.
			for _, g := range subtract(r.missingOf(s.Publisher, sent.Offered), sent.Excluded) {
				a.Missing = append(a.Missing, Range{Publisher: s.Publisher, Stream: r.Stream, FirstSeq: g.First, LastSeq: g.Last})
			}
			exact = exact && sent.ExcludedLost == 0 // otherwise Excluded lacks some of them
		}
	}
	for _, p := range r.Publishers {
		a.MissingUnlisted += p.Untracked
		exact = exact && p.Untracked == 0
	}
	a.Lost = int64(a.Expected) - int64(a.Delivered)
	a.Unaccounted = a.Lost - a.Dropped.sum() - int64(value(a.Discarded))
	if !exact {
		a.Unexpected = uint64(max(0, -a.Lost)) // at least so many
		return a
	}
	// Delivered counts unexpected messages too. So Lost is smaller than the number of missing ones.
	var missing int64
	for _, m := range a.Missing {
		missing += int64(m.LastSeq - m.FirstSeq + 1)
	}
	a.Unexpected = uint64(max(0, missing-a.Lost))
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
			sayIfAny(int64(a.Unexpected), "messages delivered that were refused, failed or never sent")
		}
		sayIfAny(int64(a.Duplicate), "duplicate messages")
		if a.OrderPromised {
			sayIfAny(int64(a.Reordered), "messages reordered, though their order is promised")
		}
		sayIfAny(int64(a.Foreign), "messages of another run or stream")
		sayIfAny(int64(a.Corrupt), "corrupt messages")
		sayIfAny(int64(a.Ambiguous), "messages that were late or duplicate (too many gaps to tell which)")
	}
	return out
}

func value(p *uint64) uint64 {
	if p == nil {
		return 0
	}
	return *p
}

// knownSum adds up numbers. The sum is unknown if one of them is, or if there are none.
type knownSum struct {
	sum     uint64
	any     bool
	unknown bool
}

func (k *knownSum) add(n *uint64) {
	k.any = true
	k.unknown = k.unknown || n == nil
	k.sum += value(n)
}

func (k *knownSum) total() *uint64 {
	if !k.any || k.unknown {
		return nil
	}
	return &k.sum
}
