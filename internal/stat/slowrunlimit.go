package stat

import "felix/internal/optional"

// A run is slow if its rate is below that of a fast run divided by SlowFactor. For example, if fast
// runs reach 300 messages per second, a run below 200 is slow.
const (
	// SlowFactor is the ratio of the rate of a fast run to the limit for slow runs.
	SlowFactor = 1.5
	// fastPercentile is the percentile of all rates that stands for a fast run.
	fastPercentile = 90
)

// SlowModes returns the proportion of rates that are below SlowLimit, with its exact 95 %
// confidence interval. It detects a slow mode: a system that is much slower in some runs although
// its median looks fine.
//
// Higher rates must be better. For latencies, pass 1/latency. NaNs and infinite values are ignored.
func SlowModes(rates []float64) Share {
	const confidence = 0.95
	usable := finite(rates)
	limit := SlowLimit(usable)
	slow := 0
	for _, rate := range usable {
		if rate < limit {
			slow++
		}
	}
	return ClopperPearson(slow, len(usable), confidence)
}

// SlowLimit returns the rate below which SlowModes counts a rate as slow. It is NaN if there are no
// rates.
func SlowLimit(rates []float64) float64 {
	fastRate := Quantile(finite(rates), fastPercentile)
	return fastRate / SlowFactor
}

// SlowLimits returns the SlowLimit of two versions of a program, base (old) and head (new).
//
// Each version gets its own limit, because a slow mode is a difference between runs of one version:
// a head that is uniformly slower has no slow runs. The limit for head is capped at the limit for
// base, so that a head run that is as fast as most base runs never counts as slow.
func SlowLimits(base, head []float64) (baseLimit, headLimit float64) {
	baseLimit = SlowLimit(base)
	headLimit = SlowLimit(head)
	if headLimit > baseLimit { // not min(), which would spread the NaN of a base without rates
		headLimit = baseLimit
	}
	return baseLimit, headLimit
}

// finite returns a copy of xs without NaNs and infinite values.
func finite(xs []float64) []float64 {
	out := make([]float64, 0, len(xs))
	for _, x := range xs {
		if optional.Finite(x) {
			out = append(out, x)
		}
	}
	return out
}
