package broker

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"
)

func nothingBlocks(t *testing.T) *waiter {
	return &waiter{ready: func() { t.Error("ready was called, and nothing was blocked") }}
}

// TestStalledFeeder checks that batches are dropped at checkpoint 5 while the feeder does not run,
// and that none are dropped at 6.
func TestStalledFeeder(t *testing.T) {
	b := testBroker(t, Config{SubscriberQueueCapacity: 5, SubscriberLaneQueueDepth: 3, EventBatchMaxDelay: -1}, 1)
	sub := addTestSubscription(b, b.streamList[0], &testSink{}, true)
	sub.feeding = false
	for i := range uint64(20) {
		offer(sub, testBatch(&b.pool, i, 1, 100), nothingBlocks(t))
	}
	if st := account(sub); st.Queued != 5 || st.DroppedQueue != 15 || st.QueuedWriter != 0 || st.DroppedWriter != 0 {
		t.Errorf("stalled: %+v", st)
	}
	sub.feeding = true
	sub.feederStep()
	if st := account(sub); st.Queued != 0 || st.QueuedWriter != 5 || st.LaneQueueLen != 1 {
		t.Errorf("going on: %+v", st)
	}
	sub.close()
	endTest(sub)
}

// TestStalledFeederIsContinued checks that somebody goes on if the feeder stalls while the writer sleeps. On shards, the
// feeder's step can run at any time.
func TestStalledFeederIsContinued(t *testing.T) {
	b := testBroker(t, Config{SubscriberEgressMaxBytes: 1000, SubscriberLaneQueuePolicy: PolicyBlock, EventBatchMaxDelay: -1}, 1)
	sink := &testSink{keep: true}
	sub := addTestSubscription(b, b.streamList[0], sink, true)
	sub.feeding = false
	offer(sub, testBatch(&b.pool, 0, 1, 100), nothingBlocks(t))
	offer(sub, testBatch(&b.pool, 1, 1, 5000), nothingBlocks(t)) // has no room beside the first one
	sub.feeding, sub.idle = true, true
	sub.feederStep()
	if st := account(sub); st.Queued == 0 || sub.idle {
		t.Errorf("%d batches wait in the queue, and the writer sleeps: %v", st.Queued, sub.idle)
	}
	pumpTest(sub)
	if got, _ := sink.offsets(t); len(got) != 2 {
		t.Errorf("written: %d", got)
	}
	sub.close()
	endTest(sub)
}

// TestStalledWriter checks that the outbox (checkpoint 6) fills first when the client does not
// read. Only under PolicyBlock does the subscriber queue (checkpoint 5) fill too.
func TestStalledWriter(t *testing.T) {
	for _, tt := range []struct {
		lane                  Policy
		queued, inLane        uint64
		droppedQueue, dropped uint64
		first                 uint64 // first offset in the outbox
	}{
		{PolicyDropNew, 0, 3, 0, 17, 0},
		{PolicyDropOld, 0, 3, 0, 17, 17},
		{PolicyBlock, 5, 3, 12, 0, 0},
	} {
		t.Run(tt.lane.String(), func(t *testing.T) {
			b := testBroker(t, Config{SubscriberQueueCapacity: 5, SubscriberLaneQueueDepth: 3, SubscriberLaneQueuePolicy: tt.lane, EventBatchMaxDelay: -1}, 1)
			sink := &testSink{keep: true}
			sub := addTestSubscription(b, b.streamList[0], sink, true)
			for i := range uint64(20) {
				offer(sub, testBatch(&b.pool, i, 1, 100), nothingBlocks(t))
			}
			st := account(sub)
			if st.Queued != tt.queued || st.QueuedWriter != tt.inLane || st.DroppedQueue != tt.droppedQueue || st.DroppedWriter != tt.dropped {
				t.Errorf("%+v", st)
			}
			if st.WriterHighWaterFrames != 3 || (st.WriterBlockedNs > 0) != (tt.lane == PolicyBlock) {
				t.Errorf("high water %d, blocked %d ns", st.WriterHighWaterFrames, st.WriterBlockedNs)
			}
			pumpTest(sub)
			if got, _ := sink.offsets(t); got[0] != tt.first || len(got) != int(tt.inLane+tt.queued) {
				t.Errorf("written: %d, want %d from %d on", got, tt.inLane+tt.queued, tt.first)
			}
			sub.close()
			endTest(sub)
		})
	}
}

