package compare

import (
	"maps"
	"math"
	"slices"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// compareInPairs compares the base and head cells using paired statistics, and returns one row per metric. A cell holds the
// trials (runs) of one benchmark case. A base trial and a head trial form a pair if they have the same cells.Trial.Pair. The
// two ran close together, so drift in the machine's speed barely affects their ratio.
//
// The factor is the property in which the two cells differ, such as "payload".
func (m *Matched) compareInPairs(factor string) []Row {
	whyNotJudged := m.whyNotJudged()
	rows := m.newRows()
	for i := range rows {
		r := &rows[i]
		logs, dropped := logRatios(m.Base, m.Head, r.Metric)
		r.Pairs, r.DroppedPairs = len(logs), dropped
		r.Ratio, r.Interval, r.Enough = stat.PairedRatio(logs, cells.Confidence)
		if whyNotJudged == "" && len(logs) > 0 {
			r.P = stat.SignedRank(logs, 0).TwoSided
		}
		// The arms of an A/B test should be equally fast, so head's slow trials are judged against base. For other factors,
		// such as the payload, speeds may differ, so each side is judged on its own.
		againstBase := whyNotJudged == "" && factor == armFactor
		r.countSlow(againstBase)
		r.setFinding(whyNotJudged)
	}
	return rows
}

// logRatios returns log(head/base) for each pair, and the number of pairs that were dropped because a value is missing or 0.
func logRatios(base, head *cells.Cell, metric runrecord.Metric) (logs []float64, dropped int) {
	baseValues, headValues := valuesByPair(base, metric), valuesByPair(head, metric)
	allPairs := maps.Clone(baseValues)
	maps.Copy(allPairs, headValues)
	for _, pair := range slices.Sorted(maps.Keys(allPairs)) {
		b, h := baseValues[pair], headValues[pair]
		if b > 0 && h > 0 {
			logs = append(logs, math.Log(h/b))
		} else {
			dropped++
		}
	}
	return logs, dropped
}

// valuesByPair maps each pair number to the metric's value in the cell's trial of that pair, or to 0 if the trial has no
// value. If several trials share a pair number, the first with a positive value is used.
func valuesByPair(c *cells.Cell, metric runrecord.Metric) map[int]float64 {
	values := map[int]float64{}
	for i := range c.Trials {
		t := &c.Trials[i]
		if t.Pair < 0 || values[t.Pair] > 0 { // the trial is unpaired, or the pair already has a value
			continue
		}
		values[t.Pair] = 0
		if v, ok := t.Value(metric); ok {
			values[t.Pair] = v
		}
	}
	return values
}
