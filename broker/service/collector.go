package service

import (
	"os"
	"runtime/debug"
	"runtime/metrics"
)

// A collectorPace sets how far the heap may grow between two garbage collections. Go lets it double, because it assumes that a
// collection costs in proportion to the live heap. A broker's heap is mostly payloads, which the collector never reads. So the
// room for garbage follows the part that it does read. More collections also empty the pools that a peak of the load has filled.
type collectorPace struct {
	samples [3]metrics.Sample
	live    uint64 // after the latest collection that update has seen
	percent int    // the GOGC in effect
}

const (
	defaultGCPercent = 100
	leastGCPercent   = 10
	// leastGarbage spares a small heap frequent collections.
	leastGarbage = 10 << 20
)

// newCollectorPace returns nil, whose methods do nothing, if the user has set GOGC.
func newCollectorPace() *collectorPace {
	if os.Getenv("GOGC") != "" {
		return nil
	}
	return &collectorPace{
		samples: [...]metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}, {Name: "/gc/scan/stack:bytes"}},
		percent: defaultGCPercent,
	}
}

// update takes the result of a new collection into account.
func (p *collectorPace) update() {
	if p == nil {
		return
	}
	metrics.Read(p.samples[:])
	live, scanned := p.samples[0].Value.Uint64(), p.samples[1].Value.Uint64()+p.samples[2].Value.Uint64()
	if live != p.live {
		p.live = live
		p.set(nextGCPercent(p.percent, live, scanned))
	}
}

// nextGCPercent returns the GOGC for a live heap of which a collection scans so many bytes. It keeps the current one if that is
// near, because a change stops all goroutines.
func nextGCPercent(current int, live, scanned uint64) int {
	garbage := max(scanned, leastGarbage)
	if garbage >= live {
		return defaultGCPercent
	}
	wanted := max(leastGCPercent, int(garbage*100/live))
	if isNear := 5*max(wanted, current) <= 6*min(wanted, current); isNear {
		return current
	}
	return wanted
}

func (p *collectorPace) set(percent int) {
	if percent != p.percent {
		p.percent = percent
		debug.SetGCPercent(percent)
	}
}

// restore returns to Go's default.
func (p *collectorPace) restore() {
	if p != nil {
		p.set(defaultGCPercent)
	}
}
