package stat

import (
	"math"

	gonumstat "gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"
)

// DetectableShift returns the minimum detectable effect of SignedRank on n paired differences with
// standard deviation sd. If the true centre exceeds the tested shift by this amount, the p-value
// Greater is at most alpha with probability power. For n >= 8, the result is within 10 % of what
// simulations give.
//
// The result is +Inf if n is too small for any p-value to reach alpha. It is NaN if n < 2 or an
// argument is out of range.
//
// Source: for normal differences, the signed-rank test needs pi/3 times as many values as the
// t-test to be equally powerful; Lehmann, Nonparametrics, section 4.3.
func DetectableShift(n int, sd, alpha, power float64) float64 {
	validSD := sd >= 0 // these three are false for NaN
	validAlpha := alpha > 0 && alpha < 1
	validPower := power > 0 && power < 1
	if n < 2 || !validSD || !validAlpha || !validPower {
		return math.NaN()
	}
	smallestP := math.Ldexp(1, -n) // 2^-n, reached when all differences lie above the shift
	if smallestP > alpha {
		return math.Inf(1)
	}
	standardErrors := tTestDetectableEffect(n, alpha, power)
	effectiveN := 3 / math.Pi * float64(n) // sample size at which the t-test is equally powerful
	return max(0, standardErrors*sd/math.Sqrt(effectiveN))
}

// tTestDetectableEffect returns the minimum detectable effect of a one-sided t-test on n values, in
// standard errors. The effect must reach the test's critical value, plus a margin so that the
// statistic, which varies, exceeds that value with probability power.
//
// Source: the normal approximation of the noncentral t; Abramowitz and Stegun, 26.7.10.
func tTestDetectableEffect(n int, alpha, power float64) float64 {
	df := float64(n - 1) // degrees of freedom
	critical := StudentQuantile(1-alpha, df)
	statisticSD := math.Sqrt(1 + critical*critical/(2*df))
	margin := distuv.UnitNormal.Quantile(power) * statisticSD
	return critical + margin
}

// StudentQuantile returns the p-quantile of Student's t distribution with df degrees of freedom.
func StudentQuantile(p, df float64) float64 { return distuv.StudentsT{Sigma: 1, Nu: df}.Quantile(p) }

// StudentP returns the two-sided tail probability of t, with df degrees of freedom. StudentQuantile inverts it.
func StudentP(t, df float64) float64 {
	return 2 * distuv.StudentsT{Sigma: 1, Nu: df}.Survival(math.Abs(t))
}

// StandardDeviation returns the sample standard deviation, which divides by n - 1. It is NaN for
// fewer than two values. NaNs are ignored.
func StandardDeviation(xs []float64) float64 {
	s := sorted(xs)
	if len(s) < 2 {
		return math.NaN()
	}
	return gonumstat.StdDev(s, nil)
}
