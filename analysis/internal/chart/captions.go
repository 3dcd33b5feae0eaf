package chart

import (
	"cmp"
	"fmt"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// This file builds two lines of text that keep a picture meaningful when it is copied elsewhere: the source of its numbers,
// and a description of the load under which they were measured.

// SourceOf returns the footer of a picture, which names the benchmark session, the commit and the host.
func SourceOf(session string, b *runrecord.Build, host string) string {
	const commitLen, hostIDLen = 12, 20
	commit := "unknown"
	if b.Commit != nil {
		commit = shortDigest(cmp.Or(*b.Commit, "unknown"), commitLen)
	}
	if optional.OrZero(b.Dirty) { // built with uncommitted changes
		commit += " (DIRTY)"
	}
	host = shortDigest(cmp.Or(host, "unknown"), hostIDLen)
	return fmt.Sprintf("session %s · commit %s · host %s", cmp.Or(session, "unknown"), commit, host)
}

// shortDigest truncates a hexadecimal digest to maxLen characters. A string with a space or a dash is taken to be a name,
// and is returned unchanged.
func shortDigest(s string, maxLen int) string {
	if len(s) > maxLen && !strings.ContainsAny(s, " -") {
		return s[:maxLen]
	}
	return s
}

// Shape describes how the benchmark generated its load, which determines what the measured times mean.
type Shape struct {
	Queueing bool   // the generator kept the queues full, so the measured times are queueing delay, not latency
	Load     string // description, such as "flood" or "a burst of 1,000 messages"; may be ""
}

// ShapeOf describes how a benchmark case generates its load.
func ShapeOf(c *workload.Case) Shape {
	s := Shape{Queueing: c.LatencyKind() == workload.KindQueueingDelay}
	if c.Probe.Echo() {
		s.Load = fmt.Sprintf("round trips of an echo, %d in flight", c.Inflight)
		return s
	}
	switch c.Load {
	case workload.LoadOpen:
		s.Load = fmt.Sprintf("open loop, %s msg/s, %s arrivals", withPrefix(c.Rate), c.Arrival)
	case workload.LoadClosed:
		s.Load = fmt.Sprintf("closed loop, acks %s, %d in flight", strings.ReplaceAll(c.Acks.String(), "_", " "), c.Inflight)
	case workload.LoadFlood:
		s.Load = "flood"
	case workload.LoadBurst:
		s.Load = "a burst of " + allDigits(int64(c.Burst)) + " messages"
	default:
		s.Load = c.Load.String()
	}
	return s
}

// Values for the showsTimes parameter of Shape.caveat.
const (
	withTimes    = true
	withoutTimes = false
)

// caveat returns the line above a plot that describes the load and says whether message times are latencies or queueing
// delays. The result strong is true if the plot shows queueing delays, which readers could mistake for latencies.
func (s Shape) caveat(showsTimes bool) (text string, strong bool) {
	if showsTimes {
		text = "latency of single messages"
		if s.Queueing {
			text = "queueing delay (NOT per-message latency): the generator keeps the queues full"
		}
		if s.Load != "" {
			text += " · " + s.Load
		}
		return text, s.Queueing
	}
	text = "its times are latencies of single messages"
	if s.Queueing {
		text = "its times are queueing delay (NOT per-message latency)"
	}
	if s.Load != "" {
		text = s.Load + " · " + text
	}
	return text, false
}

// quantity returns the name of the measured times, for an axis label.
func (s Shape) quantity() string {
	if s.Queueing {
		return "queueing delay"
	}
	return "end-to-end latency"
}
