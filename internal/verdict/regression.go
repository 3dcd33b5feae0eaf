package verdict

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/runrecord"
	"felix/internal/stat"
)

// Regression describes the difference between a good and a bad commit, so that a bisection can look for it in the commits
// between them. There are three kinds:
//
//   - Metric is set: that metric got worse.
//   - SlowFrom is set: more trials (benchmark runs) are unusually slow.
//   - Neither is set: more trials are invalid.
//
// In the last two kinds, a slow or invalid trial is called faulty.
type Regression struct {
	Cell   string           `json:"cell"` // the benchmark case that shows the regression
	Metric runrecord.Metric `json:"metric,omitempty"`
	Worse  float64          `json:"worse,omitempty"` // 0.2 means that the bad commit is 20 % worse in Metric

	FaultyBad  float64 `json:"faulty_bad,omitempty"`  // fraction of faulty trials at the bad commit
	FaultyGood float64 `json:"faulty_good,omitempty"` // fraction of faulty trials at the good commit
	SlowFrom   float64 `json:"slow_from,omitempty"`   // value of the case's main metric beyond which a trial is slow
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

// Regression picks the regression of a failed verdict that is easiest to detect again: preferably a metric, then slow
// trials, then invalid trials. It returns false if the verdict has no regression.
func (v *Verdict) Regression() (r Regression, found bool) {
	if v.Outcome != Fail {
		return r, false
	}
	const minSD = 1e-3 // avoids dividing by zero
	maxEffectSize := 0.0
	for i := range v.Metrics {
		m := &v.Metrics[i]
		// The larger a change is relative to the noise, the fewer trials are needed to detect it.
		effectSize := math.Log1p(float64(m.Worse)) / max(float64(m.SD), minSD)
		if m.Outcome == Fail && effectSize > maxEffectSize {
			maxEffectSize, found = effectSize, true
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

// StepLooks plans a bisection over the given number of commits. Each step measures one commit against the good commit in
// pairs of trials, and is evaluated at each pair count in looks, at the returned significance level.
//
// The level is chosen so that the whole bisection errs with a probability of at most 5 %, unless a commit performs halfway
// between good and bad.
func StepLooks(commits int) (looks []int, level float64) {
	extraPairs := []int{0, 2, 5, 9, 14, 20} // added to the first look
	steps := math.Ceil(math.Log2(float64(max(2, commits))))
	level = DefaultAlpha / steps / float64(len(extraPairs))
	first := int(math.Ceil(-math.Log2(level))) // n pairs cannot give a smaller p-value than 2^-n
	for _, n := range extraPairs {
		looks = append(looks, first+n)
	}
	return looks, level
}

// Side says whether a commit is good or bad, that is, whether it has the regression.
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

// SideOf classifies a commit from pairs of trials in which base is the good commit and head is the commit under test. The
// answer is wrong with a probability of at most level. summary describes the measurements, for example "2 of 9 trials
// slow".
func (r *Regression) SideOf(cells []Cell, level float64) (side Side, summary string) {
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
	summary = fmt.Sprintf("%s %s worse, n=%d", r.Metric, percent3(float64(worse)), len(values.changes))
	if worse < 0 {
		summary = fmt.Sprintf("%s %s better, n=%d", r.Metric, percent3(-float64(worse)), len(values.changes))
	}
	halfway := math.Log1p(r.Worse) / 2 // between the good and the bad commit, on the logarithmic scale of changes
	test := stat.SignedRank(values.changes, halfway)
	switch {
	case test.Greater <= level:
		side = SideBad
	case test.Less <= level:
		side = SideGood
	}
	return side, summary
}

// sideOfFaults is SideOf for slow or invalid trials. It compares the likelihood of head's trials under the fault rate of
// the bad commit with their likelihood under the fault rate of the good commit.
//
// Source: the sequential probability ratio test; Wald, Sequential Tests of Statistical Hypotheses, Annals of Mathematical
// Statistics 16 (1945).
func (r *Regression) sideOfFaults(e *examinedCell, level float64) (side Side, summary string) {
	faulty, n := r.countFaulty(e)
	fault := "invalid"
	if r.SlowFrom > 0 {
		fault = "slow"
	}
	summary = fmt.Sprintf("%d of %d trials %s", faulty, n, fault)
	good, bad := r.faultRates()
	// A positive log-likelihood ratio means that the trials are more likely for a bad commit.
	logRatio := float64(faulty)*math.Log(bad/good) + float64(n-faulty)*math.Log((1-bad)/(1-good))
	threshold := -math.Log(level)
	switch {
	case logRatio >= threshold:
		side = SideBad
	case logRatio <= -threshold:
		side = SideGood
	}
	return side, summary
}

// faultRates returns the fraction of faulty trials at the good and at the bad commit. The rates are kept away from 0 and 1,
// where a single trial would decide the test.
func (r *Regression) faultRates() (good, bad float64) {
	const minRate, maxRate = 0.05, 0.95
	return max(r.FaultyGood, minRate), min(r.FaultyBad, maxRate)
}

// CanBeRuledOut reports whether the given number of pairs can show that a commit is good. It is false if faults are so rare
// that even a bad commit might have no faulty trial.
func (r *Regression) CanBeRuledOut(pairs int, level float64) bool {
	if r.Metric != "" {
		return true
	}
	good, bad := r.faultRates()
	evidenceWithoutFaults := float64(pairs) * math.Log((1-good)/(1-bad))
	return evidenceWithoutFaults >= -math.Log(level)
}

// countFaulty returns the number of faulty trials of head, and the number n of trials that could have been faulty.
func (r *Regression) countFaulty(e *examinedCell) (faulty, n int) {
	metric := e.cell.Case.ComparedMetrics()[0]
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
			if metric.Speed(metric.Value(t)) < metric.Speed(r.SlowFrom) {
				faulty++
			}
		}
	}
	return faulty, n
}
