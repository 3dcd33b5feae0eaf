package broker

import (
	"runtime"
	"sync/atomic"
	"time"
)

// On one thread, no delivery leaves until the goroutine that offers a batch gives way to those of the connections. So in a calm
// broker it does that after every few subscribers, and the first have their message while the others still get theirs. In a busy
// one, each such turn would wait for all other work, and packets would be smaller.

const (
	offersPerTurn = 4
	calmGap       = time.Millisecond // between the publishes of all streams, on average
)

// calmWatch remembers the latest publish of a stream with many subscribers.
type calmWatch struct {
	at        time.Time
	publishes uint64 // of the broker by then
	wasLone   bool
}

// calm lasts until the broker gets another publish. The zero value is that of a busy broker.
type calm struct {
	publishes *atomic.Uint64
	atStart   uint64
}

// note takes a publish of so many messages to so many subscribers, given the broker's count of all publishes. The broker is calm
// if this one and the one before were lone messages. A flood has pauses too, but it comes in batches or in bursts.
func (w *calmWatch) note(publishes *atomic.Uint64, messages, subscribers int) calm {
	if subscribers <= offersPerTurn {
		return calm{}
	}
	before := *w
	w.at, w.publishes = time.Now(), publishes.Load()
	w.wasLone = messages == 1 && w.at.Sub(before.at)/calmGap >= time.Duration(max(1, w.publishes-before.publishes))
	if !w.wasLone || !before.wasLone || runtime.GOMAXPROCS(0) > 1 {
		return calm{}
	}
	return calm{publishes, w.publishes}
}

func (c calm) lasts() bool { return c.publishes != nil && c.publishes.Load() == c.atStart }

// letDeliveriesLeave is called before each offer, with the number of those that are made.
func (c calm) letDeliveriesLeave(offers int) {
	if offers > 0 && offers%offersPerTurn == 0 && c.lasts() {
		runtime.Gosched()
	}
}
