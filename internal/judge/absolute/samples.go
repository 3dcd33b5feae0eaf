package absolute

import (
	"fmt"
	"math"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// spareSamples allows for random arrivals, and for messages that are due just after the end.
const spareSamples = 1.1

// Shortage says that a trial is planned with too few samples for a percentile, or with hardly enough.
type Shortage struct {
	metric          runrecord.Metric
	planned, needed float64
	hint            string
}

// ShortageOf returns nil if m is no percentile, if a trial of the resolved case has enough samples for it, or if only a trial can tell.
func ShortageOf(m runrecord.Metric, c *runrecord.Case) *Shortage {
	info := m.Info()
	if m == runrecord.ConnectP50 {
		return shortageOfClients(c)
	}
	if info.Percentile <= 0 || info.Percentile >= 100 || m == runrecord.PublishP99Drain {
		return nil
	}
	perMessage := float64(max(1, c.Fanout))
	if info.OfAcks {
		perMessage = 1
	}
	s := &Shortage{metric: m, needed: math.Round(runrecord.MinSamplesBeyond / (1 - info.Percentile/100))}
	enough := math.Ceil(math.Round(spareSamples*s.needed) / perMessage) // messages
	messages := math.Inf(1)
	if m == runrecord.PublishP99Fill {
		messages, s.hint = float64(c.Backlog.Messages(&c.Case)), fmt.Sprintf("use --backlog %.0fmsgs", enough)
	} else if timed := timedLength(c); timed > 0 && c.FixedRate() && c.Rate > 0 {
		messages, s.hint = c.OfferedBetween(0, timed), fmt.Sprintf("use --duration %v", c.Due(int64(enough)).Truncate(time.Second)+time.Second)
	}
	if total := float64(optional.OrZero(c.Total)); total > 0 && total < messages {
		messages, s.hint = total, fmt.Sprintf("use --total %.0f", enough)
	}
	if messages = math.Round(messages); messages >= enough {
		return nil
	}
	s.planned = messages * perMessage
	return s
}

func shortageOfClients(c *runrecord.Case) *Shortage {
	const needed = 2 * runrecord.MinSamplesBeyond // for a median
	clients := c.CrowdConns(time.Duration(optional.OrZero(c.DurationNs)))
	if clients >= needed {
		return nil
	}
	return &Shortage{metric: runrecord.ConnectP50, planned: float64(clients), needed: needed, hint: fmt.Sprintf("use --idle-conns %d", needed)}
}

// timedLength returns for how long a trial takes samples of its latency, or 0 if its course decides that.
func timedLength(c *runrecord.Case) time.Duration {
	duration, kind := time.Duration(optional.OrZero(c.DurationNs)), workload.KindOf(&c.Case)
	switch {
	case workload.Has(&c.Case, workload.PausedSubscribers):
		return workload.LeadInOf(duration)
	case c.RunKind().Outage:
		return 0
	case kind.Length != nil:
		return kind.Length(&c.Case, duration)
	}
	return runsize.Duration(&c.Case, duration)
}

// Certain reports whether the percentile will be missing. s may be nil.
func (s *Shortage) Certain() bool { return s != nil && s.planned < s.needed }

func (s *Shortage) String() string {
	return fmt.Sprintf("%s needs %.0f samples, and a trial has %.0f", s.metric.Label(), s.needed, s.planned)
}

// Refusal returns a usage error that begins with what needs the percentile.
func (s *Shortage) Refusal(what string) error { return cli.Usagef(s.hint, "%s: %s", what, s) }
