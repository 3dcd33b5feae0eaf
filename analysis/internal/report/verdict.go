package report

import (
	"fmt"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/judge/unvaried"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/ranks"
	"felix/internal/show/table"
	"felix/internal/show/verdicts"
	"felix/internal/small/phrase"
)

// maxFigures is the number of headline numbers that fit below the verdict.
const maxFigures = 3

// addVerdict fills in the top of the HTML report:
//
//   - p.Verdict, the result in one sentence;
//   - p.Trust, a note on how reliable the result is;
//   - p.Figures, the headline numbers.
//
// Their content depends on the number and kind of the benchmark sessions in the report.
func (sr *Report) addVerdict(p *Page, pictures []chart.Picture, say load.Say) error {
	first := sr.sessions[0]
	switch {
	case sr.investigation != nil:
		p.setTop(table.Suspects(sr.investigation))
	case len(sr.sessions) > 1:
		next := "matrix ab decides with pairs of trials."
		if sides := sr.comparisons[0].Sides; sides.Named() {
			next = asSentence(compare.RankHint(sides.Base, sides.Head))
		}
		trust := "The sessions ran at different times, so the machine may have changed between them. " + next
		if sr.comparisons[0].KnowsSpeed() || sr.comparisons[0].AllFromPairs() {
			trust = ""
		}
		if c := sr.comparisons[0]; c.CommonBase != "" {
			trust = c.How()
		}
		addComparison(p, sr.comparisons[0], trust)
		sr.leadWithChange(p)
	case input.IsRanking(first.Session):
		ranking, err := first.Ranking()
		if ranking != nil {
			p.setTop(ranks.Document(ranking))
			p.RunsFirst = false
		}
		return err
	case first.Session.Kind == store.SessionKindAB:
		return sr.addABVerdict(p, say)
	case first.Session.Kind == store.SessionKindCapacity:
		search, err := store.ReadCapacity(first.Session)
		if err != nil {
			return err
		}
		addCapacityVerdict(p, search)
	default:
		if len(pictures) > 0 {
			p.Verdict = pictures[0].Title // the first picture sums up the session
		}
		p.Trust = bycase.Agreement(first.Cells) + "."
		if machine := bycase.MachineSummary(first.Cells); machine != "" {
			p.Notes = append(slices.Clip(p.Notes), asSentence(machine))
		}
		addEffects(p, first)
		if len(pictures) > 0 && pictures[0].Kind == "overview" && first.Session.Kind == store.SessionKindGrid {
			addOrdersVerdict(p, first)
		}
		if len(first.Cells) == 1 && !isDisrupted(first.Cells[0]) { // addLosses speaks for one that is
			p.Verdict = first.Cells[0].Provisos.After(p.Verdict)
		}
		p.Figures = mainFigures(first)
		warnIfNoneIsValid(p, first.Cells)
		addLosses(p, first.Cells)
	}
	sr.addHeavyNoise(p)
	return nil
}

// warnIfNoneIsValid replaces the verdict of a session without a figure, and gives the reasons.
func warnIfNoneIsValid(p *Page, all []bycase.MeasuredCase) {
	reasons := map[string]int{}
	for i := range all {
		if all[i].N > 0 {
			return
		}
		for reason, n := range all[i].Reasons {
			reasons[reason] += n
		}
	}
	p.Verdict, p.Tone = "No trial is valid", Bad
	if len(reasons) > 0 {
		p.Trust = "Reasons: " + strings.Join(phrase.MostFrequentFirst(reasons), "; ") + ". " + p.Trust
	}
}

// addLosses extends the verdict by what faults and backlogs did to the messages. Invalid trials count too, because
// a loss may be what made them invalid.
func addLosses(p *Page, all []bycase.MeasuredCase) {
	var total bycase.MeasuredCase
	for _, c := range all {
		if isDisrupted(c) {
			total.Trials = append(total.Trials, c.Trials...)
		}
	}
	switch losses := total.Losses(); {
	case losses.Unknown:
		p.Verdict += "; losses unknown"
	case losses.Counted:
		p.Verdict += fmt.Sprintf("; %d lost%s, %d doubled, %d in doubt", total.Lost(), losses.NotLost.Suffix(), total.Duplicates(), total.InDoubt())
		p.Trust += fmt.Sprintf(" The counts are totals of %s. In doubt are messages whose publisher never learnt their fate.",
			phrase.Count(len(total.Trials), "trial"))
	}
}

