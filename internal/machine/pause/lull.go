package pause

import (
	"sync/atomic"
	"time"
)

const (
	// lullWindow is how much earlier than due a lull may wake a DelayWatch.
	lullWindow = 500 * time.Microsecond
	// MinLullsPerSec is the rate from which each window has a lull well before its end. With fewer, the alarm could fall into step
	// with the messages, and ring just while the slow ones are under way.
	MinLullsPerSec = 2500
)

// Lulls moves the wake-ups of a DelayWatch, and so the periodic work of the process, to moments when a message has just arrived
// and the next is furthest away. A wake-up only ever comes earlier for it, so the watch misses no delay.
//
// The zero value is ready, and safe for concurrent use.
type Lulls struct{ watch atomic.Pointer[DelayWatch] }

// PassTo makes w the watch that Offer wakes. It may be nil.
func (l *Lulls) PassTo(w *DelayWatch) { l.watch.Store(w) }

// Offer says that a lull begins now.
func (l *Lulls) Offer() {
	if w := l.watch.Load(); w != nil && w.takesLull() {
		w.alarm.Set(0)
	}
}

// takesLull reports, at most once for each wake-up, that it is nearly due.
func (w *DelayWatch) takesLull() bool {
	due := w.movableDue.Load()
	left := time.Duration(due - w.now())
	return left > 0 && left <= lullWindow && w.movableDue.CompareAndSwap(due, 0)
}
