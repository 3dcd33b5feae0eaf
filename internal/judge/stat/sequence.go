package stat

import (
	"math"
	"slices"
)

// Sequence tests where paired differences are centred, and may be asked again after each new one. Its p-values are valid at any
// moment: if the hypothesis is true, the chance that one of them ever falls to alpha is at most alpha.
//
// The test is a bet. It starts with a wealth of 1, and stakes a part of it on each difference lying beyond the shift. The p-value
// is 1 over the highest wealth so far. The hypothesis is that the differences are independent, and that each is at least as likely
// to fall short of the shift by more than t as to exceed it by more than t, for every t. So it holds for every distribution that
// is symmetric about a centre which is not beyond the shift, whatever its tails, and even if its spread changes from pair to pair.
// That is the hypothesis of SignedRank. It is none about the mean: of a skewed distribution, the test sees the bulk.
//
// What a bet pays is an odd, rising function of the distance from the shift, and is chosen from the earlier differences alone.
// Under the hypothesis, no such bet gains on average, and Ville's inequality bounds the chance of ever getting rich.
//
// Source: Ramdas, Ruf, Larsson and Koolen, Admissible anytime-valid sequential inference must rely on nonnegative martingales
// (2020), on testing symmetry.
type Sequence struct {
	ds      []float64
	spreads []float64 // of the differences before each one
}

// NewSequence returns the test of ds, which must be finite and in the order of their measuring.
func NewSequence(ds []float64) Sequence {
	s := Sequence{ds: ds, spreads: make([]float64, len(ds))}
	sorted := make([]float64, 0, len(ds))
	for i, d := range ds {
		if i >= 2 {
			s.spreads[i] = robustSpread(sorted)
		}
		at, _ := slices.BinarySearch(sorted, d)
		sorted = slices.Insert(sorted, at, d)
	}
	return s
}

// robustSpread estimates a standard deviation from the median absolute deviation, which an outlier does not inflate.
func robustSpread(sorted []float64) float64 {
	const perMedianDeviation = 1.4826 // of a normal distribution
	n := len(sorted)
	centre := (sorted[(n-1)/2] + sorted[n/2]) / 2
	largest := func(count int) (deviation float64) { // takes so many of the largest away, which lie at the ends, and returns the last
		for range count {
			below, above := centre-sorted[0], sorted[len(sorted)-1]-centre
			if deviation = max(below, above); below > above {
				sorted = sorted[1:]
			} else {
				sorted = sorted[:len(sorted)-1]
			}
		}
		return deviation
	}
	median := largest((n + 1) / 2)
	if n%2 == 0 {
		median = (median + largest(1)) / 2
	}
	return perMedianDeviation * median
}

// Mirrored returns the test of the negated differences.
func (s Sequence) Mirrored() Sequence {
	s.ds = slices.Clone(s.ds)
	for i := range s.ds {
		s.ds[i] = -s.ds[i]
	}
	return s
}

// bets divide the wealth. Each multiplies its part by 1 + stake x tanh(slope x distance / spread). With a stake of 1, that is
// the best bet on normal differences whose centre is slope standard deviations beyond the shift. The first nearly doubles with
// each pair of a clear case, and the last survives a noisy one.
var bets = [...]struct{ part, stake, slope float64 }{
	{part: 0.4, stake: 0.98, slope: 3},
	{part: 0.35, stake: 0.85, slope: 1.2},
	{part: 0.25, stake: 0.6, slope: 0.7},
}

// steadyBets is the number of differences after which the last bet grows ever more cautious. A fixed one loses on every distance
// below a sixth of the spread, so that no number of differences would bring a bound closer than that.
const steadyBets = 60

// Above returns the p-value of "the centre is above shift".
func (s Sequence) Above(shift float64) float64 { return s.bet(1, shift) }

// Below returns the p-value of "the centre is below shift".
func (s Sequence) Below(shift float64) float64 { return s.bet(-1, shift) }

