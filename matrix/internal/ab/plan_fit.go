package ab

import (
	"slices"

	"felix/internal/cli"
	"felix/internal/judge/absolute"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/matrix/internal/engine"
)

// checkCanary refuses a canary that could not slow one of the cases.
func (p *planner) checkCanary() error {
	if p.Canary == 0 {
		return nil
	}
	for _, c := range p.Arms.Head().Cases() {
		if no := workload.Refuses(&c.Case, workload.UseCanary); no != nil {
			return cli.Usagef(no.Hint, "canary: %s of %s", no.Text, c.Key)
		}
	}
	return nil
}

// fitPercentiles lets the case of the flags go without the percentiles for which its trials are too small. It refuses the case if
// such a percentile is its main result, or if the gate names it.
func (p *planner) fitPercentiles() error {
	if !p.opts.hasOwnCase() {
		return nil
	}
	return p.Arms.Each(func(a *engine.Arm) error {
		c := &a.Cases()[0]
		required := verdict.GatedMetrics(p.Spec.Metrics, c)
		if len(p.Spec.Metrics) == 0 {
			if len(required) == 0 && c.FixedRate() {
				hint := phrase.Either(c.RunKind().End.Untimed, "use --rate max", "leave --batch out, or use --rate max")
				return cli.Usagef(hint, "at a fixed rate the gate judges the latency of single messages, which this case lacks")
			}
			if !slices.Contains(required, runrecord.BurstTime) {
				required = c.ComparedMetrics()[:1:1]
			}
		}
		for _, l := range p.Spec.Limits {
			if l.AppliesTo(c) {
				required = append(required, l.Metric)
			}
		}
		for _, m := range slices.Concat(required, p.Spec.Gated(c)) {
			switch s := absolute.ShortageOf(m, c); {
			case slices.Contains(p.Spec.AllowMissing, string(m)):
			case slices.Contains(required, m):
				if s.Certain() {
					return s.Refusal("the gate cannot judge the case")
				}
			case s != nil || m == runrecord.PublishP99Drain: // the faster a backlog drains, the fewer publishes fall into that time
				p.Spec.AllowMissing = append(slices.Clip(p.Spec.AllowMissing), string(m))
				if s.Certain() {
					p.Logf("not judged: %s", s)
				}
			}
		}
		return nil
	})
}
