// Package history tracks benchmark results across many sessions and detects when they changed.
//
// A session measures a set of cells. A cell holds the repeated trials of one benchmark case on one build
// and machine. For each cell and metric, the package builds a time series with one median per session,
// and searches it for change points. It gives no pass/fail verdict, because the machine itself may have
// changed between sessions.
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

// DefaultLevel is the default significance level for change points. A series needs about a dozen
// sessions before a change can be significant at this level.
const DefaultLevel = 0.01

// Report holds the history of all cells and metrics.
type Report struct {
	Sessions  int
	From, To  time.Time // start times of the first and the last session
	Level     float64   // significance level of the changes
	MinPoints int       // minimum series length at which a change can be significant
	Series    []Series  // series with changes first
	Hosts     int       // number of distinct machines
	Disturbed int       // number of cells omitted because an instrument, such as a profiler, slowed them
}

// Series is one metric of one cell over time. Its points may differ in build and settings, but share
// the case, host and environment.
type Series struct {
	Cell    string // name of the cell, from the newest session that names it
	Metric  runrecord.Metric
	Points  []Point // oldest first; sessions without the cell have no point
	Changes []Change
}

// Label returns the human-readable name of the series' metric.
func (s *Series) Label() string { return s.Points[0].Case.Label(s.Metric) }

// Point is the result of one session.
type Point struct {
	Session *runrecord.Session
	*cells.Cell
	Figure      cells.Figure // statistics of the series' metric; the median is NaN if no trial has the metric
	NewSettings bool         // whether the settings changed since the previous point

	// NewVersions compares the versions of another system with the last ones that the series recorded.
	NewVersions []runrecord.VersionChange
}

// Change is a change point: a statistically significant shift in the medians of a series.
type Change struct {
	At            int     // index of the first point after the shift
	P             float64 // p-value of the permutation test
	Before, After float64 // median of the points on each side, up to the neighbouring changes
	Ratio         float64 // After / Before
	Worse         bool
}

// Build creates the report for the sessions, which may be in any order. It detects changes at the given
// significance level.
func Build(sessions []compare.Side, level float64) *Report {
	r := &Report{Sessions: len(sessions), Level: level, MinPoints: stat.ShortestChange(level)}
	oldestFirst := slices.Clone(sessions)
	slices.SortStableFunc(oldestFirst, byStartTime)
	if len(oldestFirst) > 0 {
		r.From = oldestFirst[0].Session.StartedAt
		r.To = oldestFirst[len(oldestFirst)-1].Session.StartedAt
	}

	collected := newCollector()
	for _, session := range oldestFirst {
		collected.addSession(session)
	}
	r.Hosts = len(collected.hosts)
	r.Disturbed = collected.disturbed

	var changed, steady []Series
	for _, series := range collected.series {
		series.findChanges(level)
		if len(series.Changes) > 0 {
			changed = append(changed, *series)
		} else {
			steady = append(steady, *series)
		}
	}
	r.Series = append(changed, steady...)
	return r
}

func byStartTime(a, b compare.Side) int {
	return cmp.Or(
		a.Session.StartedAt.Compare(b.Session.StartedAt),
		cmp.Compare(a.Session.SessionID, b.Session.SessionID),
	)
}

// collector sorts the cells of sessions into series. Sessions must be added oldest first.
type collector struct {
	series      []*Series // in order of first appearance
	seriesByKey map[seriesKey]*Series
	latestCell  map[string]*cells.Cell        // by cellKey
	versions    map[string]runrecord.Versions // the latest known ones, by cellKey
	hosts       map[string]bool
	disturbed   int // cells that were omitted
}

type seriesKey struct {
	cell   string // see cellKey
	metric runrecord.Metric
}

func newCollector() *collector {
	return &collector{
		seriesByKey: map[seriesKey]*Series{},
		latestCell:  map[string]*cells.Cell{},
		versions:    map[string]runrecord.Versions{},
		hosts:       map[string]bool{},
	}
}

func (col *collector) addSession(session compare.Side) {
	for i := range session.Cells {
		c := &session.Cells[i]
		if len(c.Perturbed) > 0 {
			col.disturbed++
			continue
		}
		col.hosts[c.Host] = true
		col.addCell(session, c)
	}
}

// addCell adds a point to the series of each of the cell's metrics.
func (col *collector) addCell(session compare.Side, c *cells.Cell) {
	key := cellKey(c)
	previous := col.latestCell[key]
	newSettings := previous != nil && !sameSettings(previous.Config, c.Config)
	col.latestCell[key] = c
	newVersions := col.versions[key].ChangesTo(c.Versions)
	col.versions[key] = c.Versions.Or(col.versions[key])

	for _, metric := range c.Case.ComparedMetrics() {
		series := col.seriesFor(seriesKey{cell: key, metric: metric})
		if name := session.Names[c.Key]; name != "" {
			series.Cell = name
		} else if series.Cell == "" {
			series.Cell = c.Key
		}
		series.Points = append(series.Points, Point{
			Session:     session.Session,
			Cell:        c,
			Figure:      c.Figure(metric),
			NewSettings: newSettings,
			NewVersions: newVersions,
		})
	}
}

// seriesFor returns the series with the given key, which it creates if necessary.
func (col *collector) seriesFor(key seriesKey) *Series {
	series := col.seriesByKey[key]
	if series == nil {
		series = &Series{Metric: key.metric}
		col.seriesByKey[key] = series
		col.series = append(col.series, series)
	}
	return series
}

// cellKey returns a key that is equal for cells of different sessions that belong to the same series.
func cellKey(c *cells.Cell) string {
	return fmt.Sprintf("%q %q %q %q", c.CaseID(), c.Host, c.Lossless, c.Env) // fmt sorts the keys of a map
}

// sameSettings reports whether a and b agree on all settings that both contain. A setting that was
// added in a newer version therefore does not count as a change.
func sameSettings(a, b map[string]string) bool {
	for k, v := range a {
		if w, ok := b[k]; ok && v != w {
			return false
		}
	}
	return true
}

// findChanges sets s.Changes. It works on the logarithms of the medians, so that halving and doubling
// are equal steps.
func (s *Series) findChanges(level float64) {
	logs := make([]float64, len(s.Points))
	for i := range s.Points {
		logs[i] = math.Log(s.Points[i].Figure.Median) // stat.Changes leaves out NaN and infinities
	}
	changePoints := stat.Changes(logs, level)
	for i, c := range changePoints {
		// Compare the points on each side of the change, up to the neighbouring changes.
		start, end := 0, len(s.Points)
		if i > 0 {
			start = changePoints[i-1].At
		}
		if i+1 < len(changePoints) {
			end = changePoints[i+1].At
		}
		before := medianOf(s.Points[start:c.At])
		after := medianOf(s.Points[c.At:end])
		s.Changes = append(s.Changes, Change{
			At:     c.At,
			P:      c.P,
			Before: before,
			After:  after,
			Ratio:  after / before,
			Worse:  isWorse(s.Metric, before, after),
		})
	}
}

func isWorse(metric runrecord.Metric, before, after float64) bool {
	decreased := after < before
	if metric.HigherIsBetter() {
		return decreased
	}
	return !decreased
}

// medianOf returns the median of the points' medians. Like findChanges, it ignores medians without a
// finite logarithm.
func medianOf(points []Point) float64 {
	var medians []float64
	for i := range points {
		if v := points[i].Figure.Median; v > 0 && !math.IsInf(v, 0) {
			medians = append(medians, v)
		}
	}
	return stat.Median(medians)
}
