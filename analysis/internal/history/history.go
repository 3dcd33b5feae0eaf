// Package history tracks benchmark results across many sessions and detects when they changed.
//
// A session measures a set of cells. A cell holds the trials (repeated runs) of one benchmark case on one build and machine.
// For each cell and metric, the package builds a time series with one median per session, and searches it for change points.
// It gives no pass/fail verdict, because the machine itself may have changed between sessions.
package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"felix/analysis/internal/compare"
	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// DefaultLevel is the default significance level for change points. A series needs about a dozen sessions before a change
// can be significant at this level.
const DefaultLevel = 0.01

// Report holds the history of all cells and metrics.
type Report struct {
	Sessions  int
	From, To  time.Time // start times of the first and the last session
	Level     float64   // significance level of the changes
	MinPoints int       // minimum series length at which a change can be significant
	Series    []Series  // series with changes first
	Hosts     int       // number of distinct machines
	Disturbed int       // number of cells omitted because an instrument, such as a profiler, slowed their trials down
}

// Series is one metric of one cell over time. Its points may differ in build and settings, but share the case, host and
// environment.
type Series struct {
	Cell    string // name of the cell, from the newest session that names it
	Metric  runrecord.Metric
	Points  []Point // oldest first; sessions without the cell have no point
	Changes []Change
}

// Point is the result of one session.
type Point struct {
	Session *runrecord.Session
	*cells.Cell
	Figure      cells.Figure // statistics of the series' metric; the median is NaN if no trial has the metric
	NewSettings bool         // whether the settings changed since the previous point
}

// Change is a change point: a statistically significant shift in the medians of a series.
type Change struct {
	At            int     // index of the first point after the shift
	P             float64 // p-value of the permutation test
	Before, After float64 // median of the points on each side, up to the neighbouring changes
	Ratio         float64 // After / Before
	Worse         bool
}

// Build creates the report for the sessions, which may be in any order. It detects changes at the given significance level.
func Build(sessions []compare.Side, level float64) *Report {
	sessions = slices.Clone(sessions)
	slices.SortStableFunc(sessions, func(a, b compare.Side) int {
		return cmp.Or(a.Session.StartedAt.Compare(b.Session.StartedAt), cmp.Compare(a.Session.SessionID, b.Session.SessionID))
	})
	r := &Report{Sessions: len(sessions), Level: level, MinPoints: stat.ShortestChange(level)}
	if len(sessions) > 0 {
		r.From, r.To = sessions[0].Session.StartedAt, sessions[len(sessions)-1].Session.StartedAt
	}
	var all []*Series                    // in order of first appearance
	seriesByKey := map[string]*Series{}  // by cellKey and metric
	previous := map[string]*cells.Cell{} // most recent cell, by cellKey
	hosts := map[string]bool{}
	for _, s := range sessions {
		for i := range s.Cells {
			c := &s.Cells[i]
			if len(c.Perturbed) > 0 {
				r.Disturbed++
				continue
			}
			hosts[c.Host] = true
			key := cellKey(c)
			newSettings := previous[key] != nil && !sameSettings(previous[key].Config, c.Config)
			previous[key] = c
			for _, m := range c.Case.ComparedMetrics() {
				seriesKey := key + "\x00" + string(m)
				series := seriesByKey[seriesKey]
				if series == nil {
					series = &Series{Metric: m}
					seriesByKey[seriesKey] = series
					all = append(all, series)
				}
				series.Cell = cmp.Or(s.Names[c.Key], series.Cell, c.Key)
				point := Point{Session: s.Session, Cell: c, Figure: c.Figure(m), NewSettings: newSettings}
				series.Points = append(series.Points, point)
			}
		}
	}
	r.Hosts = len(hosts)
	var steady []Series
	for _, series := range all {
		series.findChanges(level)
		if len(series.Changes) > 0 {
			r.Series = append(r.Series, *series)
		} else {
			steady = append(steady, *series)
		}
	}
	r.Series = append(r.Series, steady...)
	return r
}

// cellKey returns a key that is equal for cells of different sessions that belong to the same series.
func cellKey(c *cells.Cell) string {
	return fmt.Sprintf("%q %q %q %q", c.CaseID(), c.Host, c.Lossless, c.Env) // fmt sorts the keys of a map
}

// sameSettings reports whether a and b agree on all settings that both contain. A setting that was added in a newer version
// therefore does not count as a change.
func sameSettings(a, b map[string]string) bool {
	for k, v := range a {
		if w, ok := b[k]; ok && v != w {
			return false
		}
	}
	return true
}

// findChanges sets s.Changes. It works on the logarithms of the medians, so that halving and doubling are equal steps.
func (s *Series) findChanges(level float64) {
	logs := make([]float64, len(s.Points))
	for i := range s.Points {
		logs[i] = math.Log(s.Points[i].Figure.Median) // stat.Changes leaves out NaN and infinities
	}
	changePoints := stat.Changes(logs, level)
	start := 0 // the points [start, end) surround the current change, up to its neighbours
	for i, c := range changePoints {
		end := len(s.Points)
		if i+1 < len(changePoints) {
			end = changePoints[i+1].At
		}
		before, after := medianOf(s.Points[start:c.At]), medianOf(s.Points[c.At:end])
		decreased := after < before
		s.Changes = append(s.Changes, Change{
			At: c.At, P: c.P, Before: before, After: after, Ratio: after / before,
			Worse: decreased == s.Metric.HigherIsBetter(),
		})
		start = c.At
	}
}

// medianOf returns the median of the points' medians. Like findChanges, it ignores medians without a finite logarithm.
func medianOf(points []Point) float64 {
	var medians []float64
	for i := range points {
		if v := points[i].Figure.Median; v > 0 && !math.IsInf(v, 0) {
			medians = append(medians, v)
		}
	}
	return stat.Median(medians)
}

// Label returns the human-readable name of the series' metric.
func (s *Series) Label() string { return s.Points[0].Case.Label(s.Metric) }
