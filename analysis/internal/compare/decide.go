package compare

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/judge/contrast"
	"felix/internal/judge/estimate"
	"felix/internal/judge/stat"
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

// Pool is the average change of one metric over the cases in which it is judged.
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
	return fmt.Sprintf("%s (%s): %s", p.text(), p.Change.Span(), p.Change.Direction())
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
func (c *Comparison) decide() {
	groups := c.judgedByMetric()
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
	risk := func(s scope) float64 { return totalRisk * weights[s] / totalWeight / intervals[s] }

	cases := c.cases()
	for _, rows := range groups {
		first := rows[0]
		if len(rows) == 1 {
			first.decide(risk(scopeOf(rows)))
			continue
		}
		p := Pool{Metric: first.Metric, Label: first.Label, Cases: len(rows), main: first.Main, everyCase: len(rows) == cases, alike: true}
		p.Change = changeOf(rows, risk(scopeOf(rows)))
		shareLuck(rows)
		for _, r := range rows {
			r.decide(risk(oneOfSeveralCases))
			p.alike = p.alike && r.Interval.Low <= p.Change.Ratio && p.Change.Ratio <= r.Interval.High
		}
		c.Pools = append(c.Pools, p)
	}
	c.decideWatched(cases)
	c.decided = len(groups) > 0
}

// shareLuck gives every row at least the luck of the middle one. Luck belongs to the session, and among many cases there is always
// one whose few trials agree by chance, and which would take that luck for a change.
func shareLuck(rows []*Row) {
	lucks := make([]float64, len(rows))
	for i, r := range rows {
		lucks[i] = r.estimate.Luck
	}
	slices.Sort(lucks)
	lowerMedian := lucks[(len(lucks)-1)/2]
	for _, r := range rows {
		r.estimate.Luck = max(r.estimate.Luck, lowerMedian)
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

func (r *Row) judged() bool { return r.Finding == contrast.Unclear || r.rank() == rankSignificant }

// decide sets the interval for the risk, and the finding that follows from it.
func (r *Row) decide(risk float64) {
	r.setInterval(risk)
	r.Finding = directionOf(r.Change())
}

// directionOf lets the interval decide.
func directionOf(c contrast.Change) contrast.Direction {
	c.Significant = c.ExcludesOne()
	return c.Direction()
}

// setInterval widens the interval of the row to that for the risk. Pairs thus keep at least the interval of their ranks, which
// holds whatever their distribution.
func (r *Row) setInterval(risk float64) {
	iv := r.estimate.Interval(risk)
	r.Interval = stat.Interval{Low: min(r.Interval.Low, iv.Low), High: max(r.Interval.High, iv.High), Coverage: iv.Coverage}
}

// changeOf returns the average change of the rows.
func changeOf(rows []*Row, risk float64) contrast.Change {
	var cases []estimate.Log
	for _, r := range rows {
		cases = append(cases, r.estimate)
	}
	e := estimate.Average(cases)
	iv := e.Interval(risk)
	c := contrast.Within(e.Ratio(), iv.Low, iv.High)
	c.HigherIsBetter, c.Significant = rows[0].Metric.HigherIsBetter(), c.ExcludesOne()
	return c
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
	for _, direction := range []contrast.Direction{contrast.Worse, contrast.Better} {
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
func (c *Comparison) firstPool(finding contrast.Direction) *Pool {
	for i := range c.Pools {
		p := &c.Pools[i]
		if p.Change.Direction() == finding && c.countRows(func(r *Row) bool { return r.Metric == p.Metric }) > 0 {
			return p
		}
	}
	return nil
}
