package compare

import (
	"maps"
	"math"
	"slices"

	"felix/internal/cells"
	"felix/internal/runrecord"
	"felix/internal/stat"
)

// compareInPairs compares each metric of two cells in pairs of trials. Trials with the same cells.Trial.Pair are a pair. They
// ran soon after each other, so the ratio changes little if the machine gets slower with time.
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
		// Arms should be equally fast. Other levels, such as two payloads, may differ, so each side has its own slow trials.
		r.countSlow(whyNotJudged == "" && factor == armFactor)
		r.setFinding(whyNotJudged)
	}
	return rows
}

// logRatios returns log(head/base) for each pair. Dropped counts the pairs that have none, because a value is missing or 0.
func logRatios(base, head *cells.Cell, metric runrecord.Metric) (logs []float64, dropped int) {
	baseValues, headValues := valuesByPair(base, metric), valuesByPair(head, metric)
	all := maps.Clone(baseValues)
	maps.Copy(all, headValues)
	for _, number := range slices.Sorted(maps.Keys(all)) {
		b, h := baseValues[number], headValues[number]
		if b > 0 && h > 0 {
			logs = append(logs, math.Log(h/b))
		} else {
			dropped++
		}
	}
	return logs, dropped
}

// valuesByPair returns the value of the cell's trial in each pair. It is 0 if that trial has no value.
func valuesByPair(c *cells.Cell, metric runrecord.Metric) map[int]float64 {
	values := map[int]float64{}
	for i := range c.Trials {
		t := &c.Trials[i]
		if t.Pair < 0 || values[t.Pair] > 0 { // of several trials with one number, the first valid one counts
			continue
		}
		values[t.Pair] = 0
		if v, ok := t.Value(metric); ok {
			values[t.Pair] = v
		}
	}
	return values
}
