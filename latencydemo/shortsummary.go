package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// This file builds the short summary of a benchmark run, which latencydemo prints without -v. The verdict comes first, followed
// by the notable details. For example (abridged):
//
//	valid       178.0 MB/s   43.5k msg/s delivered to 1 subscriber
//	queueing    p50 56.4 ms  p90 80.7 ms  p99 87.4 ms   time in full queues, NOT per-message latency
//	case        payload=4096 batch=64 fanout=1 load=flood acks=none
//	cost        10.6 CPU s per GB delivered

// briefLines is the maximum number of lines in the short summary.
const briefLines = 18

// verboseHint is shown wherever the short summary omits something.
const verboseHint = "-v shows everything"

// brief adds the lines below the verdict, the most important ones first.
func (s *summary) brief() {
	if s.run.Counts.Published > 0 || s.run.Counts.Delivered > 0 { // otherwise nothing was measured
		s.overTime()
		s.percentiles()
		s.losses()
		s.briefTenants()
		s.briefWaits()
		s.briefStages()
		s.heldBack()
	}
	var noise []string
	if n := s.run.Host.Noise; n != nil && n.Grade != string(host.Quiet) {
		noise = append(noise, noiseText(n))
	}
	printWarnings(s.Page, s.run.Warnings, noise, false)
	label := "case"
	if s.run.Case.Probe != workload.ProbeNone {
		label = "probe"
	}
	s.Line(label, "%s", s.run.Case.Key)
	s.machines()
	s.briefCost()
	s.Limit(briefLines, verboseHint)
}

// verdict adds the first lines: whether the run is valid, and its main result.
func (s *summary) verdict() {
	figure, text := s.mainFigure()
	if s.run.Valid {
		s.Verdict(cli.Good, "valid", figure, "%s", text)
	}
	const maxReasons = 3
	for i, reason := range s.run.Reasons {
		if i == maxReasons && !s.Wide { // Wide is set by -v
			s.Line("", "and %d more reasons: %s", len(s.run.Reasons)-maxReasons, verboseHint)
			break
		}
		s.Toned(cli.Bad, "INVALID RUN", "%s", reason)
	}
	if !s.run.Valid && figure != "" {
		s.Line("do not use", "%s   %s", figure, text)
	}
	printPromise(s.Page, s.run.Case.System, s.run.Promise.String())
	if len(s.run.Perturbed) > 0 {
		s.Toned(cli.Doubtful, "perturbed", "by %s: do not compare this run with others", strings.Join(s.run.Perturbed, ", "))
	}
}

// mainFigure returns the main result for this kind of workload, such as "178.0 MB/s", and a text that explains the figure.
// The figure is "" if nothing was measured.
func (s *summary) mainFigure() (figure, text string) {
	r, c := s.run, &s.run.Case
	latency, name := s.mainLatency()
	switch {
	case r.Counts.Published == 0 && r.Counts.Delivered == 0:
		return "", ""
	case c.Burst > 0 && !r.Counts.ExpectedUnknown:
		return fmt.Sprintf("%d of %d", r.Counts.Delivered, r.Counts.Expected), "deliveries of a burst arrived"
	case c.Ramp > 0:
		if r.Rates.CapacityMsgsPerSec == nil {
			return "no capacity", "of " + phrase.Plural(r.Counts.Delivered, "delivery", "deliveries")
		}
		return thousands(*r.Rates.CapacityMsgsPerSec) + " messages/s", "is the highest rate that the system followed"
	case c.MeasuresThroughput():
		return s.throughputFigure()
	case latency != nil && latency.P50Ns != nil:
		return duration(*latency.P50Ns), "median " + name + " of " + phrase.Count(latency.N, "message")
	}
	return "no median", "of only " + phrase.Plural(r.Counts.Delivered, "delivery", "deliveries")
}

