package measure

import "felix/latencydemo/internal/measure/hist"

// addJoinedPercentiles completes series, which has one element for each interval of t. An interval with too few deliveries
// for a percentile gets that of itself and its neighbours together.
func (t *timeline) addJoinedPercentiles(series []Interval) {
	t.joinFor(500, func(i int, ns *int64) {
		if series[i].P50Ns == nil {
			series[i].JoinedP50Ns = ns
		}
	})
	t.joinFor(990, func(i int, ns *int64) {
		if series[i].P99Ns == nil {
			series[i].JoinedP99Ns = ns
		}
	})
}

// joinFor divides the intervals into the shortest stretches that have enough deliveries for a percentile. It passes each
// interval with deliveries to set, with the percentile of its stretch.
func (t *timeline) joinFor(perMille int64, set func(i int, ns *int64)) {
	enough := func(deliveries uint64) bool {
		_, ok := hist.PercentileRank(int64(deliveries), perMille)
		return ok
	}
	var left, inStretch uint64
	for _, bins := range t.latencies {
		left += bins.sampleCount()
	}
	first := 0
	for last, bins := range t.latencies {
		n := bins.sampleCount()
		inStretch, left = inStretch+n, left-n
		if isEnd := last == len(t.latencies)-1; !isEnd && !(enough(inStretch) && enough(left)) {
			continue
		}
		joined := latencyBins{}
		for _, bins := range t.latencies[first : last+1] {
			joined.add(bins)
		}
		for ns := joined.perMille(perMille); first <= last; first++ {
			if t.delivered[first] > 0 {
				set(first, ns)
			}
		}
		inStretch = 0
	}
}