func (s Sequence) bet(direction, shift float64) float64 {
	var wealth [len(bets)]float64
	for k := range bets {
		wealth[k] = bets[k].part
	}
	highest := 1.0
	for i, d := range s.ds {
		if d == shift {
			continue
		}
		distance, total := direction*(d-shift)/s.spreads[i], 0.0 // without a spread it is infinite, and only its sign counts
		for k, b := range bets {
			if k == len(bets)-1 && i > steadyBets {
				b.slope *= math.Sqrt(steadyBets / float64(i))
			}
			wealth[k] *= 1 + b.stake*math.Tanh(b.slope*distance)
			total += wealth[k]
		}
		highest = max(highest, total)
	}
	return 1 / highest
}

// sizeShare is the part of the level that FarAbove gives to the size of the differences.
const sizeShare = 0.2

// FarAbove is Above for logarithms of ratios, and also weighs how far they are above shift. Symmetry alone lets no pair do more
// than halve a p-value, so that even a tenfold effect would need ten pairs for 0.001. A sequential t-test needs four or five. It
// assumes normal differences, and so gets only sizeShare of the level.
func (s Sequence) FarAbove(shift float64) float64 {
	return min(1, s.Above(shift)/(1-sizeShare), s.tTest(shift)/sizeShare)
}

// FarBelow is the mirror image of FarAbove.
func (s Sequence) FarBelow(shift float64) float64 { return s.Mirrored().FarAbove(-shift) }

// tTest returns the p-value of "the mean is above shift". Its wealth is a lower bound of the Bayes factor for a half-normal
// effect size.
//
// Source: Wang and Ramdas, Anytime-valid t-tests and confidence sequences for Gaussian means with unknown variance (2023).
func (s Sequence) tTest(shift float64) float64 {
	const (
		effectVariance = 16   // of the prior: the test is there for effects of several standard deviations
		leastSpread    = 0.02 // is added to the spread, so that a few values which agree by chance or by rounding prove nothing
	)
	highest, sum, squares := 1.0, 0.0, 0.0
	for i, d := range s.ds {
		sum, squares = sum+d-shift, squares+(d-shift)*(d-shift)
		if sum <= 0 {
			continue
		}
		n := float64(i + 1)
		total, width := squares+(n-1)*leastSpread*leastSpread, 1+n*effectVariance
		unexplained := total - sum*sum*effectVariance/width
		highest = max(highest, (2*math.Pow(total/unexplained, n/2)-1)/math.Sqrt(width))
	}
	return 1 / highest
}

// UpperBound returns the least shift that the centre is shown to be Below at the level, or +Inf if there are too few differences
// for any. Like the p-values, it is valid at any moment.
func (s Sequence) UpperBound(level float64) float64 {
	return s.leastShift(func(shift float64) bool { return s.Below(shift) <= level })
}

// LowerBound returns the greatest shift that the centre is shown to be FarAbove at the level, or -Inf if there is none.
func (s Sequence) LowerBound(level float64) float64 {
	return -s.Mirrored().leastShift(func(shift float64) bool { return s.FarAbove(-shift) <= level })
}

// leastShift finds by bisection where shown begins to hold.
func (s Sequence) leastShift(shown func(shift float64) bool) float64 {
	const reach, precision = 5, 1e-4 // on a logarithmic scale
	if len(s.ds) == 0 {
		return math.Inf(1)
	}
	low, high := slices.Min(s.ds), slices.Max(s.ds)+reach
	if !shown(high) {
		return math.Inf(1)
	}
	for high-low > precision {
		if middle := (low + high) / 2; shown(middle) {
			high = middle
		} else {
			low = middle
		}
	}
	return high
}

// LikelyPairs estimates how many differences a Sequence needs in all to reach the level, if their centre is distance beyond the
// shift and their standard deviation is sd. It is +Inf unless distance is positive.
func LikelyPairs(distance, sd, level float64) float64 {
	const (
		bestPart   = 1.0 / 2 // of the wealth, which is on bets that suit the differences
		bestGrowth = 0.65    // of the logarithm of the wealth in one pair
	)
	if !(distance > 0) {
		return math.Inf(1)
	}
	growth := math.Log1p(distance*distance/(sd*sd)) / 2
	return math.Ceil(-math.Log(level*bestPart) / min(growth, bestGrowth))
}
