package compare

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/judge/estimate"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

// totalRisk bounds the chance that a comparison of equal sides finds any difference. All its intervals share it (Bonferroni).
// It stays below the promised 5 %, because Student's intervals are exact only for normal values.
const totalRisk = 0.04

// scope is what an interval is about.
type scope int

const (
	mainOfAllCases scope = iota
	otherOfAllCases
	countedOfAllCases
	oneOfSeveralCases
)

// weights divide totalRisk among the scopes that a comparison has. The intervals of a scope get equal parts.
var weights = map[scope]float64{mainOfAllCases: 8, otherOfAllCases: 1, countedOfAllCases: 2, oneOfSeveralCases: 1}

// Pool is the typical change of one metric over the cases in which it is judged.
type Pool struct {
	Metric runrecord.Metric
	Label  string
	Cases  int
	Change contrast.Change

	main      bool // the metric is the main one of these cases
	everyCase bool // no case of the comparison is left out
	alike     bool // the change lies within the interval of every case
}

// text returns a sentence such as "p50 is 18.0 % higher over all 60 cases".
func (p *Pool) text() string {
	over := "over"
	if p.everyCase {
		over = "over all"
	}
	if !p.alike {
		over = "on average " + over
	}
	return fmt.Sprintf("%s is %s %s %d cases", p.Label, p.Change.Words(), over, p.Cases)
}

// sentence is text with the interval and the finding.
func (p *Pool) sentence() string {
	if p.Change.TellsNothing() {
		return p.text() + ": " + contrast.CannotTell
	}
	return fmt.Sprintf("%s (%s): %s", p.text(), p.Change.Span(), p.Change.FindingText())
}

// Pooled returns a sentence for each pool that has changed.
func (c *Comparison) Pooled() (sentences []string) {
	for _, p := range c.Pools {
		if p.Change.Significant {
			sentences = append(sentences, p.sentence())
		}
	}
	return sentences
}

// decide sets the pools, and the intervals and findings of all rows that can be judged. It is not for sides that a gate has tested.
// rounds is nil unless the sides are levels of a factor.
func (c *Comparison) decide(rounds *effect.Rounds) {
	groups, shared := c.judgedByMetric(), totalRisk
	c.decided = len(groups) > 0
	if rounds != nil && c.decideByRounds(rounds) {
		shared -= effect.RiskOfEffects + effect.RiskOfCases
		for i := range groups {
			groups[i] = slices.DeleteFunc(groups[i], (*Row).isMainInRounds)
		}
		groups = slices.DeleteFunc(groups, func(rows []*Row) bool { return len(rows) == 0 })
	}
	intervals := map[scope]float64{}
	for _, rows := range groups {
		intervals[scopeOf(rows)]++
		if len(rows) > 1 {
			intervals[oneOfSeveralCases] += float64(len(rows))
		}
	}
	var totalWeight float64
	for s := range intervals {
		totalWeight += weights[s]
	}
	risk := func(s scope) float64 { return shared * weights[s] / totalWeight / intervals[s] }

	for _, rows := range groups {
		if len(rows) == 1 {
			rows[0].decide(risk(scopeOf(rows)))
			continue
		}
		var cases []estimate.Comparison
		for _, r := range rows {
			cases = append(cases, r.Comparison)
		}
		shareSessionSD(rows)
		for _, r := range rows {
			r.decide(risk(oneOfSeveralCases))
		}
		c.addPool(rows, estimate.Pool(cases).AtRisk(risk(scopeOf(rows))))
	}
	c.decideWatched(c.cases())
}

// decideByRounds gives the main figures the intervals that they have in the table of the session, and reports whether there are any.
func (c *Comparison) decideByRounds(rounds *effect.Rounds) bool {
	var steps []*effect.Step
	rowsOf := map[*effect.Step][]*Row{}
	for i := range c.Rows {
		r := &c.Rows[i]
		if !r.isMainInRounds() {
			continue
		}
		base, head := r.Base.MeasuredCase, r.Head.MeasuredCase
		if r.judged() {
			r.decide(rounds.RiskBetween(c.Factor, base, head))
		}
		if s := rounds.StepOf(c.Factor, base, head); s != nil {
			if rowsOf[s] == nil {
				steps = append(steps, s)
			}
			rowsOf[s] = append(rowsOf[s], r)
		}
	}
	for _, s := range steps {
		withheld := slices.ContainsFunc(rowsOf[s], func(r *Row) bool { return r.Finding == NotJudged })
		if s.Cases > 1 && s.Pooled.Enough && !withheld {
			c.addPool(rowsOf[s], s.Pooled)
		}
	}
	return c.countRows((*Row).isMainInRounds) > 0
}

