package service

import (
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
	limit    int64 // the runtime's memory limit, in bytes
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
	w.limit = w.service.currentBudget(w.listener).ordinary()
	debug.SetMemoryLimit(w.limit)
}

// checkHeap closes connections if the heap is nearly full and unread data is a large part of the cause.
//
// It must act well below the limit. The memory of a closed connection comes back only with a garbage
// collection. During that time an attack on 8 connections added up to 576 MiB, to a limit of 2,611.
func (w *memoryWatch) checkHeap() {
	if !w.nearlyFull() {
		return
	}
	w.updateLimit() // clients may have come since the last update
	if w.nearlyFull() {
		w.service.broker.CloseMostUnread(w.limit / 8)
	}
}

// nearlyFull reports whether the heap, with its garbage, is above three quarters of the limit.
func (w *memoryWatch) nearlyFull() bool {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	return int64(heap[0].Value.Uint64()) > w.limit/4*3
}
