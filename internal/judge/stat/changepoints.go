package stat

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mathext"

	"felix/internal/small/optional"
)

const (
	// MinSeries is the number of values that Changes needs.
	MinSeries = 10
	// MinLevel is the number of values on each side of a step. One or two unusual values are only outliers.
	MinLevel = 3

	minSlope   = 4     // a change that takes fewer values counts as a step
	slopeSteps = 12    // the ends of a longer slope are placed only to within this part of its length
	maxAtOnce  = 3     // changes that are tested together, because each hides the others
	leastNoise = 0.002 // standard deviation that even a series of equal values is taken to have

	roundingError = 1e-6
)

// autocorrelations are those that the noise of a series may have, from one value to the next.
var autocorrelations = []float64{0, 0.3, 0.6, 0.75, 0.9}

// Change is a step or a slope by which a series moves to a new level.
type Change struct {
	From, At      int     // indexes of the last value at the old level and of the first at the new one
	Slope         bool    // whether there are values on the way
	Before, After float64 // median on each side, up to the neighbouring changes
	P             float64 // adjusted for the search of the place
}

// Changes returns the changes in a series of logarithms that are significant at level alpha, in ascending order.
// NaNs and infinite values are ignored, but count for the indexes.
//
// The model is a level that moves by steps and slopes, plus noise that is autoregressive of order 1. Each model is
// fitted with the autocorrelation that suits it best, so a change has to beat the explanation that the noise wandered.
// The ratio of the likelihoods is read as an F statistic, with Bonferroni's correction for the places that were tried.
// That is an approximation, which the tests check by simulation.
//
// Source of the fit: Prais and Winsten, Trend Estimators and Serial Correlation, Cowles Commission Paper 383 (1954).
func Changes(series []float64, alpha float64) []Change {
	values, indexes := finiteValues(series)
	if len(values) < MinSeries {
		return nil
	}
	xs := timeSeries{values: withoutSpikes(values), autocorrelations: autocorrelations}
	return xs.changes(xs.prune(xs.grow(alpha), alpha), indexes)
}

func finiteValues(series []float64) (values []float64, indexes []int) {
	for i, x := range series {
		if optional.Finite(x) {
			values, indexes = append(values, x), append(indexes, i)
		}
	}
	return values, indexes
}

// changes describes the moves of a model. indexes has the place of each value in the caller's series.
func (xs timeSeries) changes(model []move, indexes []int) []Change {
	changes := make([]Change, len(model))
	start := 0
	for i, m := range model {
		end := len(xs.values)
		if i+1 < len(model) {
			end = model[i+1].from + 1
		}
		changes[i] = Change{
			From: indexes[m.from], At: indexes[m.at], Slope: m.at > m.from+1,
			Before: Median(xs.values[start : m.from+1]), After: Median(xs.values[m.at:end]),
			P: xs.pValue(without(model, i), m),
		}
		start = m.at
	}
	return changes
}

// timeSeries holds finite values in their order.
type timeSeries struct {
	values           []float64
	autocorrelations []float64 // that the noise may have
	groups           [][]int   // the indexes of the values that share an offset; nil if all do
	weights          []float64 // the reciprocal of each value's relative deviation; nil if all are alike
}

// move rises in a straight line from 0 at the index from to 1 at the index at.
type move struct{ from, at int }

func without(model []move, i int) []move { return slices.Delete(slices.Clone(model), i, i+1) }

// withoutSpikes pulls each value to within about three standard deviations of the median of the five around it. That
// keeps steps and slopes. The deviation comes from the differences of neighbours, which a step hardly affects.
func withoutSpikes(xs []float64) []float64 {
	const window = 2*MinLevel - 1
	gaps := make([]float64, len(xs)-1)
	for i := range gaps {
		gaps[i] = math.Abs(xs[i+1] - xs[i])
	}
	reach := 2 * Percentile(gaps, 75)
	calm := make([]float64, len(xs))
	for i, x := range xs {
		first := min(max(i-window/2, 0), len(xs)-window)
		centre := Median(xs[first : first+window])
		calm[i] = min(max(x, centre-reach), centre+reach)
	}
	return calm
}

// grow adds moves to a constant level for as long as the next few together are significant.
func (xs timeSeries) grow(alpha float64) []move {
	var model, added []move
	for len(added) < maxAtOnce {
		next, ok := xs.bestMove(slices.Concat(model, added))
		if !ok {
			break
		}
		added = append(added, next)
		if xs.pValue(model, added...) <= alpha {
			model, added = append(model, added...), nil
		}
	}
	return model
}

// prune places each move again in the light of the others, and drops those that are not significant beside them. It
// returns the rest in ascending order.
func (xs timeSeries) prune(model []move, alpha float64) []move {
	for i := range model {
		model[i], _ = xs.bestMove(without(model, i)) // at least its old place is free
	}
	for i := len(model) - 1; i >= 0; i-- {
		if rest := without(model, i); xs.pValue(rest, model[i]) > alpha {
			return xs.prune(rest, alpha)
		}
	}
	slices.SortFunc(model, func(a, b move) int { return a.from - b.from })
	return model
}

// pValue tests whether the added moves improve the model.
func (xs timeSeries) pValue(model []move, added ...move) float64 {
	const otherParameters = 2 // the first level and the autocorrelation
	freedom := len(xs.values) - len(model) - len(added) - len(xs.laterGroups()) - otherParameters
	if freedom < 1 {
		return 1
	}
	p := mathext.RegIncBeta(float64(freedom)/2, float64(len(added))/2, min(1, xs.misfit(slices.Concat(model, added))/xs.misfit(model)))
	for _, m := range added {
		p *= xs.places(m.at - m.from)
	}
	return min(1, p)
}

