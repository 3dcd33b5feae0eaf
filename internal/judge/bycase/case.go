package bycase

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/bycase/hist"
	"felix/internal/judge/causes"
	"felix/internal/judge/proviso"
	"felix/internal/judge/stat"
	"felix/internal/judge/unvaried"
	"felix/internal/record/runrecord"
)

// MeasuredCase holds all trials of one case on one build, host and configuration, and the statistics
// computed from them. Use Group or a Grouper to make cases from records.
type MeasuredCase struct {
	// ID is a hash of the properties that the trials share, so it is stable across sessions.
	ID string

	// What was measured.
	Key string // identifies the case, plus any run sizes that the session varies
	// Kind is "case" if a real broker was measured. Otherwise it names the probe, a minimal stand-in
	// for the broker: "raw", "relay" or "echo".
	Kind     string
	Case     runrecord.Case     // from the first trial; others may differ in seed and run size
	Config   map[string]string  // effective settings by "broker.KEY" etc.; shared, do not modify
	Reported []string           // the settings that the server of another system has told, as sorted NAME=VALUE
	Lossless runrecord.Lossless // whether the settings guarantee that nothing is dropped
	Promise  *runrecord.Promise // the system's delivery guarantee; nil for probes and older records

	// Under which circumstances it was measured.
	Arm        string // side of a comparison, such as "base" or "head"; "" if nothing was compared
	Build      runrecord.Build
	ServerName string             // see runrecord.Record
	Versions   runrecord.Versions // of another system, from the trials that recorded them
	Measuring  runrecord.Measuring
	Host       runrecord.HostID
	HostName   string            // processor, cores and kernel; the fingerprint if they are unknown
	Env        map[string]string // environment variables that can change the figures
	Perturbed  []string          // instruments that slowed the trials down, such as a profiler

	// The trials, and their counts by outcome.
	N           int            // valid trials, from which the figures are computed
	Invalid     int            // trials that ended normally but failed a check
	Failed      int            // trials without a result: crashed, killed or timed out
	Interrupted int            // trials stopped by the user; they say nothing about the system
	Blocks      int            // independent units among the N: those that shared a server process are one
	Noisy       int            // trials among the N that ran on a busy machine
	Superseded  int            // valid but noisy trials that were repeated on a quiet machine; not part of N
	Reasons     map[string]int // number of invalid or failed trials per reason
	Trials      []Trial        // all trials, in the order of the records

	// Statistics over the N valid trials.
	MainIsRate bool   // true if Main is a rate, false if it is a latency
	Main       Figure // the main metric, which is the first of runrecord.Case.ComparedMetrics
	P50, P99   Figure // end-to-end latency in ns; mostly queueing delay in a throughput case
	Rate       Figure // delivered messages/s
	CPUPerGB   Figure // CPU seconds of all processes per 10^9 delivered bytes; empty at payload 0
	// Percentiles are those of Grouper.Percentiles, for which Figure works too.
	Percentiles []runrecord.Metric

	// Reliability of the statistics.
	Machine     Machine
	SlowModes   stat.Share  // share of slow trials (see Trial.Slow) among the trials that Main covers
	Publishable bool        // true if there are no Marks
	Marks       []Mark      // reasons against publishing
	Caveats     []Mark      // remarks that must be published with the figure, among them the marks of Provisos
	Provisos    proviso.Set // of the N valid trials

	reach          unvaried.Reach
	histogramsKept bool // copy of Grouper.KeepHistograms
}

// Figure summarises one metric over the valid trials that measured it. If N is 0, all statistics are NaN.
type Figure struct {
	Metric runrecord.Metric
	N      int // independent values: trials that shared a server process count as one
	Median float64
	Worst  float64 // value of the slowest or costliest trial
	Spread float64 // 90th percentile divided by the 10th; NaN if N < 2 or if values reach 0

	// Low and High bound the confidence interval of the median. They are NaN if N < 2.
	Low, High float64
	// Coverage is the actual confidence of that interval. It is below stat.Confidence if N is so small
	// that the interval spans all trials.
	Coverage float64

	// Obscured says that the bench's own delays could explain the figure. It is shown with a mark, and nothing judges it.
	Obscured bool
	// Reported says that the server has told it itself, in some trial or all. It is shown with a mark.
	Reported bool
}

