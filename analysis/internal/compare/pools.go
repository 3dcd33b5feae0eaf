package compare

import (
	"cmp"
	"fmt"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
)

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

// addPoolsOfEffects adds the effects of the session that pool several of the rows.
func (c *Comparison) addPoolsOfEffects(rounds *effect.Rounds) {
	var steps []*effect.Step
	rowsOf := map[*effect.Step][]*Row{}
	for _, r := range c.rowsThat((*Row).isEffect) {
		if s := rounds.StepOf(c.Factor, r.Base.MeasuredCase, r.Head.MeasuredCase); s != nil {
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
}

// addPool adds the pool of rows that have their intervals.
func (c *Comparison) addPool(rows []*Row, pooled compare.Cell) {
	first := rows[0]
	p := Pool{Metric: first.Metric, Label: first.Label, Cases: len(rows), Change: pooled.Change, main: first.Main, everyCase: len(rows) == c.cases()}
	p.Change.HigherIsBetter, p.Change.Margin = first.Metric.HigherIsBetter(), verdict.DefaultFailMargin
	p.alike = !slices.ContainsFunc(rows, func(r *Row) bool { return pooled.Ratio < r.Low || pooled.Ratio > r.High })
	c.Pools = append(c.Pools, p)
}

// difference returns the conclusion if any row or pool has found one, and otherwise "".
func (c *Comparison) difference() string {
	base, head := c.Names()
	worse, better := c.count(contrast.Worse), c.count(contrast.Better)
	if worse > 0 && better > 0 {
		return fmt.Sprintf("Against %s, %s is worse in %d and better in %d of %d figures: %s, but %s",
			base, head, worse, better, len(c.Rows), c.largestText(contrast.Worse), c.largestText(contrast.Better))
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
