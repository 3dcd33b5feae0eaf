package pause

import (
	"slices"
	"sync"
	"time"
)

// Tick is like time.NewTicker, but ticks at the nearest wake-up of w, and no longer than w runs. A timer of Go's would wake the
// runtime's monitor thread, and mostly fire when a message has woken the process. If w is nil, it is such a timer.
func (w *DelayWatch) Tick(every time.Duration) (ticks <-chan time.Time, stop func()) {
	if w == nil {
		t := time.NewTicker(every)
		return t.C, t.Stop
	}
	t := &ticker{ticks: make(chan time.Time, 1), every: every, last: w.now()}
	w.tickers.add(t)
	return t.ticks, func() { w.tickers.remove(t) }
}

type ticker struct {
	ticks chan time.Time
	every time.Duration
	last  int64
}

type tickers struct {
	mu  sync.Mutex
	all []*ticker
}

func (s *tickers) add(t *ticker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, t)
}

func (s *tickers) remove(t *ticker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.DeleteFunc(s.all, func(other *ticker) bool { return other == t })
}

func (s *tickers) tick(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.all {
		if time.Duration(now-t.last) < t.every-WakeEvery/2 {
			continue
		}
		t.last = now
		select {
		case t.ticks <- time.Now():
		default: // the previous one is still unread
		}
	}
}
