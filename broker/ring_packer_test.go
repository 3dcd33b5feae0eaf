package broker

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Whatever the mix of sizes, a replay has each message once and in order, and no later publish changes it.
func TestReplayOfPackedBatches(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		b := testBroker(t, Config{LogCapacity: 40 + random.IntN(500)}, 1)
		st := b.streamList[0]
		var replay []queued
		var want []uint64
		packed := false
		for range 20 {
			for range random.IntN(200) {
				size := random.IntN(maxPackedTail + 20)
				batch := testBatch(&b.pool, st.ring.next, 1+random.IntN(8), size)
				st.publish(batch, new(waiter))
				batch.release()
			}
			if diff := cmp.Diff(want, consumeReplay(t, replay)); diff != "" {
				t.Fatalf("seed %d (-want +got):\n%s", seed, diff)
			}
			packed = packed || st.ring.packer.open != nil
			first := st.ring.next - min(st.ring.next, uint64(b.cfg.LogCapacity))
			replay, want = st.ring.from(first, math.MaxInt64), nil
			for offset := first; offset < st.ring.next; offset++ {
				want = append(want, offset)
			}
		}
		consumeReplay(t, replay)
		if !packed {
			t.Errorf("seed %d: no replay had a pack", seed)
		}
	}
}

// consumeReplay releases the entries, and returns the offsets that their frames hold.
func consumeReplay(t *testing.T, entries []queued) (offsets []uint64) {
	for _, e := range entries {
		var sink testSink
		sink.got.Write(e.frame)
		all, _ := sink.offsets(t)
		offsets = append(offsets, all[e.skip:]...)
		e.release()
	}
	return offsets
}

// BenchmarkRing reports what a full ring holds for each message of 256 B.
func BenchmarkRing(b *testing.B) {
	broker := testBroker(b, Config{}, 1)
	st, w := broker.streamList[0], new(waiter)
	for b.Loop() {
		batch := testBatch(&broker.pool, st.ring.next, 1, 256)
		st.publish(batch, w)
		batch.release()
	}
	b.ReportMetric(float64(st.ring.bytes.Load())/float64(st.ring.next-st.ring.first()), "B/kept")
}
