package explain

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/cells"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

// Paragraph is one labelled section of the text that explains why a benchmark got slower or faster. For example, the
// paragraph "effect" may have the line "p50 is 12 % higher [10, 14]: 200 -> 224 us".
type Paragraph struct {
	Label string
	Lines []string
}

// nextLabel is the label of the paragraph with the next command to type.
const nextLabel = "next"

// Words renders the explanation as paragraphs. It describes the first cell (benchmark case), which differs most clearly, in
// full. Every other cell with a significant finding gets one line.
func (x *Explanation) Words() []Paragraph {
	if len(x.Cells) == 0 {
		return []Paragraph{{"effect", []string{"nothing to compare: no case has valid trials on both sides"}}}
	}
	c := &x.Cells[0]
	all := []Paragraph{
		{"compared", c.comparedSentences()},
		{"invalid", c.invalidSentences()},
		{"effect", c.effectSentences()},
		{"differs", firstFew(c.Facts, (*Difference).sentence)},
	}
	if c.Explained() {
		placeLabel := "where"
		if !c.Certain() {
			placeLabel = "changed" // a place changed, but perhaps without affecting the results
		}
		all = append(all,
			Paragraph{placeLabel, append(c.placeSentences(), c.workOrWait()...)},
			Paragraph{"busy", c.limitSentences()},
			Paragraph{"code", c.codeSentences()},
			Paragraph{"also", firstFew(c.furtherChanges(), (*Change).sentence)},
			Paragraph{"same", topicSentence("the same within 5 %", c.Same, slices.Concat(c.Where, c.Moved, c.Open))},
			Paragraph{"unclear", topicSentence("too few trials to say", c.Open, slices.Concat(c.Where, c.Moved))})
		for i := range x.Cells[1:] {
			if other := &x.Cells[i+1]; other.Explained() {
				all = append(all, Paragraph{"likewise", []string{other.summary()}})
			}
		}
		all = append(all, Paragraph{nextLabel, x.nextCommands(c)})
	}
	return slices.DeleteFunc(all, func(p Paragraph) bool { return len(p.Lines) == 0 })
}

// Explained reports whether the cell has any statistically significant finding: a result, a place or invalid trials.
func (c *Cell) Explained() bool { return c.Certain() || len(c.Where) > 0 || c.Invalid != nil }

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

// invalidSentences says how many trials (benchmark runs) of each side are invalid, and where messages were lost.
func (c *Cell) invalidSentences() []string {
	x := c.Invalid
	if x == nil {
		return nil
	}
	lines := []string{fmt.Sprintf("%d of %d trials of %s are invalid, and %d of %d of %s: %s",
		x.Head, x.HeadOf, c.Head, x.Base, x.BaseOf, c.Base, strings.Join(x.Reasons, ", "))}
	if x.Busy != nil {
		lines = append(lines, "their limit is "+x.Busy.String())
	}
	return append(lines, firstFew(x.Steps, func(s *Step) string {
		return fmt.Sprintf("%d of %d messages that were %s were not %s", s.Missing, s.Of, s.From, s.To)
	})...)
}

// effectSentences says how much the results differ, or that no difference is significant.
func (c *Cell) effectSentences() []string {
	if len(c.Effects) == 0 {
		return []string{"unknown: no valid trials on both sides have a result"}
	}
	var lines, same, unclear []string
	for i := range c.Effects {
		e := &c.Effects[i]
		change := e.relativeChange()
		switch e.Finding {
		case Moved:
			lines = append(lines, e.Name+" is "+change)
		case Same:
			same = append(same, e.Name+" "+change)
		default:
			if optional.Finite(float64(e.Detectable)) {
				change += fmt.Sprintf(" (a change of %.0f %% would have been found)", 100*e.Detectable)
			}
			unclear = append(unclear, e.Name+" "+change)
		}
	}
	if len(same) > 0 {
		lines = append(lines, "the same within 5 %: "+strings.Join(same, "; "))
	}
	if len(unclear) > 0 {
		intro := "no difference is certain"
		if len(lines) > 0 {
			intro = "not certain"
		}
		lines = append(lines, intro+": "+strings.Join(unclear, "; "))
	}
	return lines
}

