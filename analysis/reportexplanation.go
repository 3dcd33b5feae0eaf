package main

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"felix/analysis/internal/load"
	"felix/analysis/internal/report"
	"felix/internal/explain"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// addExplanation fills in the prose section of the HTML report. If the report compares exactly two sides, the section says
// what changed between them and why. Otherwise addAnswers fills it in.
func (sr *sessionReport) addExplanation(p *report.Page, say load.Say) {
	if len(sr.comparisons) != 1 {
		sr.addAnswers(p, say)
		return
	}
	first := sr.sessions[0]
	var changes *explain.Explanation
	var err error
	if len(sr.sessions) == 2 {
		changes, err = explainTwo(sr.resultsDir, first.Label, sr.sessions[1].Label, sayNothing)
	} else { // a single A/B session measured both sides
		changes, err = explainArms(sr.resultsDir, first.Session.Dir, sayNothing)
	}
	if err != nil {
		say("no explanation: %v", err)
		return
	}
	p.Explanation.Title = "What changed, and why"
	for _, paragraph := range changes.Words() {
		part := report.Part{Label: paragraph.Label}
		for _, line := range paragraph.Lines {
			part.Lines = append(part.Lines, withSymbols(line))
		}
		p.Explanation.Parts = append(p.Explanation.Parts, part)
	}
}

// sayNothing discards diagnostics. It is used when rereading records whose problems were already logged while loading the
// report.
func sayNothing(string, ...any) {}

// addAnswers answers the questions defined by the session's grid (its list of benchmark cases), such as how latency changes
// with payload size. A grid may attach a conclusion to each possible answer. The conclusions that apply replace the page's
// verdict.
func (sr *sessionReport) addAnswers(p *report.Page, say load.Say) {
	session := sr.sessions[0].Session
	if len(sr.sessions) > 1 || session.Kind != runrecord.SessionKindGrid {
		return
	}
	gridAnswers, err := answerGrid(sr.resultsDir, session.Dir, sayNothing)
	if err != nil {
		say("no answers: %v", err)
		return
	}
	p.Explanation.Title = "Questions and answers"
	var conclusions []string
	for _, a := range gridAnswers {
		part := report.Part{Label: a.Question.Text, Lines: []string{asSentence(a.Text)}}
		p.Explanation.Parts = append(p.Explanation.Parts, part)
		if conclusion := a.Question.Answers[a.Trend]; conclusion != "" && a.Trend != workload.Unclear {
			if a.Unequal != "" { // the compared systems give different delivery guarantees
				conclusion += runrecord.UnequalSuffix
			}
			conclusions = append(conclusions, asSentence(conclusion))
		}
	}
	if len(conclusions) > 0 {
		p.Verdict = strings.Join(conclusions, " ")
	}
}

// asSentence capitalises the first letter of text and makes sure that text ends with a full stop.
func asSentence(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	return strings.TrimSuffix(string(unicode.ToUpper(first))+text[size:], ".") + "."
}

var microseconds = regexp.MustCompile(`\bus\b`)

// withSymbols replaces the ASCII spellings used in terminal output, "->" and "us", with the symbols that the charts use.
func withSymbols(text string) string {
	return microseconds.ReplaceAllString(strings.ReplaceAll(text, " -> ", " → "), "µs")
}
