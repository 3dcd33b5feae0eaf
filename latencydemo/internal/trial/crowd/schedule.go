package crowd

import (
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/machine/alarm"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
)

// client plays the client with number n. It returns when the client has got what it came for, and the time of that.
type client func(n int) (at int64, failed *failure)

const (
	endless = math.MaxInt
	// muchLater is the delay from which the start of a client counts as late.
	muchLater = 50 * time.Millisecond
	// maxSetupFailures ends a setup in which each further client may fail only after a timeout.
	maxSetupFailures = 64
)

var errTooMany = errors.New("too many earlier clients were still under way")

// follow starts count clients at the given rate, however long earlier ones take. They are numbered from 1. None starts in the
// pause after a refused login, or after the second.
func (c *Crowd) follow(rate float64, count int, into *tally, play client) {
	timer := alarm.New()
	defer timer.Close()
	var underWay atomic.Int64
	start, interval := c.clock.Now(), float64(time.Second)/rate
	for slot, started := 0, 0; started < count; slot++ {
		due := start + int64(float64(slot)*interval)
		if !c.sleepUntil(timer, due) || c.logins.Err() != nil {
			return
		}
		if !c.logins.Ready() {
			continue
		}
		started++
		n := started
		marked := c.markedAt.Load()
		o := outcome{due: due, nextDue: due + int64(interval), measured: marked != 0 && due >= marked}
		if underWay.Load() >= workload.MaxUnderWay {
			o.late, o.failed = c.isLate(due), &failure{runrecord.CrowdNotStarted, errTooMany}
			into.add(o)
			continue
		}
		underWay.Add(1)
		c.schedule.Go(func() {
			defer underWay.Add(-1)
			o.late = c.isLate(due)
			began := time.Now()
			if o.at, o.failed = play(n); o.failed != nil {
				c.logins.Note(began, o.failed.err)
			}
			c.count(into, o)
		})
	}
}

func (c *Crowd) isLate(due int64) bool { return c.clock.Now()-due > int64(muchLater) }

// count leaves out a failure that the end of the crowd has brought about.
func (c *Crowd) count(into *tally, o outcome) {
	if o.failed == nil || c.alive.Err() == nil {
		into.add(o)
	}
}

// sleepUntil returns false if the schedule has ended.
func (c *Crowd) sleepUntil(timer *alarm.Alarm, due int64) bool {
	const longestNap = 100 * time.Millisecond
	for c.starting.Err() == nil {
		left := time.Duration(due - c.clock.Now())
		if left <= 0 {
			return true
		}
		timer.Set(min(left, longestNap))
		timer.Wait()
	}
	return false
}

// openAll opens count idle connections as fast as the server takes them.
func (c *Crowd) openAll(count int) {
	var opened, failures atomic.Int64
	var dialling sync.WaitGroup
	for range driver.MaxDials(count) {
		dialling.Go(func() {
			for c.alive.Err() == nil && failures.Load() < maxSetupFailures {
				n := int(opened.Add(1))
				if n > count {
					return
				}
				_, failed := c.stay(n)
				if c.count(&c.idle, outcome{failed: failed}); failed != nil {
					failures.Add(1)
				}
			}
		})
	}
	dialling.Wait()
}
