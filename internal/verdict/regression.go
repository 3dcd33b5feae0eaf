package verdict

import (
	"fmt"
	"math"

	"felix/internal/runrecord"
)

// Regression describes the difference between a good and a bad commit, so that a bisection can look
// for it in the commits between them. Verdict.Regression creates one, and SideOf tests a commit for it.
//
// There are three kinds:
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
		return fmt.Sprintf("%s: %s of the trials are slow, and %s before",
			r.Cell, percent3(r.FaultyBad), percent3(r.FaultyGood))
	}
	return fmt.Sprintf("%s: %s of the trials are invalid", r.Cell, percent3(r.FaultyBad))
}

// Regression picks the regression of a failed verdict that is easiest to detect again: preferably a
// metric, then slow trials, then invalid trials. It returns false if the verdict has no regression.
func (v *Verdict) Regression() (r Regression, found bool) {
	if v.Outcome != Fail {
		return Regression{}, false
	}
	if r, found = clearestFailedMetric(v.Metrics); found {
		return r, true
	}
	if r, found = firstNewSlowMode(v.Modes); found {
		return r, true
	}
	return mostInvalidTrials(v.Dropped)
}

// clearestFailedMetric picks the failed metric whose change is largest relative to its noise, because
// that one takes the fewest trials to detect.
func clearestFailedMetric(metrics []MetricResult) (r Regression, found bool) {
	const minSD = 1e-3 // avoids dividing by zero
	maxEffectSize := 0.0
	for i := range metrics {
		m := &metrics[i]
		change := math.Log1p(float64(m.Worse)) // on the same logarithmic scale as SD
		noise := max(float64(m.SD), minSD)
		effectSize := change / noise
		if m.Outcome == Fail && effectSize > maxEffectSize {
			maxEffectSize = effectSize
			r = Regression{Cell: m.Cell, Metric: m.Metric, Worse: float64(m.Worse)}
			found = true
		}
	}
	return r, found
}

// firstNewSlowMode picks the first cell in which the bad commit has significantly more slow trials.
func firstNewSlowMode(modes []SlowModeResult) (r Regression, found bool) {
	for i := range modes {
		m := &modes[i]
		if !m.Regression {
			continue
		}
		good, bad := m.Shares[0], m.Shares[1]
		return Regression{
			Cell:       m.Cell,
			FaultyBad:  float64(bad.Share),
			FaultyGood: float64(good.Share),
			SlowFrom:   float64(m.Limit),
		}, true
	}
	return Regression{}, false
}

// mostInvalidTrials picks the cell in which the bad commit has the largest fraction of invalid trials.
func mostInvalidTrials(cells []CellDrops) (r Regression, found bool) {
	for i := range cells {
		d := &cells[i]
		invalidShare := float64(d.Head.Invalid) / float64(max(1, d.Pairs))
		if invalidShare > r.FaultyBad {
			r = Regression{Cell: d.Cell, FaultyBad: invalidShare}
			found = true
		}
	}
	return r, found
}
