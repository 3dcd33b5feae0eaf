package measure

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/causes"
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
