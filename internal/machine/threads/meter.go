package threads

import (
	"runtime/metrics"
	"time"

	"felix/internal/machine/host"
)

// reading is what the process has done in one interval.
type reading struct {
	elapsed   time.Duration
	cpus      float64 // its CPU time over elapsed
	queue     float64 // the mean number of runnable goroutines that waited for a thread
	burst     bool    // many of them waited far longer than it takes to wake a thread, as when a message has many subscribers
	handshake bool    // a client has connected
}

const (
	// Go times one in waitsPerSample waits for a thread (gTrackingPeriod in package runtime).
	waitsPerSample = 8
	// A burst has burstWaits of at least longWait in one reading.
	burstWaits, longWait = 100, 250 * time.Microsecond
)

// meter takes readings of this process.
type meter struct {
	waits [1]metrics.Sample
	last  totals
}

// totals are counted from the start of the process.
type totals struct {
	at                    time.Time
	cpu, waited           time.Duration
	handshakes, longWaits int64
}

func newMeter() *meter {
	m := &meter{waits: [1]metrics.Sample{{Name: "/sched/latencies:seconds"}}}
	m.read()
	return m
}

// read returns what has happened since its last call.
func (m *meter) read() reading {
	before, now := m.last, totals{at: time.Now(), cpu: time.Duration(host.OwnCPUNs()), handshakes: handshakes.Load()}
	metrics.Read(m.waits[:])
	now.addWaits(m.waits[0].Value.Float64Histogram())
	m.last = now
	return now.since(before)
}

func (t *totals) addWaits(seconds *metrics.Float64Histogram) {
	for i, samples := range seconds.Counts {
		waits := int64(samples) * waitsPerSample
		length := time.Duration(max(0, seconds.Buckets[i]) * float64(time.Second))
		t.waited += time.Duration(waits) * length
		if length >= longWait {
			t.longWaits += waits
		}
	}
}

func (t *totals) since(before totals) reading {
	elapsed := t.at.Sub(before.at)
	return reading{
		elapsed:   elapsed,
		cpus:      float64(t.cpu-before.cpu) / float64(elapsed),
		queue:     float64(t.waited-before.waited) / float64(elapsed),
		burst:     t.longWaits-before.longWaits >= burstWaits,
		handshake: t.handshakes > before.handshakes,
	}
}
