package gate

import (
	"errors"
	"fmt"
	"math"

	"felix/internal/judge/compare"
	"felix/internal/small/quantity"
)

// A Goal looks only at the width of the interval, and not at where it lies, so it favours no answer.

const (
	// FewestGoalPairs keeps a few pairs that agree by chance from ending the measuring.
	FewestGoalPairs = 10
	// MaxGoalPairs is the number of pairs after which a goal is given up.
	MaxGoalPairs = 500
)

// Goal is how far an interval may reach to either side, as a share of its ratio: 0.02 for 2 %. Zero stands for no goal.
type Goal float64

var errRange = errors.New("want a share above 0 and up to 50%, such as 2%")

// Check returns an error unless g is zero or a value that Set accepts.
func (g Goal) Check() error {
	const widest = 0.5
	if g >= 0 && g <= widest {
		return nil
	}
	return errRange
}

// Set reads the value of a flag, such as "2%" or "0.02".
func (g *Goal) Set(text string) error {
	share, err := quantity.ParseShare(text)
	if err != nil || share == 0 {
		return errRange
	}
	*g = Goal(share)
	return g.Check()
}

// Type names the value in the help of a flag.
func (*Goal) Type() string { return "SHARE" }

func (g Goal) String() string {
	if g == 0 {
		return ""
	}
	return fmt.Sprintf("%.4g %%", 100*float64(g))
}

// reach returns the longer side of the interval, in multiples of the goal. It is NaN without an interval.
func (g Goal) reach(e compare.Cell) float64 {
	return math.Log(max(e.High/e.Ratio, e.Ratio/e.Low)) / math.Log1p(float64(g))
}

// IsMet reports whether the ratio is known closely enough.
func (g Goal) IsMet(e compare.Cell) bool { return e.Pairs >= FewestGoalPairs && g.reach(e) <= 1 }

// MorePairs estimates how many pairs are still to be run, after so many have given e. Those are more than e.Pairs if some were
// dropped or shared a server. It returns 0 only if the goal is met or given up.
func (g Goal) MorePairs(e compare.Cell, run int) int {
	hopeless := e.Pairs == 0 && run >= FewestGoalPairs
	if g.IsMet(e) || hopeless || run >= MaxGoalPairs {
		return 0
	}
	needed := float64(FewestGoalPairs)
	if reach := g.reach(e); reach > 1 { // an interval narrows with the root of its pairs
		needed = max(needed, float64(e.Pairs)*reach*reach)
	}
	if e.Pairs > 0 {
		needed *= float64(run) / float64(e.Pairs)
	}
	return max(1, int(math.Ceil(min(needed, MaxGoalPairs)))-run)
}

// Forecast returns the range in which the pairs still to be run are likely to lie. more is what MorePairs expects after run pairs,
// of which n are independent. The pairs needed follow the variance, whose logarithm has a standard error of sqrt(2/(n-1)).
// known is false while the pairs are too few to tell their noise.
func Forecast(n, run int, more float64) (least, most float64, known bool) {
	const standardErrors = 3 // one more than the variance needs, because a sequential interval narrows by fits and starts
	if n < FewestGoalPairs || run >= MaxGoalPairs || more <= 0 {
		return 0, 0, false
	}
	doubt, done := math.Exp(standardErrors*math.Sqrt(2/float64(n-1))), float64(run)
	return max(1, (done+more)/doubt-done), min((done+more)*doubt, MaxGoalPairs) - done, true
}
