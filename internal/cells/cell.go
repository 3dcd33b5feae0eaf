// Package cells groups the records of many trials into cells. A cell holds the trials that measured the same thing: one
// case on one build, host and configuration. Each cell gets medians with intervals, and a verdict on whether its figures
// may be published. The package also prints cells as a table.
//
// It reads no files. It keeps a few numbers of each record, not the record, so 100,000 records need little memory.
package cells

import (
	"fmt"
	"math"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/workload"
)

// Confidence is the level of all intervals.
const Confidence = 0.95

// Cell holds all trials of one case on one build, host and configuration. The fields up to Config describe what the trials
// have in common.
type Cell struct {
	ID        string         // derived from what the trials have in common, so it is the same in every session
	Key       string         // of the case, and then the sizes that the grid varies; see workload.Cell.Key
	Kind      string         // "case"; or "raw", "relay" or "echo" for a probe, which is a minimal stand-in for the broker
	Arm       string         // side of a comparison, such as "base" or "head"; "" if nothing was compared
	Case      runrecord.Case // of the first trial; the others can have another seed and other sizes
	Build     runrecord.Build
	Host      string             // fingerprint
	HostName  string             // processor, cores and kernel; the fingerprint if they are unknown
	Env       map[string]string  // environment variables that can change the figures
	Lossless  runrecord.Lossless // whether the settings guarantee that nothing is dropped
	Promise   string             // what the system promises for a message; "" for a probe, and in older records
	Perturbed []string           // what slowed the trials down, such as a profiler
	Config    map[string]string  // effective settings, as "broker.KEY"; cells share the map, so don't change it

	N           int            // valid trials, from which the figures are computed
	Invalid     int            // trials that ended normally but failed a check
	Failed      int            // trials without a result: crashed, killed or timed out
	Interrupted int            // trials that somebody stopped; they tell nothing about the system
	Noisy       int            // how many of the N ran on a busy machine
	Superseded  int            // valid but noisy trials that were repeated on a quiet machine; not part of N
	Reasons     map[string]int // why trials were invalid or failed -> number of trials
	Trials      []Trial        // all trials, in the order of the records

	Throughput bool   // whether Main is a rate, or else a latency
	Main       Figure // of the main metric: the first of runrecord.Case.ComparedMetrics
	P50, P99   Figure // of the end-to-end latency, in ns; in a throughput cell it is mostly queueing delay
	Rate       Figure // delivered messages/s
	CPUPerGB   Figure // CPU seconds of all processes per 10^9 delivered bytes; empty at payload 0

	SlowModes   stat.Share // trials with Trial.Slow, among the N that have Main
	Publishable bool       // true if there are no Marks
	Marks       []Mark     // reasons against publishing
	Caveats     []Mark     // remarks that must be published with the figure

	histogramsKept bool // whether the trials have their histograms
}

// Figure sums up one metric over the valid trials that have it. If N is 0, all its numbers are NaN.
type Figure struct {
	Metric    runrecord.Metric
	N         int
	Median    float64
	Low, High float64 // confidence interval of the median; NaN if N < 2
	Coverage  float64 // of the interval: at least Confidence, or less if N is too small and the interval is the whole range
	Worst     float64 // the slowest or costliest trial
	Spread    float64 // 90th percentile over the 10th; NaN if N < 2 or if values reach 0
}

// Trial is one run of a case. It holds what is kept of the record.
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
	Uncalibrated   bool // latency too low or rate too high for the bench, according to the session's calibration
	SlowLink       bool // the emulated link could not keep up

	Values runrecord.Values
	// DroppedShare has, for each of DropPlaces, the share of the expected deliveries that was dropped there. It is NaN if
	// the record lacks the count.
	DroppedShare [4]float64
	// DeliveredShare is the share of the expected deliveries that arrived, or NaN.
	DeliveredShare float64
	Lost           int64   // expected deliveries that did not arrive
	LostUnknown    bool    // the trial ended too early to know
	CouldLose      bool    // whether the trial got so far that it could lose messages
	BrokerBytes    float64 // most memory that the broker's process has used; NaN if unknown

	histogram *trialHistogram // of the end-to-end latency; nil if the record has none, or if it was not kept
}

// Outcome is how a trial ended.
type Outcome string

const (
	Valid       Outcome = "valid"
	Invalid     Outcome = "invalid"
	Failed      Outcome = "failed"
	Interrupted Outcome = "interrupted"
)

// CaseID returns a text that is the same for all cells of one case, whatever their build, host and settings.
func (c *Cell) CaseID() string { return fmt.Sprintf("%q %q %d", c.Kind, c.Key, c.Case.SendWindow) }

// MainOf returns the main figure of any trial, even of one that is not part of the cell's figures. It is NaN if unknown.
func (c *Cell) MainOf(t *Trial) float64 { return t.Values.Of(c.Case.ComparedMetrics()[0]) }

// Noisy reports whether other programs kept the machine busy.
func (t *Trial) Noisy() bool { return t.Noise == "noisy" || t.Noise == "contaminated" }

// Used reports whether the trial is part of the cell's figures.
func (t *Trial) Used() bool { return t.Valid && !t.Superseded }

// Value returns the metric of a trial that is part of the figures. Ok is false if it is not, or if it lacks the metric.
func (t *Trial) Value(m runrecord.Metric) (value float64, ok bool) {
	value = t.Values.Of(m)
	return value, t.Used() && optional.Finite(value)
}

// Dropped returns the share of the expected deliveries that was dropped, at all places with a known count together.
func (t *Trial) Dropped() float64 {
	total := 0.0
	for _, share := range t.DroppedShare {
		if share > 0 { // false if it is NaN
			total += share
		}
	}
	return total
}

// TypicalTrial returns the trial whose main figure is nearest to the median, or nil if no trial has one.
func (c *Cell) TypicalTrial() *Trial { return c.trialNearest(c.Main.Median) }

// SlowestTrial returns the trial with the worst main figure, or nil if no trial has one.
func (c *Cell) SlowestTrial() *Trial { return c.trialNearest(c.Main.Worst) }

func (c *Cell) trialNearest(target float64) *Trial {
	var nearest *Trial
	least := math.Inf(1)
	for i := range c.Trials {
		value, ok := c.Trials[i].Value(c.Main.Metric)
		if distance := math.Abs(value - target); ok && distance < least {
			nearest, least = &c.Trials[i], distance
		}
	}
	return nearest
}
