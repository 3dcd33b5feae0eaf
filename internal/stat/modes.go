package stat

import "felix/internal/optional"

// SlowFactor is how far below the 90th percentile a rate must lie to count as slow.
const SlowFactor = 1.5

// SlowModes returns how many of the rates are slow: below the 90th percentile divided by 1.5. The share comes with its
// exact 95 % interval. It reveals a system that is sometimes slow while its median looks fine.
//
// Higher rates must be better. For latencies, pass 1/latency. NaNs and infinite values are left out.
func SlowModes(rates []float64) Share {
	finite := finite(rates)
	limit := SlowLimit(finite)
	k := 0
	for _, r := range finite {
		if r < limit {
			k++
		}
	}
	return ClopperPearson(k, len(finite), 0.95)
}

// SlowLimit returns the rate below which SlowModes counts a rate as slow. It is NaN if there are no rates.
func SlowLimit(rates []float64) float64 { return Quantile(finite(rates), 90) / SlowFactor }

// SlowLimits returns, for each arm, the rate below which a trial is in a slow mode. A slow mode means that some trials
// of an arm are slow while others of the same arm are not. So each arm has its own limit, and a head that is slower
// throughout has no slow trials. The limit of head is never above that of base, so that a head trial as fast as most of
// base never counts as slow.
func SlowLimits(base, head []float64) (ofBase, ofHead float64) {
	ofBase, ofHead = SlowLimit(base), SlowLimit(head)
	if ofHead > ofBase { // false if base has no rates: its limit is NaN
		ofHead = ofBase
	}
	return ofBase, ofHead
}

func finite(xs []float64) []float64 {
	out := make([]float64, 0, len(xs))
	for _, x := range xs {
		if optional.Finite(x) {
			out = append(out, x)
		}
	}
	return out
}
