package explained

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/explain"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Paragraph is one labelled section of the text that explains why a benchmark got slower or faster.
// For example, the paragraph "effect" may have the line "p50 is 12 % higher [10, 14]: 200 -> 224 us".
type Paragraph struct {
	Label string
	Lines []string
}

// nextLabel is the label of the paragraph with the next commands to type.
const nextLabel = "next"

// HoldsCommands reports whether the lines are for a shell.
func (p Paragraph) HoldsCommands() bool { return p.Label == nextLabel }

// Paragraphs renders the explanation as paragraphs, none of them empty. There is one case per workload.
// The first case differs most clearly and is described in full. Every other case with a significant
// finding gets one line.
func Paragraphs(x *explain.Explanation) []Paragraph {
	if len(x.Cases) == 0 {
		const nothing = "nothing to compare: no case has valid trials on both sides"
		return []Paragraph{{effectLabel, []string{nothing}}}
	}
	first := x.Named(0)
	if x.Run != nil {
		return runParagraphs(x.Run, first)
	}
	paragraphs := append([]Paragraph{unvariedParagraph(x), {"overall", x.Overall}}, resultParagraphs(first)...)
	if slices.ContainsFunc(x.Cases, func(c explain.Case) bool { return c.MeasuringChanged }) {
		paragraphs = append(paragraphs, Paragraph{"left out", []string{runrecord.MeasuringChanged + ", so that is not compared"}})
	}
	if first.Explained() {
		paragraphs = append(paragraphs, causeParagraphs(first)...)
		paragraphs = append(paragraphs, summaryParagraphs(x)...)
		paragraphs = append(paragraphs, nextParagraphs(x, first)...)
	}
	return withoutEmpty(paragraphs)
}

// unvariedParagraph names what differs in any case although the user has not varied it.
func unvariedParagraph(x *explain.Explanation) Paragraph {
	short := bycase.PlainNames(phrase.Each(x.Cases, func(c explain.Case) string { return c.Name }))
	var all unvaried.Differences
	for i := range x.Cases {
		c := x.Named(i)
		all = append(all, c.Unvaried.In(phrase.Either(len(x.Cases) > 1, short[c.Name], ""))...)
	}
	return Paragraph{unvariedLabel, all.Sentences()}
}

// resultParagraphs says what was compared, and how the results and the setups differ.
func resultParagraphs(c *explain.Case) []Paragraph {
	return []Paragraph{
		{comparedLabel, comparedSentences(c)},
		{"invalid", invalidSentences(c)},
		{"limit", brokenLimitSentences(c)},
		{effectLabel, effectSentences(c)},
		causeParagraph(c),
		{partsLabel, partSentences(c)},
		limitsParagraph(c),
		{episodesLabel, episodeSentences(c)},
		{"files", fileSentences(c)},
		{"needs", needSentences(c)},
		{"differs", firstFew(c.TellingDifferences(), (*explain.Difference).String)},
		{switchesLabel, firstFew(tellingSwitches(c), switchesSentence)},
	}
}

// causeParagraphs says where the difference comes from, and what did not change.
func causeParagraphs(c *explain.Case) []Paragraph {
	if len(c.Unvaried) > 0 {
		return nil
	}
	placeLabel := "where"
	if !c.Certain() {
		placeLabel = "changed" // a place changed, but perhaps without affecting the results
	}
	changed := slices.Concat(c.Where, c.Moved)
	possiblyChanged := slices.Concat(changed, c.Unclear)
	return []Paragraph{
		{placeLabel, placeSentences(c)},
		{"busy", limitSentences(c)},
		{"code", codeSentences(c)},
		{"also", firstFew(furtherChanges(c), changeSentence)},
		{"same", sameSentences(c, possiblyChanged)},
		{"unclear", topicSentence("neither shown to differ nor to be the same", c.Unclear, changed)},
	}
}

// sameSentences keeps the topics that have not changed apart from those that have, but by less than their minDelta.
// It says nothing after a stall or a growth, which the medians and peaks of whole trials hide.
func sameSentences(c *explain.Case, exceptions []explain.Change) []string {
	if slices.ContainsFunc(c.Effects, func(e explain.Effect) bool { return e.Established && e.OfSoak() }) {
		return nil
	}
	var same, slight []explain.Change
	for _, x := range c.Same {
		if !x.AsMeasured && (x.Low > 1+explain.SameWithin || x.High < 1/(1+explain.SameWithin)) {
			slight = append(slight, x)
		} else {
			same = append(same, x)
		}
	}
	return slices.Concat(
		topicSentence("the same within 5 %", same, slices.Concat(exceptions, slight)),
		topicSentence("changed too little to matter", slight, exceptions))
}