// TestShares checks that a subscription stops at its share of the connection's egress bytes. The
// share depends on the number of subscriptions. When it shrinks, frames that are already in the
// outbox stay. A frame larger than the share is sent alone.
func TestShares(t *testing.T) {
	b := testBroker(t, Config{SubscriberEgressMaxBytes: 100_000, EventBatchMaxDelay: -1}, 1)
	c := testConn(b)
	st := b.streamList[0]
	first := subscribeTest(c, st, &testSink{}, true)
	offset := uint64(0)
	fill := func(sub *subscription, n, size int) {
		for range n {
			offer(sub, testBatch(&b.pool, offset, 1, size), nothingBlocks(t))
			offset++
		}
	}
	fill(first, 10, 20_000)
	if s := account(first); s.EgressHeldBytes != 100_000 || s.LaneQueueLen != 5 || s.Queued != 5 || s.DroppedWriter != 0 {
		t.Fatalf("alone: %+v", s)
	}
	second := subscribeTest(c, st, &testSink{}, true)
	fill(second, 10, 20_000)
	if s := account(second); s.EgressHeldBytes != 40_000 || s.Queued != 8 {
		t.Errorf("half of 100,000: %+v", s)
	}
	if s := account(first); s.EgressHeldBytes != 100_000 {
		t.Errorf("a shrunk share took something back: %+v", s)
	}
	// The first subscription still holds more than its new share, so it takes nothing more.
	first.mu.Lock()
	first.fillGroup() // write one frame
	first.endWrite(true)
	first.unlock()
	first.feederStep()
	if s := account(first); s.EgressHeldBytes != 80_000 || s.Queued != 5 {
		t.Errorf("still above the share: %+v", s)
	}
	// The share grows when the other subscription ends. The first one uses it without a publish or
	// a write.
	second.close()
	endTest(second)
	if s := account(first); s.EgressHeldBytes != 100_000 || s.Queued != 4 {
		t.Errorf("alone again: %+v", s)
	}
	pumpTest(first)
	fill(first, 1, 300_000)
	fill(first, 2, 100)
	if s := account(first); s.EgressHeldBytes != 300_000 || s.Queued != 2 || s.LaneQueueLen != 1 {
		t.Errorf("a frame larger than the share: %+v", s)
	}
	pumpTest(first)
	if s := account(first); s.EgressHeldBytes != 0 || s.Queued+s.QueuedWriter != 0 || s.WriterHighWaterBytes != 300_000 {
		t.Errorf("at the end: %+v", s)
	}
	first.close()
	endTest(first)
}

// TestCoalescing checks that a frame ends when the egress share is full, or when the offset of the
// next batch does not follow.
func TestCoalescing(t *testing.T) {
	b := testBroker(t, Config{SubscriberEgressMaxBytes: 1000, EventBatchMaxDelay: time.Hour}, 1)
	sink := &testSink{keep: true}
	sub := addTestSubscription(b, b.streamList[0], sink, true)
	for i := range uint64(12) {
		offer(sub, testBatch(&b.pool, i, 1, 100), nothingBlocks(t))
	}
	if s := account(sub); s.LaneQueueLen != 1 || s.QueuedWriter != 10 || s.Queued != 2 || s.EgressHeldBytes != 1000 {
		t.Errorf("full share: %+v", s)
	}
	pumpTest(sub)
	offer(sub, testBatch(&b.pool, 12, 1, 100), nothingBlocks(t))
	offer(sub, testBatch(&b.pool, 20, 1, 100), nothingBlocks(t)) // as if 13 to 19 had been dropped
	pumpTest(sub)
	got, frames := sink.offsets(t)
	if want := []uint64{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 20}; !slices.Equal(got, want) || frames != 4 {
		t.Errorf("%d frames of %d, want 4 of %d", frames, got, want)
	}
	sub.close()
	endTest(sub)
}