func (s *summary) throughputFigure() (figure, text string) {
	rates := &s.run.Rates
	if rates.DeliveredMsgsPerSec == nil || rates.DeliveredBytesPerSec == nil {
		return "no rate", "of only " + phrase.Plural(s.run.Counts.Delivered, "delivery", "deliveries")
	}
	messages := thousands(*rates.DeliveredMsgsPerSec) + " msg/s"
	text = "delivered to " + phrase.Count(len(s.run.Subscribers), "subscriber")
	if workload.Grade(s.run.SizeGrade) == workload.GradeCapped { // ended by --max-deliveries
		text += "   [capped]"
	}
	if s.run.Case.Payload == 0 { // empty messages have no meaningful byte rate
		return messages, text
	}
	return inMB(*rates.DeliveredBytesPerSec) + " MB/s", messages + " " + text
}

// overTime adds a sparkline of the delivery rate, if the main result of the run is a rate.
func (s *summary) overTime() {
	const minIntervals = 3 // fewer intervals show no trend
	if !s.run.Case.MeasuresRate() || len(s.run.Intervals) < minIntervals {
		return
	}
	unit := "B/s"
	var rates []float64
	startNs := int64(0)
	for _, interval := range s.run.Intervals {
		delivered := interval.DeliveredBytes
		if s.run.Case.Payload == 0 {
			delivered, unit = interval.Delivered, "msg/s"
		}
		lengthNs := max(1, interval.AtNs-startNs)
		rates = append(rates, float64(delivered)/float64(lengthNs)*1e9)
		startNs = interval.AtNs
	}
	rates = downsample(rates, maxSparklineWidth)
	highest := slices.Max(rates)
	u := cells.UnitOf(unit, highest)
	s.Line("over time", "%s   up to %s %s, in %s", cli.Blocks(rates), u.Number(highest), u.Name, duration(s.run.Rates.WindowNs))
}

// maxSparklineWidth is the maximum number of characters in the sparkline of a series.
const maxSparklineWidth = 60

// downsample reduces values to at most n values by averaging adjacent ones.
func downsample(values []float64, n int) []float64 {
	var means []float64
	chunkSize := (len(values) + n - 1) / n // rounded up
	for chunk := range slices.Chunk(values, chunkSize) {
		sum := 0.0
		for _, v := range chunk {
			sum += v
		}
		means = append(means, sum/float64(len(chunk)))
	}
	return means
}

// percentiles adds a line of percentiles. For latencies, it also draws their distribution.
func (s *summary) percentiles() {
	d, name := s.mainLatency()
	if d == nil || d.N == 0 {
		return
	}
	var parts []string
	for _, p := range []struct {
		name string
		ns   *int64
	}{{"p50", d.P50Ns}, {"p90", d.P90Ns}, {"p99", d.P99Ns}, {"p99.9", d.P999Ns}, {"max", d.MaxNs}} {
		if p.ns != nil {
			parts = append(parts, p.name+" "+duration(*p.ns))
		}
	}
	if s.run.Latency.Kind == workload.KindQueueingDelay {
		parts = parts[:min(3, len(parts))] // p50, p90 and p99
		s.Line("queueing", "%s   time in full queues, NOT per-message latency", strings.Join(parts, "  "))
		return
	}
	s.Line(name, "%s  n=%d", strings.Join(parts, "  "), d.N)
	const columns = 50
	if bins, err := cells.BinsOf(d, columns); err == nil && bins != nil && bins.SlowestNs > bins.FastestNs {
		counts := make([]float64, columns)
		for i, n := range bins.Counts {
			counts[i] = float64(n)
		}
		s.Line("", "%s %s %s   (log scale)", duration(bins.FastestNs), cli.Blocks(counts), duration(bins.SlowestNs))
	}
	s.waking()
}

// losses adds lines about the messages that did not arrive exactly once and in order.
func (s *summary) losses() {
	s.deliveredAndDropped()
	s.anomalies()
	const maxRanges = 2
	s.missingRanges(maxRanges)
}

