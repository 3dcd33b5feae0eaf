package report

import (
	"slices"
	"strings"

	"felix/internal/judge/explain"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/show/display"
	"felix/internal/show/explained"
	"felix/internal/show/verdicts"
	"felix/internal/small/phrase"
)

// Failure marks the page of a failed gate, whose details are folded.
type Failure struct {
	Waits   bool             // the cause is no CPU time, so the flame graph shows only side effects
	Closing []display.Remark // how to repeat the failure, and how to accept it
}

// Cause stands right below the verdict, as it does in a terminal.
type Cause struct {
	Answer      []explained.Paragraph
	SharesTitle string
	Shares      []explained.Share
}

// addFailure sets p.Failure if head has failed. Two systems are only compared.
func addFailure(p *Page, result gate.Result) {
	t, ok := result.(gate.TwoArms)
	if !ok || t.Outcome != verdict.Fail || t.SystemsDiffer {
		return
	}
	closing := slices.Concat(display.WithoutDetails(verdicts.Scope(t)), verdicts.Of(t).Screen.Closing)
	p.Failure, p.Scope = &Failure{Closing: closing}, nil
	p.Figures = slices.DeleteFunc(p.Figures, func(f Figure) bool { return f.Tone == Plain })
}

// addCause adds the answer of x, if it has one, and the parts of the change.
func addCause(p *Page, x *explain.Explanation) {
	answer := explained.Answer(x, p.Failure != nil)
	if answer == nil {
		return
	}
	for i, paragraph := range answer {
		if !paragraph.HoldsCommands() {
			answer[i].Lines = phrase.Each(paragraph.Lines, withSymbols)
		}
	}
	p.Cause = &Cause{Answer: answer}
	c := &x.Cases[0]
	if p.Failure == nil || len(c.Parts) == 0 {
		return
	}
	title, shares := explained.Shares(c)
	for i := range shares {
		shares[i].Time = withSymbols(shares[i].Time)
	}
	p.Cause.SharesTitle, p.Cause.Shares = strings.TrimSuffix(asSentence(withSymbols(title)), "."), shares
	if cause := c.Cause(); cause != nil {
		p.Failure.Waits = cause.Kind != explain.PartCPU && cause.Kind != explain.PartClients
	}
}
