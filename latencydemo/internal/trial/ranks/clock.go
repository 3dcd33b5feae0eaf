package ranks

import (
	"slices"
	"sync"
	"time"

	"felix/latencydemo/internal/cluster"
	"felix/latencydemo/internal/measure/clock"
)

// Latencies between machines are only as accurate as the offset between their clocks is known. A trial on several machines runs
// one instance of this program (a rank) on each. Rank 0 measures the offset of every other rank's clock twice: before the trial
// to correct the timestamps, and afterwards to bound the error.
//
// For example, a clock is 500 us ahead before the trial and 503 us ahead afterwards, each to within
// 20 us. Its timestamps are corrected by 500 us, and may then be wrong by 20 + 3 us.

const (
	// clockRoundTrips is the number of round trips in one comparison, about 10 ms in all. Only the fastest round trip is used.
	clockRoundTrips = 200
	// pingEvery is the interval at which rank 0 queries each clock between the two comparisons, as a keep-alive.
	pingEvery = time.Second
	// clockTimeout is how long either end of a clock connection waits before it considers the other end dead.
	clockTimeout = 10 * time.Second
)

// remoteClock is the clock of another rank, as rank 0 sees it.
type remoteClock struct {
	now           func() int64 // the clock of rank 0
	mu            sync.Mutex   // guards conn, so that only one query is in flight
	conn          *cluster.Conn
	*clockOffsets // receives the comparisons
	pings         sync.WaitGroup
	quit          chan struct{} // closed to end the pings
}

// clockOffsets holds the comparisons of a rank's clock with that of rank 0.
type clockOffsets struct {
	before cluster.Offset  // the remote clock minus the clock of rank 0, measured before the trial
	after  *cluster.Offset // the offset measured after the trial; nil if not measured
}

// watchClock begins to ping the rank at the other end of conn. The caller must call stop.
func watchClock(conn *cluster.Conn, clock *clock.Clock, offsets *clockOffsets) *remoteClock {
	c := &remoteClock{conn: conn, now: clock.Now, clockOffsets: offsets, quit: make(chan struct{})}
	c.pings.Go(c.keepAlive)
	return c
}

// keepAlive queries the clock every pingEvery, until stop is called or a query fails.
func (c *remoteClock) keepAlive() {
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
}

// stop ends the pings and closes the connection.
func (c *remoteClock) stop() {
	close(c.quit)
	_ = c.conn.NetConn().Close() // no buffered data can be lost
	c.pings.Wait()
}

// compare measures the clock offset with the given number of round trips.
func (c *remoteClock) compare(roundTrips int) (cluster.Offset, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.conn.SetDeadline(time.Now().Add(clockTimeout))
	return cluster.MeasureClock(c.conn, c.now, roundTrips)
}

// maxError returns by how much a corrected timestamp of this clock can be wrong: the uncertainty of a
// comparison, which is half a round trip, plus the drift between the two comparisons. A nil c stands for
// the clock of rank 0, which is the reference and so has no error.
func (c *clockOffsets) maxError() (ns int64, known bool) {
	if c == nil {
		return 0, true
	}
	if c.after == nil {
		return 0, false
	}
	uncertainty := max(c.before.BoundNs, c.after.BoundNs)
	drift := max(c.after.Ns-c.before.Ns, c.before.Ns-c.after.Ns)
	return uncertainty + drift, true
}

// CompareClocks measures all clock offsets again after the trial, skipping ranks that were lost.
func (r *Leader) CompareClocks() {
	if r == nil { // the trial runs on one machine
		return
	}
	for _, m := range r.peers {
		if m.child.Healthy() {
			// After a failure, maxError reports the error of this clock as unknown.
			if offset, err := m.clock.compare(clockRoundTrips); err == nil {
				m.clock.after = &offset
			}
		}
	}
}

// clockOf returns the clock that the named process reads, or nil for the clock of rank 0. Ranks on the same machine share a
// clock, which is represented by the first of those ranks.
func (r *Map) clockOf(process string) *clockOffsets {
	host := r.HostOf(process)
	if host.SameClock(r.self.Host) {
		return nil
	}
	first := slices.IndexFunc(r.others, func(m *member) bool { return m.host.SameClock(host) })
	return &r.others[first].offsets
}

// ClockAhead returns the clock of the named process minus the clock of rank 0, in ns, as measured before the trial.
func (r *Map) ClockAhead(process string) int64 {
	if c := r.clockOf(process); c != nil {
		return c.before.Ns
	}
	return 0
}

// ClockError returns the maximum error of a time measured between the processes named a and b. known is false if one of their
// clocks was not compared after the trial.
func (r *Map) ClockError(a, b string) (ns int64, known bool) {
	clockA, clockB := r.clockOf(a), r.clockOf(b)
	if clockA == clockB {
		return 0, true
	}
	errorA, knownA := clockA.maxError()
	errorB, knownB := clockB.maxError()
	if !knownA || !knownB {
		return 0, false
	}
	return errorA + errorB, true
}
