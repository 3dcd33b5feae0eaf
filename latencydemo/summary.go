package main

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// printSummary prints the result of a benchmark run in human-readable form. The first line says whether the run is valid and
// gives the most important figure:
//
//	valid       178.0 MB/s   43.5k msg/s delivered to 1 subscriber
//
// Verbose output continues with every section. Otherwise only the notable details follow.
func printSummary(w io.Writer, r *runrecord.Record, verbose bool) {
	s := summary{Page: cli.NewPage(w), run: r}
	s.Wide = verbose // do not wrap long lines
	s.verdict()
	if verbose {
		s.details()
	} else {
		s.brief()
	}
	fmt.Fprint(w, s.String())
}

// summary builds the text for one run. Each method adds one section, made of lines with a label and a text. A line without a
// label continues the previous line.
type summary struct {
	*cli.Page
	run *runrecord.Record
}

// details adds every section.
func (s *summary) details() {
	const maxMissingRanges = 6
	s.head()
	if s.run.Counts.Expected > 0 || s.run.Counts.Published > 0 { // otherwise nothing was measured
		s.latency()
		s.rates()
		s.flow()
		s.ledger()
		s.deliveredAndDropped()
		s.anomalies()
		s.missingRanges(maxMissingRanges)
		s.tenants()
		s.checkpoints()
		s.stages()
	}
	s.machines()
	s.busiest()
	s.heldBack()
	s.link()
	s.cost()
	printWarnings(s.Page, s.run.Warnings, nil, true)
}

// head identifies the case (the workload) and the system under test. The system is Felix (our own broker), a third-party
// system, or a probe (a minimal stand-in that shows what the network can carry).
func (s *summary) head() {
	r := s.run
	if r.Case.Probe != workload.ProbeNone {
		s.probeHead()
		return
	}
	s.Line("case", "%s", r.Case.Key)
	if r.Case.System != workload.SystemFelix {
		s.Line("system", "%s   topology %s   seed %d", r.Case.System, r.Case.Topology, r.Case.Seed)
		return
	}
	policy := "lossless: full queues block the publishers"
	if r.Case.Policy == workload.PolicyProduction {
		policy = "production: full queues drop messages"
	} else if r.Lossless == runrecord.LosslessNo { // an external broker has its own settings
		policy = "lossless, but the settings let full queues drop messages"
	}
	s.Line("policy", "%s (settings rule out losses: %s)   topology %s   seed %d",
		policy, r.Lossless, r.Case.Topology, r.Case.Seed)
}

// latency adds the percentiles of every latency distribution that was measured.
func (s *summary) latency() {
	if d, _ := s.mainLatency(); d == nil {
		return // no times were measured
	}
	l, load := &s.run.Latency, s.run.Case.Load
	switch {
	case l.Kind != workload.KindLatency:
		s.Line("queueing", "queueing delay (NOT per-message latency: the generator keeps the queues full)")
	case load == workload.LoadClosed:
		s.Line("latency", "%s loop, %d in flight per publisher", load, l.Inflight)
	default:
		s.Line("latency", "%s loop", load)
	}
	// Only an open loop publishes on a schedule. Without a schedule, the publish delay is 0 and "network" equals "end to end".
	scheduled := load == workload.LoadOpen
	echo := s.run.Case.Probe.Echo() // a probe whose messages come back to the publisher
	if echo {
		s.distribution("round trip", l.EndToEnd)
		s.distribution("one way", l.Network)
	} else {
		s.distribution("end to end", l.EndToEnd)
		if scheduled {
			s.distribution("network", l.Network)
		}
	}
	s.distribution("one way", l.OneWay)
	if scheduled {
		s.distribution("publish delay", l.PublishDelay)
	}
	if !echo { // for an echo probe, this line would repeat "round trip"
		s.distribution("ack rtt", l.AckRTT)
	}
	s.waking()
}

