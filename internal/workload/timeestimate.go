package workload

import (
	"math"
	"time"
)

// DurationModel predicts how long a grid of benchmarks will take. A grid has one cell per benchmark case,
// and runs each cell several times; each run is a trial.
//
// At first the model assumes the fixed costs in assumedduration.go. It improves as finished trials are
// reported to Observe. A DurationModel is not safe for concurrent use.
type DurationModel struct {
	profiles map[string]map[string]string // transport settings by profile name
	observed map[string]runningMean       // trial durations in seconds, by cellDigest

	// How far off the assumption was for each kind of trial, as log(observed / assumed). Logarithms
	// let a trial that took twice as long cancel one that took half as long.
	throughputLogRatio runningMean
	otherLogRatio      runningMean
}

// NewModel returns a model without observations.
//
// profiles holds the transport settings of each profile. They matter because larger flow-control
// windows make a throughput trial longer. A missing profile is assumed to use the default windows.
func NewModel(profiles map[string]map[string]string) *DurationModel {
	return &DurationModel{profiles: profiles, observed: map[string]runningMean{}}
}

// Grid estimates the time needed to run the given number of trials per cell, back to back.
func (m *DurationModel) Grid(g *Grid, trials int) time.Duration {
	var sum time.Duration
	for i := range g.Cells {
		sum += m.Trial(&g.Cells[i]) * time.Duration(trials)
	}
	return sum
}

// Trial estimates the duration of one trial, including process start-up and shutdown.
//
// If the cell has been observed, the estimate is the average of its trials. Otherwise it is the
// assumed duration, scaled by how far off the assumption was for other trials of the same kind.
func (m *DurationModel) Trial(c *Cell) time.Duration {
	if observed := m.observed[cellDigest(c)]; observed.count > 0 {
		return seconds(observed.value())
	}
	estimate := m.assumedSeconds(c)
	if logRatio := m.logRatioFor(c); logRatio.count > 0 {
		estimate *= math.Exp(logRatio.value())
	}
	return seconds(estimate)
}

// Observe improves the model with the duration of a finished trial. Do not report aborted trials.
func (m *DurationModel) Observe(c *Cell, elapsed time.Duration) {
	if elapsed <= 0 { // the logarithm below would be undefined
		return
	}
	digest := cellDigest(c)
	observed := m.observed[digest]
	observed.add(elapsed.Seconds())
	m.observed[digest] = observed

	ratio := elapsed.Seconds() / m.assumedSeconds(c)
	m.logRatioFor(c).add(math.Log(ratio))
}

// logRatioFor returns the mean that tracks the cell's kind of trial.
func (m *DurationModel) logRatioFor(c *Cell) *runningMean {
	if c.Case.MeasuresThroughput() {
		return &m.throughputLogRatio
	}
	return &m.otherLogRatio
}

// cellDigest identifies a cell by its case and its run length.
func cellDigest(c *Cell) string { return Digest([]Cell{*c}) }

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// runningMean is the arithmetic mean of the values added so far.
type runningMean struct {
	sum   float64
	count int
}

func (m *runningMean) add(x float64) {
	m.sum += x
	m.count++
}

func (m *runningMean) value() float64 { return m.sum / float64(m.count) }
