package absolute

import (
	"cmp"
	"fmt"

	"felix/internal/judge/stat"
	"felix/internal/plan/casekey"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Limit is an absolute bound that head must keep, whatever base does: a floor for a rate, a ceiling for any other metric.
//
// It bounds the typical trial, not each one. Every valid pair gives log(head/Bound), and these get the test
// that the changes of a metric get, with a margin of 0. The limit fails if head is significantly beyond it, corrected
// together with the metrics, and passes if head is significantly within it.
type Limit struct {
	Text   string           `json:"text"` // as the user wrote it: "p99 < 5ms"
	Metric runrecord.Metric `json:"metric"`
	Bound  float64          `json:"bound"` // in the unit of Metric
	// Where holds settings, such as "fanout=10", that the key of a case must all have. The limit applies to each such case
	// in which Metric is meaningful.
	Where []string `json:"where,omitempty"`
}

func (l *Limit) Check() error {
	if l.Metric.Info().Kind == runrecord.UnknownMetric {
		return fmt.Errorf("limit %q: unknown metric %q", l.Text, l.Metric)
	}
	if !stat.Positive(l.Bound) {
		return fmt.Errorf("limit %q: want a value above 0", l.Text)
	}
	return nil
}

// AppliesTo reports whether the limit is judged in the case.
func (l *Limit) AppliesTo(c *runrecord.Case) bool {
	return l.Selects(c) && l.Metric.Info().Meaningful(c) && l.RuledOut(c) == ""
}

// RuledOut says why no server could keep the limit at the fixed rate of the case. It is "" if one could, or if the limit is
// meant for other cases.
func (l *Limit) RuledOut(c *runrecord.Case) string {
	offered := c.OfferedDeliveries()
	messages, bytes := c.RateMetrics()
	if l.Metric == bytes {
		offered *= float64(c.MessageBytes())
	}
	if l.Metric != messages && l.Metric != bytes || !c.FixedRate() || offered > l.Bound || !l.Selects(c) {
		return ""
	}
	unit := phrase.UnitOf(l.Metric.Unit(), offered)
	return fmt.Sprintf("at its fixed rate the case offers only %s %s", unit.Number(offered), unit.Name)
}

// Selects reports whether the case has the settings of Where.
func (l *Limit) Selects(c *runrecord.Case) bool { return HasSettings(c.Key, l.Where) }

// HasSettings reports whether the case with the given key passes the filters.
func HasSettings(key string, filters []string) bool {
	return casekey.ParseKey(key).WithDefaults(filters).Passes(filters)
}

// LeavesOut reports whether the trial breaks the limit whatever its value. A latency describes only the messages that arrived,
// so one that did not breaks a limit on it. A stop covers the missing messages too, and so is judged by its length.
func (l *Limit) LeavesOut(r *runrecord.Record) bool {
	if l.Metric.Info().Kind != runrecord.LatencyMetric || l.Metric == runrecord.DeliveryStop || l.Metric == runrecord.PublishStop {
		return false
	}
	all := r.AllAnomalies()
	return all.Measured(runrecord.AnomalyLost).Count+all.Measured(runrecord.AnomalyRefused).Count+
		all.Measurement.Tally(runrecord.AnomalyInDoubt).Count > 0
}

// Obscured returns the bench's share of a value that is beyond the limit and obscured, and otherwise nil. A value that keeps
// the limit even with the bench's delays has kept it.
func (l *Limit) Obscured(r *runrecord.Record) *runrecord.OwnShare {
	if share := l.Metric.Obscured(r); share != nil && float64(share.Ns) > l.Bound {
		return share
	}
	return nil
}

// excuse returns an obscured value of the trials if their median might keep the limit without such values, and otherwise nil.
func (l *Limit) excuse(trials []*runrecord.Record) (first *runrecord.OwnShare) {
	atLeast := make([]float64, len(trials))
	for i, r := range trials {
		share := l.Obscured(r)
		if first = cmp.Or(first, share); share == nil {
			atLeast[i] = l.Metric.Value(r)
		}
	}
	if stat.Median(atLeast) > l.Bound {
		return nil
	}
	return first
}
