package broker

import (
	"testing"
	"testing/synctest"
	"time"
)

// The writes that are reported add up to what the stream got, and their sleeps and durations to the time between them.
func TestTraceWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause, took = 5 * time.Millisecond, 2 * time.Millisecond
		var writes []Write
		choose := func(uint64, Scope) func(Write) { return func(w Write) { writes = append(writes, w) } }
		b := testBroker(t, Config{EventBatchMaxDelay: -1, TraceWrites: choose}, 1)
		sink := &testSink{keep: true, write: func(int) error { time.Sleep(took); return nil }}
		sub := addTestSubscription(b, b.streamList[0], sink, true)
		go sub.run()
		sizes := []int{100, 100, 5000, 100, 5000}
		for i, size := range sizes {
			time.Sleep(pause)
			offer(sub, testBatch(&b.pool, uint64(2*i), 2, size), new(waiter))
			synctest.Wait()
		}
		time.Sleep(pause)
		sub.close()
		synctest.Wait()

		if len(writes) != len(sizes) {
			t.Fatalf("%d writes, want %d", len(writes), len(sizes))
		}
		bytes, previous := 0, Write{At: writes[0].At.Add(-pause)}
		for i, w := range writes {
			inline := sizes[i] <= maxInlineFrame
			if w.Inline != inline || (w.Took == took) == inline || w.Messages != 2 || w.Slept != pause-previous.Took || w.At.Sub(previous.At) != pause {
				t.Errorf("write %d is %+v, after %+v", i, w, previous)
			}
			bytes, previous = bytes+w.Bytes, w
		}
		if bytes != sink.got.Len() {
			t.Errorf("the writes have %d bytes, the stream %d", bytes, sink.got.Len())
		}
	})
}

func TestPressureAgreesWithStats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := testBroker(t, Config{
			EventBatchMaxDelay: -1, SubscriberQueueCapacity: 1, SubscriberQueuePolicy: PolicyDropNew,
			SubscriberLaneQueueDepth: 1, SubscriberLaneQueuePolicy: PolicyBlock,
		}, 1)
		sub := addTestSubscription(b, b.streamList[0], &testSink{}, true)
		for i := range uint64(5) {
			offer(sub, testBatch(&b.pool, i, 1, joinBelow), new(waiter))
		}
		time.Sleep(time.Second)
		compare := func() {
			t.Helper()
			p := b.Pressure()
			for _, c := range b.Stats().Checkpoints {
				if got := p[c.Number]; int64(got.Blocked) != c.BlockedNs || got.TurnedAway != c.Dropped {
					t.Errorf("checkpoint %d: %+v, want as in %+v", c.Number, got, c)
				}
			}
			if p[5].TurnedAway == 0 || p[6].Blocked != time.Second {
				t.Errorf("%+v, want drops at checkpoint 5 and a second at 6", p)
			}
		}
		compare()
		sub.close()
		sub.run()
		compare() // with the subscription in the past
	})
}
