package verdicts

import (
	"fmt"

	"felix/internal/judge/verdict"
	"felix/internal/small/phrase"
)

// Effect words what a bisection looks for, without its case.
func Effect(r *verdict.Regression) string {
	switch {
	case r.Metric != "":
		return fmt.Sprintf("%s is %s", r.Metric.Label(), verdict.MarginText(r.Metric, r.Worse))
	case r.Anomaly != "":
		return fmt.Sprintf("%s of the trials have over %s of their messages %s, and %s before",
			measuredShare(r.FaultyBad), fmt.Sprintf("%.4g %%", 100*r.ShareFrom), r.Anomaly, measuredShare(r.FaultyGood))
	case r.SlowFrom > 0:
		return fmt.Sprintf("%s of the trials are slow, and %s before",
			measuredShare(r.FaultyBad), measuredShare(r.FaultyGood))
	}
	return fmt.Sprintf("%s of the trials have a fault", measuredShare(r.FaultyBad))
}

// measuredShare formats a measured fraction as a percentage with about three digits.
func measuredShare(share float64) string { return phrase.Percent(share) + " %" }
