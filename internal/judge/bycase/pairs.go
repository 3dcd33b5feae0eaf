package bycase

import (
	"maps"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
)

// DesignOf says how the trials of two cases have run.
func DesignOf(base, head *MeasuredCase) compare.Design {
	switch {
	case min(base.N, head.N) > 0 && len(CommonSessions(base, head)) == 0:
		return compare.Sessions
	case base.Arm != head.Arm:
		return compare.Pairs
	}
	return compare.Rounds
}

// SampleOf returns what two cases have measured of a metric. If they are of different sessions, it allows for the variance between
// sessions, but not yet for the machine.
func SampleOf(base, head *MeasuredCase, metric runrecord.Metric) (s compare.Sample) {
	if design := DesignOf(base, head); design == compare.Sessions {
		s = compare.OfSessions(base.Values(metric), head.Values(metric), compare.SessionSDOfTime)
	} else {
		pairs := PairsOf(base, head, metric)
		s = pairs.Sample(design)
	}
	s.Unit, s.HigherIsBetter = metric.Unit(), metric.HigherIsBetter()
	return s
}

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

// markSlowPairs gives base and head of an A/B session the slow trials that its gate counts.
func markSlowPairs(cases []MeasuredCase) {
	for i := range cases {
		head := &cases[i]
		if head.Arm != pairing.Head {
			continue
		}
		k := slices.IndexFunc(cases, func(c MeasuredCase) bool {
			return c.Arm == pairing.Base && c.CaseID() == head.CaseID() && len(CommonSessions(&c, head)) == 1
		})
		if k < 0 {
			continue
		}
		base, m := &cases[k], head.Main.Metric
		pairs, ofBase, ofHead := PairsOf(base, head, m), valuesByPair(base, m), valuesByPair(head, m)
		slow := pairing.CountSlow(&pairs, m)
		base.SlowModes, head.SlowModes = stat.ClopperPearson(slow.Base, slow.N, stat.Confidence), stat.ClopperPearson(slow.Head, slow.N, stat.Confidence)
		for _, c := range []*MeasuredCase{base, head} {
			for n := range c.Trials {
				t := &c.Trials[n]
				b, h := ofBase[t.Pair].Figure, ofHead[t.Pair].Figure
				inBase, inHead := slow.In(b, h)
				t.Slow = t.Used() && min(b, h) > 0 && (c == base && inBase || c == head && inHead)
			}
		}
	}
}