// CaseID returns an identifier that all measurements of one case share, regardless of build, host and
// settings.
func (c *MeasuredCase) CaseID() string {
	return fmt.Sprintf("%q %q %d", c.Kind, c.Key, c.Case.SendWindow)
}

// MainOf returns t's value of the main metric, or NaN if unknown. Unlike Trial.Value, it also
// accepts trials that are not part of the figures.
func (c *MeasuredCase) MainOf(t *Trial) float64 {
	mainMetric := c.Case.ComparedMetrics()[0]
	return t.Values.Of(mainMetric)
}

// Bottleneck returns that of the trials that give the figures or, if there are none, of all. It may be nil.
func (c *MeasuredCase) Bottleneck() *causes.Common {
	var each []*runrecord.Bottleneck
	for i := range c.Trials {
		if t := &c.Trials[i]; t.Used() || c.N == 0 {
			each = append(each, t.Bottleneck)
		}
	}
	return causes.Among(each)
}

// TypicalTrial returns the trial whose main metric is nearest to the median, or nil if no trial has the metric.
func (c *MeasuredCase) TypicalTrial() *Trial { return c.trialNearest(c.Main.Median) }

// SlowestTrial returns the trial whose main metric is worst, or nil if no trial has the metric.
func (c *MeasuredCase) SlowestTrial() *Trial { return c.trialNearest(c.Main.Worst) }

func (c *MeasuredCase) trialNearest(target float64) *Trial {
	var nearest *Trial
	minDistance := math.Inf(1)
	for i := range c.Trials {
		trial := &c.Trials[i]
		value, ok := trial.Value(c.Main.Metric)
		if !ok {
			continue
		}
		if distance := math.Abs(value - target); distance < minDistance {
			nearest = trial
			minDistance = distance
		}
	}
	return nearest
}

// summarise derives the figures of the case from its trials. Each step uses the results of the
// steps before it.
func (c *MeasuredCase) summarise() {
	supersede(c.Trials)
	c.countOutcomes()
	c.setAsideObscured()
	c.computeFigures()
}

// supersede sets Superseded on each valid trial that ran on a busy machine and was repeated on a
// quiet one. A repeat has the same session and trial number as the original.
//
// The decision depends only on machine noise, never on the measured value, so that results cannot
// be cherry-picked.
func supersede(trials []Trial) {
	type trialID struct {
		session string
		number  int
	}
	hasQuietRun := map[trialID]bool{}
	for i := range trials {
		t := &trials[i]
		hasID := t.Number >= 0 && t.Session != ""
		if hasID && t.Valid && !t.Noisy() {
			hasQuietRun[trialID{t.Session, t.Number}] = true
		}
	}
	for i := range trials {
		t := &trials[i]
		repeated := hasQuietRun[trialID{t.Session, t.Number}]
		t.Superseded = t.Valid && t.Noisy() && repeated
	}
}

// countOutcomes counts each trial under exactly one outcome. Noisy is not an outcome, but a subset
// of the N valid trials.
func (c *MeasuredCase) countOutcomes() {
	var blocks stat.Blocks
	for i := range c.Trials {
		t := &c.Trials[i]
		switch {
		case t.Superseded:
			c.Superseded++
		case t.Valid:
			c.N++
			blocks.Add(t.ServerID)
			if t.Noisy() {
				c.Noisy++
			}
		case t.Outcome == runrecord.Invalid:
			c.Invalid++
		case t.Outcome == runrecord.Failed:
			c.Failed++
		case t.Outcome == runrecord.Interrupted:
			c.Interrupted++
		}
	}
	c.Blocks = blocks.Len()
}

