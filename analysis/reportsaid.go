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

// addExplanation adds what changed between two builds, and why. If the report does not compare exactly two, addAnswers has the
// explanation.
func (x *sessionReport) addExplanation(p *report.Page, say load.Say) {
	if len(x.comparisons) != 1 {
		x.addAnswers(p, say)
		return
	}
	first := x.sessions[0]
	var why *explain.Explanation
	var err error
	if len(x.sessions) == 2 {
		why, err = explainTwo(x.results, first.Label, x.sessions[1].Label, sayNothing)
	} else { // one session measured both builds
		why, err = explainArms(x.results, first.Session.Dir, sayNothing)
	}
	if err != nil {
		say("no explanation: %v", err)
		return
	}
	p.Explanation.Title = "What changed, and why"
	for _, paragraph := range why.Words() {
		part := report.Part{Label: paragraph.Label}
		for _, line := range paragraph.Lines {
			part.Lines = append(part.Lines, withSymbols(line))
		}
		p.Explanation.Parts = append(p.Explanation.Parts, part)
	}
}

// sayNothing suppresses the remarks on the records, which were made when the report loaded its sessions.
func sayNothing(string, ...any) {}

// addAnswers adds the answers to the questions of a grid, such as how the latency changes with the payload. A grid may say
// what follows from an answer. This then replaces the verdict.
func (x *sessionReport) addAnswers(p *report.Page, say load.Say) {
	session := x.sessions[0].Session
	if len(x.sessions) > 1 || session.Kind != runrecord.SessionKindGrid {
		return
	}
	all, err := answerGrid(x.results, session.Dir, sayNothing)
	if err != nil {
		say("no answers: %v", err)
		return
	}
	p.Explanation.Title = "Questions and answers"
	var consequences []string
	for _, a := range all {
		p.Explanation.Parts = append(p.Explanation.Parts, report.Part{Label: a.Question.Text, Lines: []string{sentence(a.Text)}})
		if consequence := a.Question.Answers[a.Trend]; consequence != "" && a.Trend != workload.Unclear {
			if a.Unequal != "" {
				consequence += runrecord.BetweenUnequal
			}
			consequences = append(consequences, sentence(consequence))
		}
	}
	if len(consequences) > 0 {
		p.Verdict = strings.Join(consequences, " ")
	}
}

// sentence begins a text with a capital letter and ends it with a full stop.
func sentence(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	return strings.TrimSuffix(string(unicode.ToUpper(first))+text[size:], ".") + "."
}

var microseconds = regexp.MustCompile(`\bus\b`)

// withSymbols writes arrows and microseconds as the charts do. Texts for terminals use plain letters.
func withSymbols(text string) string {
	return microseconds.ReplaceAllString(strings.ReplaceAll(text, " -> ", " → "), "µs")
}
