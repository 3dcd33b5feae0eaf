// Package history tracks benchmark results across many sessions and detects when they changed.
//
// A session measures a set of cells. A cell holds the repeated trials of one benchmark case on one build
// and machine. For each cell and metric, the package builds a time series with one median per session,
// and searches it for steps and slopes. The machine may have changed between sessions, so the medians are taken
// at equal speed of the machine where the trials tell that. A session that has measured a base beside its commit gives the
// ratio to that base in place of a median, and such a series may span machines.
package history

import (
	"fmt"
	"math"
	"slices"

	"felix/analysis/internal/compare"
	"felix/internal/judge/bycase"
	"felix/internal/judge/evidence"
	"felix/internal/judge/speed"
	"felix/internal/judge/unvaried"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// DefaultLevel is the default significance level, for all series together.
const DefaultLevel = verdict.DefaultAlpha

// Options say what counts as a change.
type Options struct {
	Level  float64 // significance level for all series together
	FailOn float64 // share by which a metric must be worse to be a regression; 0 judges nothing
}

// Report holds the history of all cells and metrics.
type Report struct {
	Options
	Sessions  []*store.Session
	Series    []Series // series with changes first
	Hosts     int      // number of distinct machines of the sessions without a base
	Disturbed int      // number of cells omitted because an instrument, such as a profiler, slowed them

	found evidence.Found // in the last session, against the earlier ones
}

// Series is one metric of one cell over time. Its points may differ in build and settings, but share
// the case and either the host and environment, or a base.
// Values that an older bench has distorted form a series of their own.
type Series struct {
	Cell    string // name of the cell, from the newest session that names it
	Metric  runrecord.Metric
	Points  []Point // oldest first; sessions without the cell have no point
	Changes []Change

	// Regression leads to the present level from an earlier one that was better by FailOn. It is nil if there is none.
	Regression *Change

	// If the last session of the series' grid has no point in it, one of these is set.
	Ended  bool // it measures other cases, on another machine, or in another way
	Missed bool // it planned the cell, and did not record it

	// OlderBench says that the bench has distorted these values, and that another series has sounder ones.
	OlderBench bool

	lineage   *lineage // nil unless the values are ratios to a base
	effect    speed.Effect
	explained []Change // of the measured values, which the machine can explain
	hidden    bool     // one of these may be a regression

	doubt   string   // why the trials of the last session forbid a pass; "" if they do not
	jump    string   // says how much worse the last sessions are, if that forbids a pass before it is significant
	remarks []string // on the anomalies and warnings of the last session
}

// Label returns the human-readable name of the series' metric.
func (s *Series) Label() string {
	label := s.Points[0].Case.Label(s.Metric)
	if slices.ContainsFunc(s.Points, func(p Point) bool { return p.Figure.Reported }) {
		label += " " + runrecord.ReportedText
	}
	if s.OlderBench {
		return "old " + label
	}
	return label
}

// last returns the newest point.
func (s *Series) last() *Point { return &s.Points[len(s.Points)-1] }

// lacksLast reports whether the last session owes the series a value.
func (s *Series) lacksLast() bool { return s.Missed || !s.last().hasValue() }

// measured returns the figures that have a logarithm, oldest first.
func (s *Series) measured() []bycase.Figure {
	var figures []bycase.Figure
	for i := range s.Points {
		if s.Points[i].hasValue() {
			figures = append(figures, s.Points[i].Figure)
		}
	}
	return figures
}

// logs returns the logValue of the points that have one, oldest first.
func (s *Series) logs() (logs []float64) {
	for i := range s.Points {
		if s.Points[i].hasValue() {
			logs = append(logs, s.Points[i].logValue())
		}
	}
	return logs
}

// logsBy returns a logarithm for every point. In logarithms, halving and doubling are equal steps.
func (s *Series) logsBy(logOf func(*Point) float64) []float64 {
	logs := make([]float64, len(s.Points))
	for i := range s.Points {
		logs[i] = logOf(&s.Points[i])
	}
	return logs
}

// Point is the result of one session.
type Point struct {
	Session *store.Session
	*bycase.MeasuredCase
	Figure      bycase.Figure // statistics of the series' metric; the median is NaN if no trial has the metric
	NewSettings bool          // whether the settings changed since the previous point
	newPGO      bool          // whether only one of the two was compiled with PGO
	// unvaried has the conditions that differ from those of the last point with a valid trial.
	unvaried unvaried.Differences

	host runrecord.HostID // is equal for the points of one machine, even if only some know its CPU's model

	// NewVersions compares the versions of another system with the last ones that the series recorded.
	NewVersions []runrecord.VersionChange

	// Both are nil in a session without a base.
	pairs *compare.Beside
	base  *joinedBase

	speed      speed.Reading
	faster     float64 // speed, divided by the typical one of the series; NaN if unknown
	correction float64 // added to the logarithm of the median, it gives that at the typical speed, or the ratio on the last machine
}

func (p *Point) hasValue() bool { return optional.Finite(p.logValue()) }

// logValue is measuredLog without the effect of the machine.
func (p *Point) logValue() float64 { return p.measuredLog() + p.correction }

// measuredLog returns the logarithm of the median, or NaN if that must not be judged.
func (p *Point) measuredLog() float64 {
	if p.Figure.Obscured {
		return math.NaN()
	}
	return math.Log(p.Figure.Median)
}

// Build creates the report for the sessions, which are in the order of Sort.
func Build(sessions []compare.Side, opts Options) *Report {
	r := &Report{Options: opts}
	collected := newCollector(sessions)
	lastOfGrid := map[string]compare.Side{}
	var all [][]bycase.MeasuredCase
	for _, session := range sessions {
		if session.Beside == nil {
			all = append(all, session.Cells)
		}
		collected.addSession(session)
		lastOfGrid[gridOf(session.Session)] = session
		if len(session.Cells) > 0 {
			r.Sessions = append(r.Sessions, session.Session)
		}
	}
	collected.markOlderBench()
	r.Hosts = len(collected.hosts)
	r.Disturbed = collected.disturbed
	effects := bycase.NewSpeedEffects(all...)
	for _, s := range collected.series {
		if s.lineage != nil {
			s.takeRatios()
		} else {
			s.allowForSpeed(effects)
		}
		// A metric may be beyond reach, as is the memory of a remote server. A cell that never worked keeps its main one.
		if len(s.measured()) > 0 || s.last().Figure.Obscured || s.Metric == s.last().Main.Metric {
			if last := lastOfGrid[gridOf(s.last().Session)]; last.Session != s.last().Session {
				s.Missed = misses(last, s.last())
				s.Ended = !s.Missed
			}
			r.Series = append(r.Series, *s)
		}
	}
	r.findChanges()
	r.findFaults()

	unchanged := func(s Series) int { return 1 - min(1, len(s.Changes)) }
	slices.SortStableFunc(r.Series, func(a, b Series) int { return unchanged(a) - unchanged(b) })
	return r
}

// misses reports whether a session was to measure the case of p again, in the same series, and has no trial that counts.
func misses(session compare.Side, p *Point) bool {
	isPlanned := slices.Contains(session.Session.Grid.Keys(), p.Case.Key)
	recorded := func(c bycase.MeasuredCase) bool { return c.Case.Key == p.Case.Key && len(c.Perturbed) == 0 }
	if hasBase := session.Session.Kind == store.SessionKindAB; hasBase || p.pairs != nil {
		paired := func(c compare.Beside) bool { return recorded(*c.Head.MeasuredCase) }
		return hasBase && p.pairs != nil && isPlanned && !slices.ContainsFunc(session.Beside, paired)
	}
	return session.Session.MemberWith(p.Key).Host.ID().Same(p.member().Host.ID()) && isPlanned && !slices.ContainsFunc(session.Cells, recorded)
}

func gridOf(s *store.Session) string { return optional.OrZero(s.Grid).Name }

// collector sorts the cells of sessions into series. Sessions must be added oldest first.
type collector struct {
	series      []*Series // in order of first appearance
	seriesByKey map[seriesKey]*Series
	latest      map[cellKey]Point
	versions    map[cellKey]runrecord.Versions  // the latest known ones
	measuring   map[cellKey]runrecord.Measuring // likewise
	sides       map[cellKey]unvaried.Side       // likewise
	lineages    lineages
	machines    runrecord.HostSet
	hosts       map[runrecord.HostID]bool // the keys of machines
	disturbed   int                       // cells that were omitted
}

type seriesKey struct {
	cell       cellKey
	metric     runrecord.Metric
	distortion runrecord.Distortion
	reported   bool // by the server itself
}

func newCollector(sessions []compare.Side) *collector {
	return &collector{
		seriesByKey: map[seriesKey]*Series{},
		latest:      map[cellKey]Point{},
		versions:    map[cellKey]runrecord.Versions{},
		measuring:   map[cellKey]runrecord.Measuring{},
		sides:       map[cellKey]unvaried.Side{},
		lineages:    newLineages(sessions),
		machines:    runrecord.HostSet{},
		hosts:       map[runrecord.HostID]bool{},
	}
}

func (col *collector) addSession(session compare.Side) {
	for i := range session.Beside {
		c := &session.Beside[i]
		col.addCell(session, Point{MeasuredCase: c.Head.MeasuredCase, pairs: c, base: col.lineages.baseOf(c)})
	}
	if session.Session.Kind != store.SessionKindAB {
		for i := range session.Cells {
			col.addCell(session, Point{MeasuredCase: &session.Cells[i]})
		}
	}
}

// addCell completes p for each metric of its cell, and adds it to that series.
func (col *collector) addCell(session compare.Side, p Point) {
	p.host = col.machines.Key(p.Host)
	c, key := p.MeasuredCase, p.cellKey()
	if len(c.Perturbed) > 0 {
		col.disturbed++
		return
	}
	if p.pairs == nil {
		col.hosts[p.host] = true
	}
	previous, known := col.latest[key]
	p.Session, p.NewSettings = session.Session, known && !p.sameSettings(&previous)
	p.newPGO = known && p.pairs == nil && c.Build.PGO != previous.Build.PGO // it cancels out of a ratio to a base
	col.latest[key] = p
	p.NewVersions = col.versions[key].ChangesTo(c.Versions)
	col.versions[key] = c.Versions.Or(col.versions[key])
	if c.N > 0 { // a trial that fails may not get as far as the loops
		col.measuring[key] = c.Measuring
		side := c.Side("session " + store.ShortID(p.member().SessionID))
		p.unvaried, col.sides[key] = unvaried.Find(col.sides[key], side), side
	}

	for _, metric := range followedMetrics(&c.Case) {
		how := col.measuring[key]
		reported := how.Origin(metric)&runrecord.FromServer != 0
		series := col.seriesFor(seriesKey{cell: key, metric: metric, distortion: how.Distortion(metric), reported: reported})
		if name := session.Names[c.Key]; name != "" {
			series.Cell = name
		} else if series.Cell == "" {
			series.Cell = c.Key
		}
		p.Figure = c.Figure(metric)
		series.Points = append(series.Points, p)
	}
}

// markOlderBench sets Series.OlderBench, once all sessions are added.
func (col *collector) markOlderBench() {
	for key, series := range col.seriesByKey {
		for milder := range key.distortion {
			sounder := col.seriesByKey[seriesKey{cell: key.cell, metric: key.metric, distortion: milder, reported: key.reported}]
			if sounder != nil && slices.ContainsFunc(sounder.Points, func(p Point) bool { return p.N > 0 }) {
				series.OlderBench = true
			}
		}
	}
}

// followedMetrics returns the results of a case, the latency of its acks, and the memory of its server.
func followedMetrics(c *runrecord.Case) []runrecord.Metric {
	metrics := c.ComparedMetrics()
	for _, info := range runrecord.MetricInfos {
		followed := info.Kind == runrecord.MemoryMetric || info.Metric == runrecord.AckP50
		if followed && info.Meaningful(c) && !slices.Contains(metrics, info.Metric) {
			metrics = append(metrics, info.Metric)
		}
	}
	return metrics
}

// seriesFor returns the series with the given key, which it creates if necessary.
func (col *collector) seriesFor(key seriesKey) *Series {
	series := col.seriesByKey[key]
	if series == nil {
		series = &Series{Metric: key.metric, lineage: key.cell.lineage}
		col.seriesByKey[key] = series
		col.series = append(col.series, series)
	}
	return series
}

// cellKey is equal for cells of different sessions that belong to the same series.
type cellKey struct {
	lineage *lineage // of a cell with a base
	plain   string   // of any other
}

func (p *Point) cellKey() cellKey {
	if p.base != nil {
		return cellKey{lineage: p.base.lineage}
	}
	return cellKey{plain: fmt.Sprintf("%q %q %q %q", p.CaseID(), p.host, p.Lossless, p.Env)} // fmt sorts the keys of a map
}

// sameSettings compares two points of one series.
func (p *Point) sameSettings(other *Point) bool {
	return compare.SameSettings(p.Config, other.Config) && (p.pairs == nil || slices.Equal(p.pairs.Head.Server.Set, other.pairs.Head.Server.Set))
}
