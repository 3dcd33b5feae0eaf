package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// Regression is what a bisection looks for: the difference between a good and a bad commit. Either a metric became worse,
// or more trials have a fault. The fault is that a trial is slow or, if SlowFrom is 0, that it is invalid.
type Regression struct {
	Cell   string           `json:"cell"`             // the benchmark case that shows it
	Metric runrecord.Metric `json:"metric,omitempty"` // "" if trials have a fault
	Worse  float64          `json:"worse,omitempty"`  // 0.2: the bad commit is 20 % worse

	FaultyBad  float64 `json:"faulty_bad,omitempty"` // share of the bad commit's trials that have the fault
	FaultyGood float64 `json:"faulty_good,omitempty"`
	SlowFrom   float64 `json:"slow_from,omitempty"` // from this value of the case's main metric on, a trial is slow
}

func (r *Regression) String() string {
	switch {
	case r.Metric != "":
		return fmt.Sprintf("%s: %s %s worse", r.Cell, r.Metric, percent3(r.Worse))
	case r.SlowFrom > 0:
		return fmt.Sprintf("%s: %s of the trials are slow, and %s before", r.Cell, percent3(r.FaultyBad), percent3(r.FaultyGood))
	}
	return fmt.Sprintf("%s: %s of the trials are invalid", r.Cell, percent3(r.FaultyBad))
}

// Regression returns the regression of a failed verdict that takes the fewest pairs to recognise. It returns false if the
// verdict found none.
func (v *Verdict) Regression() (r Regression, found bool) {
	if v.Outcome != Fail {
		return r, false
	}
	clearest := 0.0
	for i := range v.Metrics {
		m := &v.Metrics[i]
		// The larger a change is beside the noise, the fewer pairs show it.
		clarity := math.Log1p(float64(m.Worse)) / max(float64(m.SD), 1e-3)
		if m.Outcome == Fail && clarity > clearest {
			clearest, found = clarity, true
			r = Regression{Cell: m.Cell, Metric: m.Metric, Worse: float64(m.Worse)}
		}
	}
	if found {
		return r, true
	}
	for i := range v.Modes {
		if m := &v.Modes[i]; m.Regression {
			good, bad := float64(m.Shares[0].Share), float64(m.Shares[1].Share)
			return Regression{Cell: m.Cell, FaultyBad: bad, FaultyGood: good, SlowFrom: float64(m.Limit)}, true
		}
	}
	for i := range v.Dropped {
		d := &v.Dropped[i]
		if invalid := float64(d.Head.Invalid) / float64(max(1, d.Pairs)); invalid > r.FaultyBad {
			r, found = Regression{Cell: d.Cell, FaultyBad: invalid}, true
		}
	}
	return r, found
}

// StepLooks plans the steps of a bisection. Each compares one commit with the good one, and is judged after the numbers of
// pairs in looks. Each look is wrong with a probability of at most level, and the whole bisection of so many commits with
// one of 5 %, unless a commit lies halfway between good and bad.
func StepLooks(commits int) (looks []int, level float64) {
	more := []int{0, 2, 5, 9, 14, 20} // pairs after the first look
	steps := math.Ceil(math.Log2(float64(max(2, commits))))
	level = DefaultAlpha / steps / float64(len(more))
	first := int(math.Ceil(-math.Log2(level))) // n pairs cannot give a smaller p-value than 2^-n
	for _, n := range more {
		looks = append(looks, first+n)
	}
	return looks, level
}

// Side tells whether a commit has a regression.
type Side uint8

const (
	SideUnknown Side = iota // too few pairs to say
	SideGood
	SideBad
)

var sideTexts = []string{"unknown", "good", "bad"}

func (s Side) String() string { return textOf(sideTexts, int(s)) }

func (s Side) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s *Side) UnmarshalText(text []byte) error { return parse(s, "side", sideTexts, text) }

// SideOf tells whether head has the regression, from pairs of the good commit (base) and head. The side is wrong with a
// probability of at most level. seen says in a few words what the pairs show.
func (r *Regression) SideOf(cells []Cell, level float64) (side Side, seen string) {
	i := slices.IndexFunc(cells, func(c Cell) bool { return c.Name == r.Cell })
	if i < 0 {
		return SideUnknown, "no trial"
	}
	e := (&Spec{}).examine(&cells[i], allPairs)
	if r.Metric == "" {
		return r.sideOfFaults(&e, level)
	}
	values := valuesOf(&e, r.Metric)
	worse := values.untestedResult().Worse
	seen = fmt.Sprintf("%s %s worse, n=%d", r.Metric, percent3(float64(worse)), len(values.changes))
	if worse < 0 {
		seen = fmt.Sprintf("%s %s better, n=%d", r.Metric, percent3(-float64(worse)), len(values.changes))
	}
	halfway := math.Log1p(r.Worse) / 2 // between the good and the bad commit, on the logarithmic scale of changes
	test := stat.SignedRank(values.changes, halfway)
	switch {
	case test.Greater <= level:
		side = SideBad
	case test.Less <= level:
		side = SideGood
	}
	return side, seen
}

// sideOfFaults compares how likely the trials of head are if it has faults as often as the bad commit, and if it has them
// as often as the good one.
//
// Source: the sequential probability ratio test; Wald, Sequential Tests of Statistical Hypotheses, Annals of Mathematical
// Statistics 16 (1945).
func (r *Regression) sideOfFaults(e *examinedCell, level float64) (side Side, seen string) {
	faulty, n := r.countFaulty(e)
	fault := "invalid"
	if r.SlowFrom > 0 {
		fault = "slow"
	}
	seen = fmt.Sprintf("%d of %d trials %s", faulty, n, fault)
	good, bad := r.shares()
	// Each trial adds to the evidence. It is positive if the trials are more likely for a bad commit.
	evidence := float64(faulty)*math.Log(bad/good) + float64(n-faulty)*math.Log((1-bad)/(1-good))
	enough := -math.Log(level)
	switch {
	case evidence >= enough:
		side = SideBad
	case evidence <= -enough:
		side = SideGood
	}
	return side, seen
}

// shares returns how often a good and a bad commit have the fault. It avoids 0 and 1, because a single trial would then
// decide.
func (r *Regression) shares() (good, bad float64) {
	return max(r.FaultyGood, 0.05), min(r.FaultyBad, 0.95)
}

// CanBeRuledOut reports whether so many pairs can show that a commit lacks the regression. They cannot if the fault is so
// rare that all trials may miss it.
func (r *Regression) CanBeRuledOut(pairs int, level float64) bool {
	good, bad := r.shares()
	return r.Metric != "" || float64(pairs)*math.Log((1-good)/(1-bad)) >= -math.Log(level)
}

// countFaulty counts the trials of head that have the fault, and all that could have it.
func (r *Regression) countFaulty(e *examinedCell) (faulty, n int) {
	main := e.cell.Case.ComparedMetrics()[0]
	for _, p := range e.pairs {
		t := p.Head
		switch {
		case t == nil || t.Interrupted || t.Error != nil:
			continue
		case r.SlowFrom == 0: // the fault is an invalid trial
			n++
			if !t.Valid {
				faulty++
			}
		case t.Valid: // only the speed of a valid trial counts
			n++
			if main.Speed(main.Value(t)) < main.Speed(r.SlowFrom) {
				faulty++
			}
		}
	}
	return faulty, n
}
