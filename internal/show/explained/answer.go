package explained

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/explain"
	"felix/internal/judge/pairing"
	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
)

const (
	causeLabel    = "cause"
	adviceLabel   = "try"
	partsLabel    = "parts"
	comparedLabel = "compared"
	unvariedLabel = "not alike"
	effectLabel   = "effect"
)

// LoadLabel heads the paragraph of an Answer whose first line is the key of the case.
const LoadLabel = "load"

// Answer returns what belongs right below a verdict: the cause, the load that differs most, and the next step. It is empty if
// nothing has changed. If the verdict is a failure, the cause of an improvement is no answer either.
func Answer(x *explain.Explanation, failed bool) []Paragraph {
	if len(x.Cases) == 0 || x.Run != nil {
		return nil
	}
	c := x.Named(0)
	effect := c.LeadingEffect()
	if improved := effect != nil && !effect.LooksWorse(); CauseSentence(c) == "" || failed && improved {
		return nil
	}
	load := []string{casekey.ParseKey(c.Name).Without("cpus", "awake", workload.LoneFactor).String()}
	if slices.ContainsFunc(c.Needs, func(n explain.Need) bool { return n.Needed != nil && *n.Needed }) {
		load = append(load, "the regression needs "+needSentences(c)[0])
	}
	return withoutEmpty(append([]Paragraph{causeParagraph(c), {LoadLabel, load}}, nextParagraphs(x, c)...))
}

// Evidence returns the paragraphs that follow Answer(failed), and do not repeat it. Unless it is verbose, it leaves out side
// effects and whatever is not significant.
func Evidence(x *explain.Explanation, failed, verbose bool) []Paragraph {
	all, answered := Paragraphs(x), Answer(x, failed) != nil
	for i := range all {
		p, shown := &all[i], true
		switch p.Label {
		case causeLabel, nextLabel, adviceLabel:
			shown = !answered
		case unvariedLabel: // the verdict begins with it, but knows nothing of slow and fast trials
			shown = verbose || len(x.Cases) > 0 && !x.Cases[0].Paired
		case comparedLabel:
			shown = verbose || !answered || !x.Cases[0].Paired || x.Head != pairing.Head
		case switchesLabel, "also", "same", "unclear":
			shown = verbose
		case effectLabel:
			if !verbose && len(x.Cases) > 0 && len(x.Cases[0].Effects) > 0 {
				p.Lines = significantSentences(&x.Cases[0])
			}
		}
		if !shown {
			p.Lines = nil
		}
	}
	return withoutEmpty(all)
}

// Split divides the explanation of a verdict into what stands above its table, and the details. The former is the Answer with the
// place of the change, and with the slower functions if the cause is none. Without an Answer, it is what the table does not say.
func Split(x *explain.Explanation, failed bool) (brief, details []Paragraph) {
	const verbose = true
	brief = Answer(x, failed)
	shown := []string{"where"}
	if brief == nil {
		shown = phrase.Each(Evidence(x, failed, !verbose), func(p Paragraph) string { return p.Label })
	} else if c := x.Named(0); !c.SiteIsCause() && (c.Cause() == nil || c.Cause().Function == "") {
		shown = append(shown, "code")
	}
	for _, p := range Evidence(x, failed, verbose) {
		if slices.Contains(shown, p.Label) && p.Label != effectLabel && p.Label != comparedLabel {
			brief = append(brief, p)
		} else {
			details = append(details, p)
		}
	}
	return brief, details
}

func withoutEmpty(paragraphs []Paragraph) []Paragraph {
	return slices.DeleteFunc(paragraphs, func(p Paragraph) bool { return len(p.Lines) == 0 || p.Lines[0] == "" })
}

func causeParagraph(c *explain.Case) Paragraph {
	return Paragraph{causeLabel, []string{CauseSentence(c)}}
}

const lastResort = "compare the trials of both sides in the report, or find the commit with matrix bisect"

// NoCause says why the explanation of a change that a gate has found names no cause, and how to get one.
func NoCause(x *explain.Explanation) []Paragraph {
	if len(x.Cases) == 0 {
		return []Paragraph{{causeLabel, []string{"none was looked for: no case has valid trials on both sides"}}, {adviceLabel, []string{lastResort}}}
	}
	why := fmt.Sprintf("none was looked for: %s show no change clearly enough to divide it", phrase.Count(x.Cases[0].BaseTrials, "pair"))
	return []Paragraph{{causeLabel, []string{why}}, {adviceLabel, []string{"run one load again with --case NAME --within 1% --explain"}}}
}

// nextParagraphs has a command, advice, or both if the command takes the profiles that are missing.
func nextParagraphs(x *explain.Explanation, c *explain.Case) []Paragraph {
	step := NextStep(c)
	advice, commands := Paragraph{adviceLabel, []string{step}}, Paragraph{nextLabel, nextCommands(x, c)}
	switch {
	case NextStepIsCommand(c):
		return []Paragraph{{nextLabel, []string{step}}}
	case step == "" && len(commands.Lines) == 0 && c.Certain():
		return []Paragraph{{adviceLabel, []string{lastResort}}}
	case c.Code == nil || step == "":
		return []Paragraph{advice, commands}
	}
	return []Paragraph{advice}
}

// significantSentences is effectSentences for only the results that have changed.
func significantSentences(c *explain.Case) (lines []string) {
	for i := range c.Effects {
		if e := &c.Effects[i]; isStated(e) {
			lines = append(lines, statement(e))
		}
	}
	if lines == nil {
		return []string{"no result is shown to have changed"}
	}
	return lines
}

// Share is a Part as readers see it.
type Share struct {
	Kind    explain.PartKind
	Time    string  // with its unit
	Percent float64 // of the whole change
}

// Shares returns a title that states the whole change, and those of its parts that do not round to 0 %.
func Shares(c *explain.Case) (title string, shares []Share) {
	total := c.PartsNs()
	for _, p := range c.Parts {
		if percent := 100 * p.Ns / total; math.Round(percent) > 0 {
			shares = append(shares, Share{Kind: p.Kind, Time: timeText(p.Ns), Percent: percent})
		}
	}
	return fmt.Sprintf("the %s %s by %s", PartsName(c), phrase.Either(total > 0, "rose", "fell"), timeText(total)), shares
}

// partSentences lists the parts, unless the cause is the only one.
func partSentences(c *explain.Case) []string {
	if len(c.Parts) < 2 {
		return nil
	}
	title, shares := Shares(c)
	lines := []string{title + ":"}
	for _, s := range shares {
		lines = append(lines, fmt.Sprintf("%s (%.0f %%) %s", s.Time, s.Percent, s.Kind))
	}
	return lines
}
