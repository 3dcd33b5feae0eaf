package chart

import (
	"cmp"
	"fmt"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// This file builds two lines of text that keep a picture meaningful when it is copied elsewhere: the
// source of its numbers, and a description of the load under which they were measured.

// SourceOf returns the footer of a picture, which names the benchmark session, the commit and the host.
func SourceOf(session string, b *runrecord.Build, host string) string {
	const commitLen, hostIDLen = 12, 20
	commit := orUnknown(shortDigest(optional.OrZero(b.Commit), commitLen))
	if optional.OrZero(b.Dirty) { // built with uncommitted changes
		commit += " (DIRTY)"
	}
	shortHost := orUnknown(shortDigest(host, hostIDLen))
	return fmt.Sprintf("session %s · commit %s · host %s", orUnknown(session), commit, shortHost)
}

func orUnknown(s string) string { return cmp.Or(s, "unknown") }

// shortDigest truncates a hexadecimal digest to maxLen characters. A string with a space or a dash is
// taken to be a name, and is returned unchanged.
func shortDigest(s string, maxLen int) string {
	if len(s) > maxLen && !strings.ContainsAny(s, " -") {
		return s[:maxLen]
	}
	return s
}

// Shape describes how the benchmark generated its load, which determines what the measured times mean.
// If the generator keeps the queues full, the time from publish to delivery is mostly time spent in
// queues, and must not be read as the latency of a single message.
type Shape struct {
	Queueing bool   // whether the generator kept the queues full
	Load     string // description, such as "flood" or "a burst of 1,000 messages"; may be ""
}

// ShapeOf describes how a benchmark case generates its load.
func ShapeOf(c *workload.Case) Shape {
	return Shape{
		Queueing: c.LatencyKind() == workload.KindQueueingDelay,
		Load:     describeLoad(c),
	}
}

func describeLoad(c *workload.Case) string {
	if c.Probe.Echo() {
		return fmt.Sprintf("round trips of an echo, %d in flight", c.Inflight)
	}
	switch c.Load {
	case workload.LoadOpen:
		return fmt.Sprintf("open loop, %s msg/s, %s arrivals", withPrefix(c.Rate), c.Arrival)
	case workload.LoadClosed:
		acks := strings.ReplaceAll(c.Acks.String(), "_", " ") // "per_batch" becomes "per batch"
		return fmt.Sprintf("closed loop, acks %s, %d in flight", acks, c.Inflight)
	case workload.LoadFlood:
		return "flood"
	case workload.LoadBurst:
		return "a burst of " + allDigits(int64(c.Burst)) + " messages"
	default:
		return c.Load.String()
	}
}

// Values for the showsTimes parameter of Shape.caveat.
const (
	withTimes    = true
	withoutTimes = false
)

// caveat returns the line above a plot, which describes the load and says what its message times mean.
// The line is to be emphasised if the plot shows queueing delays, which look like latencies.
func (s Shape) caveat(showsTimes bool) (text string, emphasise bool) {
	if showsTimes {
		return s.timesThenLoad(), s.Queueing
	}
	return s.loadThenTimes(), false
}

// timesThenLoad words the caveat for a plot of times, where their meaning matters most.
func (s Shape) timesThenLoad() string {
	times := "latency of single messages"
	if s.Queueing {
		times = "queueing delay (NOT per-message latency): the generator keeps the queues full"
	}
	if s.Load == "" {
		return times
	}
	return times + " · " + s.Load
}

// loadThenTimes words the caveat for a plot of other values, such as rates.
func (s Shape) loadThenTimes() string {
	times := "its times are latencies of single messages"
	if s.Queueing {
		times = "its times are queueing delay (NOT per-message latency)"
	}
	if s.Load == "" {
		return times
	}
	return s.Load + " · " + times
}

// quantity returns the name of the measured times, for an axis label.
func (s Shape) quantity() string {
	if s.Queueing {
		return "queueing delay"
	}
	return "end-to-end latency"
}
