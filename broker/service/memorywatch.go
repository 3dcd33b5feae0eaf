package service

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"felix/internal/transport"
)

const (
	// limitInterval is how often the memory limit is recomputed. Between updates the limit may be too
	// low, which costs extra garbage collection but never makes an allocation fail.
	limitInterval = time.Second
	// heapInterval is how often the size of the heap is checked. Clients can make it grow by
	// hundreds of megabytes per second.
	heapInterval = 100 * time.Millisecond
)

// A memoryWatch keeps the process within the memory budget for its current clients.
type memoryWatch struct {
	service  *Service
	listener *transport.Listener

	limit      int64 // the runtime's memory limit, in bytes
	cleanAfter int64 // number of collections after which the heap holds no large garbage
}

// startMemoryWatch sets the Go runtime's memory limit and keeps it up to date. Calling restore ends
// the watch and restores the previous limit.
func (s *Service) startMemoryWatch(l *transport.Listener) (restore func()) {
	previous := debug.SetMemoryLimit(-1) // -1 only reads the limit
	w := &memoryWatch{service: s, listener: l}
	w.updateLimit()

	quit := make(chan struct{})
	var watcher sync.WaitGroup
	watcher.Go(func() { w.run(quit) })
	return func() {
		close(quit)
		watcher.Wait()
		debug.SetMemoryLimit(previous)
	}
}

func (w *memoryWatch) run(quit <-chan struct{}) {
	limitTick := time.Tick(limitInterval)
	heapTick := time.Tick(heapInterval)
	for {
		select {
		case <-limitTick:
			w.updateLimit()
		case <-heapTick:
			w.checkHeap()
		case <-quit:
			return
		}
	}
}

// updateLimit sets the runtime's memory limit for the current clients.
func (w *memoryWatch) updateLimit() {
	limit := w.service.currentBudget(w.listener).ordinary()
	if clientsLeft := limit < w.limit-w.limit/100; clientsLeft {
		w.expectGarbage()
	}
	w.limit = limit
	debug.SetMemoryLimit(limit)
}

// expectGarbage notes that much memory has just been given up.
func (w *memoryWatch) expectGarbage() {
	w.cleanAfter = readMetric(collections) + 2 // a collection that is under way does not free it
}

// checkHeap closes connections if the heap is above the limit. The runtime collects garbage early enough
// to stay below its limit, so such a heap is really in use.
//
// There are two exceptions: the limit is out of date, or the runtime has had no time to collect. Only
// in that last case does checkHeap wait for a collection, because an attack goes on meanwhile.
func (w *memoryWatch) checkHeap() {
	if !w.aboveLimit() {
		return
	}
	w.updateLimit()
	if w.aboveLimit() && readMetric(collections) < w.cleanAfter {
		runtime.GC()
	}
	if w.aboveLimit() {
		w.service.broker.CloseMostUnread()
		w.expectGarbage()
	}
}

func (w *memoryWatch) aboveLimit() bool { return readMetric(heapBytes) > w.limit }

// Names in runtime/metrics.
const (
	heapBytes   = "/memory/classes/heap/objects:bytes" // includes garbage
	collections = "/gc/cycles/total:gc-cycles"
)

func readMetric(name string) int64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}
