package compare

import (
	"cmp"
	"math"
	"slices"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/judge/explain"
	"felix/internal/judge/stat"
	"felix/internal/judge/unvaried"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// Row compares one metric of one cell.
type Row struct {
	Case   string // its name, without the factors that all cases share
	Key    string // identifies the case; the base's key if levels are compared
	Metric runrecord.Metric
	Label  string // human-readable name of the metric
	Main   bool   // whether this is the main metric of the cell, such as the delivered rate

	Counted bool // the metric is a cost that is counted, and no result of the case

	Base, Head SideResult

	// Cell has the ratio and its interval, which are NaN if unknown. Change completes it with the finding of the row.
	compare.Cell

	Faster       float64 // the speed of the machine for head divided by that for base; NaN if unknown, and in pairs
	DroppedPairs int     // pairs in which a trial is not valid or lacks the metric
	SlowP        float64 // of "head has more slow trials", by Fisher's exact test; NaN if not tested

	Finding contrast.Finding // it is no verdict of pass or fail
	Why     string           // why the row is not judged or has no ratio, or why a gate does not name its difference

	stages   explain.StageShifts // of the main row of two sessions
	watched  bool                // the row is there only because head is several times worse
	ofRatios bool                // the figures of both sides are ratios to a common base

	sample     compare.Sample
	tested     *compare.Cell         // in the table of the gate, the ranking or the effects of its session; may be nil
	ofGate     *verdict.MetricResult // nil unless a gate has the figure
	besideGate bool                  // a gate has tested the two sides
	pairedIn   *store.Session        // see FromPairs
}

// SideResult is one side's measurement of a row's metric.
type SideResult struct {
	*bycase.MeasuredCase
	Figure bycase.Figure
	Slow   int       // number of slow trials; see countSlow
	SlowOf int       // number of trials that were checked for slowness
	values []float64 // one per valid trial that has the metric; see equaliseSpeed
	median float64   // of the trials that the ratio rests on
}

// The findings of a row that cannot tell a direction.
const (
	Few       contrast.Finding = "n too small" // too few trials for a 95 % interval
	NotJudged contrast.Finding = "not judged"  // for example because the hosts differ
	NoRatio   contrast.Finding = "no ratio"
)

// newRows returns one row per metric, main metric first. The caller fills in the sample.
func (m *Matched) newRows() []Row {
	var rows []Row
	metrics := m.Base.Case.ComparedMetrics()
	if rate := m.Base.Rate.Metric; m.Head.Case.Pipelines() && rate == m.Head.Rate.Metric && m.Base.Case.TimesClosedLoop() && !slices.Contains(metrics, rate) {
		metrics = append(metrics, rate)
	}
	if ack := runrecord.AckP50; ack.Info().Meaningful(&m.Base.Case) && len(m.Base.Values(ack)) > 0 && len(m.Head.Values(ack)) > 0 {
		metrics = append(slices.Clip(metrics), ack)
	}
	for _, metric := range metrics {
		rows = append(rows, m.newRow(metric))
	}
	rows[0].Main = true
	return rows
}

func (m *Matched) newRow(metric runrecord.Metric) Row {
	return Row{
		Case:   m.Name,
		Key:    m.Base.Key,
		Metric: metric,
		Label:  bycase.Figure{Reported: m.Base.Figure(metric).Reported || m.Head.Figure(metric).Reported}.Marked(m.Base.Case.Label(metric)),
		Base:   resultOf(m.Base, metric),
		Head:   resultOf(m.Head, metric),
		Faster: math.NaN(),
		SlowP:  math.NaN(),
	}
}

func (r *Row) matched() *Matched {
	return &Matched{Base: r.Base.MeasuredCase, Head: r.Head.MeasuredCase}
}

func resultOf(c *bycase.MeasuredCase, m runrecord.Metric) SideResult {
	figure := c.Figure(m)
	return SideResult{MeasuredCase: c, Figure: figure, values: c.Values(m), median: figure.Median}
}

// countSlow counts the trials of each side that are much slower than the side's fastest trials.
//
// If againstBase is set, a head trial counts only if it is also slow relative to base, and countSlow
// tests whether head has more slow trials.
func (r *Row) countSlow(againstBase bool) {
	base, head := r.speeds(r.Base.values), r.speeds(r.Head.values)
	if !againstBase {
		r.Base.countSlowerThan(stat.SlowLimit(base), base)
		r.Head.countSlowerThan(stat.SlowLimit(head), head)
		return
	}
	baseLimit, headLimit := stat.SlowLimits(base, head)
	r.Base.countSlowerThan(baseLimit, base)
	r.Head.countSlowerThan(headLimit, head)

	// With fewer trials per side, most head trials would have to be slow for a significant result.
	const minTrials = 8
	if len(base) >= minTrials && len(head) >= minTrials {
		r.SlowP = compare.PMoreOften(r.Head.Slow, r.Head.SlowOf, r.Base.Slow, r.Base.SlowOf)
	}
}

// countSlowerThan sets Slow and SlowOf from the speeds of the side's trials.
func (s *SideResult) countSlowerThan(limit float64, speeds []float64) {
	s.Slow, s.SlowOf = stat.CountBelow(speeds, limit), len(speeds)
}

// speeds converts values of the metric so that higher is better. It omits latencies of 0, which have no
// reciprocal.
func (r *Row) speeds(values []float64) []float64 {
	var speeds []float64
	for _, v := range values {
		if speed := r.Metric.Speed(v); !math.IsNaN(speed) {
			speeds = append(speeds, speed)
		}
	}
	return speeds
}

// withhold sets Finding and Why if the row can have no finding of its own. A non-empty whyNotJudged is one reason for that.
func (r *Row) withhold(whyNotJudged string) {
	ratio, enough := r.sample.Ratio, r.sample.Enough
	if r.tested != nil {
		ratio, enough = r.tested.Ratio, r.tested.Enough
	}
	whyNotMetric := r.matched().whyNotJudged(unvaried.OtherMeasuring|unvaried.OtherOrigin, r.Metric)
	switch {
	case math.IsNaN(ratio):
		r.Finding = NoRatio
		r.Why = r.WhyFor(contrast.Sides{})
	case whyNotJudged != "":
		r.Finding = NotJudged
		r.Why = whyNotJudged
	case whyNotMetric != "":
		r.Finding, r.Why = NotJudged, r.Label+": "+whyNotMetric
		r.SlowP = math.NaN()
	case r.Base.Figure.Obscured || r.Head.Figure.Obscured:
		r.Finding, r.Why = NotJudged, r.Label+": "+bycase.MarkObscured.Words()
		r.SlowP = math.NaN()
	case !enough:
		r.Finding = Few
	}
}

// Change returns what the row has found.
func (r *Row) Change() contrast.Change {
	c := r.Cell.Change
	c.Base, c.Head, c.Unit = r.Base.median, r.Head.median, phrase.Either(r.ofRatios, r.unit(), r.Metric.UnitForPeople())
	c.HigherIsBetter, c.Significant = r.Metric.HigherIsBetter(), r.Finding.Differs()
	return c
}

// P returns the p-value of the test that has given the finding, or NaN if there is none.
func (r *Row) P() float64 {
	if !r.judged() {
		return math.NaN()
	}
	return r.PValue
}

// FindingText words the finding for a reader.
func (r *Row) FindingText() string {
	if r.showsNoChange() {
		return r.Change().FindingText()
	}
	return string(r.Finding)
}

// BetweenSessions reports whether the row has no pairs of its two sides.
func (r *Row) BetweenSessions() bool { return r.Design == compare.Sessions }

// isApart reports whether the row is judged by trials that ran at different times.
func (r *Row) isApart() bool { return r.judged() && !r.ofRatios && !r.FromPairs() }

// lacksBaseline reports whether the row has a lesser figure that base has not measured, such as the p99 of a short trial.
func (r *Row) lacksBaseline() bool { return !r.Main && len(r.Base.values) == 0 }

// WhyFor returns Why with the names of the sides.
func (r *Row) WhyFor(sides contrast.Sides) string {
	baseName, headName := sides.Words()
	switch base, head := len(r.Base.values), len(r.Head.values); {
	case r.Finding != NoRatio:
		return r.Why
	case r.ofRatios:
		return "in one of the sessions, no pair has a value on both sides"
	case base == 0 && head == 0:
		return "no valid trial has a value"
	case base == 0:
		return "no valid trial of " + baseName + " has a value"
	case head == 0:
		return "no valid trial of " + headName + " has a value"
	case r.sample.Pairs == 0 && r.DroppedPairs > 0:
		return "no pair has a value on both sides"
	case r.Base.Figure.Median > 0: // unnumbered trials cannot be paired
		return "no trial is in a pair"
	}
	return "the value of " + baseName + " is zero"
}

// compareInPairs compares the trials of base and head pair by pair, and completes the rows.
//
// A base trial and a head trial form a pair if they have the same pair number. The two ran close
// together, so drift in the machine's speed barely affects their ratio. rounds and factor are for levels that are no arms.
func (m *Matched) compareInPairs(rows []Row, rounds *effect.Rounds, factor string) []Row {
	whyNotJudged := cmp.Or(m.whyNotJudged(unfit), m.whyNoPairs())
	judged := whyNotJudged == ""
	// The arms of an A/B test should be equally fast, so head's slow trials are judged against base.
	// Two payloads, for example, need not be, so there each side is judged on its own.
	slowAgainstBase := judged && m.Base.Arm != m.Head.Arm

	rows = m.withGateFindings(rows)
	for i := range rows {
		r := &rows[i]
		r.sample, r.DroppedPairs = bycase.SampleOf(m.Base, m.Head, r.Metric), bycase.PairsOf(m.Base, m.Head, r.Metric).Lost
		r.tested, r.ofGate, r.besideGate = m.gate.cell(r.Key, r.Metric), m.gate.figure(r.Key, r.Metric), len(m.gate.figures) > 0
		if r.isEffect() && r.tested == nil {
			r.tested = new(rounds.Between(factor, m.Base, m.Head))
		}
		if !m.gate.countSlow(r) {
			r.countSlow(slowAgainstBase)
		}
		r.withhold(whyNotJudged)
	}
	return rows
}

// sortRows puts the most informative rows of a comparison first. It orders them by the rank of their
// finding, and within a rank by descending effect size.
func (c *Comparison) sortRows() {
	slices.SortStableFunc(c.Rows, func(a, b Row) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(b.effectSize(), a.effectSize()))
	})
}

