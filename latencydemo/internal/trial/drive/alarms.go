package drive

import (
	"sync"
	"time"

	"felix/internal/machine/alarm"
)

// alarms lends precise timers to the generators that are about to publish, or to subscribers that work. Each timer is an open file, so
// an idle client should not hold one. alarms is safe for concurrent use.
type alarms struct {
	mu   sync.Mutex
	idle []*alarm.Alarm
}

// sleep waits for d. It may return early.
func (p *alarms) sleep(d time.Duration) {
	a := p.take()
	a.Set(d)
	a.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, a)
}

func (p *alarms) take() *alarm.Alarm {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.idle) - 1
	if last < 0 {
		return alarm.New()
	}
	a := p.idle[last]
	p.idle = p.idle[:last]
	return a
}

// close releases the timers. No sleep may be in progress; a later one opens a new timer.
func (p *alarms) close() {
	for _, a := range p.idle {
		a.Close()
	}
	p.idle = nil
}
