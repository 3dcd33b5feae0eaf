package threads

import (
	"runtime/metrics"
	"time"

	"felix/internal/machine/host"
)

// reading is what the process has done in one interval.
type reading struct {
	elapsed time.Duration
	cpus    float64 // its CPU time over elapsed
	queue   float64 // the mean number of runnable goroutines that waited for a thread
	rate    float64 // messages a second
	size    Size

	handshakes int64
	borrowed   bool // see Borrow
}

// Go times one in waitsPerSample waits for a thread (gTrackingPeriod in package runtime).
const waitsPerSample = 8

// meter takes readings of this process.
type meter struct {
	servers []func() Size
	samples []metrics.Sample
	last    totals
}

// totals are counted from the start of the process.
type totals struct {
	at          time.Time
	cpu, waited time.Duration
	messages    uint64
	handshakes  int64
}

func newMeter(servers []func() Size) *meter {
	m := &meter{servers: servers, samples: []metrics.Sample{{Name: "/sched/latencies:seconds"}}}
	m.read()
	return m
}

// read returns what has happened since its last call.
func (m *meter) read() reading {
	before, now := m.last, totals{at: time.Now(), cpu: time.Duration(host.OwnCPUNs())}
	metrics.Read(m.samples)
	now.addWaits(m.samples[0].Value.Float64Histogram())
	size := m.size()
	now.messages, now.handshakes = size.Messages, handshakes.Load()
	m.last = now

	r := now.since(before)
	r.size, r.borrowed = size, takeBorrowed()
	return r
}

func (m *meter) size() (sum Size) {
	for _, sizeOf := range m.servers {
		size := sizeOf()
		sum.Clients += size.Clients
		sum.Messages += size.Messages
	}
	return sum
}

func (t *totals) addWaits(seconds *metrics.Float64Histogram) {
	for i, samples := range seconds.Counts {
		waits := int64(samples) * waitsPerSample
		length := time.Duration(max(0, seconds.Buckets[i]) * float64(time.Second))
		t.waited += time.Duration(waits) * length
	}
}

func (t *totals) since(before totals) reading {
	elapsed := t.at.Sub(before.at)
	return reading{
		elapsed: elapsed,
		cpus:    float64(t.cpu-before.cpu) / float64(elapsed),
		queue:   float64(t.waited-before.waited) / float64(elapsed),
		rate:    float64(t.messages-before.messages) / elapsed.Seconds(),

		handshakes: t.handshakes - before.handshakes,
	}
}
