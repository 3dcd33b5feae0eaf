package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// firstCaveats returns what weighs more than the figures: faults, invalid trials and unequal conditions.
func (c *Comparison) firstCaveats(failOn float64) (caveats []string) {
	if c.Newer != "" {
		caveats = append(caveats, "a newer session has uncommitted changes: "+c.Newer)
	}
	if failOn > 0 || len(c.unread()) > 0 {
		caveats = append(caveats, c.Unjudged()...)
	}
	caveats = slices.Concat(caveats, c.Unvaried.Sentences(), c.Evidence())
	var base, head int
	for _, r := range c.rowsThat(func(r *Row) bool { return r.Main }) {
		base, head = base+r.Base.Invalid+r.Base.Failed, head+r.Head.Invalid+r.Head.Failed
	}
	if baseName, headName := c.Sides.Words(); base+head > 0 {
		caveats = append(caveats, fmt.Sprintf("the figures leave out invalid and failed trials: %d of %s, %d of %s", base, baseName, head, headName))
	}
	return append(caveats, c.Sources()...)
}

// warnings returns what else a reader must know before believing the conclusion.
func (c *Comparison) warnings() []string {
	warnings := slices.Concat([]string{c.tooFew()}, phrase.Each(c.Differences, c.ForPeople), []string{c.SpeedNote()})
	const apart = "the sessions ran at different times, so a difference can come from the machine: "
	switch {
	case c.CommonBase != "":
		warnings = append(warnings, "the figures are ratios to the common base "+c.CommonBase)
	case c.Paired() || c.AllFromPairs():
	case c.Sides.Named():
		warnings = append(warnings, apart+RankHint(c.Sides.Base, c.Sides.Head))
	case !c.KnowsSpeed():
		warnings = append(warnings, apart+"use matrix ab")
	}
	return slices.DeleteFunc(warnings, func(text string) bool { return text == "" })
}

// doubts returns the first few doubts about the rows of the screen and the main figures, and as details all others.
func (c *Comparison) doubts(shown []*Row) (brief, details doc.Facts) {
	const mostDoubts, mostMissing = 3, 2
	brief = c.doubtsAbout(slices.Concat(shown, c.rowsThat(func(r *Row) bool { return r.Main })), false)
	if c.marginSuffix() != "" { // the headline says so
		brief = slices.DeleteFunc(brief, func(f doc.Fact) bool { return contrast.Finding(f.Label).Differs() })
	}
	var missing doc.Facts
	for _, m := range c.Missing {
		missing = append(missing, doc.Fact{Label: "missing", Text: m.Cell + ": " + c.ForPeople(m.Why), Minor: true})
	}
	hidden := max(0, len(brief)-mostDoubts) + max(0, len(missing)-mostMissing)
	brief = slices.Concat(brief[:min(len(brief), mostDoubts)], missing[:min(len(missing), mostMissing)])
	details = slices.Concat(c.doubtsAbout(c.rowsThat(func(*Row) bool { return true }), true), missing)
	details = slices.DeleteFunc(details, func(f doc.Fact) bool { return slices.Contains(brief, f) })
	if hidden > 0 {
		brief = append(brief, doc.Fact{Text: fmt.Sprintf("-v has %d more", hidden), Minor: true})
	}
	return brief, details
}

// doubtsAbout gives each doubt about the rows once, with its loads unless all have it.
func (c *Comparison) doubtsAbout(rows []*Row, verbose bool) (doubts doc.Facts) {
	const mostNamed = 2
	names, rowsWith := c.caseNames(), map[doc.Fact][]*Row{}
	for _, r := range rows {
		for _, doubt := range r.doubts(c.Sides, verbose) {
			if rowsWith[doubt] == nil {
				doubts = append(doubts, doubt)
			}
			rowsWith[doubt] = append(rowsWith[doubt], r)
		}
	}
	for i, doubt := range doubts {
		where := phrase.Each(casesOf(rowsWith[doubt]), names.Of)
		if len(where) == len(names) {
			continue
		}
		if !verbose {
			where = phrase.FirstFew(where, mostNamed)
		}
		doubts[i].Text += " (" + strings.Join(where, "; ") + ")"
	}
	return doubts
}

