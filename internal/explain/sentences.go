package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/runrecord"
)

// Paragraph is one labelled section of the text that explains why a benchmark got slower or faster.
// For example, the paragraph "effect" may have the line "p50 is 12 % higher [10, 14]: 200 -> 224 us".
type Paragraph struct {
	Label string
	Lines []string
}

// nextLabel is the label of the paragraph with the next commands to type.
const nextLabel = "next"

func (p Paragraph) holdsCommands() bool { return p.Label == nextLabel }

// Paragraphs renders the explanation as paragraphs, none of them empty. There is one cell per workload.
// The first cell differs most clearly and is described in full. Every other cell with a significant
// finding gets one line.
func (x *Explanation) Paragraphs() []Paragraph {
	if len(x.Cells) == 0 {
		const nothing = "nothing to compare: no case has valid trials on both sides"
		return []Paragraph{{"effect", []string{nothing}}}
	}
	first := &x.Cells[0]
	paragraphs := first.resultParagraphs()
	if first.Explained() {
		paragraphs = append(paragraphs, first.causeParagraphs()...)
		paragraphs = append(paragraphs, summaryParagraphs(x.Cells[1:])...)
		paragraphs = append(paragraphs, Paragraph{nextLabel, x.nextCommands(first)})
	}
	return slices.DeleteFunc(paragraphs, func(p Paragraph) bool { return len(p.Lines) == 0 })
}

// resultParagraphs says what was compared, and how the results and the setups differ.
func (c *Cell) resultParagraphs() []Paragraph {
	return []Paragraph{
		{"compared", c.comparedSentences()},
		{"invalid", c.invalidSentences()},
		{"effect", c.effectSentences()},
		{"differs", firstFew(c.SetupDifferences, (*Difference).sentence)},
	}
}

// causeParagraphs says where the difference comes from, and what did not change.
func (c *Cell) causeParagraphs() []Paragraph {
	placeLabel := "where"
	if !c.Certain() {
		placeLabel = "changed" // a place changed, but perhaps without affecting the results
	}
	changed := slices.Concat(c.Where, c.Moved)
	possiblyChanged := slices.Concat(changed, c.Unclear)
	return []Paragraph{
		{placeLabel, append(c.placeSentences(), c.workOrWait()...)},
		{"busy", c.limitSentences()},
		{"code", c.codeSentences()},
		{"also", firstFew(c.furtherChanges(), (*Change).sentence)},
		{"same", topicSentence("the same within 5 %", c.Same, possiblyChanged)},
		{"unclear", topicSentence("too few trials to say", c.Unclear, changed)},
	}
}

// summaryParagraphs returns a one-line paragraph for each cell that has a significant finding.
func summaryParagraphs(cells []Cell) []Paragraph {
	var paragraphs []Paragraph
	for i := range cells {
		if c := &cells[i]; c.Explained() {
			paragraphs = append(paragraphs, Paragraph{"likewise", []string{c.summary()}})
		}
	}
	return paragraphs
}

// comparedSentences names the two sides and the workload, and warns of unequal delivery guarantees.
func (c *Cell) comparedSentences() []string {
	compared := fmt.Sprintf("%s with %s: %s, %s", c.Head, c.Base, c.Name, c.trialsText())
	if c.Unequal != "" {
		return []string{compared + runrecord.UnequalSuffix, c.Unequal}
	}
	return []string{compared}
}

func (c *Cell) trialsText() string {
	if c.Paired {
		return fmt.Sprintf("n=%d pairs", c.BaseTrials)
	}
	return fmt.Sprintf("n=%d and %d trials", c.BaseTrials, c.HeadTrials)
}

// invalidSentences says how many trials of each side are invalid, and where messages were lost.
func (c *Cell) invalidSentences() []string {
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
	return append(lines, firstFew(invalid.Steps, (*Step).sentence)...)
}

func (s *Step) sentence() string {
	return fmt.Sprintf("%d of %d messages that were %s were not %s", s.Missing, s.Of, s.From, s.To)
}

// summary describes the cell in one sentence.
func (c *Cell) summary() string {
	text := c.Name
	if effect := c.mainEffect(); effect.Finding == Moved {
		text += fmt.Sprintf(": %s is %s", effect.Name, effect.relativeChange())
	}
	if len(c.Where) > 0 {
		text += "; " + c.placeSentences()[0]
	}
	return text
}

func (d *Difference) sentence() string {
	absent := "none"
	if d.Kind == caseFact { // the key of a case omits the parameters that have their default value
		absent = "default"
	}
	return fmt.Sprintf("%s %s: %s -> %s", d.Kind, d.Name, cmp.Or(d.Base, absent), cmp.Or(d.Head, absent))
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
func topicSentence(intro string, changes, exceptions []Change) []string {
	var stages, topics []string
	for i := range changes {
		topic := changes[i].quantity.topicOrName()
		switch {
		case topic == stageTime:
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

func hasTopic(changes []Change, topic string) bool {
	return slices.ContainsFunc(changes, func(c Change) bool { return c.quantity.topicOrName() == topic })
}