// relativeChange returns the change with its interval and the medians, as "12 % higher [10, 14]: 200 -> 224 us".
func (c *Change) relativeChange() string {
	if !optional.Finite(float64(c.Ratio)) {
		return c.medians()
	}
	sign, word := 1.0, "higher"
	low, high := c.RatioLow, c.RatioHigh
	if c.Ratio < 1 {
		sign, word = -1, "lower"
		low, high = high, low
	}
	percent := func(ratio Number) string { return fmt.Sprintf("%.3g", sign*100*(float64(ratio)-1)) }
	text := fmt.Sprintf("%s %% %s", percent(c.Ratio), word)
	if optional.Finite(float64(low)) {
		text += fmt.Sprintf(" [%s, %s]", percent(low), percent(high))
	}
	return text + ": " + c.medians()
}

// medians returns the medians of both sides with their unit, as "200 -> 224 us".
func (c *Change) medians() string {
	base, head := float64(c.Base), float64(c.Head)
	const largerUnitFrom = 10_000
	unit, per, _ := strings.Cut(c.Unit, " ") // such as "us" and "a delivery"
	for _, larger := range largerUnits[unit] {
		if max(math.Abs(base), math.Abs(head)) >= largerUnitFrom {
			base, head, unit = base/1000, head/1000, larger
		}
	}
	u := cells.UnitOf(strings.TrimSpace(unit+" "+per), max(math.Abs(base), math.Abs(head)))
	return strings.TrimSpace(fmt.Sprintf("%s -> %s %s", u.Number(base), u.Number(head), u.Name))
}

// largerUnits maps a unit to its larger units, each 1000 times the previous one.
var largerUnits = map[string][]string{"us": {"ms", "s"}, "B": {"kB", "MB", "GB"}}

// sentence says what changed, and where.
func (c *Change) sentence() string { return fmt.Sprintf("%s: %s %s", c.At, c.Name, c.medians()) }

// placeSentences names the places that account for the effect. For a latency, the places are stages of the message path,
// and each sentence gives the stage's part of the total change.
func (c *Cell) placeSentences() []string {
	if c.Throughput {
		return firstFew(c.Where, (*Change).sentence)
	}
	latency := c.mainEffect()
	return firstFew(c.Where, func(stage *Change) string {
		word, low, high := "longer", stage.DeltaLow, stage.DeltaHigh
		if stage.Delta < 0 {
			word, low, high = "shorter", -high, -low
		}
		text := fmt.Sprintf("%s takes %s us %s [%s, %s]",
			stage.At, digits(math.Abs(float64(stage.Delta))), word, digits(float64(low)), digits(float64(high)))
		sameDirection := (stage.Delta < 0) == (latency.Delta < 0)
		if latency.Finding == Moved && sameDirection {
			text += fmt.Sprintf(", of %s us in all", digits(math.Abs(float64(latency.Delta))/1e3)) // nanoseconds to microseconds
		}
		return text + ": " + stage.medians()
	})
}

// digits formats v with three significant digits, or as a whole number from 100 on.
func digits(v float64) string {
	if math.Abs(v) >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}

// workOrWait says whether the extra time in the most likely place is spent computing or waiting. It returns nil if the
// measurements cannot tell.
func (c *Cell) workOrWait() []string {
	if c.Throughput {
		return c.workOrWaitForRate()
	}
	cpu := c.cpuOfFirstStage()
	if cpu == nil || c.Where[0].Delta <= 0 {
		return nil
	}
	stage := &c.Where[0]
	// CPU time is measured per delivery, but a stage can include the work for all deliveries of a message.
	maxExtraCPU, minExtraCPU := float64(cpu.DeltaHigh)*c.fanout, float64(cpu.DeltaLow)*c.fanout
	switch {
	case maxExtraCPU < float64(stage.DeltaLow)/2: // CPU time accounts for less than half of the extra time
		return []string{fmt.Sprintf("it waits there and does not compute: the CPU time of the process %s went %s",
			cpu.At, cpu.medians())}
	case minExtraCPU > float64(stage.DeltaHigh)/2: // CPU time accounts for more than half
		return []string{fmt.Sprintf("it computes there: the CPU time of the process %s went %s", cpu.At, cpu.medians())}
	}
	return nil
}