// doubts returns the reasons to distrust the row: why it is not judged, and the problems with each side's trials.
func (r *Row) doubts(sides contrast.Sides, verbose bool) (doubts doc.Facts) {
	baseName, headName := sides.Words()
	add := func(label, prefix, text string) {
		if text != "" {
			doubts = append(doubts, doc.Fact{Label: label, Text: prefix + text, Minor: true})
		}
	}
	add(string(r.Finding), "", r.WhyFor(sides))
	if base, head := r.Base.problems(verbose), r.Head.problems(verbose); base == head {
		add("trials", "both: ", base)
	} else {
		add("trials", baseName+": ", base)
		add("trials", headName+": ", head)
	}
	if r.Main && r.Base.Slow+r.Head.Slow > 0 {
		text := fmt.Sprintf("%d of %d trials of %s and %d of %d of %s", r.Base.Slow, r.Base.SlowOf, baseName, r.Head.Slow, r.Head.SlowOf, headName)
		if verbose && !math.IsNaN(r.SlowP) && r.Head.Slow > r.Base.Slow {
			text += ", p=" + phrase.PValue(r.SlowP)
		}
		add("slow", "over 1.5 times slower than the fastest: ", text)
	}
	return doubts
}

// problems formats what is wrong with the side's trials, as "1 invalid, 2 noisy, spread". Unless it is verbose, it leaves the invalid
// and failed ones to firstCaveats.
func (s *SideResult) problems(verbose bool) string {
	var problems []string
	addCount := func(trials int, problem string) {
		if trials > 0 {
			problems = append(problems, fmt.Sprintf("%d %s", trials, problem))
		}
	}
	if verbose {
		addCount(s.Invalid, "invalid")
		addCount(s.Failed, "failed")
	}
	addCount(s.Interrupted, "interrupted")
	addCount(s.Noisy, "noisy")
	addCount(s.Superseded, "repeated")
	for _, mark := range slices.Concat(s.Marks, s.Caveats) {
		switch mark {
		case bycase.MarkInvalid, bycase.MarkFailed, bycase.MarkNoisy, bycase.CaveatInterrupted:
			// counted above
		case bycase.CaveatDirty, bycase.CaveatNoBuild:
			// shown in the description of the build
		default:
			problems = append(problems, string(mark))
		}
	}
	return strings.Join(problems, ", ")
}

// methodFacts says what was measured, and how the findings came about.
func (c *Comparison) methodFacts() (facts doc.Facts) {
	add := func(label, text string) {
		if text != "" {
			facts = append(facts, doc.Fact{Label: label, Text: text})
		}
	}
	var reasons []string
	labels := map[string][]string{}
	for _, l := range c.LeftOut {
		reasons, labels[l.Why] = append(reasons, l.Why), append(labels[l.Why], l.Metric.Label())
	}
	for _, why := range phrase.Distinct(reasons) {
		add("left out", strings.Join(phrase.Distinct(labels[why]), ", ")+", unless several times worse: "+why)
	}
	facts = append(facts, c.caseNames().Facts()...)
	add("all cases", c.Shared)
	base, head := c.Sides.Words()
	if c.Paired() {
		add("measured", c.Base.source())
		add("change", "within the pairs (Hodges-Lehmann); n: pairs")
		add("method", c.How())
	} else {
		add(base, c.Base.source())
		add(head, c.Head.source())
		add("change", phrase.Either(c.CommonBase != "", "of the ratio to the common base; n: pairs",
			"of the medians; the interval allows for variance between sessions; n: valid trials")+" of "+base+"/"+head)
	}
	if slices.ContainsFunc(c.Rows, func(r Row) bool { return r.Pairs > 0 }) {
		add("values", "of pairs: the median of "+base+", and that median with the change applied")
	}
	if c.decided {
		add("chance", "the 95 % hold for all judged intervals of a comparison at once")
	}
	return facts
}
