package table

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/contrast"
	"felix/internal/judge/effect"
	"felix/internal/judge/estimate"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// SuspectsHeadline names the largest lever, or says that there is none.
func SuspectsHeadline(r *effect.Investigation) string {
	if why := effect.Obstacle(r.Base); why != "" {
		return "no answer: the case has no valid trial: " + why
	}
	if r.Base == nil || r.Base.N == 0 {
		return "no answer: the case was not measured"
	}
	if levers := r.With(contrast.Better); len(levers) > 0 {
		best := levers[0]
		return fmt.Sprintf("lever: %s%s, %s%s", phrase.Either(best.Undoes, "", "with "), SuspectChange(best.Suspect), gainText(r, best.Against), best.Unvaried.Suffix())
	}
	all, open := phrase.Count(len(r.Rows), "suspect"), len(r.With(contrast.Unclear))
	if open == 0 {
		return fmt.Sprintf("no lever: none of %s gains %s", all, leastGain())
	}
	return fmt.Sprintf("no lever so far: of %s, %d cannot gain %s, and %s open", all, len(r.Rows)-open, leastGain(), phrase.Plural(open, "is", "are"))
}

func leastGain() string { return fmt.Sprintf("%.0f %%", 100*(effect.LeastGain-1)) }

// SuspectChange says what a suspect changes.
func SuspectChange(s grid.Suspect) string {
	return phrase.Either(s.Undoes, "without ", "") + strings.Join(s.Change, " ")
}

// SuspectsFigure names what the ratios compare. The case must have a trial.
func SuspectsFigure(r *effect.Investigation) string {
	return phrase.Either(r.Base.MainIsRate, "rate", r.Base.Main.Metric.Info().PlainName)
}

// SuspectVerdict words what the trials say of a suspect.
func SuspectVerdict(s effect.Suspect) string {
	return map[contrast.Finding]string{contrast.Better: "lever", contrast.Same: "ruled out", contrast.Unclear: "open"}[s.Gains]
}

func gainText(r *effect.Investigation, c estimate.Comparison) string {
	return fmt.Sprintf("the %s is %s, n=%d", SuspectsFigure(r), c, c.Pairs)
}

// Suspects has a row for each suspect. With a positive width, a longer change goes on in further rows.
func Suspects(r *effect.Investigation, width int) display.TextTable {
	t := display.TextTable{
		Heads: []string{"suspect", "change", "ratio", "interval", "n", "verdict"},
		Left:  []bool{true, true, false, true, false, true},
	}
	for _, row := range r.Rows {
		c, ratio, interval := row.Against, "-", "-"
		if c.Pairs > 0 {
			ratio = fmt.Sprintf("%.2f", c.Ratio)
		}
		if c.Enough {
			interval = fmt.Sprintf("[%.2f, %.2f]", c.Low, c.High)
		}
		change := []string{SuspectChange(row.Suspect)}
		if width > 0 {
			change = display.Wrap(change[0], width, "")
		}
		t.Rows = append(t.Rows, []string{row.Name, change[0], ratio, interval, strconv.Itoa(c.Pairs), SuspectVerdict(row)})
		for _, rest := range change[1:] {
			t.Rows = append(t.Rows, []string{"", rest, "", "", "", ""})
		}
	}
	return t
}

// SuspectsRemarks are the lines below the table. The case must have a valid trial.
func SuspectsRemarks(r *effect.Investigation) (remarks []display.Remark) {
	add := func(label, format string, args ...any) {
		remarks = append(remarks, display.Remark{Label: label, Text: fmt.Sprintf(format, args...)})
	}
	if t := r.Together; t != nil {
		gain := "there are too few trials to tell the gain"
		if t.Against.Enough {
			gain = gainText(r, t.Against)
		}
		add("together", "with %s, %s", phrase.Count(t.Levers, "lever"), gain)
		remarks = append(remarks, display.Remark{Text: leversCommand(r), Command: true})
	}
	add("case", "%s: %s %s, n=%d", r.Base.Key, SuspectsFigure(r), r.Base.Main, r.Base.Main.N)
	if r.Relay != nil && optional.Finite(r.RelayShare.Share) {
		of := phrase.Either(r.Base.MainIsRate, "the rate of a relay that only copies bytes", "half a round trip through a relay")
		add("relay", "the case has %.0f %% of %s, n=%d", 100*r.RelayShare.Share, of, r.Relay.N)
	}
	for _, row := range r.Rows {
		for _, sentence := range row.Unvaried.Sentences() {
			add("also", "%s: %s", SuspectChange(row.Suspect), sentence)
		}
		if row.Obstacle != "" {
			add("invalid", "%s: %s", SuspectChange(row.Suspect), row.Obstacle)
		}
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
	if len(inv.FixedInQUIC) > 0 {
		add("not tested", "quic-go has no setting for %s", phrase.List(inv.FixedInQUIC))
	}
	return remarks
}

// leversCommand returns the run with all levers, at its usual length.
func leversCommand(r *effect.Investigation) string {
	c, inv := r.Together.Case, r.Grid.Investigation
	if inv.Brief {
		c.Sizes.Duration, c.Sizes.WarmupTime, c.Sizes.AllowUndersized = 0, 0, false
	}
	return runrecord.Rerun(slices.Concat(c.Args(), inv.ServerArgs))
}

// SuspectsText returns all that an investigation ends with.
func SuspectsText(r *effect.Investigation) string {
	const (
		labelWidth   = 12
		otherColumns = 56
		leastChange  = 20
	)
	var doc display.Document
	doc.Paragraph("", SuspectsHeadline(r))
	if r.Base == nil || r.Base.N == 0 {
		return doc.String()
	}
	doc.Blank()
	doc.Table(Suspects(r, max(leastChange, display.Width()-otherColumns)))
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
