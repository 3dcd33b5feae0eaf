// Package cells aggregates benchmark results and prints them as a table.
//
// It uses three terms:
//
//   - A case is a workload, such as "payload=256 fanout=10".
//   - A Trial is one run of a case. It produces one JSON record.
//   - A Cell groups the trials of one case on the same build, host and configuration.
//
// For each cell the package computes medians with confidence intervals, and decides whether they are
// reliable enough to publish.
//
// The package reads no files. It keeps only a few numbers per record, so 100,000 records need little
// memory.
package cells

import (
	"fmt"
	"math"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// Confidence is the confidence level of all intervals.
const Confidence = 0.95

// Cell holds all trials of one case on one build, host and configuration, and the statistics
// computed from them. Use Group or a Grouper to make cells from records.
type Cell struct {
	// ID is a hash of the properties that the trials share, so it is stable across sessions.
	ID string

	// What was measured.
	Key string // identifies the case, plus any run sizes that the session varies
	// Kind is "case" if a real broker was measured. Otherwise it names the probe, a minimal stand-in
	// for the broker: "raw", "relay" or "echo".
	Kind     string
	Case     runrecord.Case     // from the first trial; others may differ in seed and run size
	Config   map[string]string  // effective settings by "broker.KEY" etc.; shared, do not modify
	Lossless runrecord.Lossless // whether the settings guarantee that nothing is dropped
	Promise  string             // the system's delivery guarantee; "" for probes and older records

	// Under which circumstances it was measured.
	Arm       string // side of a comparison, such as "base" or "head"; "" if nothing was compared
	Build     runrecord.Build
	Host      string            // fingerprint of the machine
	HostName  string            // processor, cores and kernel; the fingerprint if they are unknown
	Env       map[string]string // environment variables that can change the figures
	Perturbed []string          // instruments that slowed the trials down, such as a profiler

	// The trials, and their counts by outcome.
	N           int            // valid trials, from which the figures are computed
	Invalid     int            // trials that ended normally but failed a check
	Failed      int            // trials without a result: crashed, killed or timed out
	Interrupted int            // trials stopped by the user; they say nothing about the system
	Noisy       int            // trials among the N that ran on a busy machine
	Superseded  int            // valid but noisy trials that were repeated on a quiet machine; not part of N
	Reasons     map[string]int // number of invalid or failed trials per reason
	Trials      []Trial        // all trials, in the order of the records

	// Statistics over the N valid trials.
	MainIsRate bool   // true if Main is a rate, false if it is a latency
	Main       Figure // the main metric, which is the first of runrecord.Case.ComparedMetrics
	P50, P99   Figure // end-to-end latency in ns; mostly queueing delay in a throughput cell
	Rate       Figure // delivered messages/s
	CPUPerGB   Figure // CPU seconds of all processes per 10^9 delivered bytes; empty at payload 0

	// Reliability of the statistics.
	SlowModes   stat.Share // share of slow trials (see Trial.Slow) among the trials that Main covers
	Publishable bool       // true if there are no Marks
	Marks       []Mark     // reasons against publishing
	Caveats     []Mark     // remarks that must be published with the figure

	histogramsKept bool // copy of Grouper.KeepHistograms
}

// Figure summarises one metric over the valid trials that measured it. If N is 0, all statistics are NaN.
type Figure struct {
	Metric runrecord.Metric
	N      int
	Median float64
	Worst  float64 // value of the slowest or costliest trial
	Spread float64 // 90th percentile divided by the 10th; NaN if N < 2 or if values reach 0

	// Low and High bound the confidence interval of the median. They are NaN if N < 2.
	Low, High float64
	// Coverage is the actual confidence of that interval. It is below Confidence if N is so small
	// that the interval spans all trials.
	Coverage float64
}

// CaseID returns an identifier that all cells of one case share, regardless of build, host and
// settings.
func (c *Cell) CaseID() string {
	return fmt.Sprintf("%q %q %d", c.Kind, c.Key, c.Case.SendWindow)
}

// MainOf returns t's value of the main metric, or NaN if unknown. Unlike Trial.Value, it also
// accepts trials that are not part of the figures.
func (c *Cell) MainOf(t *Trial) float64 {
	mainMetric := c.Case.ComparedMetrics()[0]
	return t.Values.Of(mainMetric)
}

// TypicalTrial returns the trial whose main metric is nearest to the median, or nil if no trial has the metric.
func (c *Cell) TypicalTrial() *Trial { return c.trialNearest(c.Main.Median) }

// SlowestTrial returns the trial whose main metric is worst, or nil if no trial has the metric.
func (c *Cell) SlowestTrial() *Trial { return c.trialNearest(c.Main.Worst) }

func (c *Cell) trialNearest(target float64) *Trial {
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
