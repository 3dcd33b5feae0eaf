package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/bycase/hist"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/show/doc"
	"felix/internal/show/runkind"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// This file builds the short summary of a benchmark run, which latencydemo prints without -v. The
// verdict comes first, followed by the notable details. For example (abridged):
//
//	valid       178.0 MB/s   43.5k msg/s delivered to 1 subscriber
//	queueing    p50 56.4 ms  p90 80.7 ms  p99 87.4 ms   time in full queues, NOT per-message latency
//	case        batches of 64 x 4 KiB
//	cost        5.1 CPU s per GB delivered in the server, 5.5 s in our clients

// MaxLines is the height of the short summary. It leaves two lines of a screen for the session.
const MaxLines = doc.MaxLines - 2

// verboseHint is shown wherever the short summary omits something.
const verboseHint = "-v shows everything"

// brief adds the lines below the verdict. Losses and warnings stand right below the figures, and are the last to be cut.
func (s *summary) brief() {
	const maxMissingRanges = 2
	measured := s.run.Counts.Published > 0 || s.run.Counts.Delivered > 0
	if measured {
		s.rateOverTime()
		s.Weigh(display.Essential, s.kindDetails, s.briefLatency)
		s.Weigh(display.Detail, s.closedLoopRate)
		s.Weigh(display.Vital, s.deliveredRate, s.deliveredAndDropped, s.anomalies)
		s.missingRanges(maxMissingRanges)
	}
	s.briefWarnings()
	if measured {
		s.Weigh(display.Essential, s.briefEpisodes, s.topFunctions, func() { PrintSize(s.Page, s.run) }, s.work, s.members)
		s.briefTenants()
		s.Weigh(display.Detail, s.briefStages)
		s.Weigh(display.Essential, func() { PrintNetwork(s.Page, s.run) }, s.heldBack, s.writeTrace,
			func() { PrintFileWrites(s.Page, s.run) })
	}
	s.Weigh(display.Essential, func() { s.add(s.extras.ConnSamples) })
	s.Weigh(display.Vital, s.briefCase, func() { PrintSettings(s.Page, &s.run.Case.Case, s.run.Config) })
	s.sharedFrames()
	s.Weigh(display.Detail, func() { PrintThreads(s.Page, s.run) }, s.briefClients, s.nodes, s.machines, s.briefCost)
	s.Limit(MaxLines, verboseHint)
}

// rateOverTime adds a sparkline of the delivery rate, if the main result of the run is a rate, or an event interrupts it.
func (s *summary) rateOverTime() {
	const minIntervals = 3 // fewer intervals show no trend
	hasEvent := runkind.CourseOf(s.run).Event != ""
	intervals, lengthNs := s.run.Intervals, s.run.Rates.WindowNs
	if loaded := underLoad(intervals); !hasEvent && len(loaded) > 0 {
		intervals, lengthNs = loaded, loaded[len(loaded)-1].AtNs
	}
	if !s.run.Case.MeasuresRate() && !hasEvent || len(intervals) < minIntervals {
		return
	}
	rates, baseUnit := deliveryRates(intervals, s.run.Case.Payload == 0)
	points := Downsample(rates, MaxSparklineWidth)
	highest := slices.Max(points)
	unit := phrase.UnitOf(baseUnit, highest)
	s.Line("over time", "%s   up to %s %s, in %s",
		display.Blocks(points), unit.Number(highest), unit.Name, phrase.Stretch(lengthNs))
}

// underLoad returns the intervals before the one in which the publishers stopped. From then on the subscribers have the machine to
// themselves, and empty the queues faster than any load is carried.
func underLoad(intervals []runrecord.Interval) []runrecord.Interval {
	for i, interval := range slices.Backward(intervals) {
		if interval.Published > 0 {
			return intervals[:max(1, i)]
		}
	}
	return nil
}

