package runrecord

import (
	"time"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/small/optional"
)

// AsAsked returns the case and its length, as they were asked for.
func (c *Case) AsAsked() *workload.PlannedCase {
	return &workload.PlannedCase{Case: c.Case, Sizes: workload.Sizes{
		Total: optional.OrZero(c.Total), Duration: time.Duration(optional.OrZero(c.DurationNs)),
		Warmup: c.Warmup, WarmupTime: time.Duration(c.WarmupNs),
	}}
}

// Try words those of the ways that are open to the case, as Bottleneck.Try has them. It returns "" if none is.
func (c *Case) Try(ways ...advice.Way) string {
	return advice.Advice(ways).For(c.AsAsked()).Text(advice.AsFlags)
}

// Hint says what to do about a trial that is not valid, or returns "". The usual hint of a fault is left out, unless the trial was
// broken off for it.
func (r *Record) Hint() string {
	f := r.MainFinding()
	if f.Advice != nil || f.Code == finding.CodePublishFailed || f.Code == finding.CodeSubscriberEnded || f.Code.Info().Cause == finding.CauseBehind {
		return f.Hint
	}
	return r.Obstacle().Hint
}

// Respell words the advice of the findings and of the bottleneck for the command that the user has run.
func (r *Record) Respell(spelling func(advice.Change) advice.Spelling) {
	if b := r.Bottleneck; b != nil && b.Advice != nil {
		b.Try = b.Advice.Text(spelling(b.Advice.Change()))
	}
	for i, f := range r.Findings {
		if f.Advice != nil {
			r.Findings[i] = f.Advising(*f.Advice, spelling(f.Advice.Change()))
		}
	}
}
