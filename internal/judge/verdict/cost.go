package verdict

import (
	"slices"

	"felix/internal/record/runrecord"
)

// At a fixed rate, a server that does more for each message is hardly slower until it runs out of CPU. So the cases of Spec.Cost
// are judged on what the load costs the server.

var costMetrics = []runrecord.Metric{runrecord.P50, runrecord.ServerCPUPerMessage, runrecord.PeakRSSBytes}

// costMargin is the least default margin in those cases. In a short trial, one more collection of a large heap can add a fifth to
// the CPU time.
var costMargin = Margin{Fail: 0.2, Pass: 0.3}

func (s *Spec) isOnCost(key string) bool { return slices.Contains(s.Cost, key) }

// mainMetrics returns the GatedMetrics of a case.
func (s *Spec) mainMetrics(c *runrecord.Case) []runrecord.Metric {
	if s.isScout(c.Key) {
		return scoutMetrics(c)
	}
	if s.isOnCost(c.Key) && len(s.Metrics) == 0 {
		return GatedMetrics(costMetrics, c)
	}
	return GatedMetrics(s.Metrics, c)
}

// marginIn returns the margins of a metric in the case with the given key, before any noise floor or waiver.
func (s *Spec) marginIn(key string, m runrecord.Metric) Margin {
	plain := m.Plain()
	margin := s.margin(plain)
	if _, own := s.Margins[plain]; !own && s.isOnCost(key) {
		margin = Margin{Fail: max(s.FailMargin, costMargin.Fail), Pass: max(s.PassMargin, costMargin.Pass)}
	}
	if m != plain {
		margin.Pass = max(margin.Pass, sustainedPassMargin)
	}
	if s.isGuard(key, plain) && !s.Scouting {
		margin.Pass = max(margin.Pass, guardPassMargin)
	}
	return margin
}

// CostMargin returns the margins of the server's CPU time in the cases of s.Cost, of which there must be one.
func (s *Spec) CostMargin() Margin { return s.marginIn(s.Cost[0], runrecord.ServerCPUPerMessage) }
