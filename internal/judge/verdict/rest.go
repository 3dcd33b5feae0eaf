package verdict

import (
	"math"
	"slices"
	"time"

	"felix/internal/judge/stat"
)

// wanted returns the cases that should get the next pairs. alone says that this is the worst one, beside which no other may run.
func (j *judge) wanted() (cases []string, alone bool) {
	s := j.spec
	var all, needed []string
	for i := range j.cases {
		e := &j.cases[i]
		if s.isExhausted(e) || e.scouted && !e.open && !e.lingers {
			continue
		}
		all = append(all, e.paired.Name)
		if !s.mayEnd(e, false) || (e.open || e.lingers) && !j.failed {
			needed = append(needed, e.paired.Name)
		}
	}
	scouts, long := j.unmeasuredScouts(), j.wantedLong()
	switch inTurn := len(s.Looks) > 0 || s.Early > 0 || j.comparisons > 1; {
	case j.failed || len(needed)+len(scouts) == 0:
		return needed, false
	case len(long) > 0:
		return long, true
	case !s.Retire:
		return append(all, scouts...), false
	case inTurn:
		return append(needed, scouts...), false
	}
	if first, alone := j.mostUrgent(); len(first) > 0 {
		return first, alone
	}
	return needed, false
}

// mostUrgent returns the cases that go before all others. The one that is likely to fail soonest goes alone: it needs its pairs whatever
// the others show, and if it fails, they need none. But the scouts go before a small regression, which one of them may show as a large one.
func (j *judge) mostUrgent() (cases []string, alone bool) {
	const large = 3 // pass margins
	scouts := j.unmeasuredScouts()
	for i := range j.cases { // scouts that share their servers also share those of their second pairs
		if e := &j.cases[i]; e.scouted && e.open && len(e.pairs) < agreeingPairs && sharesServer(e.paired) {
			scouts = append(scouts, e.paired.Name)
		}
	}
	for i := range j.cases {
		if e := &j.cases[i]; j.spec.awaitsDrops(e) && !slices.Contains(scouts, e.paired.Name) {
			scouts = append(scouts, e.paired.Name)
		}
	}
	worst, most := "", 0.0
	for i := range j.Metrics {
		r, e := &j.Metrics[i], j.caseNamed(j.Metrics[i].Case)
		margins := r.Harm() / math.Log1p(r.PassMargin)
		suspect := margins > large || margins > 1 && len(scouts) == 0
		if e.scouted {
			suspect = len(scouts) == 0 || margins > large && !sharesServer(e.paired)
		}
		nearlyFails := float64(r.PWorseRaw) <= j.spec.Alpha && !j.spec.isExhausted(e)
		urgency := margins / max(time.Second, e.paired.PairTime()).Seconds()
		if suspect && r.Outcome == Continue && (nearlyFails || !j.spec.hasWaitedFor(e)) && urgency > most {
			worst, most = r.Case, urgency
		}
	}
	if worst == "" {
		return scouts, false
	}
	return []string{worst}, true
}

// Rest estimates what an undecided gate still needs.
type Rest struct {
	Cases []string      `json:"cases"` // that are open
	Pairs int           `json:"pairs"` // of all of them together
	Time  time.Duration `json:"time_ns"`
	Most  int           `json:"most,omitempty"` // pairs that the gate allows them still; 0 if that is open
}

// rest returns nil if no case can get a pair that it needs.
func (j *judge) rest() *Rest {
	var rest Rest
	for i := range j.cases {
		e := &j.cases[i]
		if isDone := !e.open && (!e.lingers || j.ended) && j.spec.mayEnd(e, j.ended); isDone || j.spec.isExhausted(e) {
			continue
		}
		more := j.likelyPairs(e) - len(e.pairs)
		rest = Rest{append(rest.Cases, e.paired.Name), rest.Pairs + more, rest.Time + time.Duration(more)*e.paired.PairTime(), rest.Most + j.spec.MaxPairs - len(e.pairs)}
	}
	for _, name := range j.unmeasuredScouts() {
		if len(j.cases) == 0 {
			break
		}
		takes := j.cases[len(j.cases)-1].paired.PairTime() // a short scout takes about as long as the latest case
		if long := j.spec.longLoad(name); long != nil {
			takes = long.Lasts
		}
		rest.Cases, rest.Pairs, rest.Time = append(rest.Cases, name), rest.Pairs+1, rest.Time+takes
	}
	if rest.Pairs == 0 {
		return nil
	}
	return &rest
}

// likelyPairs estimates how many pairs a case will have when it is decided, if its metrics go on as they have begun.
func (j *judge) likelyPairs(e *examinedCase) int {
	const usualInSlices = 9                                          // a sustained rate is noisy, which one pair does not show
	if e.scouted && (len(e.validPairs) < agreeingPairs || !e.open) { // most suspicions end there
		return max(FewestScoutPairs(&e.paired.Case.Case), len(e.pairs)+1)
	}
	if e.isLong {
		return max(PairsToFailLong, len(e.pairs)+1)
	}
	s := j.spec
	toPass, toFail := 0.0, math.Inf(1)
	for i := range j.Metrics {
		r := &j.Metrics[i]
		if r.Case != e.paired.Name || r.Outcome == Pass || r.Scouted && !r.looksWorse {
			continue
		}
		if r.Pairs < 2 {
			if r.Metric != r.Metric.Plain() {
				toPass = max(toPass, usualInSlices)
			}
			continue
		}
		// An estimate from a few pairs is mostly noise, and most changes are harmless. So it counts only beyond its standard error.
		sd, pairsPerValue := float64(r.SD), float64(len(e.pairs))/float64(r.Pairs)
		change := max(0, r.Harm()-sd/math.Sqrt(float64(r.Pairs)))
		toPass = max(toPass, pairsPerValue*stat.LikelyPairs(math.Log1p(r.PassMargin)-change, sd, s.Alpha))
		toFail = min(toFail, pairsPerValue*stat.LikelyPairs(change-math.Log1p(r.FailMargin), sd, j.strictestLevel()))
	}
	for i := range j.Modes {
		if mode := &j.Modes[i]; mode.Case == e.paired.Name && s.suspects(mode) {
			toPass = max(toPass, float64(mode.PairsToPass()*len(e.pairs)/mode.N))
		}
	}
	pairs := max(int(min(toPass, toFail, float64(s.MaxPairs))), s.FirstStop(), len(e.pairs)+1)
	for !s.mayStop(pairs, false) {
		pairs++
	}
	return min(pairs, s.MaxPairs)
}
