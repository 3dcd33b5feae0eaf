package measure

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"felix/internal/testkit/racetest"
)

// One of a hundred subscribers keeps to its share of the memory all day, and still has the time of each of 10,000 pauses.
func TestADayFitsIntoTheShareOfASubscriber(t *testing.T) {
	racetest.Slow(t)
	const day, gap, pause, pauses = int64(24 * time.Hour), int64(50 * time.Millisecond), int64(150 * time.Millisecond), 10_000
	liveBytes := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	random, s := rand.New(rand.NewPCG(1, 2)), &receiverSeries{maxBytes: seriesBytesOf(100)}
	before, most := liveBytes(), int64(0)
	for due, arrived := int64(0), int64(0); due < day; due += gap {
		arrived = max(arrived, due+max(0, pause-due%(day/pauses))+150e3+int64(random.ExpFloat64()*200e3))
		if s.record(arrived, arrived-due, 0, 256); arrived-due > s.slowest.LatencyNs {
			s.slowest = Message{DueNs: due, LatencyNs: arrived - due, Seq: uint64(due / gap)}
		}
		if due%(day/96) == 0 {
			most = max(most, liveBytes()-before)
		}
	}
	intervals, err := parseReceiverSeries(s.result())
	if err != nil {
		t.Fatal(err)
	}
	waits := 0
	for _, in := range intervals {
		for p := range in.peaks() {
			if p.slowest.LatencyNs > 0 {
				waits++
			}
		}
	}
	t.Logf("at most %d kB, and %d intervals", most/1e3, len(intervals))
	if waits != pauses || most > int64(s.maxBytes)*3/2 {
		t.Errorf("%d waits in %d bytes", waits, most)
	}
}
