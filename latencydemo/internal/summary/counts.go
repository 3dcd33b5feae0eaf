package summary

import (
	"fmt"
	"math"
	"strings"

	"felix/internal/plan/levels"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// This file holds the sections of a summary that say what became of the messages. A message that
// goes to three subscribers counts as three deliveries. The terms are:
//
//	refused      the publisher received a negative acknowledgement, so no delivery is expected
//	failed       sending returned an error, so no delivery is expected
//	lost         expected, but not delivered, and not found in a server that stores
//	dropped      lost, and counted by the queue that dropped it
//	unaccounted  lost without such an explanation

// namedCount is a count with its name in the summary. The count is nil if it is unknown.
type namedCount struct {
	name  string
	count *int64
}

// flow adds how many messages reached each point between publisher and subscriber.
func (s *summary) flow() {
	f := &s.run.Flow
	points := []namedCount{
		{"offered", &f.Offered},
		{"written", f.Written},
		{"received", f.Received},
		{"published", f.Published},
		{"queued", f.Queued},
		{"sent", f.Sent},
		{"delivered", &f.Delivered},
	}
	isProbe := s.run.Case.Probe != workload.ProbeNone
	var parts []string
	for _, point := range points {
		if isProbe && point.count == nil {
			continue // a probe, which stands in for the broker, lacks some of these points
		}
		parts = append(parts, point.name+" "+countText(point.count))
	}
	s.Line("flow", "%s", strings.Join(parts, " -> "))
}

// ledger adds how many deliveries were expected, and what became of them.
func (s *summary) ledger() {
	if !s.run.Case.RunKind().End.HasLedger() {
		return
	}
	c := &s.run.Counts
	text := fmt.Sprintf("expected %d = delivered %d + lost %d", c.Expected, c.Delivered, c.Lost)
	if f := c.FinalRead; f != nil {
		text += fmt.Sprintf(" + stored but not delivered %d + unknown %d", f.Stored, f.Unknown)
	}
	if c.NotAwaited > 0 {
		text += fmt.Sprintf(" + not waited for %d", c.NotAwaited)
	}
	if c.ExpectedUnknown { // the run was cut short
		text = fmt.Sprintf("expected unknown, delivered %d", c.Delivered)
	}
	if n := RefusedOrFailed(c); n > 0 {
		text += fmt.Sprintf("; %d of %d published messages were refused or not confirmed, so they are not expected",
			n, c.Published)
	}
	hasDiscrepancy := c.Lost != 0 || c.Unaccounted != 0
	if hasDiscrepancy && !c.ExpectedUnknown {
		text += fmt.Sprintf(" (dropped: %s; discarded on close %s; unaccounted %d)",
			droppedText(&c.Dropped), countText(c.DiscardedOnClose), c.Unaccounted)
	}
	s.Line("ledger", "%s", text)
}

// RefusedOrFailed returns the number of published messages of which no delivery is expected.
func RefusedOrFailed(c *runrecord.Counts) int64 {
	return runrecord.OfAllCauses(c.Refused) + runrecord.OfAllCauses(c.Failed)
}

// droppedText says how many deliveries were dropped at each place.
func droppedText(d *runrecord.Dropped) string {
	return fmt.Sprintf("ingress %s, subscriber queue %s, writer %s, client %s",
		countText(d.Ingress), countText(d.Subscriber), countText(d.Writer), countText(d.Client))
}

// deliveredAndDropped adds a line with the numbers of expected, delivered and dropped messages, and
// the places of the drops. The line appears only if messages were lost or the workload is a burst.
func (s *summary) deliveredAndDropped() {
	if account := s.end().Account; account != nil {
		account(s.Page, s.run)
		return
	}
	c := &s.run.Counts
	notable := c.Delivered != c.Expected || s.run.Case.Burst != 0
	if c.ExpectedUnknown || !notable || runkind.CourseOf(s.run).RangesFile != "" { // the details of its kind have these counts
		return
	}
	text := fmt.Sprintf("%d expected", c.Expected)
	if s.run.Case.Fanout > 1 {
		accepted := c.Published - RefusedOrFailed(c)
		text += fmt.Sprintf(" (each of %d messages once per %s of its stream)", accepted, runkind.ReceiverWord(&s.run.Case))
	}
	dropped, places := dropsByPlace(s.run)
	text += fmt.Sprintf(", %d delivered, %d dropped", c.Delivered, dropped)
	if len(places) > 0 {
		text += ": " + strings.Join(places, ", ")
	}
	if c.FinalRead != nil {
		text += fmt.Sprintf("; final read: %d lost%s", c.Unaccounted, c.FinalRead.Suffix())
	} else if o := s.run.Outages; o != nil {
		text += fmt.Sprintf("; %d of the %d lost went with outages", o.Lost, c.Lost)
	} else if c.Unaccounted != 0 {
		text += fmt.Sprintf("; %d UNACCOUNTED", c.Unaccounted)
	}
	if c.NotAwaited > 0 {
		text += fmt.Sprintf("; %d not waited for", c.NotAwaited)
	}
	s.Line("through", "%s", text)
}

// dropsByPlace returns the total of the known drops, and a text such as "12 at the writer (6)" for
// each place that dropped any. The numbers in brackets refer to the table of checkpoints.
func dropsByPlace(r *runrecord.Record) (total int64, texts []string) {
	c, queue := &r.Counts, "at the subscriber queue (5)"
	if r.Case.System != workload.SystemFelix || r.Case.Topology == workload.TopologyExternal && c.Dropped.Writer == nil { // no admin page
		queue = "by the server"
	}
	places := []namedCount{
		{"at ingress (3, 4)", c.Dropped.Ingress},
		{queue, c.Dropped.Subscriber},
		{"at the writer (6)", c.Dropped.Writer},
		{"at the client (7)", c.Dropped.Client},
		{"on close", c.DiscardedOnClose},
	}
	for _, place := range places {
		if n := optional.OrZero(place.count); n != 0 {
			total += n
			texts = append(texts, fmt.Sprintf("%d %s", n, place.name))
		}
	}
	return total, texts
}

// members adds how evenly the members of the groups were served.
func (s *summary) members() {
	least, most := runrecord.MemberShares(s.run.Subscribers)
	if math.IsNaN(least) {
		return
	}
	fewest, greatest, idle := int64(math.MaxInt64), int64(0), 0
	for _, group := range s.run.Subscribers {
		for _, n := range group.Members {
			fewest, greatest = min(fewest, n), max(greatest, n)
			if n == 0 {
				idle++
			}
		}
	}
	c := &s.run.Case
	s.Line("members", "%d to %d messages each, %.0f %% to %.0f %% of an even share   n=%d",
		fewest, greatest, 100*least, 100*most, c.Subscribers())
	if idle == 0 {
		return
	}
	text := fmt.Sprintf("%d of them received nothing", idle)
	if p := s.run.Promise; p != nil && p.Order == runrecord.OrderPerPartition && c.PartitionCount() < c.Members() {
		text += fmt.Sprintf(": %d partition(s) cannot occupy %d members", c.PartitionCount(), c.Members())
	}
	s.Line("", "%s", text)
}

// missingRanges lists the messages that subscribers never received, received again, or received out of the promised order, as
// at most maxRanges ranges of sequence numbers each.
func (s *summary) missingRanges(maxRanges int) {
	s.ranges("missing", maxRanges, func(sub *runrecord.Subscriber) []runrecord.Missing { return sub.Missing })
	s.ranges("duplicate", maxRanges, func(sub *runrecord.Subscriber) []runrecord.Missing { return sub.Duplicated })
	s.ranges("reordered", maxRanges, func(sub *runrecord.Subscriber) []runrecord.Missing { return sub.Reordered })
}

func (s *summary) ranges(label string, maxRanges int, of func(*runrecord.Subscriber) []runrecord.Missing) {
	ranges := 0
	for _, sub := range s.run.Subscribers {
		for _, m := range of(&sub) {
			ranges++
			if ranges <= maxRanges {
				s.Line(label, "%s: publisher %d stream %d seq %d-%d",
					sub.Name(), m.Publisher, m.Stream, m.FirstSeq, m.LastSeq)
			}
		}
	}
	if ranges > maxRanges {
		if file := runkind.CourseOf(s.run).RangesFile; file != "" {
			s.Line("", "and more ranges: --out DIR or --session DIR keeps them in %s", file)
		} else {
			s.Line("", "and %d more ranges, in the record", ranges-maxRanges)
		}
	}
}

// rates adds how fast messages were published and delivered. For a throughput run, it also adds the
// figures that show whether the rate is sustainable or was inflated by buffers filling up.
func (s *summary) rates() {
	r := &s.run.Rates
	caveat := rateCaveat(s.run)
	if r.PublishedMsgsPerSec != nil && r.PublishedBytesPerSec != nil {
		s.Line("published", "%s msg/s  %s MB/s   %d messages, %s%s",
			phrase.Thousands(*r.PublishedMsgsPerSec), phrase.InMB(*r.PublishedBytesPerSec),
			s.run.Counts.Published, workload.MB(r.RunBytes), caveat)
	}
	if r.DeliveredMsgsPerSec != nil && r.DeliveredBytesPerSec != nil {
		s.Line("delivered", "%s msg/s  %s MB/s   to %d %s(s) in all, over %s%s",
			phrase.Thousands(*r.DeliveredMsgsPerSec), phrase.InMB(*r.DeliveredBytesPerSec),
			len(s.run.Subscribers), runkind.ReceiverWord(&s.run.Case), phrase.Seconds(r.WindowNs-r.LateEndNs), caveat)
	}
	if s.run.Case.MeasuresThroughput() {
		s.steadiness()
		s.wireTraffic()
		s.runSize()
		s.lead()
	}
}

// lead adds how far the publishers of a saturating load could be ahead.
func (s *summary) lead() {
	if l := s.run.Rates.Lead; l != nil {
		s.Line("lead", "%.2f MB on average, round trip %s; publishers waited for it %.0f %% of the time",
			float64(l.MeanBytes)/1e6, phrase.Duration(l.RoundTripNs), 100*l.WaitShare)
	}
}

// rateCaveat returns the suffix that marks a rate which is not a sustained maximum, or "".
func rateCaveat(r *runrecord.Record) string {
	switch grade := runsize.Grade(r.SizeGrade); grade {
	case runsize.GradeUndersized, runsize.GradeBufferAbsorbed:
		return "   [" + strings.ToUpper(string(grade)) + ": not a sustained rate]"
	case runsize.GradeCapped:
		return "   [capped]"
	case runsize.GradeNone:
		if r.Has(finding.CodeRateNotAchieved, finding.CodeRateNotSustained, finding.CodeGeneratorBound, finding.CodeLongDrain,
			finding.CodeSubscribersBusy) {
			return "   [the run fell behind its load]"
		}
		return "   [set by the load, not the highest rate]"
	}
	return ""
}

// steadiness adds the delivery rate during parts of the run, for comparison with the overall rate.
func (s *summary) steadiness() {
	r := &s.run.Rates
	var parts []string
	if r.SteadyBytesPerSec != nil { // while the backlog no longer grew
		parts = append(parts, "steady "+phrase.InMB(*r.SteadyBytesPerSec)+" MB/s")
	}
	if r.LastHalfBytesPerSec != nil {
		parts = append(parts, "last half "+phrase.InMB(*r.LastHalfBytesPerSec)+" MB/s")
	}
	if r.DrainShare != nil { // the drain is the time after the last publish, while the queues empty
		parts = append(parts, fmt.Sprintf("drain %.1f %% of the time", *r.DrainShare*100))
	}
	s.Line("", "%s", strings.Join(parts, "   "))
}

// wireTraffic adds how much the connections sent, including the overhead of the protocols.
func (s *summary) wireTraffic() {
	r := &s.run.Rates
	if r.WireBytesPerSec == nil || r.WireBytesSent == nil {
		return
	}
	s.Line("wire", "%s MB/s   %s sent by all ends of all connections",
		phrase.InMB(*r.WireBytesPerSec), workload.MB(*r.WireBytesSent))
}

// runSize compares the size of the run with its backlog and with the buffers on the path.
func (s *summary) runSize() {
	r := &s.run.Rates
	backlogPercent := 100 * float64(r.PeakBacklogBytes) / float64(max(1, r.RunBytes))
	text := fmt.Sprintf("%s   peak backlog %s (%.0f %% of the run)   send window %s",
		s.run.SizeGrade, workload.MB(r.PeakBacklogBytes), backlogPercent, levels.ShortSize(s.run.Case.SendWindow))
	if r.AbsorptionBytes != nil && s.run.Case.RunKind().End.AtOtherClient {
		text += fmt.Sprintf(", all buffers hold %s", workload.MB(*r.AbsorptionBytes))
	}
	s.Line("size", "%s", text)
}
