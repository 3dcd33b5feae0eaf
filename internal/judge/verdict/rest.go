package verdict

import (
	"math"
	"time"

	"felix/internal/judge/stat"
)

// Rest estimates what an undecided gate still needs.
type Rest struct {
	Cases []string      `json:"cases"` // that are open
	Pairs int           `json:"pairs"` // of all of them together
	Time  time.Duration `json:"time_ns"`
}

// rest returns nil if no case can get a pair that it needs.
func (j *judge) rest() *Rest {
	var rest Rest
	for i := range j.cases {
		e := &j.cases[i]
		isDone := !e.open && (!e.lingers || j.ended) && j.spec.mayStop(len(e.pairs), j.ended)
		if isDone || j.spec.isExhausted(e) {
			continue
		}
		more := j.likelyPairs(e) - len(e.pairs)
		rest.Cases, rest.Pairs, rest.Time = append(rest.Cases, e.paired.Name), rest.Pairs+more, rest.Time+time.Duration(more)*e.paired.PairTime()
	}
	if rest.Pairs == 0 {
		return nil
	}
	return &rest
}

// likelyPairs estimates how many pairs a case will have when it is decided, if its metrics go on as they have begun.
func (j *judge) likelyPairs(e *examinedCase) int {
	const usualInSlices = 9 // a sustained rate is noisy, which one pair does not show
	s := j.spec
	toPass, toFail := 0.0, math.Inf(1)
	for i := range j.Metrics {
		r := &j.Metrics[i]
		if r.Case != e.paired.Name || r.Outcome == Pass {
			continue
		}
		if r.N < 2 {
			if r.Metric != r.Metric.Plain() {
				toPass = max(toPass, usualInSlices)
			}
			continue
		}
		// An estimate from a few pairs is mostly noise, and most changes are harmless. So it counts only beyond its standard error.
		sd, pairsPerValue := float64(r.SD), float64(len(e.pairs))/float64(r.N)
		change := max(0, math.Log1p(float64(r.Worse))-sd/math.Sqrt(float64(r.N)))
		toPass = max(toPass, pairsPerValue*stat.LikelyPairs(math.Log1p(r.PassMargin)-change, sd, s.Alpha))
		toFail = min(toFail, pairsPerValue*stat.LikelyPairs(change-math.Log1p(r.FailMargin), sd, j.strictestLevel()))
	}
	for i := range j.Modes {
		if mode := &j.Modes[i]; mode.Case == e.paired.Name && s.suspects(mode) {
			toPass = max(toPass, float64(mode.pairsToPass()*len(e.pairs)/mode.N))
		}
	}
	pairs := max(int(min(toPass, toFail, float64(s.MaxPairs))), s.FirstStop(), len(e.pairs)+1)
	for !s.mayStop(pairs, false) {
		pairs++
	}
	return min(pairs, s.MaxPairs)
}
