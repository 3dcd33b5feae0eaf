package verdict

import (
	"cmp"
	"fmt"

	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
)

// Obscured names a percentile that cannot be judged in a case, because the bench's own delays could explain it in too many
// pairs. The gate can still fail by its other metrics, but it cannot pass.
type Obscured struct {
	Case   string           `json:"cell"`
	Metric runrecord.Metric `json:"metric"`
	Reason Reason           `json:"reason"`
}

// obscuredPairs counts the pairs that are left out of a test because their value is obscured.
type obscuredPairs struct {
	n       int
	example *runrecord.OwnShare
}

// add counts a pair unless all its shares are nil.
func (o *obscuredPairs) add(shares ...*runrecord.OwnShare) {
	if share := cmp.Or(shares...); share != nil {
		o.n, o.example = o.n+1, cmp.Or(o.example, share)
	}
}

func (o *obscuredPairs) text(pairs int) string {
	return fmt.Sprintf("may come from the bench in %d of %d pairs; in the first, %s", o.n, pairs, o.example)
}

// concludeObscured applies v.Obscured to a verdict on the measured values after which no pair follows.
func (v *Verdict) concludeObscured() {
	for _, o := range v.Obscured {
		if v.Outcome == Fail {
			v.Notes = append(v.Notes, o.Reason)
		} else {
			v.cannotJudge(o.Reason)
		}
	}
}

// noteClientDelays says why metrics were judged although their trials warn of the bench's own delays.
func (j *judge) noteClientDelays(e *examinedCase) {
	for _, m := range e.gated {
		if delays := pairing.ClientDelaysIn(e.validPairs, m); delays.Found() {
			j.Seen = append(j.Seen, Reason{Case: e.paired.Name, Metric: m}.Saying(
				"%s: in %d of %d pairs only the clients of %s were late, so these delays count as its own and not as the bench's",
				m, delays.Pairs, len(e.validPairs), Role(delays.Side == pairing.Head)))
		}
	}
}
