package measure

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/causes"
	"felix/latencydemo/internal/measure/stamped"
)

// Message i is published at second i+1.
func TestOutagesExplainOnlyTheirOwnLosses(t *testing.T) {
	const second = int64(time.Second)
	s, err := NewSender(SenderConfig{Streams: 1, Senders: 1, PayloadLen: 64})
	if err != nil {
		t.Fatal(err)
	}
	s.Mark()
	for at := second; at <= 100*second; at += second {
		s.Published(s.Reserve(0, []int{64}, at, at), at)
	}
	senders := []SenderResult{s.Result()}
	m, err := Merge(senders, nil)
	if err != nil {
		t.Fatal(err)
	}
	outages := []causes.Span{{From: 30 * second, To: 35 * second}, {From: 70 * second, To: 71 * second}}
	for gone, want := range map[SeqRange][]OutageCost{
		{First: 30, Last: 33}: {{Lost: 4}, {}},
		{First: 50, Last: 69}: {{}, {Lost: 20}}, // the subscriber was behind
		{First: 10, Last: 20}: {{}, {}},
		{First: 40, Last: 60}: {{}, {}},
		{First: 90, Last: 99}: {{}, {}},
	} {
		var a SubscriberAccount
		a.Lost, a.Gone = int64(gone.Last-gone.First+1), a.AppendRanges(nil, 0, []SeqRange{gone})
		if diff := cmp.Diff(want, m.CostsOf(outages, time.Second, senders, LedgerOf([]SubscriberAccount{a}), false)); diff != "" {
			t.Errorf("%v (-want +got):\n%s", gone, diff)
		}
	}
}

// The message that was due at 4.9 s is delivered again at 20 s, long after all others that the outage has held up.
func TestRestIsWithoutLateRedeliveries(t *testing.T) {
	const ms, tag = int64(time.Millisecond), 7
	s, err := NewSender(SenderConfig{Tag: tag, Streams: 1, Senders: 1})
	if err != nil {
		t.Fatal(err)
	}
	r, err := NewReceiver(ReceiverConfig{ID: "0.0", Tag: tag, Publishers: 1})
	if err != nil {
		t.Fatal(err)
	}
	s.Mark()
	outage := causes.Span{From: 4900 * ms, To: 6000 * ms}
	var held, withheld [][]byte
	for at := 1000 * ms; at <= 30_000*ms; at += 10 * ms {
		message := [][]byte{make([]byte, stamped.StampLen)}
		s.Published(s.Stamp(0, message, at, at), at)
		switch at {
		case outage.From:
			withheld = message
		case 20_000 * ms:
			held = append(held, withheld[0], message[0])
		default:
			held = append(held, message[0])
		}
		if at < outage.From || at >= outage.To {
			r.RecordBatch(held, at+ms)
			held = nil
		}
	}
	m, err := Merge([]SenderResult{s.Result()}, []ReceiverResult{r.Result()})
	if err != nil {
		t.Fatal(err)
	}
	outage.To = m.CaughtUpAt(outage.To)
	if longest := *m.Without([]causes.Span{outage}).Latency.MaxNs; longest > 2*ms || outage.To > 20_200*ms {
		t.Errorf("caught up at %v, and the rest has a latency of %v", time.Duration(outage.To), time.Duration(longest))
	}
}
