package trial

import (
	"slices"
	"sync"
	"time"

	"felix/latencydemo/internal/cluster"
	"felix/latencydemo/internal/measure"
)

// A trial can run on several machines, whose clocks differ. This program runs once on each, as a rank. Rank 0 compares its
// clock with those of the others, before the run and after it.

const (
	// clockQuestions is the number of round trips in one comparison, about 10 ms in all. Only the fastest is used.
	clockQuestions = 200
	// pingEvery is how often rank 0 asks each clock between the two comparisons, so that the other ranks know that rank
	// 0 is alive.
	pingEvery = time.Second
	// maxSilence is how long one end waits for the other. Then it takes the other for dead.
	maxSilence = 10 * time.Second
)

// remoteClock is the clock of another rank, as rank 0 sees it.
type remoteClock struct {
	now    func() int64 // the clock of rank 0
	mu     sync.Mutex   // guards conn: only one question at a time
	conn   *cluster.Conn
	before cluster.Offset  // this clock minus that of rank 0, measured before the run
	after  *cluster.Offset // the same after the run; nil: not compared
	pings  sync.WaitGroup
	quit   chan struct{} // ends the pings
}

// watchClock begins to ping the rank at the other end of conn. The caller must call stop.
func watchClock(conn *cluster.Conn, clock *measure.Clock) *remoteClock {
	c := &remoteClock{conn: conn, now: clock.Now, quit: make(chan struct{})}
	c.pings.Go(func() {
		tick := time.NewTicker(pingEvery)
		defer tick.Stop()
		for {
			select {
			case <-c.quit:
				return
			case <-tick.C:
				if _, err := c.compare(1); err != nil {
					return // the rank is gone; the trial notices that on the rank's other connections
				}
			}
		}
	})
	return c
}

func (c *remoteClock) compare(questions int) (cluster.Offset, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.conn.SetDeadline(time.Now().Add(maxSilence))
	return cluster.MeasureClock(c.conn, c.now, questions)
}

func (c *remoteClock) compareBefore() (err error) {
	c.before, err = c.compare(clockQuestions)
	return err
}

// compareClocks compares all clocks again, after the run. It leaves out ranks that are gone.
func (r *ranks) compareClocks() {
	if r == nil { // the trial runs on one machine
		return
	}
	for _, m := range r.others {
		if m.child.broken != nil {
			continue
		}
		if o, err := m.clock.compare(clockQuestions); err == nil {
			m.clock.after = &o
		}
	}
}

// clockOf returns the clock that a process reads, nil for the clock of rank 0. Ranks on one machine have one clock, for which
// the first of them answers.
func (r *ranks) clockOf(process string) *remoteClock {
	host := r.hostOf(process)
	if host.SameClock(r.self.Host) {
		return nil
	}
	first := slices.IndexFunc(r.others, func(m *member) bool { return m.host.SameClock(host) })
	return r.others[first].clock
}

// clockAhead returns the clock of a process minus that of rank 0, as measured before the run.
func (r *ranks) clockAhead(process string) int64 {
	if c := r.clockOf(process); c != nil {
		return c.before.Ns
	}
	return 0
}

// clockError returns how much a time between events in two processes can be wrong. known is false if a clock was not compared
// after the run.
func (r *ranks) clockError(a, b string) (ns int64, known bool) {
	from, to := r.clockOf(a), r.clockOf(b)
	if from == to {
		return 0, true
	}
	for _, c := range []*remoteClock{from, to} {
		if c == nil {
			continue // the clock of rank 0 is the reference, so it has no error
		}
		if c.after == nil {
			return 0, false
		}
		// A process corrects its times by the first comparison. What remains is half of a round trip, plus what the clocks
		// have drifted apart since.
		ns += max(c.before.BoundNs, c.after.BoundNs) + abs(c.after.Ns-c.before.Ns)
	}
	return ns, true
}

func (c *remoteClock) stop() {
	close(c.quit)
	_ = c.conn.NetConn().Close() // has no data to lose
	c.pings.Wait()
}