// TestHoldBack checks that a frame collects batches for EventBatchMaxDelay while the writer is
// busy, and no longer. An idle writer gets a frame at once.
func TestHoldBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 250 * time.Microsecond
		b := testBroker(t, Config{EventBatchMaxDelay: delay}, 1)
		stuck := make(chan struct{})
		sink := &testSink{keep: true, write: func(n int) error {
			if n > joinBelow {
				<-stuck
			}
			return nil
		}}
		sub := addTestSubscription(b, b.streamList[0], sink, true)
		done := make(chan struct{})
		go func() { defer close(done); sub.run() }()
		synctest.Wait()
		offer(sub, testBatch(&b.pool, 0, 1, 20_000), nothingBlocks(t))
		synctest.Wait()
		for i := range uint64(10) { // frames with the batches of 0, 100, 200 us; of 300, 400, 500 us; and so on
			offer(sub, testBatch(&b.pool, 1+i, 1, 100), nothingBlocks(t))
			time.Sleep(100 * time.Microsecond) // on the clock of synctest, like all pauses in this test
		}
		if s := account(sub); s.LaneQueueLen != 4 || s.QueuedWriter != 11 {
			t.Errorf("held back: %+v", s)
		}
		close(stuck)
		synctest.Wait()
		if s := account(sub); s.Written != 11 {
			t.Errorf("an idle writer did not get all: %+v", s)
		}
		if _, frames := sink.offsets(t); frames != 5 {
			t.Errorf("%d frames, want 5", frames)
		}
		time.Sleep(time.Second)
		before := time.Now()
		offer(sub, testBatch(&b.pool, 11, 1, 100), nothingBlocks(t))
		synctest.Wait()
		if s := account(sub); s.Written != 12 || time.Since(before) != 0 {
			t.Errorf("a frame for an idle writer waited: %+v", s)
		}
		sub.drain()
		<-done
	})
}

// TestInlineWrite checks that the feeder writes a small frame itself if little was written to the
// stream recently. The writer must write all other frames.
func TestInlineWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rtt = 3 * time.Millisecond
		b := testBroker(t, Config{EventBatchMaxDelay: -1}, 1)
		sink := &testSink{keep: true}
		sub := addTestSubscription(b, b.streamList[0], sink, true)
		sub.conn.rtt = func() time.Duration { return rtt }
		done := make(chan struct{})
		go func() { defer close(done); sub.run() }()
		synctest.Wait()
		offset := uint64(0)
		// send offers a batch and returns how it was written.
		send := func(size int) string {
			t.Helper()
			tries, writes := sink.tries.Load(), sink.writes.Load()
			offer(sub, testBatch(&b.pool, offset, 1, size), nothingBlocks(t))
			offset++
			synctest.Wait()
			switch {
			case sink.writes.Load() > writes && sink.tries.Load() > tries:
				return "tried, written"
			case sink.writes.Load() > writes:
				return "written"
			case sink.tries.Load() > tries:
				return "inline"
			}
			return "nothing"
		}
		check := func(size int, want string) {
			t.Helper()
			if got := send(size); got != want {
				t.Errorf("batch %d of %d bytes: %s, want %s", offset-1, size, got, want)
			}
		}
		check(1000, "inline")
		check(1000, "inline")
		check(1000, "inline")
		check(1000, "inline")
		check(1000, "inline") // 4,032 bytes were written before, with the base offsets: less than the limit
		check(1000, "written")
		time.Sleep(rtt / 2)
		check(100, "written")
		time.Sleep(2 * rtt)
		check(100, "inline")
		check(2000, "written") // too large for maxInlineFrame
		check(1000, "inline")
		check(60_000, "written")
		check(100, "written")
		time.Sleep(2 * rtt)
		sink.try = func(int) error { return quic.ErrWouldBlock }
		check(100, "tried, written")
		got, _ := sink.offsets(t)
		for i := range got {
			if got[i] != uint64(i) {
				t.Fatalf("order: %d", got)
			}
		}
		if s := account(sub); s.Written != offset {
			t.Errorf("%+v", s)
		}
		sub.drain()
		<-done
	})
}
