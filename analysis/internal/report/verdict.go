package report

import (
	"fmt"
	"slices"
	"strings"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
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
		sr.addComparisons(p)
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
		sr.result = result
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
	sr.addComparisons(p)
	p.Trust = "The session does not say how to judge its pairs."
	return nil
}

// warnOfUnvaried names, right below the verdict, the conditions that differ between the cases of a session although the user has not
// varied them. A document has them among its caveats.
func (sr *Report) warnOfUnvaried(p *Page) {
	first := sr.sessions[0]
	if p.Top != nil || input.IsRanking(first.Session) || len(p.Reasons) > 0 || sr.investigation != nil {
		return
	}
	if sentences := first.Names.Unvaried(first.Cells).Sentences(); len(sentences) > 0 {
		p.Trust = strings.TrimSpace(strings.Join(phrase.Each(sentences, asSentence), " ") + " " + p.Trust)
	}
}
