package explain

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/estimate"
	"felix/internal/judge/unvaried"
	"felix/internal/plan/workload"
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
func (x *Explanation) Paragraphs() []Paragraph {
	if len(x.Cases) == 0 {
		const nothing = "nothing to compare: no case has valid trials on both sides"
		return []Paragraph{{effectLabel, []string{nothing}}}
	}
	first := x.named(0)
	if x.Run != nil {
		return x.Run.paragraphs(first)
	}
	paragraphs := append([]Paragraph{x.unvariedParagraph(), {"overall", x.Overall}}, first.resultParagraphs()...)
	if slices.ContainsFunc(x.Cases, func(c Case) bool { return c.MeasuringChanged }) {
		paragraphs = append(paragraphs, Paragraph{"left out", []string{runrecord.MeasuringChanged + ", so that is not compared"}})
	}
	if first.Explained() {
		paragraphs = append(paragraphs, first.causeParagraphs()...)
		paragraphs = append(paragraphs, x.summaryParagraphs()...)
		paragraphs = append(paragraphs, x.nextParagraphs(first)...)
	}
	return withoutEmpty(paragraphs)
}

// unvariedParagraph names what differs in any case although the user has not varied it.
func (x *Explanation) unvariedParagraph() Paragraph {
	short := bycase.ShortestNames(phrase.Each(x.Cases, func(c Case) string { return c.Name }))
	var all unvaried.Differences
	for i := range x.Cases {
		c := x.named(i)
		all = append(all, c.Unvaried.In(phrase.Either(len(x.Cases) > 1, short[c.Name], ""))...)
	}
	return Paragraph{unvariedLabel, all.Sentences()}
}

// named returns a copy of case number i in which the arms go by x.Sides.
func (x *Explanation) named(i int) *Case {
	c := x.Cases[i]
	c.Base, c.Head = x.Sides.Arm(c.Base), x.Sides.Arm(c.Head)
	c.Unvaried = c.Unvaried.Named(c.Base, c.Head)
	if c.Unequal != "" && x.Sides.Named() {
		c.Unequal = c.trials.unequalPromises(c.Base, c.Head)
	}
	return &c
}

// resultParagraphs says what was compared, and how the results and the setups differ.
func (c *Case) resultParagraphs() []Paragraph {
	return []Paragraph{
		{comparedLabel, c.comparedSentences()},
		{"invalid", c.invalidSentences()},
		{"limit", c.brokenLimitSentences()},
		{effectLabel, c.effectSentences()},
		c.causeParagraph(),
		{partsLabel, c.partSentences()},
		c.limitsParagraph(),
		{episodesLabel, c.episodeSentences()},
		{"needs", c.needSentences()},
		{"differs", firstFew(c.tellingDifferences(), (*Difference).sentence)},
		{switchesLabel, firstFew(c.tellingSwitches(), (*Switches).sentence)},
	}
}

// causeParagraphs says where the difference comes from, and what did not change.
func (c *Case) causeParagraphs() []Paragraph {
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
		{placeLabel, append(c.placeSentences(), c.workOrWait()...)},
		{"busy", c.limitSentences()},
		{"code", c.codeSentences()},
		{"also", firstFew(c.furtherChanges(), (*Change).sentence)},
		{"same", c.sameSentences(possiblyChanged)},
		{"unclear", topicSentence("neither shown to differ nor to be the same", c.Unclear, changed)},
	}
}

