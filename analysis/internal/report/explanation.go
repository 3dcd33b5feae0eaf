package report

import (
	"cmp"
	"slices"
	"strings"

	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/analysis/internal/why"
	"felix/internal/judge/explain"
	"felix/internal/show/doc"
	"felix/internal/show/explained"
	"felix/internal/show/verdicts"
	"felix/internal/small/phrase"
)

// addExplanation fills in the prose section of the HTML report:
//
//   - for a comparison of exactly two sides, what changed between them and why;
//   - for a single grid session, the order of its systems, and at the top of the page the answers to its questions;
//   - otherwise nothing.
//
// The section is optional, so a failure is reported through say and the page goes without it.
func (sr *Report) addExplanation(p *Page, say load.Say) {
	switch {
	case len(sr.comparisons) == 1 && sr.comparisons[0].CommonBase == "": // an explanation would compare the heads without their base
		if err := sr.addChanges(p); err != nil {
			say("no explanation: %v", err)
		}
	case sr.isSingleGrid():
		if err := sr.addAnswers(p); err != nil {
			say("no answers: %v", err)
		}
		addOrders(p, sr.sessions[0])
	}
}

// addChanges says what changed between the two sides of the report's comparison, and why.
func (sr *Report) addChanges(p *Page) error {
	changes, err := sr.explainComparison()
	if err != nil {
		return err
	}
	if sr.result != nil && (p.Failure != nil || explained.Answer(changes, false) != nil && !changes.Cases[0].SystemsDiffer()) {
		p.setTop(verdicts.Explained(sr.result, changes))
		if p.Failure != nil {
			p.Failure.addShares(changes)
		}
		return addFlames(p, changes)
	}
	if sr.comparesTwoVersions() && len(sr.comparisons[0].LargestChanges()) > 0 && len(changes.Cases) > 0 {
		if settings := changes.Cases[0].ChangedSettings(); len(settings) > 0 { // they need not be the cause
			const mostSettings = 4
			sr.inHead = doc.Facts{{Label: "in head", Text: strings.Join(phrase.FirstFew(settings, mostSettings), ", ")}}
		}
	}
	p.Explanation.Title = "What changed, and why"
	paragraphs := explained.Paragraphs(changes)
	if sr.leadsWithCause(changes) {
		const failed, verbose = false, true
		p.Top = slices.Insert(p.Top, 1, doc.Block(explained.Facts(explained.Answer(changes, failed))))
		paragraphs = explained.Evidence(changes, failed, verbose)
	}
	for _, paragraph := range paragraphs {
		part := Part{Label: paragraph.Label}
		for _, line := range paragraph.Lines {
			part.Lines = append(part.Lines, withSymbols(line))
		}
		p.Explanation.Parts = append(p.Explanation.Parts, part)
	}
	return addFlames(p, changes)
}

// leadsWithCause reports whether the page of two sessions, which has its stage already, begins with the cause: if a function is known.
func (sr *Report) leadsWithCause(x *explain.Explanation) bool {
	if len(x.Cases) == 0 {
		return false
	}
	c := &x.Cases[0]
	return sr.comparesTwoVersions() && (c.SiteIsCause() || c.Cause() != nil && c.Cause().Function != "")
}

// explainComparison analyses the two sides, which are either two sessions or the two versions that
// a single A/B session measured.
func (sr *Report) explainComparison() (*explain.Explanation, error) {
	first := sr.sessions[0]
	if len(sr.sessions) == 2 {
		base, head := sr.comparisons[0].Base, sr.comparisons[0].Head
		if err := cmp.Or(input.RequireSingleState(base.Label, base), input.RequireSingleState(head.Label, head)); err != nil {
			return nil, err
		}
		return why.OfSides(sr.resultsDir, base, head, load.SayNothing)
	}
	return why.Arms(sr.resultsDir, first.Session.Dir, load.SayNothing)
}

// addAnswers answers the questions of the session's grid. A grid is a list of benchmark cases, and
// may ask, for example, how latency changes with payload size. It may also attach a conclusion to
// each possible answer. The conclusions that apply replace the page's verdict.
func (sr *Report) addAnswers(p *Page) error {
	gridAnswers, err := why.AnswerFound(sr.sessions[0].Label, load.Found{Session: sr.sessions[0].Session}, load.SayNothing)
	if err != nil {
		return err
	}
	var findings []string
	for _, answer := range gridAnswers {
		p.Answers = append(p.Answers, Part{Label: answer.Question.Text, Lines: []string{asSentence(withSymbols(answer.Sentence()))}})
		if finding := answer.Finding(); finding != "" {
			findings = append(findings, asSentence(finding))
		}
	}
	if len(p.Answers) == 0 || p.Tone == Bad { // no trial is valid
		return nil
	}
	p.Folded, p.Figures = true, nil
	if open := len(p.Answers) - len(findings); open > 0 {
		findings = append(findings, "The trials leave "+phrase.Either(len(p.Answers) == 1, "the question", phrase.Count(open, "question"))+" open.")
	}
	p.Verdict = strings.Join(findings, " ")
	return nil
}
