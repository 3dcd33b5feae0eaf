package chart

import (
	"cmp"
	"fmt"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Every picture tells where its numbers come from, and how to read them. This file has the texts.

// SourceOf returns the line below a picture that tells where its numbers come from: session, commit and host.
func SourceOf(session string, b *runrecord.Build, host string) string {
	commit := "unknown"
	if b.Commit != nil {
		commit = short(cmp.Or(*b.Commit, "unknown"), 12)
	}
	if optional.OrZero(b.Dirty) { // built with changes that are in no commit
		commit += " (DIRTY)"
	}
	return fmt.Sprintf("session %s · commit %s · host %s", cmp.Or(session, "unknown"), commit, short(cmp.Or(host, "unknown"), 20))
}

// short shortens hexadecimal digests. It leaves texts with spaces or dashes whole, because they are names.
func short(s string, most int) string {
	if len(s) > most && !strings.ContainsAny(s, " -") {
		return s[:most]
	}
	return s
}

// Shape describes how the load was generated.
type Shape struct {
	Queueing bool   // whether the generator kept the queues full; then messages mostly wait, and their times are no latencies
	Load     string // such as "closed loop, 1 in flight"; may be ""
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

// Arguments of caveat, which depends on whether the picture shows times.
const (
	withTimes    = true
	withoutTimes = false
)

// caveat returns the line above a picture that tells whether the times of messages are latencies or mostly waiting. Strong
// tells whether to emphasise it.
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

// quantity returns what the times are, for the label of an axis.
func (s Shape) quantity() string {
	if s.Queueing {
		return "queueing delay"
	}
	return "end-to-end latency"
}
