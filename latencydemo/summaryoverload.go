package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/settings"
)

// checkpoints adds a line for each checkpoint, if they say something about this run. A checkpoint is a queue or buffer with a
// limit, where messages wait or are dropped. The checkpoints on the way of a message have the numbers 1 to 7.
func (s *summary) checkpoints() {
	if !s.checkpointsMatter() {
		return
	}
	label := "checkpoints"
	for _, p := range s.run.Checkpoints {
		s.Line(label, "%s", checkpointText(&p))
		label = ""
	}
	s.waited()
	if b := s.run.Rates.DelayBoundNs; b != nil && s.run.Rates.AbsorptionBytes != nil {
		s.Line("bound", "full queues in front of a --slow subscriber delay a message by at most %s", duration(*b))
	}
}

// checkpointsMatter reports whether the case is about overload, or a checkpoint dropped or rejected messages, or one blocked
// for more than 1 % of the run.
func (s *summary) checkpointsMatter() bool {
	c := &s.run.Case
	if c.Overload || c.Burst > 0 || len(c.Stall)+len(c.Slow)+len(c.Tenants) > 0 {
		return true
	}
	for _, p := range s.run.Checkpoints {
		if optional.OrZero(p.Dropped) != 0 || optional.OrZero(p.Rejected) != 0 || optional.OrZero(p.BlockedNs) > s.run.Rates.WindowNs/100 {
			return true
		}
	}
	return false
}

// checkpointText describes a checkpoint in one line: what happens when it is full, how full it was, how long it blocked and
// how many messages it dropped. "?" means that nobody counts the value.
func checkpointText(p *runrecord.Checkpoint) string {
	var levels []string // the highest level, for each kind of limit
	if p.BoundItems != nil {
		limit, _, _ := strings.Cut(p.Bound, ",") // "64 batches" of "64 batches, 4MiB": only this text has the unit
		levels = append(levels, fmt.Sprintf("%s of %s", countText(p.HighWater), limit))
	}
	if p.BoundBytes != nil {
		levels = append(levels, fmt.Sprintf("%s of %s", sizeText(p.HighWaterBytes), settings.FormatSize(*p.BoundBytes)))
	}
	if p.ConnBoundBytes != nil {
		levels = append(levels,
			fmt.Sprintf("%s of %s a connection", sizeText(p.ConnHighWaterBytes), settings.FormatSize(*p.ConnBoundBytes)))
	}
	full := p.Bound
	if len(levels) > 0 {
		full = "most " + strings.Join(levels, ", ")
	} else if p.HighWater != nil { // a record of an older version, which has the limit only as text
		full = fmt.Sprintf("most %d of %s", *p.HighWater, p.Bound)
	}
	var effects []string
	if p.BlockedNs != nil {
		effects = append(effects, "blocked "+duration(*p.BlockedNs))
	}
	if p.Dropped != nil {
		effects = append(effects, fmt.Sprintf("dropped %d", *p.Dropped))
	}
	if p.Rejected != nil {
		effects = append(effects, fmt.Sprintf("rejected %d", *p.Rejected))
	}
	return fmt.Sprintf("%d %-26s %-12s %-52s %s", p.Number, p.Name, p.Policy, full, strings.Join(effects, "  "))
}

// sizeText formats bytes in the binary units of the limit beside it: "4.1 MB of 4MiB" would look like more than the limit.
func sizeText(n *int64) string {
	if n == nil {
		return "?"
	}
	if *n < 100<<10 {
		return fmt.Sprintf("%.1fKiB", float64(*n)/(1<<10))
	}
	return fmt.Sprintf("%.1fMiB", float64(*n)/(1<<20))
}

// waited lists the checkpoints by how long messages waited there, longest first. When nothing is dropped, this shows where
// the overload went. The times overlap and must not be added up: while one checkpoint is full, the ones before it wait too.
func (s *summary) waited() {
	longestFirst := slices.Clone(s.run.Checkpoints)
	slices.SortStableFunc(longestFirst, func(a, b runrecord.Checkpoint) int {
		return cmp.Compare(optional.OrZero(b.BlockedNs), optional.OrZero(a.BlockedNs))
	})
	var parts []string
	for _, p := range longestFirst {
		if ns := optional.OrZero(p.BlockedNs); ns > 0 {
			parts = append(parts, fmt.Sprintf("%d %s %s", p.Number, p.Name, duration(ns)))
		}
	}
	if len(parts) > 0 {
		s.Line("waited", "%s", strings.Join(parts, "   "))
	}
}

// through says in one line how many of the expected deliveries got through, and how many were dropped where. The line appears
// only if messages were lost, and for every burst.
func (s *summary) through() {
	c := &s.run.Counts
	if c.ExpectedUnknown || c.Lost == 0 && s.run.Case.Burst == 0 {
		return
	}
	text := fmt.Sprintf("%d expected", c.Expected)
	if s.run.Case.Fanout > 1 {
		accepted := c.Published - runrecord.OfAllCauses(c.Refused) - runrecord.OfAllCauses(c.Failed)
		text += fmt.Sprintf(" (each of %d messages once per subscriber of its stream)", accepted)
	}
	text += fmt.Sprintf(", %d delivered", c.Delivered)
	var places []string
	dropped := int64(0)
	for _, place := range []struct {
		name  string // with the numbers of its checkpoints
		count *int64
	}{
		{"at ingress (3, 4)", c.Dropped.Ingress}, {"at the subscriber queue (5)", c.Dropped.Subscriber},
		{"at the writer (6)", c.Dropped.Writer}, {"at the client (7)", c.Dropped.Client}, {"on close", c.DiscardedOnClose},
	} {
		if n := optional.OrZero(place.count); n != 0 {
			places = append(places, fmt.Sprintf("%d %s", n, place.name))
			dropped += n
		}
	}
	text += fmt.Sprintf(", %d dropped", dropped)
	if len(places) > 0 {
		text += ": " + strings.Join(places, ", ")
	}
	if c.Unaccounted != 0 {
		text += fmt.Sprintf("; %d UNACCOUNTED", c.Unaccounted)
	}
	s.Line("through", "%s", text)
}

// tenants adds two lines for each tenant, if several share the broker.
func (s *summary) tenants() {
	for _, t := range s.run.Tenants {
		s.Line("tenant "+t.Name, "published %s of %s msg/s   delivered %s msg/s   p50 %s  p99 %s  n=%d",
			rateText(t.PublishedMsgsPerSec), thousands(t.RateMsgsPerSec), rateText(t.DeliveredMsgsPerSec),
			quantile(t.P50Ns, t.Delivered), quantile(t.P99Ns, t.Delivered), t.Delivered)
		s.Line("", "offered %d   dropped: %s", t.Offered, droppedText(&t.Dropped))
	}
}

func rateText(msgsPerSec *float64) string {
	if msgsPerSec == nil {
		return "n/a"
	}
	return thousands(*msgsPerSec)
}