// findingRank orders findings by how much they tell the reader. Lower ranks come first.
type findingRank int

const (
	rankSignificant findingRank = iota
	rankInconclusive
	rankNotJudged
	rankNoRatio
)

func (r *Row) rank() findingRank {
	switch r.Finding {
	case contrast.Worse, contrast.Better:
		return rankSignificant
	case contrast.Same, contrast.Unclear, Few:
		return rankInconclusive
	case NotJudged:
		return rankNotJudged
	}
	return rankNoRatio
}

// unknownEffect is the effect size of a row without a ratio. It is less than any real effect size.
const unknownEffect = -1

// effectSize returns how far the ratio head/base is from 1.
//
// For a significant finding it uses the end of the confidence interval that is closest to 1. A precise
// ratio of 1.2 [1.18, 1.22] thus outranks a larger but uncertain one of 1.5 [1.05, 2.1].
func (r *Row) effectSize() float64 {
	size := contrast.By(r.Ratio).Size()
	if r.rank() == rankSignificant {
		size = min(contrast.By(r.Low).Size(), contrast.By(r.High).Size())
	}
	if math.IsNaN(size) {
		return unknownEffect
	}
	return size
}

// trials returns the number of pairs, or of trials on the smaller side.
func (r *Row) trials() int { return cmp.Or(r.Pairs, min(len(r.Base.values), len(r.Head.values))) }