// briefTenants adds a line for each tenant.
func (s *summary) briefTenants() {
	for i := range s.run.Tenants {
		t := &s.run.Tenants[i]
		text := fmt.Sprintf("p50 %s  p99 %s", quantile(t.P50Ns, t.Delivered), quantile(t.P99Ns, t.Delivered))
		if t.DeliveredMsgsPerSec != nil {
			text = fmt.Sprintf("%s msg/s  %s", thousands(*t.DeliveredMsgsPerSec), text)
		}
		if t.Lost != 0 {
			text += fmt.Sprintf("  lost %d of %d", t.Lost, t.Expected)
		}
		s.Line("tenant "+t.Name, "%s", text)
	}
}

// briefWaits lists the checkpoints (bounded queues between publisher and subscriber) that blocked for more than 1 % of the run.
func (s *summary) briefWaits() {
	var parts []string
	for _, p := range s.run.Checkpoints {
		// A flood publishes as fast as possible, so its publishers always block at the first checkpoint.
		if p.Number == 1 && s.run.Case.Load == workload.LoadFlood {
			continue
		}
		if ns := optional.OrZero(p.BlockedNs); ns > s.run.Rates.WindowNs/100 {
			parts = append(parts, fmt.Sprintf("%s (%d) %s", p.Name, p.Number, duration(ns)))
		}
	}
	if len(parts) > 0 {
		s.Line("waited", "for %s", strings.Join(parts, ", "))
	}
}

// briefStages lists the stages between publisher and subscriber that contribute most to the mean latency.
func (s *summary) briefStages() {
	traces := s.run.Traces
	if traces == nil || traces.Whole == 0 { // no delivery was traced through all stages
		return
	}
	var total int64
	for _, stage := range s.run.Stages {
		total += optional.OrZero(stage.MeanNs)
	}
	if total == 0 {
		return
	}
	slowestFirst := slices.Clone(s.run.Stages)
	slices.SortStableFunc(slowestFirst, func(a, b runrecord.Stage) int {
		return cmp.Compare(optional.OrZero(b.MeanNs), optional.OrZero(a.MeanNs))
	})
	share := func(ns int64) string { return fmt.Sprintf("%.0f %%", 100*float64(ns)/float64(total)) }
	const maxStages, minPercent = 3, 5
	var parts []string
	rest := total
	for _, stage := range slowestFirst[:min(maxStages, len(slowestFirst))] {
		if ns := optional.OrZero(stage.MeanNs); 100*ns >= minPercent*total {
			parts = append(parts, stage.Name+" "+share(ns))
			rest -= ns
		}
	}
	_, name := s.mainLatency()
	s.Line("stages", "%s  the rest %s   of the mean %s, %s%s", strings.Join(parts, "  "), share(rest), name,
		preciseDuration(traces.MeanEndToEndNs), reconciledText(traces))
}

// briefCost adds the CPU time per GB for a throughput run with a payload, and the CPU time per delivery otherwise.
func (s *summary) briefCost() {
	if perGB := runrecord.CPUSecondsPerGB.Value(s.run); s.run.Case.MeasuresThroughput() && !math.IsNaN(perGB) {
		s.Line("cost", "%.1f CPU s per GB delivered", perGB)
		return
	}
	cpuNs := s.run.UserNs() + s.run.SystemNs()
	if n := float64(s.run.Counts.Delivered); n > 0 && !math.IsNaN(cpuNs) {
		s.Line("cost", "%.1f us CPU a delivery", cpuNs/1e3/n)
	}
}

// printPromise adds the delivery guarantee of a third-party system, if known. It adds nothing for Felix, our own broker.
func printPromise(p *cli.Page, system workload.System, promise string) {
	if promise != "" && system != workload.SystemFelix {
		p.Line("promise", "%s: %s", system, promise)
	}
}
