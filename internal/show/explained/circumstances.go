package explained

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/causes"
	"felix/internal/judge/evidence"
	"felix/internal/judge/explain"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// brokenLimitSentences says how base fares with each limit that head has broken, which tells whether the change is to blame.
func brokenLimitSentences(c *explain.Case) (lines []string) {
	if c.Trials == nil || len(c.Trials.Base) == 0 {
		return nil
	}
	for _, l := range c.Trials.BrokenLimits {
		switch answer, shown := l.Hold(c.Trials.Base); answer {
		case evidence.Pass:
			lines = append(lines, fmt.Sprintf("%s keeps %s: %s", c.Base, l.Text, shown))
		case evidence.Fail:
			lines = append(lines, fmt.Sprintf("%s breaks %s too: %s", c.Base, l.Text, shown))
		}
	}
	return lines
}

const limitsLabel = "limits"

// limitsReached says in how many trials of a side the server has run into a limit of its container or cgroup.
func limitsReached(side string, trials []*runrecord.Record) (sentences []string) {
	var throttled, killed int
	var cores float64
	for _, r := range trials {
		if quota, reached := causes.ServerQuota(r); reached {
			throttled, cores = throttled+1, quota.LimitCores
		}
		if r.Has(finding.CodeOutOfMemory) {
			killed++
		}
	}
	say := func(n int, what string) {
		if n > 0 {
			sentences = append(sentences, fmt.Sprintf("the server of %s was %s in %d of %s", side, what, n, phrase.Count(len(trials), "trial")))
		}
	}
	say(killed, "killed for lack of memory")
	say(throttled, fmt.Sprintf("throttled by its quota of %.3g CPUs", cores))
	return sentences
}

func limitsParagraph(c *explain.Case) Paragraph {
	t := optional.OrZero(c.Trials)
	return Paragraph{limitsLabel, slices.Concat(
		limitsReached(c.Head, slices.Concat(t.Head, t.HeadInvalid)), limitsReached(c.Base, slices.Concat(t.Base, t.BaseInvalid)))}
}

// needSentences names the ingredients that the regression needs, and says what is left of it without each.
func needSentences(c *explain.Case) []string {
	if len(c.Needs) == 0 {
		return nil
	}
	var needed, lines []string
	conclusion := "no single ingredient of the case"
	for i := range c.Needs {
		n := &c.Needs[i]
		if n.Needed == nil {
			conclusion = "unknown"
		} else if *n.Needed {
			needed = append(needed, n.Name)
		}
		lines = append(lines, "without "+n.Name+", "+remainder(n, c.Head))
	}
	if len(needed) > 0 {
		conclusion = strings.Join(needed, " and ")
	}
	return append([]string{conclusion}, lines...)
}

func remainder(n *explain.Need, head string) string {
	switch {
	case n.Needed == nil:
		return fmt.Sprintf("too few pairs were valid (n=%d)", n.Pairs)
	case n.HeadFaults > 0 || n.Metric == "":
		return fmt.Sprintf("%s has a fault in %d of %d pairs", head, n.HeadFaults, n.HeadFaults+n.Pairs)
	}
	return fmt.Sprintf("%s is %s (n=%d pairs)", n.Label, n.Left.Words(), n.Pairs)
}

const switchesLabel = "switches"

// tellingSwitches leaves out those of two sessions that have been tested. Where they differ, they are among the changes.
func tellingSwitches(c *explain.Case) []explain.Switches {
	if slices.ContainsFunc(c.Switches, func(s explain.Switches) bool { return s.All.Apart && s.All.Enough }) {
		return nil
	}
	return c.Switches
}

func switchesSentence(s *explain.Switches) string {
	if s.All.N == 0 {
		return s.Process + ": unknown on at least one side"
	}
	return fmt.Sprintf("%s: %s, %s of them involuntary; n=%d", s.Process, relativeChange(&s.All),
		strings.TrimSuffix(medians(&s.Involuntary), " a delivery"), s.All.N)
}

const episodesLabel = "episodes"

func episodeSentences(c *explain.Case) []string {
	if c.Episodes == nil {
		return nil
	}
	return []string{c.Head + ": " + tallySentence(&c.Episodes.Head), c.Base + ": " + tallySentence(&c.Episodes.Base)}
}

func tallySentence(t *explain.EpisodeTally) string {
	if t.Episodes == 0 {
		return fmt.Sprintf("none in n=%d trials", t.Trials)
	}
	var causes []string
	for _, cause := range phrase.MostFrequentFirst(t.Causes) {
		causes = append(causes, fmt.Sprintf("%d %s", t.Causes[cause], cause))
	}
	ofWorst := ""
	if t.Described < t.Episodes {
		ofWorst = fmt.Sprintf("of the %d worst: ", t.Described)
	}
	parts := []string{
		fmt.Sprintf("%s a trial, in %d of n=%d trials", phrase.Digits(t.PerTrial), t.TrialsWith, t.Trials),
		fmt.Sprintf("%smedian %s, longest %s", ofWorst, phrase.Stretch(t.MedianNs), phrase.Stretch(t.LongestNs)),
		strings.Join(causes, ", "),
	}
	if t.Recurring > 0 {
		parts = append(parts, fmt.Sprintf("%d recur, every %s", t.Recurring, phrase.Stretch(t.PeriodNs)))
	}
	if functions := phrase.MostFrequentFirst(t.Functions); len(functions) > 0 {
		parts = append(parts, fmt.Sprintf("in %s (%s with a CPU profile)", functions[0], phrase.Count(t.Functions[functions[0]], "episode")))
	}
	return strings.Join(parts, "; ")
}

// fileSentences says how much the server of a side wrote to files, where that stands out.
func fileSentences(c *explain.Case) (lines []string) {
	names, t := []string{c.Base, c.Head}, optional.OrZero(c.Trials)
	for side, trials := range [][]*runrecord.Record{t.Base, t.Head} {
		if text := causes.FileWrites(trials...); text != "" {
			lines = append(lines, names[side]+": "+text)
		}
	}
	return lines
}
