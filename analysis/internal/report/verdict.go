package report

import (
	"cmp"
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
		addSuspects(p, sr.investigation)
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
			addRanking(p, ranking)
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
		addGateResult(p, result)
		addFailure(p, result)
		p.Scope = append(sr.commitsOfArms(), p.Scope...)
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
// them among its reasons, and so has a gate that shows its reasons.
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

// addGateResult puts the outcome of a regression gate at the top of the HTML report. The gate judges
// pairs of trials of two versions, base and head, or rounds of three or more versions, called arms.
func addGateResult(p *Page, result gate.Result) {
	outcome, _ := result.Why()
	p.Verdict, p.Tone = outcomeHeadline(outcome)
	if t, ok := gate.BaseAndHead(result); ok && outcome == verdict.Inconclusive {
		if t.Faults.InHead() {
			p.Verdict = "Not decided: head had a fault"
		} else if t.Rest != nil {
			p.Verdict = "Not decided: measuring has ended too soon"
		}
	}
	screen := verdicts.Of(result).Screen
	p.Reasons = screen.Reasons

	addScope(p, result)

	switch r := result.(type) {
	case gate.TwoArms:
		if r.Sides.Named() {
			addServersVerdict(p, r)
		} else {
			addTwoArmDetails(p, r.Verdict)
		}
		if amounts := screen.Lead; len(amounts) == 1 {
			p.Verdict = amounts[0] + ". " + p.Verdict
		} else {
			p.Reasons = slices.Concat(amounts, p.Reasons)
		}
	case gate.Sweep:
		addTwoArmDetails(p, r.Verdict)
		p.Trust = fmt.Sprintf("Head is the last commit, %s, and base the first, %s.",
			r.Range.Commits[len(r.Range.Commits)-1].Arm, r.Range.Commits[0].Arm)
		p.Reasons = screen.Reasons
	case gate.ManyArms: // there is no head: every arm is compared with the first
		if outcome == verdict.Fail && len(r.Arms) > 0 {
			p.Verdict = "An arm is worse than " + r.Arms[0]
		}
	}
}

// addScope adds what the verdict speaks for, and all that its screen leaves out.
func addScope(p *Page, result gate.Result) {
	t, ok := gate.BaseAndHead(result)
	if !ok {
		return
	}
	if !t.SystemsDiffer { // whose page has all figures in its charts
		p.FullVerdict = verdicts.Of(result).Screen.Text(true)
	}
	for _, r := range verdicts.Scope(t) {
		if !r.Detail {
			p.Scope = append(p.Scope, Fact{Name: r.Label, Value: r.Text})
		}
	}
}

func outcomeHeadline(outcome verdict.Outcome) (string, Tone) {
	switch outcome {
	case verdict.Pass:
		return "No regression", Good
	case verdict.Fail:
		return "Head is worse", Bad
	case verdict.Inconclusive:
		return "Not decided: the pairs vary too much", Plain
	case verdict.Continue:
		return "Not decided yet", Plain
	case verdict.CannotJudge:
		return "The records cannot be judged", Plain
	}
	return "", Plain
}

// addTwoArmDetails adds the metrics in which base and head differ most, and the gate's notes. If a
// metric failed, the verdict names the worst one.
func addTwoArmDetails(p *Page, v *verdict.Verdict) {
	onlyScouted := func(m verdict.MetricResult) bool { return m.Scouted && m.Outcome == verdict.Pass }
	metrics := slices.DeleteFunc(slices.Clone(v.Metrics), onlyScouted)
	if v.FailsOnlyLimits() {
		broken := v.BrokenLimits()[0]
		p.Verdict = "Head breaks the limit " + broken.Text
		metrics = slices.DeleteFunc(metrics, func(m verdict.MetricResult) bool { return m.Case != broken.Case })
	}
	slices.SortStableFunc(metrics, failedThenLargestFirst)
	p.Figures = append(p.Figures, gateFigures(metrics, verdicts.NamesOf(v))...)

	anyFailed := len(metrics) > 0 && metrics[0].Outcome == verdict.Fail
	if anyFailed {
		p.Verdict = "Head is worse: " + metrics[0].Sentence()
	} else if v.Outcome == verdict.Pass || v.Outcome == verdict.Inconclusive && !v.Faults.InHead() {
		if i := slices.IndexFunc(metrics, func(m verdict.MetricResult) bool { return m.ExceedsMargin() }); i >= 0 && metrics[i].Finding() == contrast.Better {
			p.Verdict += phrase.Either(v.Outcome == verdict.Pass, ", and ", ", but ") + metrics[i].Sentence()
		}
	}

	notes := verdict.Wording{}.All(slices.Concat(v.BlindSpot(), v.Seen, v.Notes))
	if figuresTellAll(v) { // so the notes take the place of the reasons
		p.Reasons = nil
		p.Trust = fmt.Sprintf("Judged from %d pairs of trials, measured close together.", v.Pairs)
		for _, note := range notes {
			p.Trust += " " + strings.ToUpper(note[:1]) + note[1:] + "."
		}
	} else {
		p.Notes = slices.Concat(p.Notes, notes)
	}
}

// figuresTellAll reports whether the gate's reasons would only repeat the verdict and the figures.
func figuresTellAll(v *verdict.Verdict) bool {
	metricFailed := slices.ContainsFunc(v.Metrics, func(m verdict.MetricResult) bool { return m.Outcome == verdict.Fail })
	otherBlame := slices.ContainsFunc(v.Reasons, func(r verdict.Reason) bool {
		return r.Code == verdict.CodeFault || r.Code == verdict.CodeBeyondLimit || r.Code == verdict.CodeSlowMode
	})
	return (v.Outcome == verdict.Pass || metricFailed) && !otherBlame
}

// failedThenLargestFirst orders failed metrics before the others, and each group by the size of the
// change.
func failedThenLargestFirst(a, b verdict.MetricResult) int {
	aFailed := a.Outcome == verdict.Fail
	bFailed := b.Outcome == verdict.Fail
	switch {
	case aFailed && !bFailed:
		return -1
	case bFailed && !aFailed:
		return 1
	}
	return cmp.Compare(b.Size(), a.Size())
}

// gateFigures formats those of the first maxFigures metrics that have an interval as headline numbers.
func gateFigures(metrics []verdict.MetricResult, names verdicts.CaseNames) []Figure {
	var figures []Figure
	for _, m := range metrics[:min(maxFigures, len(metrics))] {
		if !m.HasInterval() {
			continue
		}
		figures = append(figures, Figure{
			What:     m.Metric.Info().PlainName,
			Case:     names.Of(m.Case),
			Value:    m.Words(),
			Interval: fmt.Sprintf("interval %s, n=%d pairs", m.Span(), m.Pairs),
			Tone:     toneOf(m.BeyondMargin()),
		})
	}
	return figures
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
