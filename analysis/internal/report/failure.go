package report

import (
	"strings"

	"felix/internal/judge/explain"
	"felix/internal/show/explained"
)

// Failure marks the page of a failed gate, and has the parts of the change.
type Failure struct {
	Waits       bool // the cause is no CPU time, so the flame graph shows only side effects
	SharesTitle string
	Shares      []explained.Share
}

// addShares adds the parts of the change, if x names its cause.
func (f *Failure) addShares(x *explain.Explanation) {
	const failed = true
	if explained.Answer(x, failed) == nil || len(x.Cases[0].Parts) == 0 {
		return
	}
	c := &x.Cases[0]
	title, shares := explained.Shares(c)
	for i := range shares {
		shares[i].Time = withSymbols(shares[i].Time)
	}
	f.SharesTitle, f.Shares = strings.TrimSuffix(asSentence(withSymbols(title)), "."), shares
	if cause := c.Cause(); cause != nil {
		f.Waits = cause.Kind != explain.PartCPU && cause.Kind != explain.PartClients
	}
}
