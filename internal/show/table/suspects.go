package table

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/compare"
	"felix/internal/judge/suspect"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/phrase"
)

// SuspectsHeadline names the first lever or the suspect that leads, or says that there is none.
func SuspectsHeadline(r *suspect.Investigation) string {
	if why := suspect.Obstacle(r.Base); why != "" {
		return "no answer: the case has no valid trial: " + why
	}
	if r.Base == nil || r.Base.N == 0 {
		return "no answer: the case was not measured"
	}
	if len(r.Rows) > 0 && r.Rows[0].Verdict == suspect.Lever {
		return "lever: " + leverText(&r.Rows[0], SuspectsFigure(r), r.Rows[0].Against)
	}
	if len(r.Rows) > 0 && r.Rows[0].TailLever {
		return "lever for p99: " + leverText(&r.Rows[0], "p99", r.Rows[0].Tail)
	}
	if i := slices.IndexFunc(r.Rows, func(row suspect.Row) bool { return row.Leads() }); i >= 0 {
		return "likely lever, with too few pairs to be sure: " + leverText(&r.Rows[i], SuspectsFigure(r), r.Rows[i].Against)
	}
	open, closed := r.Count(suspect.Open), r.Count(suspect.RuledOut)+r.Count(suspect.Harms)
	all := phrase.Count(open+closed, "suspect")
	if open == 0 {
		return fmt.Sprintf("no lever: none of %s gains %s", all, leastGain())
	}
	return fmt.Sprintf("no lever so far: of %s, %d cannot gain %s, and %s open", all, closed, leastGain(), phrase.Plural(open, "is", "are"))
}

func leverText(row *suspect.Row, figure string, c compare.Cell) string {
	gain := gainText(figure, c)
	if row.AtLength.Pairs > 0 {
		gain = fmt.Sprintf("%s; in short trials it is %s, n=%d", gainText(figure, row.AtLength), c, c.Pairs)
	}
	return fmt.Sprintf("%s%s, %s%s", phrase.Either(row.Undoes(), "", "with "), SuspectChange(row.Suspects...), gain, row.Unvaried.Suffix())
}

func leastGain() string { return fmt.Sprintf("%.0f %%", 100*(suspect.LeastGain-1)) }

// SuspectChange says what the suspects of one row change.
func SuspectChange(suspects ...grid.Suspect) string {
	var words []string
	for _, s := range suspects {
		if words = append(words, s.Change...); s.Source != "" {
			words[len(words)-1] += " (" + s.Source + ")"
		}
	}
	return phrase.Either(suspects[0].Undoes, "without ", "") + strings.Join(phrase.Distinct(words), " ")
}

// SuspectsFigure names what the rows compare. The case must have a trial.
func SuspectsFigure(r *suspect.Investigation) string {
	return phrase.Either(r.Base.MainIsRate, "rate", r.Base.Main.Metric.Info().PlainName)
}

// SuspectsLegend says how to read the table. The case must have a trial.
func SuspectsLegend(r *suspect.Investigation) string {
	better := phrase.Either(r.Base.Main.Metric.HigherIsBetter(), "higher", "lower")
	return fmt.Sprintf("What each change does to the %s, in n pairs with the case: %s is better.", SuspectsFigure(r), better)
}

// SuspectVerdict words what the pairs say of a row.
func SuspectVerdict(row *suspect.Row) string {
	if row.TailLever && row.Verdict != suspect.Lever {
		return phrase.Either(row.Verdict == suspect.Harms, "harms, but p99 lever", "p99 lever")
	}
	return [...]string{suspect.Lever: "lever", suspect.Harms: "harms", suspect.Open: "open", suspect.RuledOut: "ruled out"}[row.Verdict]
}

func gainText(figure string, c compare.Cell) string {
	return fmt.Sprintf("the %s is %s, n=%d", figure, c, c.Pairs)
}

// Suspects has the rows of r. With a positive width, a change that makes the table wider goes on in further rows.
func Suspects(r *suspect.Investigation, width int) display.TextTable {
	const change, leastChange, gap = 1, 20, 2
	t := display.TextTable{
		Heads: []string{"suspect", "change", phrase.Either(r.HasTail(), "p50", SuspectsFigure(r)), "interval"},
		Left:  []bool{true, true, false, true},
	}
	if r.HasTail() {
		t.Heads, t.Left = append(t.Heads, "p99"), append(t.Left, false)
	}
	t.Heads, t.Left = append(t.Heads, "n", "verdict"), append(t.Left, false, true)
	var rows [][]string
	for i := range r.Rows {
		rows = append(rows, suspectCells(r, &r.Rows[i]))
	}
	if width <= 0 {
		t.Rows = rows
		return t
	}
	for column, head := range t.Heads {
		widest := len(head)
		for _, row := range rows {
			widest = max(widest, len(row[column]))
		}
		if column != change {
			width -= widest + gap
		}
	}
	for _, row := range rows {
		for _, line := range display.Wrap(row[change], max(leastChange, width), "") {
			row[change] = line
			t.Rows, row = append(t.Rows, row), make([]string, len(row))
		}
	}
	return t
}

