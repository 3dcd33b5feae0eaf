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

// Failure begins the page of a failed gate, as its first screen does. The details of such a page are folded.
type Failure struct {
	Answer []explained.Paragraph

	SharesTitle string
	Shares      []explained.Share
	Waits       bool // the cause is no CPU time, so the flame graph shows only side effects

	Closing []display.Remark // how to repeat the failure, and how to accept it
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

// addCause adds the answer of x, and the parts of the change.
func (f *Failure) addCause(x *explain.Explanation) {
	if f.Answer = explained.Answer(x, true); f.Answer == nil {
		return
	}
	for i, p := range f.Answer {
		if !p.HoldsCommands() {
			f.Answer[i].Lines = phrase.Each(p.Lines, withSymbols)
		}
	}
	c := &x.Cases[0]
	if len(c.Parts) == 0 {
		return
	}
	title, shares := explained.Shares(c)
	for i := range shares {
		shares[i].Time = withSymbols(shares[i].Time)
	}
	f.SharesTitle, f.Shares = strings.TrimSuffix(asSentence(withSymbols(title)), "."), shares
	if cause := c.Cause(); cause != nil {
		f.Waits = cause.Kind != explain.PartCPU && cause.Kind != explain.PartClients
	}
}