// places returns the factor of Bonferroni's correction for a move of this length. That of a step is a multiple of its
// places, set by simulation at an autocorrelation of 0.7: a false step also makes the noise look more independent than it is.
func (xs timeSeries) places(length int) float64 {
	n := float64(len(xs.values))
	if length == 1 {
		return 7 * (n - MinSeries + 2)
	}
	return 2 * n * n
}

// misfit returns the cost of a model at the autocorrelation that suits it best.
func (xs timeSeries) misfit(model []move) float64 {
	least := math.Inf(1)
	for _, rho := range xs.autocorrelations {
		residuals, _ := xs.fit(model, rho)
		floor, scale := xs.costTerms(rho)
		least = min(least, (floats.Dot(residuals, residuals)+floor)*scale)
	}
	return least
}

// costTerms returns what makes a cost of a sum of squared residuals: (sum + floor) * scale is the likelihood to the power
// of -2/n, but for a constant.
func (xs timeSeries) costTerms(rho float64) (floor, scale float64) {
	n := float64(len(xs.values))
	return n * leastNoise * leastNoise, math.Pow(1-rho*rho, -1/n)
}

// fit removes the autocorrelation rho from the series and from the model, and fits by least squares. It returns the
// residuals and an orthonormal basis of the model.
func (xs timeSeries) fit(model []move, rho float64) (residuals []float64, basis [][]float64) {
	unexplained := func(value func(int) float64) []float64 {
		v := make([]float64, len(xs.values))
		v[0] = math.Sqrt(1-rho*rho) * value(0)
		for i := 1; i < len(v); i++ {
			v[i] = value(i) - rho*value(i-1)
		}
		xs.weigh(v)
		for _, q := range basis {
			floats.AddScaled(v, -floats.Dot(v, q), q)
		}
		return v
	}
	add := func(value func(int) float64) {
		v := unexplained(value)
		floats.Scale(1/floats.Norm(v, 2), v)
		basis = append(basis, v)
	}
	level := move{from: -1, at: 0} // 1 throughout
	for _, m := range append([]move{level}, model...) {
		add(func(i int) float64 { return float64(min(max(i, m.from), m.at)-m.from) / float64(m.at-m.from) })
	}
	for _, members := range xs.laterGroups() {
		offset := make([]float64, len(xs.values))
		for _, i := range members {
			offset[i] = 1
		}
		add(func(i int) float64 { return offset[i] })
	}
	return unexplained(func(i int) float64 { return xs.values[i] }), basis
}

// bestMove returns the move that improves the model most. It reports false if none has room.
func (xs timeSeries) bestMove(model []move) (best move, ok bool) {
	n := len(xs.values)
	moves := xs.freeMoves(model)
	slopePenalty := math.Pow(2*float64(n), 2/float64(n)) // there are about n times as many slopes as steps
	least := math.Inf(1)
	for _, rho := range xs.autocorrelations {
		residuals, basis := xs.fit(model, rho)
		floor, scale := xs.costTerms(rho)
		squares, g := floats.Dot(residuals, residuals), 1-rho
		for _, v := range append(basis, residuals) {
			xs.weigh(v)
			sumStepProducts(v, g)
		}
		for _, m := range moves {
			// A move of length l, times l, is the sum of l steps. Without autocorrelation it is 1, 1+g, 1+2g and so on,
			// and then l*g to the end.
			l := float64(m.at - m.from)
			norm := l + g*l*(l-1) + g*g*((l-1)*l*(2*l-1)/6+l*l*float64(n-1-m.at))
			if xs.weights != nil {
				norm = xs.weightedNorm(m, g)
			}
			for _, q := range basis {
				norm -= (q[m.at] - q[m.from]) * (q[m.at] - q[m.from])
			}
			if norm < roundingError*l*l { // the offsets of the groups make this move already
				continue
			}
			product := residuals[m.at] - residuals[m.from]
			cost := (squares - product*product/norm + floor) * scale
			if l > 1 {
				cost *= slopePenalty
			}
			if cost < least {
				best, least = m, cost
			}
		}
	}
	return best, !math.IsInf(least, 1)
}

// sumStepProducts replaces v[i] with the sum of the products of v with the steps at 0 to i. The step at i is 1 there, and
// g from then on.
func sumStepProducts(v []float64, g float64) {
	later := 0.0
	for i, x := range slices.Backward(v) {
		v[i] += g * later
		later += x
	}
	floats.CumSum(v, v)
}

// freeMoves returns the moves that leave MinLevel values between them and those of the model. A slope may touch the ends
// of the series.
func (xs timeSeries) freeMoves(model []move) []move {
	var moves []move
	for from := range xs.values {
		for at := from + 1; at < len(xs.values); at++ {
			if slices.ContainsFunc(model, func(m move) bool { return at+MinLevel > m.from+1 && m.at+MinLevel > from+1 }) {
				break
			}
			stride := 1 + (at-from)/slopeSteps
			onGrid := from%stride == 0 && (len(xs.values)-1-at)%stride == 0
			if at-from >= minSlope && onGrid || at-from == 1 && at >= MinLevel && at+MinLevel <= len(xs.values) {
				moves = append(moves, move{from, at})
			}
		}
	}
	return moves
}