func (c *MeasuredCase) computeFigures() {
	mainMetric := c.Case.ComparedMetrics()[0]
	c.Main = c.Figure(mainMetric)
	c.P50 = c.Figure(runrecord.P50)
	c.P99 = c.Figure(runrecord.P99)
	messages, _ := c.Case.RateMetrics()
	c.Rate = c.Figure(messages)
	c.CPUPerGB = c.Figure(runrecord.CPUSecondsPerGB)
}

// Figure returns the median, confidence interval, worst value and spread of m over the case's trials.
func (c *MeasuredCase) Figure(m runrecord.Metric) Figure {
	ofTrials, blocks := c.trialValues(m)
	values := blocks.Medians(ofTrials)
	// With too few values, the interval is their full range, and its Coverage shows that.
	median, interval := stat.MedianOfTrials(values)
	worstPercentile := 100
	if m.HigherIsBetter() {
		worstPercentile = 0
	}
	return Figure{
		Metric:   m,
		Obscured: c.isObscured(m),
		Reported: len(values) > 0 && c.Measuring.Origin(m)&runrecord.FromServer != 0,
		N:        len(values),
		Median:   median,
		Low:      interval.Low,
		High:     interval.High,
		Coverage: interval.Coverage,
		Worst:    stat.Percentile(ofTrials, worstPercentile),
		Spread:   stat.Spread(ofTrials),
	}
}

// Values returns the values of m from the trials that are valid, not superseded, and have the metric. The values are
// independent: trials that shared a server process give one, their median.
func (c *MeasuredCase) Values(m runrecord.Metric) []float64 {
	values, blocks := c.trialValues(m)
	return blocks.Medians(values)
}

// trialValues is like Values, but returns one value per trial, and the blocks that these form.
func (c *MeasuredCase) trialValues(m runrecord.Metric) (values []float64, blocks stat.Blocks) {
	for i := range c.Trials {
		if value, ok := c.Trials[i].Value(m); ok {
			values = append(values, value)
			blocks.Add(c.Trials[i].ServerID)
		}
	}
	return values, blocks
}

// markSlowTrials flags the trials that are much slower than the fastest ones, and counts them in
// SlowModes. The median alone would hide a system that is only sometimes slow. values has the main
// metric of each trial that counts for it.
func (c *MeasuredCase) markSlowTrials(values []float64) {
	metric := c.Main.Metric
	var speeds []float64 // higher is always better: the speed of a latency x is 1/x
	for _, value := range values {
		speeds = append(speeds, metric.Speed(value))
	}
	_, blocks := c.trialValues(metric)
	ofBlocks := blocks.Reduce(speeds, slices.Min) // a block is slow if any of its trials is
	c.SlowModes = stat.SlowModes(ofBlocks)

	slowBelow := stat.SlowLimit(ofBlocks)
	for i := range c.Trials {
		t := &c.Trials[i]
		if _, ok := t.Value(metric); ok {
			t.Slow, speeds = speeds[0] < slowBelow, speeds[1:]
		}
	}
}

// ErrNoHistograms is returned by MeasuredCase.EndToEnd if Grouper.KeepHistograms was not set.
var ErrNoHistograms = errors.New("histograms were not kept: set KeepHistograms")

// EndToEnd returns the distribution of the end-to-end latency over all messages of the case's
// trials. It merges the trials' histograms, so the result has true percentiles rather than averages
// of percentiles. A percentile is nil if fewer than 10 samples lie beyond it.
//
// Trials that are invalid or superseded, or have no histogram, are skipped. If no trial remains,
// the distribution is empty.
//
// EndToEnd returns ErrNoHistograms if the histograms were not kept. It also fails if a histogram is
// damaged or has an unexpected range. It is safe for concurrent use.
func (c *MeasuredCase) EndToEnd() (runrecord.Distribution, error) {
	if !c.histogramsKept {
		return runrecord.Distribution{}, ErrNoHistograms
	}
	var histograms []*hist.Histogram
	for i := range c.Trials {
		if t := &c.Trials[i]; t.Used() && t.histogram != nil {
			histograms = append(histograms, t.histogram)
		}
	}
	return hist.Merge(histograms)
}