func (r *Row) isMainInRounds() bool { return r.Main && r.Design == estimate.Rounds }

// addPool adds the pool of rows that have their intervals.
func (c *Comparison) addPool(rows []*Row, pooled estimate.Comparison) {
	first := rows[0]
	p := Pool{Metric: first.Metric, Label: first.Label, Cases: len(rows), Change: pooled.Change, main: first.Main, everyCase: len(rows) == c.cases()}
	p.Change.HigherIsBetter, p.Change.Margin = first.Metric.HigherIsBetter(), verdict.DefaultFailMargin
	p.alike = !slices.ContainsFunc(rows, func(r *Row) bool { return pooled.Ratio < r.Low || pooled.Ratio > r.High })
	c.Pools = append(c.Pools, p)
}

// shareSessionSD gives every row at least the between-session variance of the middle one. Among many cases there is always one
// whose few trials agree by chance, and which would take the deviation of its session for a change.
func shareSessionSD(rows []*Row) {
	all := make([]float64, len(rows))
	for i, r := range rows {
		all[i] = r.Allowance.SessionSD
	}
	slices.Sort(all)
	lowerMedian := all[(len(all)-1)/2]
	for _, r := range rows {
		if r.Design == estimate.Sessions {
			r.Allowance.SessionSD = max(r.Allowance.SessionSD, lowerMedian)
		}
	}
}

// judgedByMetric groups the rows that can be judged and are not only watched, the main metrics first.
func (c *Comparison) judgedByMetric() (groups [][]*Row) {
	for i := range c.Rows {
		r := &c.Rows[i]
		if !r.judged() || r.watched {
			continue
		}
		at := slices.IndexFunc(groups, func(g []*Row) bool { return g[0].Metric == r.Metric && g[0].Label == r.Label && g[0].Main == r.Main })
		if at < 0 {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], r)
	}
	slices.SortStableFunc(groups, func(a, b []*Row) int { return cmp.Compare(scopeOf(a), scopeOf(b)) })
	return groups
}

func scopeOf(rows []*Row) scope {
	switch {
	case rows[0].Main:
		return mainOfAllCases
	case rows[0].Counted:
		return countedOfAllCases
	}
	return otherOfAllCases
}

func (r *Row) judged() bool { return r.showsNoChange() || r.Finding.Differs() }

// showsNoChange reports whether the row is judged, and neither better nor worse.
func (r *Row) showsNoChange() bool {
	return r.Finding == contrast.Same || r.Finding == contrast.Unclear
}

// decide sets the interval for the risk, and the finding that follows from it.
func (r *Row) decide(risk float64) {
	r.Comparison = r.AtRisk(risk)
	r.Finding = r.direction()
}

// direction lets the interval decide.
func (r *Row) direction() contrast.Finding {
	c := r.Comparison.Change
	if c.HigherIsBetter = r.Metric.HigherIsBetter(); r.ofGate == nil {
		c.Margin = verdict.DefaultFailMargin
	}
	return c.Finding()
}

// difference returns the conclusion if any row or pool has found one, and otherwise "".
func (c *Comparison) difference() string {
	base, head := c.Names()
	worse, better := c.count(contrast.Worse), c.count(contrast.Better)
	if worse > 0 && better > 0 {
		return fmt.Sprintf("Against %s, %s is worse in %d and better in %d of %d figures: %s",
			base, head, worse, better, len(c.Rows), c.largestText(contrast.Worse))
	}
	var found []string
	for _, direction := range []contrast.Finding{contrast.Worse, contrast.Better} {
		sentence := fmt.Sprintf("%s is %s than %s", head, direction, base)
		switch p, rows := c.firstPool(direction), c.count(direction); {
		case p != nil && (p.alike || rows == 0):
			found = append(found, sentence+": "+p.text())
		case rows > 0:
			found = append(found, fmt.Sprintf("%s in %d of %d figures: %s", sentence, rows, len(c.Rows), c.largestText(direction)))
		}
	}
	if len(found) > 1 {
		return fmt.Sprintf("Against %s, %s is worse in some figures and better in others", base, head)
	}
	return cmp.Or(found...)
}

// firstPool returns the first pool with the finding, or nil. A chart of only some metrics has no use for the pools of others.
func (c *Comparison) firstPool(finding contrast.Finding) *Pool {
	for i := range c.Pools {
		p := &c.Pools[i]
		if p.Change.Finding() == finding && c.countRows(func(r *Row) bool { return r.Metric == p.Metric }) > 0 {
			return p
		}
	}
	return nil
}