// distribution adds a line of percentiles, unless d is nil.
func (s *summary) distribution(name string, d *runrecord.Distribution) {
	if d == nil {
		return
	}
	s.Line("", "%-13s p50 %s  p90 %s  p99 %s  p99.9 %s  max %s  n=%d", name, quantile(d.P50Ns, d.N), quantile(d.P90Ns, d.N),
		quantile(d.P99Ns, d.N), quantile(d.P999Ns, d.N), quantile(d.MaxNs, d.N), d.N)
}

// waking adds a note if waking idle processors accounts for at least a tenth of the median latency.
func (s *summary) waking() {
	d, wakeNs := s.run.Latency.EndToEnd, s.run.Host.WakeNs
	keptAwake := s.run.Host.AwakeBy != nil
	hasMedianLatency := s.run.Latency.Kind == workload.KindLatency && d != nil && d.P50Ns != nil
	if keptAwake || wakeNs == nil || !hasMedianLatency {
		return
	}
	const wakeupsPerMessage = 2 // the broker and the subscriber
	totalWakeNs := *wakeNs * wakeupsPerMessage
	if totalWakeNs*10 < *d.P50Ns {
		return // less than a tenth is not worth a line
	}
	s.Line("", "about %s of the p50 is the time that processors need to wake up; --awake on avoids it", duration(totalWakeNs))
}

// rates adds how fast messages were published and delivered. Rates that are not a sustained maximum are marked.
func (s *summary) rates() {
	r := &s.run.Rates
	note := ""
	switch g := workload.Grade(s.run.SizeGrade); g {
	case workload.GradeUndersized, workload.GradeBufferAbsorbed:
		note = "   [" + strings.ToUpper(string(g)) + ": not a sustained rate]"
	case workload.GradeCapped:
		note = "   [capped]"
	case workload.GradeNone:
		note = "   [set by the load, not the highest rate]"
	}
	if r.PublishedMsgsPerSec != nil && r.PublishedBytesPerSec != nil {
		s.Line("published", "%s msg/s  %s MB/s   %d messages, %s%s", thousands(*r.PublishedMsgsPerSec),
			inMB(*r.PublishedBytesPerSec), s.run.Counts.Published, workload.MB(r.RunBytes), note)
	}
	if r.DeliveredMsgsPerSec != nil && r.DeliveredBytesPerSec != nil {
		s.Line("delivered", "%s msg/s  %s MB/s   to %d subscriber(s) in all, over %.2f s%s", thousands(*r.DeliveredMsgsPerSec),
			inMB(*r.DeliveredBytesPerSec), len(s.run.Subscribers), float64(r.WindowNs)/1e9, note)
	}
	if s.run.Case.MeasuresThroughput() {
		s.throughput()
	}
}

// throughput adds the figures that show whether the rate is sustainable or was inflated by buffers filling up.
func (s *summary) throughput() {
	r := &s.run.Rates
	var parts []string
	if r.SteadyBytesPerSec != nil {
		parts = append(parts, "steady "+inMB(*r.SteadyBytesPerSec)+" MB/s")
	}
	if r.LastHalfBytesPerSec != nil {
		parts = append(parts, "last half "+inMB(*r.LastHalfBytesPerSec)+" MB/s")
	}
	if r.DrainShare != nil { // the drain is the time after the last publish, while the queues empty
		parts = append(parts, fmt.Sprintf("drain %.1f %% of the time", *r.DrainShare*100))
	}
	s.Line("", "%s", strings.Join(parts, "   "))
	if r.WireBytesPerSec != nil && r.WireBytesSent != nil {
		s.Line("wire", "%s MB/s   %s sent by all ends of all connections",
			inMB(*r.WireBytesPerSec), workload.MB(*r.WireBytesSent))
	}
	bufferNote := ""
	if r.AbsorptionBytes != nil {
		bufferNote = fmt.Sprintf(", all buffers hold %s", workload.MB(*r.AbsorptionBytes))
	}
	backlogPercent := 100 * float64(r.PeakBacklogBytes) / float64(max(1, r.RunBytes))
	s.Line("size", "%s   peak backlog %s (%.0f %% of the run)   send window %s%s", s.run.SizeGrade,
		workload.MB(r.PeakBacklogBytes), backlogPercent, workload.MB(r.SendWindowBytes), bufferNote)
}

