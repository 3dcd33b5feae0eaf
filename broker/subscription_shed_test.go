package broker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/wire"
)

// A crowd is a number of subscriptions to one stream that write nothing, and the batches that are published to it.
type crowd struct {
	stream, subs, batches, size int
	pause                       time.Duration // afterwards
}

func (c crowd) play(t *testing.T, b *Broker) (subs []*subscription) {
	st := b.streamList[c.stream]
	for range c.subs {
		sub := addTestSubscription(b, st, &testSink{keep: true}, true)
		t.Cleanup(func() { sub.close(); endTest(sub) })
		subs = append(subs, sub)
	}
	for range c.batches {
		publishTest(st, 1, c.size-batchOverheadBytes)
		if held := b.subscriberTotal.held(); held > max(b.cfg.SubscriberQueueMaxBytesTotal, int64(c.size)) {
			t.Fatalf("%d bytes are held", held)
		}
	}
	time.Sleep(c.pause)
	return subs
}

func TestSharedBatchIsChargedOnce(t *testing.T) {
	const total = 2 << 20
	for name, tt := range map[string]struct {
		crowd crowd
		want  int64
	}{
		"short queues":           {crowd{subs: 200, batches: 100, size: 5000}, 100 * 5000},
		"and the long lists":     {crowd{subs: 200, batches: 200, size: 5000}, 200*5000 + 200*entryBlockBytes},
		"larger than the budget": {crowd{subs: 3, batches: 1, size: 2 * total}, 2 * total},
	} {
		for _, policy := range []Policy{PolicyDropNew, PolicyDropOld, PolicyBlock} {
			t.Run(name+"/"+policy.String(), func(t *testing.T) {
				b := testBroker(t, Config{SubscriberQueueMaxBytesTotal: total, SubscriberQueuePolicy: policy, SubscriberLaneQueuePolicy: PolicyBlock}, 1)
				for _, sub := range tt.crowd.play(t, b) {
					if st := account(sub); st.Queued+st.QueuedWriter != uint64(tt.crowd.batches) {
						t.Fatalf("a subscription lacks messages: %+v", st)
					}
				}
				if held := b.subscriberTotal.held(); held != tt.want {
					t.Errorf("%d bytes are held, want %d", held, tt.want)
				}
			})
		}
	}
}

// With two tenants, the budget of 1 MB gives each a share of 250 kB, and lets it hold 750.
func TestWhoSheds(t *testing.T) {
	const size, other, mine = 20_000, 0, 1 // the first stream is another tenant's
	small := func(stream int) crowd { return crowd{stream, 1, 7, size, lagAfter} }
	for name, tt := range map[string]struct {
		crowds []crowd
		lose   []bool
	}{
		"the larger backlog":          {[]crowd{{mine, 1, 30, size, 0}, {mine + 1, 1, 5, size, 0}, {mine + 2, 1, 10, size, 0}}, []bool{true, false, false}},
		"the larger of two that lag":  {[]crowd{{mine, 1, 25, size, 0}, small(mine + 1), {mine + 2, 1, 10, size, 0}}, []bool{true, false, false}},
		"all that share a backlog":    {[]crowd{{mine, 50, 37, size, 0}, {mine + 1, 1, 10, size, 0}}, []bool{true, false}},
		"the one that asks":           {[]crowd{{mine, 1, 5, size, 0}, {mine + 1, 1, 60, size, 0}}, []bool{false, true}},
		"small ones that lag":         {[]crowd{small(mine), small(mine + 1), {mine + 2, 1, 35, size, 0}}, []bool{true, true, false}},
		"not a burst for one lagging": {[]crowd{small(mine), {mine + 1, 1, 30, size, 0}, {mine, 0, 5, size, 0}}, []bool{true, false, false}},
		"a tenant that has borrowed":  {[]crowd{{other, 1, 37, size, lagAfter}, {mine, 1, 30, size, 0}}, []bool{true, false}},
		"no tenant within its share":  {[]crowd{{other, 1, 12, size, lagAfter}, {mine, 1, 60, size, 0}}, []bool{false, true}},
	} {
		for _, policy := range []Policy{PolicyDropNew, PolicyDropOld} {
			t.Run(name+"/"+policy.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					b := testBroker(t, Config{
						Streams:                      []wire.Scope{{Tenant: "t2", Namespace: "n", Stream: "a"}},
						SubscriberQueueMaxBytesTotal: 1_000_000, SubscriberQueuePolicy: policy,
						SubscriberLaneQueueDepth: 4, SubscriberLaneQueuePolicy: PolicyBlock,
					}, 3)
					var crowds [][]*subscription
					for _, c := range tt.crowds {
						crowds = append(crowds, c.play(t, b))
					}
					lose := make([]bool, len(crowds))
					for i, subs := range crowds {
						for _, sub := range subs {
							lose[i] = wantWrittenOrDropped(t, sub) || lose[i]
						}
					}
					if diff := cmp.Diff(tt.lose, lose); diff != "" {
						t.Errorf("who has lost messages (-want +got):\n%s", diff)
					}
				})
			})
		}
	}
}

// wantWrittenOrDropped writes all that a subscription holds, checks its account, and reports whether it has lost messages.
func wantWrittenOrDropped(t *testing.T, sub *subscription) (lost bool) {
	t.Helper()
	pumpTest(sub)
	st := account(sub)
	offsets, _ := sub.send.(*testSink).offsets(t)
	if st.Written != uint64(len(offsets)) || st.Written+st.DroppedQueue != st.Published || st.EgressHeldBytes+st.QueuedBytes != 0 {
		t.Errorf("%d messages were written: %+v", len(offsets), st)
	}
	return st.DroppedQueue > 0
}

// Subscriptions that share their backlog make room only together.
func TestDropOldKeepsTheNewestOfASharedBacklog(t *testing.T) {
	const batches = 200
	b := testBroker(t, Config{
		SubscriberQueueMaxBytesTotal: 1_000_000, SubscriberQueuePolicy: PolicyDropOld,
		SubscriberLaneQueueDepth: 4, SubscriberLaneQueuePolicy: PolicyBlock,
	}, 1)
	for _, sub := range (crowd{subs: 5, batches: batches, size: 20_000}).play(t, b) {
		wantWrittenOrDropped(t, sub)
		offsets, _ := sub.send.(*testSink).offsets(t)
		if n := uint64(len(offsets)); n < 40 || offsets[0] != batches-n {
			t.Errorf("got %v, want the newest 40 to 50 of %d", offsets, batches)
		}
	}
}

// Tiny batches take far more memory than the one write that joins them, and that write may never end.
func TestStalledWriteGivesUpWhatItHasCopied(t *testing.T) {
	b := testBroker(t, Config{SubscriberQueueMaxBytesTotal: 1_000_000, EventBatchMaxDelay: time.Hour}, 2)
	stalled := crowd{subs: 1, batches: 900, size: batchOverheadBytes}.play(t, b)[0]
	var sound *subscription
	sink := stalled.send.(*testSink)
	sink.write = func(int) error {
		sound = crowd{stream: 1, subs: 1, batches: 20, size: 20_000}.play(t, b)[0]
		return nil
	}
	stalled.mu.Lock()
	stalled.nextStep()
	stalled.unlock()
	if _, err := stalled.write(); err != nil {
		t.Fatal(err)
	}
	if wantWrittenOrDropped(t, stalled) || wantWrittenOrDropped(t, sound) {
		t.Errorf("messages are lost: %+v, %+v", account(stalled), account(sound))
	}
}
