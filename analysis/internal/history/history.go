// Package history follows cells over many sessions. A cell holds the trials of one case on one build and machine. For each
// cell and metric the package lists the medians in the order of the sessions, and finds the places where they change. It
// gives no verdict, because the machine may have changed between the sessions.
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

// DefaultLevel is the default significance level of a change. A series needs about a dozen sessions before a change can
// reach it.
const DefaultLevel = 0.01

// Report holds the history of all cells and metrics.
type Report struct {
	Sessions  int
	From, To  time.Time // start times of the first and the last session
	Level     float64   // significance level of the changes
	MinPoints int       // a series with fewer points cannot show a change at Level
	Series    []Series  // series with changes first
	Hosts     int
	Disturbed int // cells that were left out, because an instrument such as a profiler slowed their trials down
}

// Series is one metric of one cell over time. Builds and settings may differ between its points. Everything else, such
// as the host, is the same.
type Series struct {
	Cell    string // name in the newest session that names the cell
	Metric  runrecord.Metric
	Points  []Point // oldest first; sessions without the cell have no point
	Changes []Change
}

// Point is the result of one session.
type Point struct {
	Session *runrecord.Session
	*cells.Cell
	Figure      cells.Figure // of the metric of the series; its median is NaN if no trial has the metric
	NewSettings bool         // whether settings differ from those of the previous point
}

// Change is a place where the medians move to another level.
type Change struct {
	At            int     // index of the first point at the new level
	P             float64 // p-value of the permutation test
	Before, After float64 // median of the points on each side, up to the neighbouring changes
	Ratio         float64 // After / Before
	Worse         bool
}

// Build creates the report for the sessions, which may be in any order. Level is the significance level of the changes.
func Build(sessions []compare.Side, level float64) *Report {
	sessions = slices.Clone(sessions)
	slices.SortStableFunc(sessions, func(a, b compare.Side) int {
		return cmp.Or(a.Session.StartedAt.Compare(b.Session.StartedAt), cmp.Compare(a.Session.SessionID, b.Session.SessionID))
	})
	r := &Report{Sessions: len(sessions), Level: level, MinPoints: stat.ShortestChange(level)}
	if len(sessions) > 0 {
		r.From, r.To = sessions[0].Session.StartedAt, sessions[len(sessions)-1].Session.StartedAt
	}
	var all []*Series                    // in the order in which they first appear
	byKey := map[string]*Series{}        // by cellKey and metric
	previous := map[string]*cells.Cell{} // by cellKey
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
				series := byKey[seriesKey]
				if series == nil {
					series = &Series{Metric: m}
					byKey[seriesKey] = series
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

// cellKey joins everything that must be the same in two sessions, so that their cells belong to one series.
func cellKey(c *cells.Cell) string {
	return fmt.Sprintf("%q %q %q %q", c.CaseID(), c.Host, c.Lossless, c.Env) // fmt sorts the keys of a map
}

// sameSettings compares only settings that both have, so that a setting of a newer version is not a difference.
func sameSettings(a, b map[string]string) bool {
	for k, v := range a {
		if w, ok := b[k]; ok && v != w {
			return false
		}
	}
	return true
}

// findChanges sets Changes. It compares logarithms of the medians, so that half and double are equal steps.
func (s *Series) findChanges(level float64) {
	logs := make([]float64, len(s.Points))
	for i := range s.Points {
		logs[i] = math.Log(s.Points[i].Figure.Median) // stat.Changes leaves out NaN and infinities
	}
	found := stat.Changes(logs, level)
	previous := 0 // where the level before the change begins
	for i, c := range found {
		next := len(s.Points)
		if i+1 < len(found) {
			next = found[i+1].At
		}
		before, after := medianOf(s.Points[previous:c.At]), medianOf(s.Points[c.At:next])
		s.Changes = append(s.Changes, Change{
			At: c.At, P: c.P, Before: before, After: after, Ratio: after / before, Worse: (after < before) == s.Metric.HigherIsBetter(),
		})
		previous = c.At
	}
}

// medianOf returns the median of the points' medians. Like findChanges, it leaves out those without a finite logarithm.
func medianOf(points []Point) float64 {
	var medians []float64
	for i := range points {
		if v := points[i].Figure.Median; v > 0 && !math.IsInf(v, 0) {
			medians = append(medians, v)
		}
	}
	return stat.Median(medians)
}

// Label returns the metric's name for people.
func (s *Series) Label() string { return s.Points[0].Case.Label(s.Metric) }