// flow adds how many messages reached each point between publisher and subscriber.
func (s *summary) flow() {
	f := &s.run.Flow
	var points []string
	for _, point := range []struct {
		name  string
		count *int64
	}{
		{"offered", &f.Offered}, {"written", f.Written}, {"received", f.Received}, {"published", f.Published},
		{"queued", f.Queued}, {"sent", f.Sent}, {"delivered", &f.Delivered},
	} {
		if point.count == nil && s.run.Case.Probe != workload.ProbeNone {
			continue // a probe lacks some of these points
		}
		points = append(points, point.name+" "+countText(point.count))
	}
	s.Line("flow", "%s", strings.Join(points, " -> "))
}

// ledger adds how many deliveries were expected, and what became of them.
func (s *summary) ledger() {
	c := &s.run.Counts
	text := fmt.Sprintf("expected %d = delivered %d + lost %d", c.Expected, c.Delivered, c.Lost)
	if c.ExpectedUnknown { // the run was cut short
		text = fmt.Sprintf("expected unknown, delivered %d", c.Delivered)
	}
	if n := runrecord.OfAllCauses(c.Refused) + runrecord.OfAllCauses(c.Failed); n > 0 {
		text += fmt.Sprintf("; %d of %d published messages were refused or not confirmed, so they are not expected",
			n, c.Published)
	}
	if !c.ExpectedUnknown && (c.Lost != 0 || c.Unaccounted != 0) {
		text += fmt.Sprintf(" (dropped: %s; discarded on close %s; unaccounted %d)",
			droppedText(&c.Dropped), countText(c.DiscardedOnClose), c.Unaccounted)
	}
	s.Line("ledger", "%s", text)
}

// droppedText says how many deliveries were dropped at each place.
func droppedText(d *runrecord.Dropped) string {
	return fmt.Sprintf("ingress %s, subscriber queue %s, writer %s, client %s",
		countText(d.Ingress), countText(d.Subscriber), countText(d.Writer), countText(d.Client))
}

// anomalies adds the non-zero counts of mishandled messages, such as duplicates.
func (s *summary) anomalies() {
	c := &s.run.Counts
	var parts []string
	for _, x := range []struct {
		name  string
		count int64
	}{
		{"refused", runrecord.OfAllCauses(c.Refused)}, {"failed", runrecord.OfAllCauses(c.Failed)}, {"duplicate", c.Duplicate},
		{"reordered", c.Reordered}, {"foreign", c.Foreign}, {"corrupt", c.Corrupt},
	} {
		if x.count != 0 {
			parts = append(parts, fmt.Sprintf("%s %d", x.name, x.count))
		}
	}
	if len(parts) > 0 {
		s.Line("not right", "%s", strings.Join(parts, "   "))
	}
}

// missingRanges lists the messages that subscribers never received, as at most maxRanges ranges of sequence numbers.
func (s *summary) missingRanges(maxRanges int) {
	n := 0
	for _, sub := range s.run.Subscribers {
		for _, m := range sub.Missing {
			if n++; n <= maxRanges {
				s.Line("missing", "subscriber %s: publisher %d stream %d seq %d-%d",
					sub.ID, m.Publisher, m.Stream, m.FirstSeq, m.LastSeq)
			}
		}
	}
	if n > maxRanges {
		s.Line("", "and %d more ranges, in the record", n-maxRanges)
	}
}

// link adds the statistics, per direction, of the simulated network that --link puts between clients and broker.
func (s *summary) link() {
	if s.run.Link == nil {
		return
	}
	s.linkDirection("link", "to the broker ", &s.run.Link.Up)
	s.linkDirection("", "to the clients", &s.run.Link.Down)
}

func (s *summary) linkDirection(label, direction string, d *runrecord.LinkDirection) {
	s.Line(label, "%s  %d datagrams, %s  mean delay %s  dropped %d at random, %d by the full queue (most %s)",
		direction, d.Datagrams, workload.MB(d.Bytes), duration(optional.OrZero(d.DelayNs)),
		d.DroppedLoss, d.DroppedQueue, workload.MB(d.MaxQueueBytes))
}

