package workload

import "math"

// Subscribers that work take a time for each message, as --slow '*:5ms' asks. Unlike a limit on their bytes, that need not overload
// anything: it is an ordinary load for as long as they can keep up.

// Works reports whether any subscriber takes a time for each message. Its driver must then send each ack or reply as soon as
// deliver has returned, and not hold it back for those of further messages.
func (c Case) Works() bool { return c.Slow.LongestTime() > 0 }

// resolveWork chooses a saturating load if the case names none. Publishers that wait only for the server would leave the subscribers
// hours of work.
func (c *Case) resolveWork() error {
	switch {
	case !c.Works():
	case c.Load == LoadFlood:
		return FactorErrorf("slow", "%s cannot be used with --load flood, which leaves hours of work in the buffers: "+
			"use --load saturate or --rate", c.Slow)
	case c.Reply && c.System == SystemNATS && c.SubConns < c.Subscribers():
		return FactorErrorf("slow", "%s with --reply: responders on one connection would take turns: leave --sub-conns out", c.Slow)
	case c.Load == LoadAuto && c.Rate == 0 && c.Inflight == 0:
		c.Load = LoadSaturate
	}
	return nil
}

// GroupCapacity returns how many messages a second the members of a group can work off together. It is infinite if one of them
// takes no time.
func (c Case) GroupCapacity(stream, group int) (perSec float64) {
	for member := range c.Members() {
		each := c.Slow.TimeOf(stream, group*c.Members()+member)
		if each == 0 {
			return math.Inf(1)
		}
		perSec += 1 / each.Seconds()
	}
	return perSec
}

// WorkCapacity returns how many messages a second the slowest groups of all streams can work off. It leaves out the streams
// whose subscribers set no limit, and is 0 if there are no others.
func (c Case) WorkCapacity() (perSec float64) {
	for stream := range c.AllStreams() {
		slowest := math.Inf(1)
		for group := range c.Fanout {
			slowest = min(slowest, c.GroupCapacity(stream, group))
		}
		if !math.IsInf(slowest, 1) {
			perSec += slowest
		}
	}
	return perSec
}

// StreamRate returns the messages a second that the schedule has for a stream, or 0 without a schedule.
func (c Case) StreamRate(stream int) float64 {
	rate, index := c.Rate, stream%c.Streams
	if len(c.Tenants) > 0 {
		rate = c.Tenants[c.TenantOfStream(stream)].Rate
	}
	// dealt returns how many of n things the given one of so many takers gets, if they are dealt out in turn as in StreamsOf.
	dealt := func(n, takers, taker int) float64 { return float64((n - taker + takers - 1) / takers) }
	ofPublisher := rate / float64(c.Publishers)
	if c.Publishers >= c.Streams {
		return ofPublisher * dealt(c.Publishers, c.Streams, index)
	}
	return ofPublisher / dealt(c.Streams, c.Publishers, index%c.Publishers)
}

// Swamps reports whether the schedule brings a group more messages than it can work off, however fast the server is.
func (c Case) Swamps(stream, group int) bool {
	const rounding = 1e-9
	return c.Works() && c.StreamRate(stream) > (1+rounding)*c.GroupCapacity(stream, group)
}

// LeavesUnread reports whether --slow is bound to make messages pile up, or is meant to.
func (c Case) LeavesUnread() bool {
	for i := 0; c.Works() && i < c.Groups(); i++ {
		if c.Swamps(i/c.Fanout, i%c.Fanout) {
			return true
		}
	}
	return c.Slow.HasRate()
}
