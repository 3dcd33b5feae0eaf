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

// Paragraph is a part of the explanation in words: a label and its sentences.
type Paragraph struct {
	Label string
	Lines []string
}

// nextLabel is the label of the paragraph with the next command to type.
const nextLabel = "next"

// Words returns the explanation in words. It tells most about the first cell, which has the clearest effect.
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
			placeLabel = "changed" // but perhaps without an effect on the results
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
		all = append(all, Paragraph{nextLabel, x.next(c)})
	}
	return slices.DeleteFunc(all, func(p Paragraph) bool { return len(p.Lines) == 0 })
}

// Explained reports whether anything is certain.
func (c *Cell) Explained() bool { return c.Certain() || len(c.Where) > 0 || c.Invalid != nil }

func (c *Cell) comparedSentences() []string {
	compared := fmt.Sprintf("%s with %s: %s, %s", c.Head, c.Base, c.Name, c.trialsText())
	if c.Unequal != "" {
		return []string{compared + runrecord.BetweenUnequal, c.Unequal}
	}
	return []string{compared}
}

func (c *Cell) trialsText() string {
	if c.Paired {
		return fmt.Sprintf("n=%d pairs", c.BaseTrials)
	}
	return fmt.Sprintf("n=%d and %d trials", c.BaseTrials, c.HeadTrials)
}

// invalidSentences say which side has invalid trials, and where its messages were lost.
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

// effectSentences say how much the results differ, or that no difference is certain.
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
	unit, per, _ := strings.Cut(c.Unit, " ") // such as "us" and "a delivery"
	for _, larger := range largerUnits[unit] {
		if max(math.Abs(base), math.Abs(head)) >= 10_000 {
			base, head, unit = base/1000, head/1000, larger
		}
	}
	u := cells.UnitOf(strings.TrimSpace(unit+" "+per), max(math.Abs(base), math.Abs(head)))
	return strings.TrimSpace(fmt.Sprintf("%s -> %s %s", u.Number(base), u.Number(head), u.Name))
}

// largerUnits lists units that are 1000 times larger than the one before.
var largerUnits = map[string][]string{"us": {"ms", "s"}, "B": {"kB", "MB", "GB"}}

// sentence says what changed, and where.
func (c *Change) sentence() string { return fmt.Sprintf("%s: %s %s", c.At, c.Name, c.medians()) }

// placeSentences name the places of the effect. For a latency, these are stages, and their times are parts of it.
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
		if latency.Finding == Moved && (stage.Delta < 0) == (latency.Delta < 0) {
			text += fmt.Sprintf(", of %s us in all", digits(math.Abs(float64(latency.Delta))/1e3)) // from ns
		}
		return text + ": " + stage.medians()
	})
}

// digits prints three digits, or all digits of larger numbers.
func digits(v float64) string {
	if math.Abs(v) >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}

// workOrWait says whether the first place works more or waits longer, if that is certain.
func (c *Cell) workOrWait() []string {
	if c.Throughput {
		return c.workOrWaitForRate()
	}
	cpu := c.cpuOfFirstStage()
	if cpu == nil || c.Where[0].Delta <= 0 {
		return nil
	}
	longer := &c.Where[0]
	// The CPU time is that of one delivery. A stage can include the work for all deliveries of a message.
	most, least := float64(cpu.DeltaHigh)*c.fanout, float64(cpu.DeltaLow)*c.fanout
	switch {
	case most < float64(longer.DeltaLow)/2:
		return []string{fmt.Sprintf("it waits there and does not compute: the CPU time of the process %s went %s", cpu.At, cpu.medians())}
	case least > float64(longer.DeltaHigh)/2:
		return []string{fmt.Sprintf("it computes there: the CPU time of the process %s went %s", cpu.At, cpu.medians())}
	}
	return nil
}

// workOrWaitForRate says whether a lower rate comes from more work for each byte, or from processors that wait.
func (c *Cell) workOrWaitForRate() []string {
	busy := c.find(busyCPUs, "machine")
	cost := slices.IndexFunc(c.Effects, func(e Effect) bool { return e.Metric == runrecord.CPUSecondsPerGB })
	if busy == nil || cost < 0 {
		return nil
	}
	costsMore := c.Effects[cost].Finding == Moved && c.Effects[cost].Delta > 0
	switch {
	case costsMore && busy.Finding == Same:
		return []string{"each byte takes more work, and the processors are as busy as before: " + busy.medians()}
	case !costsMore && busy.Finding == Moved && busy.Delta < 0:
		return []string{"somebody waits: the busy processors went " + busy.medians() + ", and a byte takes no more work for certain"}
	}
	return nil
}

// processesOf lists, by the first word of a stage's name, the processes in which the stage can run. The name of a process
// tells which roles it has.
var processesOf = map[string][]string{
	"broker": {"broker", "all"}, "client": {"publisher", "clients", "all"}, "publish": {"publisher", "clients", "all"},
	"hand-over": {"subscriber", "clients", "all"},
}

// cpuOfFirstStage returns the CPU time of the process in which the first place of a latency runs, or nil if it is not known.
func (c *Cell) cpuOfFirstStage() *Change {
	if len(c.Where) == 0 {
		return nil
	}
	part, _, _ := strings.Cut(c.Where[0].At, " ")
	for _, process := range processesOf[part] {
		if cpu := c.find(cpuTime, process); cpu != nil {
			return cpu
		}
	}
	return nil
}

// find returns what became of a quantity, or nil if it is unknown.
func (c *Cell) find(name, at string) *Change {
	for _, list := range [][]Change{c.Where, c.Moved, c.Same, c.Open} {
		if i := slices.IndexFunc(list, func(x Change) bool { return x.Name == name && x.At == at }); i >= 0 {
			return &list[i]
		}
	}
	return nil
}

// furtherChanges returns what changed beside the places, without the CPU time if workOrWait has told it.
func (c *Cell) furtherChanges() []Change {
	if c.Throughput || len(c.workOrWait()) == 0 {
		return c.Moved
	}
	told := c.cpuOfFirstStage()
	return slices.DeleteFunc(slices.Clone(c.Moved), func(x Change) bool { return x.quantity == told.quantity })
}

// summary describes a further cell in one sentence.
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
	return fmt.Sprintf("%s %s: %s -> %s", d.Kind, d.Name, cmp.Or(d.Base, "none"), cmp.Or(d.Head, "none"))
}

// firstFew describes the first of many things, and counts the rest. So the explanation fits on a screen.
func firstFew[T any](all []T, describe func(*T) string) []string {
	const most = 5
	var lines []string
	for i := range all {
		if i == most && len(all) > most+1 { // for a single one more, the note would take as much room
			return append(lines, fmt.Sprintf("and %d more: see --format json", len(all)-most))
		}
		lines = append(lines, describe(&all[i]))
	}
	return lines
}

// topicSentence names in one sentence what the changes are about. Several quantities can have the same topic. A topic is left
// out if others have it too, because then not all of it is the same, or unclear.
func topicSentence(intro string, changes, others []Change) []string {
	var stages, topics []string
	for i := range changes {
		topic := changes[i].quantity.about()
		if topic == stageTime {
			stages = append(stages, changes[i].At)
			continue
		}
		inOthers := slices.ContainsFunc(others, func(o Change) bool { return o.quantity.about() == topic })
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