// summaryParagraphs returns a paragraph of one sentence for each further case that has a significant finding.
func summaryParagraphs(x *explain.Explanation) []Paragraph {
	var names []string
	for i := range x.Cases {
		names = append(names, x.Cases[i].Name)
	}
	short := bycase.PlainNames(names)
	var paragraphs []Paragraph
	for i := 1; i < len(x.Cases); i++ {
		if c := x.Named(i); c.Explained() {
			paragraphs = append(paragraphs, Paragraph{"likewise", []string{summary(c, short[c.Name])}},
				Paragraph{episodesLabel, episodeSentences(c)}, Paragraph{"needs", needSentences(c)})
		}
	}
	return paragraphs
}

// comparedSentences names the two sides and the workload, and warns of unequal delivery guarantees.
func comparedSentences(c *explain.Case) []string {
	compared := fmt.Sprintf("%s with %s: %s, %s", c.Head, c.Base, casekey.ParseKey(c.Name).Except(keptAwake), trialsText(c))
	if c.Unequal != "" {
		return []string{compared + runrecord.UnequalSuffix, c.Unequal}
	}
	return []string{compared}
}

// keptAwake reports whether a term says that the CPUs do not idle, which is usual and means nothing to most readers.
func keptAwake(t casekey.Term) bool { return t.Factor == "awake" && t.Level == "on" }

func trialsText(c *explain.Case) string {
	if c.Paired {
		return fmt.Sprintf("n=%d pairs", c.BaseTrials)
	}
	return fmt.Sprintf("n=%d and %d trials", c.BaseTrials, c.HeadTrials)
}

// invalidSentences says how many trials of each side are invalid, and where messages were lost.
func invalidSentences(c *explain.Case) []string {
	invalid := c.Invalid
	if invalid == nil {
		return nil
	}
	head := fmt.Sprintf("%d of %d trials of %s are invalid", invalid.Head, invalid.HeadOf, c.Head)
	base := fmt.Sprintf("%d of %d of %s", invalid.Base, invalid.BaseOf, c.Base)
	reasons := strings.Join(invalid.Reasons, ", ")
	lines := []string{fmt.Sprintf("%s, and %s: %s", head, base, reasons)}
	if invalid.Bottleneck != nil {
		lines = append(lines, "their limit is "+invalid.Bottleneck.String())
	}
	return append(lines, firstFew(invalid.Steps, stepSentence)...)
}

func stepSentence(s *explain.Step) string {
	return fmt.Sprintf("%d of %d %s that were %s were not %s", s.Missing, s.Of, phrase.Either(s.OfDeliveries, "deliveries", "messages"), s.From, s.To)
}

// summary describes the case in one sentence.
func summary(c *explain.Case, name string) string {
	text := name
	if effect := c.MainEffect(); effect.Established {
		text += ": " + statement(effect)
	}
	for i := range c.Effects {
		if e := &c.Effects[i]; !e.Established && e.Significant {
			text += "; " + statement(e)
		}
	}
	if len(c.Where) > 0 {
		text += "; " + placeSentences(c)[0]
	}
	return text + c.Unvaried.Suffix()
}

// firstFew describes the first few items and only counts the rest, so that the explanation fits on
// a screen.
func firstFew[T any](items []T, describe func(*T) string) []string {
	const maxLines = 5
	numShown := len(items)
	if numShown > maxLines+1 { // a note about a single item would be as long as the item
		numShown = maxLines
	}
	var lines []string
	for i := range numShown {
		lines = append(lines, describe(&items[i]))
	}
	if omitted := len(items) - numShown; omitted > 0 {
		lines = append(lines, fmt.Sprintf("and %d more: see --format json", omitted))
	}
	return lines
}

// topicSentence lists the topics of the changes in one sentence that begins with intro. Several
// quantities can share a topic. A topic that also occurs in exceptions is omitted, because intro
// would not be true of the whole topic.
func topicSentence(intro string, changes, exceptions []explain.Change) []string {
	var stages, topics []string
	for i := range changes {
		topic := changes[i].Topic()
		switch {
		case changes[i].IsStage():
			stages = append(stages, changes[i].At)
		case !hasTopic(exceptions, topic) && !slices.Contains(topics, topic):
			topics = append(topics, topic)
		}
	}
	if len(stages) > 0 {
		topics = slices.Insert(topics, 0, "the time of "+strings.Join(stages, ", "))
	}
	if len(topics) == 0 {
		return nil
	}
	return []string{intro + ": " + strings.Join(topics, "; ")}
}

func hasTopic(changes []explain.Change, topic string) bool {
	return slices.ContainsFunc(changes, func(c explain.Change) bool { return c.Topic() == topic })
}

// limitSentences describes the bottleneck of each side, in a single sentence if both sides have the same.
func limitSentences(c *explain.Case) []string {
	base, head := c.BaseBottleneck, c.HeadBottleneck
	switch {
	case base == nil || head == nil || !base.Known() && !head.Known():
		return nil
	case base.Code == head.Code:
		return []string{"the limit is " + head.String()}
	}
	return []string{fmt.Sprintf("the limit of %s is %s", c.Base, base), fmt.Sprintf("the limit of %s is %s", c.Head, head)}
}