// sameSentences keeps the topics that have not changed apart from those that have, but by less than their minDelta.
// It says nothing after a stall or a growth, which the medians and peaks of whole trials hide.
func (c *Case) sameSentences(exceptions []Change) []string {
	if slices.ContainsFunc(c.Effects, func(e Effect) bool { return e.Established && e.OfSoak() }) {
		return nil
	}
	var same, slight []Change
	for _, x := range c.Same {
		if !x.AsMeasured && (x.Low > 1+SameWithin || x.High < 1/(1+SameWithin)) {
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
func (x *Explanation) summaryParagraphs() []Paragraph {
	var names []string
	for i := range x.Cases {
		names = append(names, x.Cases[i].Name)
	}
	short := bycase.ShortestNames(names)
	var paragraphs []Paragraph
	for i := 1; i < len(x.Cases); i++ {
		if c := x.named(i); c.Explained() {
			paragraphs = append(paragraphs, Paragraph{"likewise", []string{c.summary(short[c.Name])}},
				Paragraph{episodesLabel, c.episodeSentences()}, Paragraph{"needs", c.needSentences()})
		}
	}
	return paragraphs
}

// comparedSentences names the two sides and the workload, and warns of unequal delivery guarantees.
func (c *Case) comparedSentences() []string {
	compared := fmt.Sprintf("%s with %s: %s, %s", c.Head, c.Base, c.Name, c.trialsText())
	if c.Unequal != "" {
		return []string{compared + runrecord.UnequalSuffix, c.Unequal}
	}
	return []string{compared}
}

func (c *Case) trialsText() string {
	if c.Paired {
		return fmt.Sprintf("n=%d pairs", c.BaseTrials)
	}
	return fmt.Sprintf("n=%d and %d trials", c.BaseTrials, c.HeadTrials)
}

// invalidSentences says how many trials of each side are invalid, and where messages were lost.
func (c *Case) invalidSentences() []string {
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

// summary describes the case in one sentence.
func (c *Case) summary(name string) string {
	text := name
	if effect := c.mainEffect(); effect.Established {
		text += ": " + effect.statement()
	}
	for i := range c.Effects {
		if e := &c.Effects[i]; !e.Established && e.Significant {
			text += "; " + e.statement()
		}
	}
	if len(c.Where) > 0 {
		text += "; " + c.placeSentences()[0]
	}
	return text + c.Unvaried.Suffix()
}

// tellingDifferences returns the differences of the setups. Between two systems, it leaves out the settings that only one has.
func (c *Case) tellingDifferences() []Difference {
	if !slices.ContainsFunc(c.SetupDifferences, func(d Difference) bool { return d.isSystem() }) {
		return c.SetupDifferences
	}
	return slices.DeleteFunc(slices.Clone(c.SetupDifferences), func(d Difference) bool {
		return d.Kind == settingFact && (d.Base == "" || d.Head == "")
	})
}

func (d *Difference) isSystem() bool { return d.Kind == caseFact && d.Name == "system" }

func (d *Difference) sentence() string {
	absent := "unknown"
	switch {
	case d.isSystem():
		absent = workload.SystemFelix.String()
	case d.Kind == caseFact, d.Kind == settingFact && !strings.Contains(d.Name, socketInfix):
		absent = bycase.DefaultLevel // the key of a case omits the parameters that have their default value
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
		topic := changes[i].Topic()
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
	return slices.ContainsFunc(changes, func(c Change) bool { return c.Topic() == topic })
}

// effectSentences says how the results of a benchmark, such as its median latency, differ between
// two sides. Each significant change gets a sentence. The unchanged results share one sentence, and
// so do those that need more trials.
func (c *Case) effectSentences() []string {
	if len(c.Effects) == 0 && c.MeasuringChanged {
		return []string{"not judged"}
	}
	if len(c.Effects) == 0 {
		return []string{"unknown: no valid trials on both sides have a result"}
	}
	var lines, same, unclear, few []string
	var tooFew string
	for i := range c.Effects {
		e := &c.Effects[i]
		switch {
		case e.isStated():
			lines = append(lines, e.statement())
		case e.IsWithin(SameWithin) && !e.AsMeasured:
			same = append(same, e.item())
		case !e.HasInterval():
			few, tooFew = append(few, e.item()), e.tooFewText()
		default:
			unclear = append(unclear, e.item())
		}
	}
	if len(same) > 0 {
		lines = append(lines, "the same within 5 %: "+strings.Join(same, "; "))
	}
	if len(unclear) > 0 {
		intro := phrase.Either(len(lines)+len(few) > 0, "not significant", "no significant difference")
		lines = append(lines, intro+": "+strings.Join(unclear, "; "))
	}
	if len(few) > 0 {
		lines = append(lines, tooFew+": "+strings.Join(few, "; "))
	}
	return lines
}

// tooFewText says how many values an interval needs.
func (c *Change) tooFewText() string {
	switch {
	case c.Needed == 0:
		return "too few trials to tell"
	case c.apart:
		return fmt.Sprintf("too few trials to tell (it needs %d on each side)", c.Needed)
	}
	unit := phrase.Either(c.Design == estimate.Pairs, "pairs", "trials on each side")
	return fmt.Sprintf("too few trials to tell (the stricter test of an explanation needs %d %s)", c.Needed, unit)
}

// statement words a significant effect, as "p50 is 12.0 % higher [10.0, 14.0]: 200.0 -> 224.0 us".
func (e *Effect) statement() string {
	text := e.Name + " is " + e.size()
	if e.AsMeasured {
		text = e.Name + " is " + phrase.Either(e.Ratio > 1, "higher: ", "lower: ") + e.size()
	}
	if e.ConfirmedBy > 0 {
		text += fmt.Sprintf(", n=%d; further pairs, which the verdict does not count, confirm it (%d in all)", e.N, e.ConfirmedBy)
	}
	return text
}

// size is relativeChange, with the values as the verdict has them.
func (e *Effect) size() string {
	switch {
	case !e.Gated:
		return e.relativeChange()
	case e.AsMeasured:
		return e.Values()
	}
	return e.String() + ": " + e.Values()
}

// item words the effect for a list of those that are not significant.
func (e *Effect) item() string { return e.Name + " " + e.size() }

// isStated reports whether the effect gets a sentence of its own.
func (e *Effect) isStated() bool { return e.Established || e.Significant }

// relativeChange returns the change with the interval of its test, such as "12 % higher [10, 14]: 200 -> 224 us". Without a
// ratio, it returns only the medians.
func (c *Change) relativeChange() string {
	if c.AsMeasured {
		return c.medians()
	}
	return c.String() + ": " + c.scaled()
}

// scaled returns the values that go with Ratio. See contrast.Change.Values.
func (c *Change) scaled() string { return c.fromTo(c.Base, c.Base*c.Ratio) }

// shifted returns the values that go with Delta. The smaller is a median, because the error of Delta would swamp it.
func (c *Change) shifted() string {
	if c.Delta < 0 {
		return c.fromTo(c.Head-float64(c.Delta), c.Head)
	}
	return c.fromTo(c.Base, c.Base+float64(c.Delta))
}

// medians returns the medians of both sides, for a sentence that has no estimate of the change.
func (c *Change) medians() string { return c.fromTo(c.Base, c.Head) }

// largerUnits maps a unit to its larger units, each 1000 times the previous one.
var largerUnits = map[string][]string{"us": {"ms", "s"}, "B": {"kB", "MB", "GB"}}

// fromTo returns two values in a readable unit, such as "200 -> 224 us".
func (c *Change) fromTo(base, head float64) string {
	const largerUnitFrom = 10_000
	magnitude := max(math.Abs(base), math.Abs(head))
	unit, perWork, _ := strings.Cut(c.Unit, " ") // such as "us" and "a delivery"
	for _, larger := range largerUnits[unit] {
		if magnitude >= largerUnitFrom {
			base /= 1000
			head /= 1000
			magnitude /= 1000
			unit = larger
		}
	}
	display := phrase.UnitOf(strings.TrimSpace(unit+" "+perWork), magnitude)
	text := fmt.Sprintf("%s -> %s %s", display.Number(base), display.Number(head), display.Name)
	return strings.TrimSpace(text) // a count has no unit
}

// limitSentences describes the bottleneck of each side, in a single sentence if both sides have the same.
func (c *Case) limitSentences() []string {
	base, head := c.BaseBottleneck, c.HeadBottleneck
	switch {
	case base == nil || head == nil:
		return nil
	case base.Name() == head.Name():
		return []string{"the limit is " + head.String()}
	}
	return []string{fmt.Sprintf("the limit of %s is %s", c.Base, base), fmt.Sprintf("the limit of %s is %s", c.Head, head)}
}
