package compare

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/compare"
	"felix/internal/judge/evidence"
	"felix/internal/judge/verdict"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
)

// weigh compares what the figures leave out: the faults of the sides, and the anomalies that their guarantee allows. The rows
// must have their final names.
func (c *Comparison) weigh() {
	c.found = evidence.Found{Level: verdict.DefaultAlpha, Cautious: true}
	var cases []evidence.Case
	var all evidence.Case
	for _, r := range slices.Concat(c.Rows, c.passedOver) { // a fault counts wherever it has happened
		if r.Main {
			sides := evidence.Case{Name: r.Case, Base: r.Base.Evidence(), Head: r.Head.Evidence()}
			cases = append(cases, sides)
			all.Base, all.Head = append(all.Base, sides.Base...), append(all.Head, sides.Head...)
			c.found.Add(sides)
		}
	}
	c.found.Shares = evidence.CompareShares(cases, compare.RiskOfShares)
	c.causes, c.newWarnings = all.Head.Causes(), all.NewWarnings()
}

// faultConclusion returns the conclusion if the evidence speaks against head, and otherwise "".
func (c *Comparison) faultConclusion() string {
	weight := c.found.Weight()
	if weight == evidence.Clear {
		return ""
	}
	var what []string
	if c.causes != "" {
		what = append(what, c.causes)
	}
	if c.found.Unread.Head > 0 {
		what = append(what, string(finding.CauseUnchecked))
	}
	for i := range c.found.Shares {
		if s := &c.found.Shares[i]; s.Weight != evidence.Clear {
			what = append(what, "more messages "+string(s.Kind))
		}
	}
	verb := "may be"
	if weight == evidence.Guilty {
		verb = "is"
	}
	base, head := c.Names()
	return fmt.Sprintf("%s %s worse than %s: %s", head, verb, base, strings.Join(phrase.Distinct(what), ", "))
}

// Evidence returns sentences with the faults and the shares of both sides.
func (c *Comparison) Evidence() (sentences []string) {
	base, head := c.Sides.Words()
	add := func(what string, n evidence.Count) {
		if n.Head > 0 {
			sentences = append(sentences, fmt.Sprintf("%s: %d of %d trials of %s, %d of %d of %s", what, n.Head, n.HeadOf, head, n.Base, n.BaseOf, base))
		}
	}
	add(c.causes, c.found.Faults)
	add(string(finding.CauseUnchecked), c.found.Unread)
	for i := range c.found.Shares {
		s := &c.found.Shares[i]
		text := s.Text(head, base)
		if hasOthers := slices.ContainsFunc(c.Rows, func(r Row) bool { return r.Case != s.Case }); hasOthers {
			text = s.Case + ": " + text
		}
		sentences = append(sentences, text)
	}
	if c.newWarnings != "" {
		sentences = append(sentences, "warnings about "+head+" alone: "+c.newWarnings)
	}
	return sentences
}

// hasRatio reports whether at least one metric was measured on both sides of a comparison.
func (r *Report) hasRatio() bool {
	return slices.ContainsFunc(r.Comparisons, func(c *Comparison) bool { return c.count(NoRatio) < len(c.Rows) })
}

// weight returns how much the faults and anomalies speak against head. Only a head that should behave as base does can be guilty:
// between the levels of a factor, or unequal guarantees, a loss is a result.
func (c *Comparison) weight() evidence.Weight {
	if c.Unequal == "" && (c.Factor == "" || c.Factor == ArmFactor) {
		return c.found.Weight()
	}
	return evidence.Clear
}

// ExitCode returns the exit code of the command.
func (r *Report) ExitCode() int {
	if r.FailOn > 0 {
		return r.gravest().exitCode()
	}
	if !r.hasRatio() {
		return evidence.ExitCode(evidence.Describing, evidence.Clear, evidence.CannotJudge)
	}
	weight := evidence.Clear
	for _, c := range r.Comparisons {
		weight = max(weight, c.weight())
	}
	return evidence.ExitCode(evidence.Describing, weight, evidence.Pass)
}