// addABVerdict sets the verdict for an A/B session, which measured two or more versions alternately.
// The verdict comes from the regression gate saved with the session. If the gate cannot be evaluated,
// for example because the session has none, the page falls back to a plain comparison.
func (sr *Report) addABVerdict(p *Page, say load.Say) error {
	const (
		noResultsDir = "" // not needed for a session that is named by its path
		savedGate    = ""
	)
	result, err := input.Judge(noResultsDir, sr.sessions[0].Session.Dir, savedGate, say)
	if err == nil {
		sr.result, p.Scope = result, sr.commitsOfArms()
		p.setTop(verdicts.Of(result))
		if t, ok := result.(gate.TwoArms); ok && t.Outcome == verdict.Fail && !t.SystemsDiffer { // two systems are only compared
			p.Failure = &Failure{}
		}
		return nil
	}
	if len(sr.comparisons) == 0 { // nothing to fall back to
		return err
	}
	say("no verdict: %v", err)
	addComparison(p, sr.comparisons[0], "Trials of one pair are compared. The session does not say how to judge them.")
	return nil
}

// addComparison sets the verdict and the headline numbers from c, without deciding on pass or fail.
func addComparison(p *Page, c *compare.Comparison, trust string) {
	if note := c.SpeedNote(); note != "" {
		p.Notes = append(slices.Clip(p.Notes), asSentence(note))
	}
	p.Verdict, p.Trust = c.Conclusion(), trust
	p.Notes = slices.Concat(p.Notes, c.Unjudged(), c.Evidence(), c.Sources(), c.Pooled(), c.Where())
	if next := c.Next(); next != "" {
		p.Notes = append(p.Notes, "Pairs of trials can tell more: "+next)
	}
	if few := c.TooFew(); few != "" {
		p.Trust = asSentence(few) + " " + trust
	}
	rows := c.LargestChanges()
	for i := range c.Rows { // the clearest differences come first
		if row := &c.Rows[i]; !slices.Contains(rows, row) {
			rows = append(rows, row)
		}
	}
	for _, row := range rows {
		if row.Enough && row.Change().Significant && len(p.Figures) < maxFigures {
			p.Figures = append(p.Figures, comparisonFigure(row))
		}
	}
}

// comparisonFigure formats the change in one metric as a headline number, such as "38 % higher".
func comparisonFigure(row *compare.Row) Figure {
	change := row.Change()
	return Figure{
		What:     row.Metric.Info().PlainName,
		Case:     row.Case,
		Value:    change.Words(),
		Interval: fmt.Sprintf("95 %% interval %s, n=%d and %d trials", change.Span(), row.Base.Figure.N, row.Head.Figure.N),
		Tone:     toneOf(change.Finding()),
	}
}

// warnOfUnvaried names, right below the verdict, the conditions that differ although the user has not varied them. A ranking has
// them among its reasons.
func (sr *Report) warnOfUnvaried(p *Page) {
	var sentences []string
	switch first := sr.sessions[0]; {
	case input.IsRanking(first.Session) && len(sr.sessions) == 1 || len(p.Reasons) > 0 || sr.investigation != nil:
	case len(sr.comparisons) > 0:
		var differing unvaried.Differences
		for _, c := range sr.comparisons {
			differing = append(differing, c.Unvaried...)
		}
		sentences = differing.Sentences()
		if slices.ContainsFunc(sr.comparisons, (*compare.Comparison).HasFinding) {
			p.Verdict += differing.Suffix()
		}
	default:
		sentences = first.Names.Unvaried(first.Cells).Sentences()
	}
	if len(sentences) > 0 {
		p.Trust = strings.TrimSpace(strings.Join(phrase.Each(sentences, asSentence), " ") + " " + p.Trust)
	}
}

// warnOfUnequalPromises extends the verdict with a warning if the compared systems give different
// delivery guarantees.
func (sr *Report) warnOfUnequalPromises(p *Page) {
	differences := ""
	for _, c := range sr.comparisons {
		if c.Unequal != "" {
			differences += c.ForPeople(c.Unequal) + ". "
		}
	}
	if differences != "" {
		p.Verdict += runrecord.UnequalSuffix
		p.Trust = differences + p.Trust
	}
}

func toneOf(direction contrast.Finding) Tone {
	switch direction {
	case contrast.Worse:
		return Bad
	case contrast.Better:
		return Good
	}
	return Plain
}
