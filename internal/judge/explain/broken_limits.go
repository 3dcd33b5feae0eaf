package explain

import (
	"fmt"

	"felix/internal/judge/evidence"
	"felix/internal/record/runrecord"
)

// limitedMetrics returns the metrics of the broken limits, if they can be compared by their ratio. A growth may be 0 or negative.
func (t *Trials) limitedMetrics() (metrics []runrecord.Metric) {
	for _, l := range t.BrokenLimits {
		if l.Metric.Info().Kind != runrecord.GrowthMetric {
			metrics = append(metrics, l.Metric)
		}
	}
	return metrics
}

// brokenLimitSentences says how base fares with each limit that head has broken, which tells whether the change is to blame.
func (c *Case) brokenLimitSentences() (lines []string) {
	if c.trials == nil || len(c.trials.Base) == 0 {
		return nil
	}
	for _, l := range c.trials.BrokenLimits {
		switch answer, shown := l.Hold(c.trials.Base); answer {
		case evidence.Pass:
			lines = append(lines, fmt.Sprintf("%s keeps %s: %s", c.Base, l.Text, shown))
		case evidence.Fail:
			lines = append(lines, fmt.Sprintf("%s breaks %s too: %s", c.Base, l.Text, shown))
		}
	}
	return lines
}
