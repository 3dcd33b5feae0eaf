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

// checkpoints adds a table to the summary of a run that shows where overload made messages wait or get dropped. A checkpoint is
// one of the seven bounded queues between publisher and subscriber, numbered in the order in which a message passes them.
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

// checkpointsMatter reports whether the table is worth printing: either the workload provokes overload, or a checkpoint shows
// signs of overload.
func (s *summary) checkpointsMatter() bool {
	c := &s.run.Case
	hasSlowSubscribers := len(c.Stall) > 0 || len(c.Slow) > 0
	if c.Overload || c.Burst > 0 || hasSlowSubscribers || len(c.Tenants) > 0 {
		return true
	}
	for _, p := range s.run.Checkpoints {
		shedLoad := optional.OrZero(p.Dropped) != 0 || optional.OrZero(p.Rejected) != 0
		blockedLong := optional.OrZero(p.BlockedNs) > s.run.Rates.WindowNs/100 // more than 1 % of the run
		if shedLoad || blockedLong {
			return true
		}
	}
	return false
}

// checkpointText formats one row: the checkpoint's overflow policy, its peak occupancy, how long it blocked and how many
// messages it dropped. "?" marks a value that was not measured.
func checkpointText(p *runrecord.Checkpoint) string {
	var levels []string // "PEAK of LIMIT" for each kind of limit
	if p.BoundItems != nil {
		limit, _, _ := strings.Cut(p.Bound, ",") // only Bound names the unit of an item, as in "64 batches, 4MiB"
		levels = append(levels, fmt.Sprintf("%s of %s", countText(p.HighWater), limit))
	}
	if p.BoundBytes != nil {
		levels = append(levels, fmt.Sprintf("%s of %s", sizeText(p.HighWaterBytes), settings.FormatSize(*p.BoundBytes)))
	}
	if p.ConnBoundBytes != nil {
		levels = append(levels,
			fmt.Sprintf("%s of %s a connection", sizeText(p.ConnHighWaterBytes), settings.FormatSize(*p.ConnBoundBytes)))
	}
	occupancy := p.Bound
	if len(levels) > 0 {
		occupancy = "most " + strings.Join(levels, ", ")
	} else if p.HighWater != nil { // older records have the limit only as text
		occupancy = fmt.Sprintf("most %d of %s", *p.HighWater, p.Bound)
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
	return fmt.Sprintf("%d %-26s %-12s %-52s %s", p.Number, p.Name, p.Policy, occupancy, strings.Join(effects, "  "))
}

// sizeText formats a byte count in binary units, as the limits are. "4.1 MB of 4MiB" would seem to exceed the limit.
func sizeText(n *int64) string {
	if n == nil {
		return "?"
	}
	const kiB, miB = 1 << 10, 1 << 20
	if *n < 100*kiB {
		return fmt.Sprintf("%.1fKiB", float64(*n)/kiB)
	}
	return fmt.Sprintf("%.1fMiB", float64(*n)/miB)
}

// waited lists the checkpoints by blocked time, longest first. When nothing is dropped, the list shows which queues absorbed
// the overload. The times overlap and must not be summed, because a full checkpoint also blocks the checkpoints upstream.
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

// deliveredAndDropped adds a line with the numbers of expected, delivered and dropped messages, and the places of the drops.
// The line appears only if messages were lost or the workload is a burst.
func (s *summary) deliveredAndDropped() {
	c := &s.run.Counts
	notable := c.Lost != 0 || s.run.Case.Burst != 0
	if c.ExpectedUnknown || !notable {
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
		name  string // includes the checkpoint numbers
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