// cost adds the CPU time per process and per delivery.
func (s *summary) cost() {
	if s.run.Rates.WindowNs == 0 {
		return // nothing was delivered
	}
	var parts []string   // one for each process
	var unknown []string // the processes whose CPU time is not known
	var cpuNs, switches int64
	for _, p := range s.run.Processes {
		if p.Name == runrecord.LinkProcess { // the simulated network is not part of the system under test
			continue
		}
		if p.UserNs == nil || p.SystemNs == nil {
			unknown = append(unknown, p.Name)
			continue
		}
		ns := *p.UserNs + *p.SystemNs
		cpuNs += ns
		if p.VoluntarySwitches != nil {
			switches += *p.VoluntarySwitches + optional.OrZero(p.InvoluntarySwitches)
		}
		text := fmt.Sprintf("%s %.2f s", p.Name, float64(ns)/1e9)
		if p.MaxRSSBytes != nil {
			text += fmt.Sprintf(", peak %d MB", *p.MaxRSSBytes/1e6)
		}
		parts = append(parts, text)
	}
	if len(parts) == 0 {
		return
	}
	for _, name := range unknown {
		parts = append(parts, name+" ?")
	}
	busy := ""
	if measured := optional.OrZero(s.run.CostNs); measured > 0 { // the period over which CPU time was counted
		busy = fmt.Sprintf("   %.2f cores busy for %.2f s", float64(cpuNs)/float64(measured), float64(measured)/1e9)
	}
	s.Line("cost", "CPU %s%s", strings.Join(parts, "   "), busy)

	deliveries := s.run.Counts.Delivered
	if deliveries == 0 {
		return
	}
	text := fmt.Sprintf("%.1f us CPU and %.2f context switches a delivery",
		float64(cpuNs)/1e3/float64(deliveries), float64(switches)/float64(deliveries))
	if perGB := runrecord.CPUSecondsPerGB.Value(s.run); s.run.Case.MeasuresThroughput() && !math.IsNaN(perGB) {
		text += fmt.Sprintf("   %.1f CPU s per GB delivered", perGB)
	}
	if len(unknown) > 0 {
		text += ", without the " + strings.Join(unknown, " and the ")
	}
	s.Line("", "%s", text)
}

// printProblems prints a run's warnings and the reasons why it is invalid. It replaces the summary when stdout carries JSON.
func printProblems(w io.Writer, r *runrecord.Record) {
	for _, text := range r.Warnings {
		fmt.Fprintf(w, "latencydemo: warning: %s\n", text)
	}
	for _, text := range r.Reasons {
		fmt.Fprintf(w, "latencydemo: INVALID RUN: %s\n", text)
	}
}

// quantile formats a percentile of n samples. A nil ns means that there were too few samples, and gives "n/a (n=...)".
func quantile(ns *int64, n int64) string {
	if ns == nil {
		return fmt.Sprintf("n/a (n=%d)", n)
	}
	return duration(*ns)
}

// duration formats nanoseconds as "115 us", "56.4 ms" or "2.08 s".
func duration(ns int64) string {
	d := time.Duration(ns)
	switch {
	case d < 0: // should not happen, so show it as it is
		return d.String()
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.0f us", float64(ns)/1e3)
	case d < time.Second:
		return fmt.Sprintf("%.1f ms", float64(ns)/1e6)
	}
	return fmt.Sprintf("%.2f s", d.Seconds())
}

// inMB formats a rate in MB/s, without the unit.
func inMB(bytesPerSec float64) string { return fmt.Sprintf("%.1f", bytesPerSec/1e6) }

// thousands formats a rate, abbreviating values of 10000 and more, as in "12.3k".
func thousands(v float64) string {
	if v >= 10_000 {
		return fmt.Sprintf("%.1fk", v/1e3)
	}
	return fmt.Sprintf("%.0f", v)
}

// countText formats a count, or returns "?" if the count is unknown (nil).
func countText(n *int64) string {
	if n == nil {
		return "?"
	}
	return fmt.Sprint(*n)
}
