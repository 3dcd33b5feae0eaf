// Package cells aggregates benchmark results and prints them as a table.
//
// A trial is one run of a case (a workload, such as "payload=256 fanout=10") and produces one JSON record. A cell groups the
// trials that measured the same case on the same build, host and configuration. For each cell the package computes medians
// with confidence intervals, and decides whether they are reliable enough to publish.
//
// The package reads no files. It keeps only a few numbers per record, so 100,000 records need little memory.
package cells

import (
	"fmt"
	"math"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/workload"
)

// Confidence is the confidence level of all intervals.
const Confidence = 0.95

// Cell holds all trials of one case on one build, host and configuration, and the statistics computed from them.
type Cell struct {
	// Properties that all trials of the cell share.
	ID        string         // hash of the shared properties, so it is stable across sessions
	Key       string         // identifies the case, plus any run sizes that the session varies; see workload.Cell.Key
	Kind      string         // "case"; or "raw", "relay" or "echo" for a probe, which is a minimal stand-in for the broker
	Arm       string         // side of a comparison, such as "base" or "head"; "" if nothing was compared
	Case      runrecord.Case // taken from the first trial; other trials may differ in seed and run size
	Build     runrecord.Build
	Host      string             // fingerprint of the machine
	HostName  string             // processor, cores and kernel; the fingerprint if they are unknown
	Env       map[string]string  // environment variables that can change the figures
	Lossless  runrecord.Lossless // whether the settings guarantee that nothing is dropped
	Promise   string             // the system's delivery guarantee; "" for probes and in older records
	Perturbed []string           // instruments that slowed the trials down, such as a profiler
	Config    map[string]string  // effective settings, keyed like "broker.KEY"; shared between cells, do not modify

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
	Throughput bool   // true if Main is a rate, false if it is a latency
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
	Metric    runrecord.Metric
	N         int
	Median    float64
	Low, High float64 // confidence interval of the median; NaN if N < 2
	Coverage  float64 // actual confidence of [Low, High]; below Confidence if N is so small that it spans all trials
	Worst     float64 // value of the slowest or costliest trial
	Spread    float64 // 90th percentile divided by the 10th; NaN if N < 2 or if values reach 0
}

// Trial is one run of a case, reduced to the parts of its record that the analysis needs.
type Trial struct {
	RunID, Session string
	Number         int // number of the trial in its session; -1 if unknown
	Pair           int // trials with the same Pair ran close together, and are compared with each other; -1 if unknown
	Outcome        Outcome
	Valid          bool   // Outcome == Valid
	Noise          string // quiet | noisy | contaminated; "" if unknown
	SizeGrade      workload.Grade
	Superseded     bool // noisy, and repeated on a quiet machine; not part of the figures
	Slow           bool // much slower than the fastest trials of the cell; see stat.SlowModes
	Uncalibrated   bool // latency too low or rate too high to measure accurately, according to the session's calibration
	SlowLink       bool // the emulated link could not keep up

	Values runrecord.Values
	// DroppedShare is the fraction of the expected deliveries that was dropped at each of DropPlaces. An entry is NaN if the
	// record lacks the count.
	DroppedShare [4]float64
	// DeliveredShare is the fraction of the expected deliveries that arrived, or NaN if unknown.
	DeliveredShare float64
	Lost           int64   // expected deliveries that did not arrive
	LostUnknown    bool    // the trial ended too early to determine Lost
	CouldLose      bool    // false if the trial failed before it published anything
	BrokerBytes    float64 // peak resident memory of the broker process; NaN if unknown

	histogram *trialHistogram // end-to-end latency; nil if the record has no histogram or it was not kept
}

// Outcome is how a trial ended.
type Outcome string

const (
	Valid       Outcome = "valid"
	Invalid     Outcome = "invalid"
	Failed      Outcome = "failed"
	Interrupted Outcome = "interrupted"
)

// CaseID returns an identifier that all cells of one case share, regardless of build, host and settings.
func (c *Cell) CaseID() string { return fmt.Sprintf("%q %q %d", c.Kind, c.Key, c.Case.SendWindow) }

// MainOf returns t's value of the main metric, or NaN if unknown. Unlike Trial.Value, it also accepts unused trials.
func (c *Cell) MainOf(t *Trial) float64 { return t.Values.Of(c.Case.ComparedMetrics()[0]) }

// Noisy reports whether other programs kept the machine busy.
func (t *Trial) Noisy() bool { return t.Noise == "noisy" || t.Noise == "contaminated" }

// Used reports whether the trial is part of the cell's figures.
func (t *Trial) Used() bool { return t.Valid && !t.Superseded }

// Value returns the trial's value of m. The boolean is false if the trial is not Used or lacks the metric.
func (t *Trial) Value(m runrecord.Metric) (value float64, ok bool) {
	value = t.Values.Of(m)
	return value, t.Used() && optional.Finite(value)
}

// Dropped returns the total fraction of the expected deliveries that was dropped. Unknown counts are ignored.
func (t *Trial) Dropped() float64 {
	total := 0.0
	for _, share := range t.DroppedShare {
		if share > 0 { // false if it is NaN
			total += share
		}
	}
	return total
}

// TypicalTrial returns the trial whose main metric is nearest to the median, or nil if no trial has the metric.
func (c *Cell) TypicalTrial() *Trial { return c.trialNearest(c.Main.Median) }

// SlowestTrial returns the trial whose main metric is worst, or nil if no trial has the metric.
func (c *Cell) SlowestTrial() *Trial { return c.trialNearest(c.Main.Worst) }

func (c *Cell) trialNearest(target float64) *Trial {
	var nearest *Trial
	minDistance := math.Inf(1)
	for i := range c.Trials {
		value, ok := c.Trials[i].Value(c.Main.Metric)
		if distance := math.Abs(value - target); ok && distance < minDistance {
			nearest, minDistance = &c.Trials[i], distance
		}
	}
	return nearest
}