// workOrWaitForRate says whether a lower rate comes from more work per byte or from idle processors.
func (c *Cell) workOrWaitForRate() []string {
	busy := c.find(busyCPUs, "machine")
	costIndex := slices.IndexFunc(c.Effects, func(e Effect) bool { return e.Metric == runrecord.CPUSecondsPerGB })
	if busy == nil || costIndex < 0 {
		return nil
	}
	costsMore := c.Effects[costIndex].Finding == Moved && c.Effects[costIndex].Delta > 0
	switch {
	case costsMore && busy.Finding == Same:
		return []string{"each byte takes more work, and the processors are as busy as before: " + busy.medians()}
	case !costsMore && busy.Finding == Moved && busy.Delta < 0:
		return []string{"somebody waits: the busy processors went " + busy.medians() +
			", and a byte takes no more work for certain"}
	}
	return nil
}

// processesOf maps the first word of a stage name to the processes that can run the stage. A process is named after what it
// hosts: "clients" has the publishers and subscribers, and "all" has the broker too.
var processesOf = map[string][]string{
	"broker": {"broker", "all"}, "client": {"publisher", "clients", "all"}, "publish": {"publisher", "clients", "all"},
	"hand-over": {"subscriber", "clients", "all"},
}

// cpuOfFirstStage returns the change in CPU time of the process that runs the stage c.Where[0], or nil if it is unknown.
func (c *Cell) cpuOfFirstStage() *Change {
	if len(c.Where) == 0 {
		return nil
	}
	firstWord, _, _ := strings.Cut(c.Where[0].At, " ")
	for _, process := range processesOf[firstWord] {
		if cpu := c.find(cpuTime, process); cpu != nil {
			return cpu
		}
	}
	return nil
}

// find returns the change of the named quantity at the given place, or nil if there is none.
func (c *Cell) find(name, at string) *Change {
	for _, list := range [][]Change{c.Where, c.Moved, c.Same, c.Open} {
		if i := slices.IndexFunc(list, func(x Change) bool { return x.Name == name && x.At == at }); i >= 0 {
			return &list[i]
		}
	}
	return nil
}

// furtherChanges returns c.Moved, without the CPU time if workOrWait already reports it.
func (c *Cell) furtherChanges() []Change {
	if c.Throughput || len(c.workOrWait()) == 0 {
		return c.Moved
	}
	reported := c.cpuOfFirstStage()
	return slices.DeleteFunc(slices.Clone(c.Moved), func(x Change) bool { return x.quantity == reported.quantity })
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
	if d.Kind == "case" { // the key of a case omits the parameters that have their default value
		absent = "default"
	}
	return fmt.Sprintf("%s %s: %s -> %s", d.Kind, d.Name, cmp.Or(d.Base, absent), cmp.Or(d.Head, absent))
}

// firstFew describes the first few items and only counts the rest, so that the explanation fits on a screen.
func firstFew[T any](items []T, describe func(*T) string) []string {
	const maxLines = 5
	var lines []string
	for i := range items {
		if i == maxLines && len(items) > maxLines+1 { // a note about a single item would be as long as the item
			return append(lines, fmt.Sprintf("and %d more: see --format json", len(items)-maxLines))
		}
		lines = append(lines, describe(&items[i]))
	}
	return lines
}

// topicSentence lists the topics of the changes in one sentence that begins with intro. Several quantities can share a
// topic. A topic that also occurs in others is omitted, because intro would not be true of the whole topic.
func topicSentence(intro string, changes, others []Change) []string {
	var stages, topics []string
	for i := range changes {
		topic := changes[i].quantity.topicOrName()
		if topic == stageTime {
			stages = append(stages, changes[i].At)
			continue
		}
		inOthers := slices.ContainsFunc(others, func(o Change) bool { return o.quantity.topicOrName() == topic })
		if !inOthers && !slices.Contains(topics, topic) {
			topics = append(topics, topic)
		}
	}
	if len(stages) > 0 {
		topics = append([]string{"the time of " + strings.Join(stages, ", ")}, topics...)
	}
	if len(topics) == 0 {
		return nil
	}
	return []string{intro + ": " + strings.Join(topics, "; ")}
}
