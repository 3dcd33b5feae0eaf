package verdicts

import (
	"fmt"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/small/phrase"
)

// amountsOf returns a sentence for each case on how much head differs, if the session has asked for that.
func amountsOf(t gate.TwoArms) (sentences []string) {
	if t.Within == nil {
		return nil
	}
	words := NamesOf(t.Verdict).Wording(t.Sides)
	for _, a := range t.Within.Cases {
		doubt := phrase.Either(t.Within.Goal.IsMet(a.Cell), "", fmt.Sprintf(": not known within %s", t.Within.Goal))
		sentences = append(sentences, words.Of(verdict.Reason{Case: a.Case}.Saying("%s of %s is %s, n=%d%s",
			a.Metric.Label(), verdict.HeadSide, a.Change.String(), a.Pairs, doubt)))
	}
	return sentences
}

// ledByAmounts puts those sentences before the verdict, unless that tells of a fault of head, which must come first.
func ledByAmounts(t gate.TwoArms, r Report) Report {
	amounts := amountsOf(t)
	if len(amounts) == 0 {
		return r
	}
	if t.Faults.InHead() {
		r.Screen.Reasons = append(r.Screen.Reasons, amounts...)
		return r
	}
	r.Screen.Lead = amounts
	return r
}
