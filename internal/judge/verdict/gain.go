package verdict

import (
	"math"
	"time"

	"felix/internal/judge/compare"
	"felix/internal/judge/contrast"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
)

// A gate passes as soon as a regression is ruled out, which is often before a gain is proved. So a load that looks better then gets
// some more pairs. All tests hold after any number of pairs, so their error rates stay, also that of a false gain.

const (
	// LeastGain is the share by which a load must look better to get such pairs.
	LeastGain = 0.05
	// GainTime is the most that they take, in all loads together.
	GainTime = 20 * time.Second
)

// followGain sets j.UnprovedGain, and says which load should get the next pair for it, if any. The figures must have their intervals.
func (j *judge) followGain() (next *Rest) {
	if j.Outcome != Pass {
		return nil
	}
	proved, left := 0.0, GainTime
	var open []*MetricResult
	figures := j.Figures()
	for i := range figures {
		r := &figures[i]
		if !r.Main || !r.IsJudged() || r.IsSoak() {
			continue
		}
		e := j.caseNamed(r.Case)
		if left -= j.timeForGain(e, r); r.Finding() == contrast.Better {
			proved = max(proved, r.Size())
		} else if looksBetter(e, r, e.validPairs) {
			open = append(open, r)
		}
	}
	for _, r := range open {
		if r.Size() < 2*proved { // it would add little to the answer
			continue
		}
		if r.Pairs >= agreeingPairs && (j.UnprovedGain == nil || r.Size() > j.UnprovedGain.Size()) {
			j.UnprovedGain = r
		}
		e := j.caseNamed(r.Case)
		each := max(time.Second/2, e.paired.PairTime())
		if each > left || j.spec.isExhausted(e) || len(j.spec.Looks) > 0 {
			continue
		}
		pairs := pairsToProve(r)
		if takes := time.Duration(pairs) * each; next == nil || takes < next.Time {
			next = &Rest{Cases: []string{r.Case}, Pairs: pairs, Time: takes}
		}
	}
	if next != nil {
		next.Time = min(next.Time, left)
	}
	return next
}

// looksBetter reports whether some valid pairs of a case suggest a gain in its main figure r. So few short pairs as a scout has
// differ by its fail margin between equal servers.
func looksBetter(e *examinedCase, r *MetricResult, valid []*pairing.Pair) bool {
	least := LeastGain
	if e.scouted && len(valid) < stat.FewestPairs {
		least = max(least, r.FailMargin)
	}
	some := *e
	some.validPairs = valid
	values := valuesOf(&some, r.Metric)
	return values.N() > 0 && values.Sample(compare.Pairs).Harm() <= -math.Log1p(least)
}

// timeForGain returns the time of the pairs that a case has got while it looked better, beyond those that a pass takes at least.
func (j *judge) timeForGain(e *examinedCase, r *MetricResult) (spent time.Duration) {
	fewest := j.spec.FirstStop()
	if e.scouted {
		fewest = FewestScoutPairs(&e.paired.Case.Case)
	}
	for n := fewest; n < len(e.pairs); n++ {
		if looksBetter(e, r, pairing.Valid(e.pairs[:n])) {
			spent += max(time.Second/2, e.pairs[n].Duration())
		}
	}
	return spent
}

// pairsToProve estimates how many more pairs show that r differs at all. A few pairs can agree by chance.
func pairsToProve(r *MetricResult) int {
	sd := float64(r.SD)
	if r.Pairs < stat.FewestPairs && !(sd > r.FailMargin/2) {
		sd = r.FailMargin / 2
	}
	const usualRisk = 0.001
	return max(1, int(min(DefaultMaxPairs, stat.LikelyPairs(r.Size(), sd, usualRisk)))-r.Pairs)
}
