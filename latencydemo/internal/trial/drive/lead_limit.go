package drive

import (
	"cmp"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
)

// leadLimit is the number of bytes by which publishers may be ahead. Unless the case fixes it, it follows the
// bandwidth-delay product as BBR's window does:
//
//	highest recent rate x (2 x shortest round trip + runsize.LeadSlack)
//
// The shortest round trip contains no queueing, so the limit does not grow with the queue that it causes.
type leadLimit struct {
	bytes     int64
	slack     time.Duration
	roundTrip time.Duration // the shortest time from a publish to its report; 0 until the first report

	least, most int64 // the range of bytes
	usual       int64 // bounds the formula, unless it is 0
	floor       int64 // what the path has proven to need, whatever the formula says; see leadSearch

	// The highest rates, in bytes/s, of the current period and of the one before.
	rate, rateBefore float64
	periodEnd        int64
}

const (
	initialLead = 64 << 10
	minAutoLead = 32 << 10
	maxAutoLead = 1 << 30
)

func newLeadLimit(c *workload.Case, maxBacklog int64) leadLimit {
	if fixed := int64(c.Lead); fixed > 0 {
		return leadLimit{bytes: fixed, least: fixed, most: fixed, slack: runsize.LeadSlack(c)}
	}
	most := min(cmp.Or(maxBacklog, maxAutoLead), maxAutoLead)
	twoBatches := int64(2 * c.Batch * c.MessageBytes()) // one for each hop
	least := min(max(twoBatches, minAutoLead), most)
	return leadLimit{bytes: min(max(least, initialLead), most), least: least, most: most, slack: runsize.LeadSlack(c)}
}

// leadForWork returns a lead with which subscribers that take a time for each message never run dry, even if the server deals the
// messages out at random or by batches. It is 0 if no such subscribers set the rate.
func leadForWork(c *workload.Case) int64 {
	const (
		stock         = 200 * time.Millisecond // a tenth of the shortest run
		leastMessages = 8                      // for each member
	)
	capacity := c.WorkCapacity()
	if capacity == 0 {
		return 0
	}
	least := max(leastMessages, 2*c.Batch) * c.Members() * c.AllStreams()
	return max(int64(capacity*stock.Seconds()), int64(least)) * int64(c.MessageBytes())
}

// fitInto keeps the queue short against a run of a given length. duration is 0 if that length is no time.
func (l *leadLimit) fitInto(duration time.Duration) {
	l.slack = min(l.slack, runsize.LongestLeadSlack(duration))
}

// restartAt forgets the rates so far, and makes bytes the lowest limit.
func (l *leadLimit) restartAt(bytes int64) {
	l.least, l.rate, l.rateBefore = min(bytes, l.most), 0, 0
	l.setFloor(0)
}

// lowerTo keeps the limit at or below most from now on.
func (l *leadLimit) lowerTo(most int64) {
	l.least, l.most = min(l.least, most), min(l.most, most)
	l.setFloor(min(l.floor, l.most))
}

// observe updates the limit with a batch that was reported at the time now, delay after its publish. In that time the
// subscribers have passed bytes in all. A rate over so long a time cannot be inflated by reports that come in a bunch.
func (l *leadLimit) observe(now int64, delay time.Duration, bytes int64) {
	if l.roundTrip == 0 || delay < l.roundTrip {
		before := l.roundTrip
		l.roundTrip = max(delay, 1)
		// If only a grown limit has made the path this fast, the formula must not take it back.
		if l.horizon() < before && l.bytes >= 4*max(l.least, initialLead) {
			l.floor = max(l.floor, min(2*l.bytes, l.most))
		}
	}
	horizon := l.horizon()
	if now >= l.periodEnd {
		const horizonsPerPeriod = 8
		l.rateBefore, l.rate = l.rate, 0
		l.periodEnd = now + int64(horizonsPerPeriod*horizon)
	}
	// The minimum time keeps a single quick batch from more than doubling the limit.
	l.rate = max(l.rate, float64(bytes)/max(delay, horizon/2).Seconds())
	l.setFloor(l.floor)
}

func (l *leadLimit) horizon() time.Duration { return 2*l.roundTrip + l.slack }

// setFloor also brings bytes up to date.
func (l *leadLimit) setFloor(floor int64) {
	wanted := max(l.rate, l.rateBefore) * l.horizon().Seconds()
	l.floor, l.bytes = floor, max(l.least, floor, int64(min(wanted, float64(l.most), float64(cmp.Or(l.usual, l.most)))))
}

// hardlyQueued reports whether a batch with this delay found the queues nearly empty.
func (l *leadLimit) hardlyQueued(delay time.Duration) bool {
	const schedulingNoise = time.Millisecond
	return delay < l.roundTrip+l.roundTrip/4+schedulingNoise
}
