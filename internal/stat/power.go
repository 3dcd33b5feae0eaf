package stat

import (
	"math"

	"gonum.org/v1/gonum/mathext"
)

// DetectableShift returns the minimum detectable effect of SignedRank on n paired differences with standard deviation sd.
// If the true centre exceeds the tested shift by this amount, the p-value Greater is at most alpha with probability power.
// For n >= 8, the result is within 10 % of what simulations give.
//
// The result is +Inf if n is too small for any p-value to reach alpha. It is NaN if n < 2 or an argument is out of range.
//
// The formula starts from the minimum detectable effect of the t-test, which is about
//
//	(t + z(power) sqrt(1 + t^2 / (2 (n-1)))) sd / sqrt(n), t = t(1-alpha; n-1)
//
// by the normal approximation of the noncentral t (Abramowitz and Stegun, 26.7.10). For normal differences the
// signed-rank test needs pi/3 times as many values as the t-test (Lehmann, Nonparametrics, section 4.3).
func DetectableShift(n int, sd, alpha, power float64) float64 {
	inRange := sd >= 0 && alpha > 0 && alpha < 1 && power > 0 && power < 1 // false for NaN
	if n < 2 || !inRange {
		return math.NaN()
	}
	if smallestP := math.Ldexp(1, -n); smallestP > alpha { // 2^-n, reached when all differences lie above the shift
		return math.Inf(1)
	}
	df := float64(n - 1) // degrees of freedom
	t := studentQuantile(1-alpha, df)
	standardErrors := t + normalQuantile(power)*math.Sqrt(1+t*t/(2*df))
	effectiveN := 3 / math.Pi * float64(n) // sample size at which the t-test is equally powerful
	return max(0, standardErrors*sd/math.Sqrt(effectiveN))
}

// studentQuantile returns the p-quantile of Student's t distribution with df degrees of freedom. It inverts the incomplete
// beta function, which gives the two-sided tail probability (Abramowitz and Stegun, 26.7.1).
func studentQuantile(p, df float64) float64 {
	if p < 0.5 {
		return -studentQuantile(1-p, df)
	}
	x := mathext.InvRegIncBeta(df/2, 0.5, 2*(1-p))
	return math.Sqrt(df * (1/x - 1))
}

// StandardDeviation returns the sample standard deviation, which divides by n - 1. It is NaN for fewer than two values.
// NaNs are ignored.
func StandardDeviation(xs []float64) float64 {
	s := sorted(xs)
	if len(s) < 2 {
		return math.NaN()
	}
	mean := 0.0
	for i, x := range s {
		mean += (x - mean) / float64(i+1) // running mean, because a sum could overflow
	}
	squares := 0.0
	for _, x := range s {
		squares += (x - mean) * (x - mean)
	}
	return math.Sqrt(squares / float64(len(s)-1))
}
