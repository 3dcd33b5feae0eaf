// Package turns lets a client replace a stream of whose end the broker need not have heard. The old stream is stopped, and
// the new one can wait until the old one's last publishes are done. The package knows nothing of QUIC.
package turns

import "sync"

// A Key names a series of streams.
type Key struct{ Tenant, Name string }

// A Table knows the series that have a stream. The zero value is ready, and safe for concurrent use.
type Table struct {
	mu     sync.Mutex
	series map[Key]*series
}

type series struct {
	serving chan struct{} // full while a stream has its turn
	newest  *Turn
	turns   int // that have not left
}

// A Turn is the place of one stream in its series.
type Turn struct {
	table      *Table
	key        Key
	series     *series
	generation uint64
	stop       func()
	outdated   chan struct{} // closed when a stream of a higher generation is known
	serving    bool
}

// Join adds a stream, which must call Leave. A stream of a higher generation calls stop, which must not block.
func (t *Table) Join(key Key, generation uint64, stop func()) *Turn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.series == nil {
		t.series = map[Key]*series{}
	}
	turn := &Turn{table: t, key: key, series: t.series[key], generation: generation, stop: stop, outdated: make(chan struct{})}
	switch s := turn.series; {
	case s == nil:
		turn.series = &series{serving: make(chan struct{}, 1), newest: turn}
		t.series[key] = turn.series
	case generation > s.newest.generation:
		close(s.newest.outdated)
		s.newest.stop()
		s.newest = turn
	default: // an attempt that the client has given up has arrived late
		close(turn.outdated)
	}
	turn.series.turns++
	return turn
}

// Await blocks until no earlier stream is served. It returns false if the stream is outdated or gone is closed.
func (t *Turn) Await(gone <-chan struct{}) bool {
	select {
	case t.series.serving <- struct{}{}:
		t.serving = true
	case <-t.outdated:
	case <-gone:
	}
	select {
	case <-t.outdated:
		return false
	default:
		return t.serving
	}
}

// Leave says that the stream has ended.
func (t *Turn) Leave() {
	if t.serving {
		<-t.series.serving
	}
	t.table.mu.Lock()
	defer t.table.mu.Unlock()
	if t.series.turns--; t.series.turns == 0 {
		delete(t.table.series, t.key)
	}
}
