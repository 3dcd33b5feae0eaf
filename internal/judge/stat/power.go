package stat

import (
	"math"

	gonumstat "gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"
)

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
