package bycase

import (
	"maps"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
)

// PairsOf pairs the trials of two cases by their numbers.
func PairsOf(base, head *MeasuredCase, metric runrecord.Metric) (pairs pairing.Values) {
	ofBase, ofHead := valuesByPair(base, metric), valuesByPair(head, metric)
	numbers := slices.AppendSeq(slices.Collect(maps.Keys(ofBase)), maps.Keys(ofHead))
	slices.Sort(numbers)
	for _, number := range slices.Compact(numbers) {
		pairs.Add(ofBase[number], ofHead[number])
	}
	return pairs
}

// valuesByPair returns the metric of each of c's trials that is in a pair, by pair number. If several trials share a
// number, the first with a positive value is used.
func valuesByPair(c *MeasuredCase, metric runrecord.Metric) map[int]pairing.Value {
	values := map[int]pairing.Value{}
	for i := range c.Trials {
		if t := &c.Trials[i]; t.Pair >= 0 && values[t.Pair].Figure <= 0 {
			v := pairing.Value{Server: t.ServerID} // listed even without a figure, so that its pair counts as lost
			if figure, ok := t.Value(metric); ok {
				v.Figure = figure
			}
			values[t.Pair] = v
		}
	}
	return values
}