// deliveryRates returns the delivery rate in each interval of a run: in bytes per second, or in
// messages per second if the messages are empty.
func deliveryRates(intervals []runrecord.Interval, emptyMessages bool) (rates []float64, unit string) {
	var startNs int64
	for _, interval := range intervals {
		delivered := interval.DeliveredBytes
		if emptyMessages {
			delivered = interval.Delivered
		}
		lengthNs := max(1, interval.AtNs-startNs)
		rates = append(rates, float64(delivered)/float64(lengthNs)*1e9)
		startNs = interval.AtNs
	}
	if emptyMessages {
		return rates, "msg/s"
	}
	return rates, "B/s"
}

// MaxSparklineWidth is the maximum number of characters in the sparkline of a series.
const MaxSparklineWidth = 60

// Downsample reduces values to at most n values by averaging adjacent ones.
func Downsample(values []float64, n int) []float64 {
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

// briefLatency adds a line of percentiles. If they are latencies rather than times in full queues,
// it also draws their distribution.
func (s *summary) briefLatency() {
	d, name := runkind.MainLatency(s.run)
	if d == nil || d.N == 0 {
		return
	}
	parts := runkind.KnownPercentiles(d)
	if s.run.Latency.Kind == workload.KindQueueingDelay {
		const maxParts = 3 // p50, p90 and p99, if they are known
		shown := parts[:min(maxParts, len(parts))]
		s.Line(s.end().Queueing, "%s   time in full queues, NOT per-message latency", strings.Join(shown, "  "))
		return
	}
	s.Line(name, "%s  n=%d", strings.Join(parts, "  "), d.N)
	s.leftOutByOutage()
	s.latencySparkline(d)
	s.acksOnly()
	s.waking()
}

// closedLoopRate adds the rate of a closed loop whose main result is its latency.
func (s *summary) closedLoopRate() {
	c, rate := &s.run.Case, s.run.Rates.PublishedMsgsPerSec
	if c.Load == workload.LoadClosed && !c.MeasuresThroughput() && rate != nil {
		s.Line("published", "%s msg/s  n=%d%s",
			phrase.Thousands(*rate), s.run.Counts.Published, rateCaveat(s.run))
	}
}

// deliveredRate adds the rate at which messages reached their end, if that may be less than the load, and is not the main result.
func (s *summary) deliveredRate() {
	r, c := s.run, &s.run.Case
	fellShort := r.Has(finding.CodeAcksAhead, finding.CodeRateNotAchieved, finding.CodeRateNotSustained, finding.CodeDrainTooSlow,
		finding.CodeSubscribersBusy)
	if c.MeasuresRate() || c.RunKind().Outage || !c.Overload && !fellShort {
		return
	}
	text := "too few for a rate"
	if msgsPerSec, bytesPerSec := r.CompletedRates(); msgsPerSec != nil && bytesPerSec != nil {
		text = fmt.Sprintf("%s msg/s  %s MB/s  over %s", phrase.Thousands(*msgsPerSec), phrase.InMB(*bytesPerSec),
			phrase.Stretch(r.Rates.WindowNs-r.Rates.LateEndNs))
	}
	text += fmt.Sprintf("  n=%d", r.Completed())
	if c.Rate > 0 {
		text += fmt.Sprintf("   the load asks for %s msg/s", phrase.Thousands(r.Case.OfferedDeliveries()))
	}
	s.Line(c.Outcome(), "%s", text)
}

// latencySparkline draws the histogram of d, from the fastest message to the slowest.
func (s *summary) latencySparkline(d *runrecord.Distribution) {
	const columns = 50
	bins, err := hist.BinsOf(d, columns)
	if err != nil || bins == nil {
		return // the histogram is damaged or absent; the percentiles do not depend on it
	}
	if bins.SlowestNs <= bins.FastestNs {
		return // there is no range to draw
	}
	counts := make([]float64, columns)
	for i, n := range bins.Counts {
		counts[i] = float64(n)
	}
	s.Line("", "%s %s %s   (log scale)", phrase.Duration(bins.FastestNs), display.Blocks(counts), phrase.Duration(bins.SlowestNs))
}

// briefTenants adds a line for each tenant.
func (s *summary) briefTenants() {
	for i := range s.run.Tenants {
		t := &s.run.Tenants[i]
		text := fmt.Sprintf("p50 %s  p99 %s", phrase.Percentile(t.P50Ns, t.Delivered), phrase.Percentile(t.P99Ns, t.Delivered))
		if t.DeliveredMsgsPerSec != nil {
			text = fmt.Sprintf("%s msg/s  %s", phrase.Thousands(*t.DeliveredMsgsPerSec), text)
		}
		if t.Lost != 0 {
			text += fmt.Sprintf("  lost %d of %d", t.Lost, t.Expected)
		}
		s.Line("tenant "+t.Name, "%s", text)
	}
}

// briefStages lists the stages between publisher and subscriber that contribute most to the mean
// latency.
func (s *summary) briefStages() {
	const (
		maxStages  = 3
		minPercent = 5
	)
	totalNs := sumOfMeansNs(s.run.Stages)
	if !s.hasWholeTraces() || totalNs == 0 || s.stagesIncludeHolds() {
		return
	}
	share := func(ns int64) string { return fmt.Sprintf("%.0f %%", 100*float64(ns)/float64(totalNs)) }

	var parts []string
	for _, stage := range slowestStages(s.run.Stages, maxStages) {
		ns := optional.OrZero(stage.MeanNs)
		if 100*ns >= minPercent*totalNs {
			parts = append(parts, stage.Name+" "+share(ns))
		}
	}
	_, name := runkind.MainLatency(s.run)
	mean := preciseDuration(s.run.Traces.MeanEndToEndNs)
	if s.run.Traces.HeldBack > 0 {
		name += " of the other subscribers"
	}
	s.Line("stages", "%s   of the mean %s, %s%s", strings.Join(parts, "  "), name, mean, doubtSuffix(s.run.Traces))
}

// slowestStages returns up to n stages with the highest mean times, the slowest first.
func slowestStages(stages []runrecord.Stage, n int) []runrecord.Stage {
	sorted := slices.SortedStableFunc(slices.Values(stages), func(a, b runrecord.Stage) int {
		return cmp.Compare(optional.OrZero(b.MeanNs), optional.OrZero(a.MeanNs))
	})
	return sorted[:min(n, len(sorted))]
}

// briefWarnings adds the warnings that no other line has given, and light noise unless another line tells of a disturbance.
func (s *summary) briefWarnings() {
	disturbed := s.headTellsOfDelays() || slices.ContainsFunc(s.shownEpisodes(), isOfOurSide)
	warnings := slices.DeleteFunc(NotableWarnings(s.run), func(f finding.Finding) bool {
		switch f.Code {
		case finding.CodeWindowLimited, finding.CodeLeadBound:
			return s.run.Bottleneck != nil
		case finding.CodeOwnDelays, finding.CodeSharedDelays:
			return !s.run.Case.RunKind().OfCrowd // the first lines say so if it matters
		}
		return f.Code == finding.CodePauses && disturbed
	})
	var machineNotes []string
	if noise := s.run.Host.Noise; IsNoisy(noise) && noise.Grade != "" && !disturbed {
		t := theftOf(noise, "")
		machineNotes = append(machineNotes, fmt.Sprintf("noisy: %s used %.0f %% of the CPU time", t.by, 100*t.share))
	}
	const verbose = false
	PrintWarnings(s.Page, warnings, machineNotes, verbose)
}

// briefCase identifies the workload.
func (s *summary) briefCase() {
	label := phrase.Either(s.run.Case.Probe != workload.ProbeNone, "probe", "case")
	s.Line(label, "%s", CaseAsItWas(s.run.Case.Case, s.run))
}
