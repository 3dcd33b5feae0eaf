package compare

import (
	"math"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// compareInPairs compares the trials of base and head pair by pair, and returns one row per metric.
// The factor is the property in which the two sides differ, such as "payload".
//
// A base trial and a head trial form a pair if they have the same pair number. The two ran close
// together, so drift in the machine's speed barely affects their ratio.
func (m *Matched) compareInPairs(factor string) []Row {
	whyNotJudged := m.whyNotJudged()
	judged := whyNotJudged == ""
	// The arms of an A/B test should be equally fast, so head's slow trials are judged against base.
	// Two payloads, for example, need not be, so there each side is judged on its own.
	slowAgainstBase := judged && factor == armFactor

	rows := m.newRows()
	for i := range rows {
		r := &rows[i]
		logs, dropped := logRatios(m.Base, m.Head, r.Metric)
		r.Pairs = len(logs)
		r.DroppedPairs = dropped
		r.Ratio, r.Interval, r.HasEnoughTrials = stat.PairedRatio(logs, cells.Confidence)
		if judged && r.Pairs > 0 {
			const logRatioIfEqual = 0
			r.P = stat.SignedRank(logs, logRatioIfEqual).TwoSided
		}
		r.countSlow(slowAgainstBase)
		r.setFinding(whyNotJudged)
	}
	return rows
}

// logRatios returns log(head/base) for each pair, in the order of the pair numbers. It drops and counts
// the pairs that lack a positive value on either side, because they have no such logarithm.
func logRatios(base, head *cells.Cell, metric runrecord.Metric) (logs []float64, dropped int) {
	baseValues := valuesByPair(base, metric)
	headValues := valuesByPair(head, metric)
	for _, pair := range keysOfEither(baseValues, headValues) {
		baseValue, headValue := baseValues[pair], headValues[pair]
		if baseValue > 0 && headValue > 0 {
			logs = append(logs, math.Log(headValue/baseValue))
		} else {
			dropped++
		}
	}
	return logs, dropped
}

// valuesByPair returns the metric of each of c's trials, by pair number. If several trials share a
// number, the first with a positive value is used.
func valuesByPair(c *cells.Cell, metric runrecord.Metric) map[int]float64 {
	values := map[int]float64{}
	for i := range c.Trials {
		t := &c.Trials[i]
		if unpaired := t.Pair < 0; unpaired {
			continue
		}
		if values[t.Pair] > 0 {
			continue
		}
		value, ok := t.Value(metric)
		if !ok {
			value = 0 // the pair must still be listed, so that it counts as dropped
		}
		values[t.Pair] = value
	}
	return values
}