func suspectCells(r *suspect.Investigation, row *suspect.Row) []string {
	percent := func(c compare.Cell) string { return phrase.Either(c.Pairs > 0, c.Percent(), "-") }
	change := SuspectChange(row.Suspects...)
	if len(row.Suspects) > 1 && !row.Undoes() && row.Verdict != suspect.Lever && !row.TailLever {
		change = strings.Join(phrase.Distinct(phrase.Each(row.Suspects, func(s grid.Suspect) string { return s.Name })), ", ")
	}
	cells := []string{row.Name(), change, percent(row.Against), phrase.Either(row.Against.Enough, row.Against.Interval(), "-")}
	if r.HasTail() {
		cells = append(cells, percent(row.Tail))
	}
	return append(cells, strconv.Itoa(row.Against.Pairs), SuspectVerdict(row))
}

// SuspectsRemarks are the lines below the table. The case must have a valid trial.
func SuspectsRemarks(r *suspect.Investigation) (remarks []display.Remark) {
	add := func(label, format string, args ...any) {
		remarks = append(remarks, display.Remark{Label: label, Text: fmt.Sprintf(format, args...)})
	}
	for _, s := range r.Counted {
		add("ruled out", "%s: it %s", s.Name, s.Counter)
	}
	if t := r.Together; t != nil {
		if levers := r.With(suspect.Lever); len(t.Suspects) > len(levers[0].Suspects) {
			gain := "there are too few pairs to tell the gain"
			if t.Against.Enough {
				gain = gainText(SuspectsFigure(r), t.Against)
			}
			add("together", "with all levers that go together, %s", gain)
		}
		remarks = append(remarks, display.Remark{Label: "try", Text: leversCommand(r), Command: true})
	}
	if i := slices.IndexFunc(r.Rows, func(row suspect.Row) bool { return row.TailLever }); i >= 0 {
		add("p99", "%s", leverText(&r.Rows[i], "p99", r.Rows[i].Tail))
	}
	add("case", "%s: %s %s, n=%d", r.Base.Key, SuspectsFigure(r), r.Base.Main, r.Base.Main.N)
	if r.Sliced {
		add("load", "pairs in slices had --rate max in place of the flood, and rule out no queue or window")
	}
	if r.Relay != nil && r.Relay.Against.Pairs > 0 {
		add("relay", "%s", relayText(r))
	}
	for _, row := range r.Rows {
		if row.AtLength.Pairs > 0 {
			add("short", "%s: its row is of short trials; at full length it has %s, n=%d", row.Name(), row.AtLength.Percent(), row.AtLength.Pairs)
		}
		for _, sentence := range row.Unvaried.Sentences() {
			add("also", "%s: %s", SuspectChange(row.Suspects...), sentence)
		}
		if row.Obstacle != "" {
			add("invalid", "%s: %s", SuspectChange(row.Suspects...), row.Obstacle)
		}
	}
	if r.Undersized > 0 {
		add("undersized", "no verdict rests on %s that only measured how fast buffers fill", phrase.Count(r.Undersized, "trial"))
	}
	if r.Base.Noisy > 0 {
		add("noisy", "other programs disturbed %d of %s of the case", r.Base.Noisy, phrase.Count(r.Base.N, "trial"))
	}
	inv := r.Grid.Investigation
	inapplicable := slices.DeleteFunc(phrase.Distinct(inv.Inapplicable), func(name string) bool {
		return slices.ContainsFunc(inv.Suspects, func(s grid.Suspect) bool { return s.Name == name })
	})
	if len(inapplicable) > 0 {
		add("not tested", "this case or its server does not let us vary %s", phrase.List(inapplicable))
	}
	for _, s := range r.Refused {
		add("not tested", "%s: latencydemo cannot run that alone", SuspectChange(s))
	}
	if len(inv.FixedInQUIC) > 0 {
		add("not tested", "quic-go has no setting for %s", phrase.List(inv.FixedInQUIC))
	}
	return remarks
}

func relayText(r *suspect.Investigation) string {
	c, percent, of := r.Relay.Against.Swapped(), 100.0, "the rate of a relay that only copies bytes"
	if !r.Base.MainIsRate {
		percent, of = 2*percent, "half a round trip through a relay"
	}
	interval := phrase.Either(c.Enough, fmt.Sprintf(" [%.0f, %.0f]", percent*c.Low, percent*c.High), "")
	return fmt.Sprintf("the case has %.0f %%%s of %s, n=%d", percent*c.Ratio, interval, of, c.Pairs)
}

// leversCommand returns the run with all levers, at its usual length.
func leversCommand(r *suspect.Investigation) string {
	c, inv := r.Levers, r.Grid.Investigation
	if inv.Brief {
		c.Sizes.Duration, c.Sizes.WarmupTime, c.Sizes.AllowUndersized = 0, 0, false
	}
	return runrecord.Rerun(slices.Concat(c.Args(), inv.ServerArgs))
}

// SuspectsText returns all that an investigation ends with.
func SuspectsText(r *suspect.Investigation) string {
	const labelWidth = 12
	var doc display.Document
	doc.Paragraph("", SuspectsHeadline(r))
	if r.Base == nil || r.Base.N == 0 {
		return doc.String()
	}
	doc.Blank()
	doc.Paragraph("", SuspectsLegend(r))
	doc.Table(Suspects(r, display.Width()))
	doc.Blank()
	for _, remark := range SuspectsRemarks(r) {
		lines := display.WrapCommand(remark.Text, labelWidth)
		if !remark.Command {
			lines = display.Wrap(remark.Text, display.Width()-labelWidth, "")
		}
		doc.Line("%-*s%s", labelWidth, remark.Label, lines[0])
		for _, line := range lines[1:] { // those of a command have their indentation
			doc.Line("%s%s", phrase.Either(remark.Command, "", strings.Repeat(" ", labelWidth)), line)
		}
	}
	return doc.String()
}
