package stat

import "felix/internal/optional"

// SlowFactor defines a slow run: its rate is below the 90th percentile of all rates divided by SlowFactor.
const SlowFactor = 1.5

// SlowModes returns the proportion of rates that are below SlowLimit, with its exact 95 % confidence interval. It detects a
// slow mode: a system that is much slower in some runs although its median looks fine.
//
// Higher rates must be better. For latencies, pass 1/latency. NaNs and infinite values are ignored.
func SlowModes(rates []float64) Share {
	const confidence = 0.95
	rates = finite(rates)
	limit := SlowLimit(rates)
	slow := 0
	for _, r := range rates {
		if r < limit {
			slow++
		}
	}
	return ClopperPearson(slow, len(rates), confidence)
}

// SlowLimit returns the rate below which SlowModes counts a rate as slow. It is NaN if there are no rates.
func SlowLimit(rates []float64) float64 { return Quantile(finite(rates), 90) / SlowFactor }

// SlowLimits returns the SlowLimit of two versions of a program, base (old) and head (new).
//
// Each version gets its own limit, because a slow mode is a difference between runs of one version: a head that is
// uniformly slower has no slow runs. The limit for head is capped at the limit for base, so that a head run that is as fast
// as most base runs never counts as slow.
func SlowLimits(base, head []float64) (baseLimit, headLimit float64) {
	baseLimit, headLimit = SlowLimit(base), SlowLimit(head)
	if headLimit > baseLimit { // false if base has no rates: its limit is NaN
		headLimit = baseLimit
	}
	return baseLimit, headLimit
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
