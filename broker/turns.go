package broker

import "sync"

// A seriesKey names a series of streams.
type seriesKey struct{ Tenant, Name string }

// A turnTable lets a client replace a stream of whose end the broker need not have heard. The old stream is stopped, and
// the new one can wait until the old one's last publishes are done. The zero value is ready, and safe for concurrent use.
type turnTable struct {
	mu     sync.Mutex
	series map[seriesKey]*series
}

type series struct {
	serving chan struct{} // full while a stream has its turn
	newest  *streamTurn
	turns   int // that have not left
}

// A streamTurn is the place of one stream in its series.
type streamTurn struct {
	table      *turnTable
	key        seriesKey
	series     *series
	generation uint64
	allows     func(*Grant) bool // reports whether a token has the right to what the stream has done
	stop       func()
	sub        *subscription // nil for a publish stream
	outdated   chan struct{} // closed when a stream of a higher generation is known
	serving    bool
}

// Join adds a stream, which must call Leave. A stream of a higher generation calls stop, which must not block.
func (t *turnTable) Join(key seriesKey, generation uint64, sub *subscription, allows func(*Grant) bool, stop func()) *streamTurn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.series == nil {
		t.series = map[seriesKey]*series{}
	}
	turn := &streamTurn{table: t, key: key, series: t.series[key], generation: generation, allows: allows, stop: stop, sub: sub}
	turn.outdated = make(chan struct{})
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
		if sub != nil {
			stop()
		}
	}
	turn.series.turns++
	return turn
}

// Allows reports whether g may take over the newest stream of a series, or there is none.
func (t *turnTable) Allows(key seriesKey, g *Grant) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.series[key]
	return s == nil || s.newest.allows(g)
}

// Inherit returns the newest subscription of a series, if any, to a request of the given generation. From then on, those of
// lower generations are outdated.
func (t *turnTable) Inherit(key seriesKey, generation uint64) (sub *subscription, outdated bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.series[key]
	switch {
	case s == nil:
		return nil, false
	case generation <= s.newest.generation:
		return nil, true
	}
	s.newest.generation = generation - 1 // so that the request can still Join with a new subscription
	return s.newest.sub, false
}

// Await blocks until no earlier stream is served. It returns false if the stream is outdated or gone is closed.
func (t *streamTurn) Await(gone <-chan struct{}) bool {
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
func (t *streamTurn) Leave() {
	if t.serving {
		<-t.series.serving
	}
	t.table.mu.Lock()
	defer t.table.mu.Unlock()
	if t.series.turns--; t.series.turns == 0 {
		delete(t.table.series, t.key)
	}
}
