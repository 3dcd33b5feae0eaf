package table

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/compare"
	"felix/internal/judge/suspect"
	"felix/internal/plan/grid"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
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

// suspectsTable has the levers first, so that a full screen cuts what is ruled out.
func suspectsTable(r *suspect.Investigation) doc.Table {
	better := phrase.Either(r.Base.Main.Metric.HigherIsBetter(), "higher", "lower")
	t := doc.Table{
		Title: fmt.Sprintf("What each change does to the %s, in n pairs with the case: %s is better.", SuspectsFigure(r), better),
		Columns: []doc.Column{
			{Heading: "suspect"}, {Heading: "verdict"}, {Heading: phrase.Either(r.HasTail(), "p50", SuspectsFigure(r)), Right: true}, {Heading: "interval"},
		},
	}
	if r.HasTail() {
		t.Columns = append(t.Columns, doc.Column{Heading: "p99", Right: true})
	}
	t.Columns = append(t.Columns, doc.Column{Heading: "n", Right: true}, doc.Column{Heading: "change", Wraps: true})
	for i := range r.Rows {
		t.Rows = append(t.Rows, suspectCells(r, &r.Rows[i]))
	}
	return t
}

func suspectCells(r *suspect.Investigation, row *suspect.Row) []string {
	percent := func(c compare.Cell) string { return phrase.Either(c.Pairs > 0, c.Percent(), "-") }
	change := SuspectChange(row.Suspects...)
	if len(row.Suspects) > 1 && !row.Undoes() && row.Verdict != suspect.Lever && !row.TailLever {
		change = strings.Join(phrase.Distinct(phrase.Each(row.Suspects, func(s grid.Suspect) string { return s.Name })), ", ")
	}
	cells := []string{row.Name(), SuspectVerdict(row), percent(row.Against), phrase.Either(row.Against.Enough, row.Against.Interval(), "-")}
	if r.HasTail() {
		cells = append(cells, percent(row.Tail))
	}
	return append(cells, strconv.Itoa(row.Against.Pairs), change)
}

func minorFact(label, format string, args ...any) doc.Fact {
	return doc.Fact{Label: label, Text: fmt.Sprintf(format, args...), Minor: true}
}

// leverFacts says what the levers gain together, and how to try them.
func leverFacts(r *suspect.Investigation) (facts doc.Facts) {
	if i := slices.IndexFunc(r.Rows, func(row suspect.Row) bool { return row.TailLever }); i > 0 || i == 0 && r.Rows[0].Verdict == suspect.Lever {
		facts = append(facts, minorFact("p99", "%s", leverText(&r.Rows[i], "p99", r.Rows[i].Tail)))
	}
	t := r.Together
	if t == nil {
		return facts
	}
	if levers := r.With(suspect.Lever); len(t.Suspects) > len(levers[0].Suspects) {
		gain := "there are too few pairs to tell the gain"
		if t.Against.Enough {
			gain = gainText(SuspectsFigure(r), t.Against)
		}
		facts = append(facts, minorFact("together", "with all levers that go together, %s", gain))
	}
	return append(facts, doc.Fact{Label: "try", Text: leversCommand(r), Command: true})
}

// suspectsCaveats returns what could change the answer.
func suspectsCaveats(r *suspect.Investigation) (caveats doc.List) {
	for _, row := range r.Rows {
		if row.Obstacle != "" {
			caveats = append(caveats, fmt.Sprintf("invalid trials with %s: %s", SuspectChange(row.Suspects...), row.Obstacle))
		}
	}
	if r.Base.Noisy > 0 {
		caveats = append(caveats, fmt.Sprintf("other programs disturbed %d of %s of the case", r.Base.Noisy, phrase.Count(r.Base.N, "trial")))
	}
	if r.Undersized > 0 {
		caveats = append(caveats, "no verdict rests on "+phrase.Count(r.Undersized, "trial")+" that only measured how fast buffers fill")
	}
	return caveats
}

// caseFacts returns what else is known of the case, and what was not tested.
func caseFacts(r *suspect.Investigation) doc.Facts {
	facts := doc.Facts{{Label: "case", Text: fmt.Sprintf("%s: %s %s, n=%d", bycase.Describe(r.Base.Case.Case), SuspectsFigure(r), r.Base.Main, r.Base.Main.N)}}
	for _, row := range r.Rows {
		for _, sentence := range row.Unvaried.Sentences() {
			facts = append(facts, minorFact("also", "%s: %s", SuspectChange(row.Suspects...), sentence))
		}
	}
	if r.Relay != nil && r.Relay.Against.Pairs > 0 {
		facts = append(facts, minorFact("relay", "%s", relayText(r)))
	}
	if len(r.Counted) > 0 {
		names := phrase.Distinct(phrase.Each(r.Counted, func(s grid.Suspect) string { return s.Name }))
		facts = append(facts, minorFact("ruled out", "by their counters: %s", phrase.List(names)))
	}
	inv := r.Grid.Investigation
	inapplicable := slices.DeleteFunc(phrase.Distinct(inv.Inapplicable), func(name string) bool {
		return slices.ContainsFunc(inv.Suspects, func(s grid.Suspect) bool { return s.Name == name })
	})
	if len(inapplicable) > 0 {
		facts = append(facts, minorFact("not tested", "this case or its server does not let us vary %s", phrase.List(inapplicable)))
	}
	for _, s := range r.Refused {
		facts = append(facts, minorFact("not tested", "%s: latencydemo cannot run that alone", SuspectChange(s)))
	}
	return facts
}

// methodFacts says how the suspects were judged.
func methodFacts(r *suspect.Investigation) doc.Facts {
	facts := doc.Facts{{Label: "case", Text: r.Base.Key}}
	for _, s := range r.Counted {
		facts = append(facts, minorFact("ruled out", "%s: it %s", s.Name, s.Counter))
	}
	if r.Sliced {
		facts = append(facts, minorFact("load", "pairs in slices had --rate max in place of the flood, and rule out no queue or window"))
	}
	for _, row := range r.Rows {
		if row.AtLength.Pairs > 0 {
			facts = append(facts, minorFact("short", "%s: its row is of short trials; at full length it has %s, n=%d",
				row.Name(), row.AtLength.Percent(), row.AtLength.Pairs))
		}
	}
	if fixed := r.Grid.Investigation.FixedInQUIC; len(fixed) > 0 {
		facts = append(facts, minorFact("not tested", "quic-go has no setting for %s", phrase.List(fixed)))
	}
	return facts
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

// Suspects lays out the result of an investigation.
func Suspects(r *suspect.Investigation) doc.Document {
	headline := doc.Headline{Text: SuspectsHeadline(r)}
	if r.Base == nil || r.Base.N == 0 {
		return doc.Document{headline}
	}
	return doc.Document{
		headline, suspectsCaveats(r), leverFacts(r), suspectsTable(r), caseFacts(r),
		doc.Details{Title: "How the suspects were judged", Blocks: doc.Document{methodFacts(r)}},
	}
}
