package verdict

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/record/runrecord"
	"felix/internal/small/enum"
	"felix/internal/small/phrase"
)

// A bisection searches for the commit that caused a Regression. Each step measures one commit, as head, against the good commit, in
// pairs. Unlike a gate, a step knows what to look for, and so needs fewer pairs.

// Side says whether a commit is good or bad, that is, whether it has the regression.
type Side uint8

const (
	SideUnknown Side = iota // too few pairs to say
	SideGood
	SideBad
)

var sideTexts = enum.Names[Side]{SideUnknown: "unknown", SideGood: "good", SideBad: "bad"}

func (s Side) String() string { return sideTexts.Name(s) }

func (s Side) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

func (s *Side) UnmarshalText(text []byte) error { return sideTexts.SetField("side", s, string(text)) }

// StepPairs is the number of pairs after which a step gives up.
const StepPairs = 30

// StepLevel returns the significance level of each step of a bisection over the given number of commits. The whole bisection may
// err with a probability of 5 %, which the steps share equally. The bound does not hold for a commit that performs halfway between
// good and bad.
func StepLevel(commits int) float64 {
	return DefaultAlpha / math.Ceil(math.Log2(float64(max(2, commits))))
}

// SideOf classifies the commit under test. The answer is wrong with a probability of at most level.
// summary describes the measurements, for example "2 of 9 trials slow".
func (r *Regression) SideOf(cases []pairing.PairedCase, level float64) (side Side, summary string) {
	i := slices.IndexFunc(cases, func(c pairing.PairedCase) bool { return c.Name == r.Case })
	if i < 0 {
		return SideUnknown, "no trial"
	}
	c := &cases[i]
	if r.Metric != "" {
		return r.sideOfMetric(c, level)
	}
	side, summary = r.sideOfFaults(c, level)
	// That test is itself about slow trials, so it has the last word.
	if side == SideGood && r.SlowFrom > 0 && len(c.Complete()) < StepPairs && slowTrialsOf(c).HoldOpen() {
		side = SideUnknown
	}
	return side, summary
}

// slowTrialsOf counts them as a gate does.
func slowTrialsOf(c *pairing.PairedCase) pairing.SlowTrials {
	m := c.Case.ComparedMetrics()[0]
	if !m.Info().Meaningful(&c.Case) {
		return pairing.SlowTrials{}
	}
	values := pairing.Judged(pairing.Valid(c.Complete()), m)
	return pairing.CountSlow(&values, m)
}

// sideOfMetric is SideOf for a metric that got worse. It tests whether head is significantly above or
// below the point halfway between the good and the bad commit.
func (r *Regression) sideOfMetric(c *pairing.PairedCase, level float64) (side Side, summary string) {
	pairs := c.Complete()
	figure := r.Metric
	if r.WithoutFiles {
		figure = runrecord.PeakDataBytes
	}
	values := pairing.Judged(pairing.Valid(pairs), figure)
	test := values.Sample(compare.Pairs)
	summary = fmt.Sprintf("%s %s, n=%d", r.Metric.Label(), test.Words(), test.Pairs)
	var slow pairing.SlowTrials
	if pairing.SoakFloor(r.Metric) == 0 { // the pairs of a long case are too dear to wait for a slow mode
		slow = slowTrialsOf(c)
	}
	if slow.Excess() > 0 {
		summary += fmt.Sprintf(", %s against %d", phrase.Count(slow.Head, "slow trial"), slow.Base)
	}

	halfway := math.Log1p(r.Worse) / 2 // changes are on a logarithmic scale
	switch {
	case test.PWorse(halfway) <= level:
		return SideBad, summary
	case test.PBetter(-halfway) <= level && !slow.HoldOpen():
		return SideGood, summary
	case len(pairs) >= StepPairs && test.Harm() > halfway && test.PWorse(0) <= level:
		return SideBad, summary // a regression of every other trial has its pairs on both sides of halfway, but is surely not good
	}
	return SideUnknown, summary
}

// sideOfFaults is SideOf for faulty trials. It tests whether head's trials are much
// more likely at the fault rate of the bad commit than at that of the good commit, or the reverse.
//
// Source: the sequential probability ratio test; Wald, Sequential Tests of Statistical Hypotheses,
// Annals of Mathematical Statistics 16 (1945).
func (r *Regression) sideOfFaults(c *pairing.PairedCase, level float64) (side Side, summary string) {
	faulty, total := r.countFaulty(c)
	fault := phrase.Either(r.SlowFrom > 0, "slow", "faulty")
	summary = fmt.Sprintf("%d of %d trials %s", faulty, total, fault)

	// The weight is the logarithm of a likelihood ratio. It is positive if it points to a bad commit.
	good, bad := r.faultRates()
	perFaultyTrial := math.Log(bad / good)
	perSoundTrial := math.Log((1 - bad) / (1 - good))
	weight := float64(faulty)*perFaultyTrial + float64(total-faulty)*perSoundTrial
	switch {
	case weight >= -math.Log(level):
		return SideBad, summary
	case -weight >= evidenceForGood(level) && total >= FewestStarts:
		return SideGood, summary
	}
	return SideUnknown, summary
}

// evidenceForGood returns the logarithm of the likelihood ratio that clears a commit. A gate that stops at its first few faults
// overestimates their rate, and so how surely a bad commit would have shown one.
func evidenceForGood(level float64) float64 {
	const allowance = 6
	return math.Log(allowance / level)
}

// CanBeRuledOut reports whether the given number of pairs can show that a commit is good. It is false
// if faults are so rare that even a bad commit might have no faulty trial.
func (r *Regression) CanBeRuledOut(pairs int, level float64) bool {
	if r.Metric != "" {
		return true
	}
	good, bad := r.faultRates()
	evidenceWithoutFaults := float64(pairs) * math.Log((1-good)/(1-bad))
	return evidenceWithoutFaults >= evidenceForGood(level)
}

// faultRates returns the fraction of faulty trials at the good and at the bad commit. The rates are
// kept away from 0 and 1, where a single trial would decide the test.
func (r *Regression) faultRates() (good, bad float64) {
	minRate, maxRate := 0.05, 0.95
	if r.SlowFrom == 0 && r.Anomaly == "" { // unlike a slow trial or a share, a fault is not the machine's doing
		minRate = 0.005
	}
	return max(r.FaultyGood, minRate), min(r.FaultyBad, maxRate)
}

// countFaulty returns how many trials of head were faulty, and how many could have been. Trials that share a server process
// count as one, which is faulty if any of them is.
func (r *Regression) countFaulty(c *pairing.PairedCase) (faulty, total int) {
	metric := cmp.Or(r.SlowIn, c.Case.ComparedMetrics()[0])
	var all, faults stat.Blocks
	for _, p := range c.Pairs {
		trial := p.Head
		switch {
		case r.Anomaly != "" && !pairing.IsValid(trial):
		case r.Anomaly != "" && trial.Anomaly(r.Anomaly).Share() > r.ShareFrom, r.SlowFrom == 0 && trial.HasFault():
			all.Add(trial.ServerID)
			faults.Add(trial.ServerID)
		case r.SlowFrom == 0 && pairing.IsValid(trial):
			all.Add(trial.ServerID)
		case pairing.IsValid(trial) && !p.Discarded: // only the speed of a valid trial counts
			all.Add(trial.ServerID)
			if metric.Speed(metric.Judged(trial)) < metric.Speed(r.SlowFrom) {
				faults.Add(trial.ServerID)
			}
		}
	}
	return faults.Len(), all.Len()
}

// Regression describes the difference between a good and a bad commit, so that a bisection can look
// for it in the commits between them. RegressionOf creates one, and SideOf tests a commit for it.
//
// There are four kinds:
//
//   - Metric is set: that metric got worse.
//   - SlowFrom is set: more trials are unusually slow.
//   - Anomaly is set: more trials have a share of it above ShareFrom.
//   - None is set: more trials have a fault of the system.
//
// In the last three kinds, such a trial is called faulty.
type Regression struct {
	Case   string           `json:"cell"` // the benchmark case that shows the regression
	Metric runrecord.Metric `json:"metric,omitempty"`
	Worse  float64          `json:"worse,omitempty"` // 0.2 means that the bad commit is 20 % worse in Metric

	FaultyBad  float64 `json:"faulty_bad,omitempty"`  // fraction of faulty trials at the bad commit
	FaultyGood float64 `json:"faulty_good,omitempty"` // fraction of faulty trials at the good commit
	SlowFrom   float64 `json:"slow_from,omitempty"`   // value of the case's main metric beyond which a trial is slow

	SlowIn runrecord.Metric `json:"slow_in,omitempty"` // replaces the main metric for SlowFrom

	Anomaly   runrecord.AnomalyKind `json:"anomaly,omitempty"`
	ShareFrom float64               `json:"share_from,omitempty"`

	WithoutFiles bool `json:"without_files,omitempty"` // see MetricResult.WithoutFiles
}

// Check returns an error if a regression that was read from a file is none that RegressionOf returns.
func (r *Regression) Check() error {
	switch {
	case r.Case == "":
		return errors.New("regression: cell is missing")
	case r.Metric != "" && r.Worse <= 0:
		return fmt.Errorf("regression: worse %v: want more than 0", r.Worse)
	case r.Metric != "":
		return CheckCanFail(r.Metric.Plain())
	case r.Anomaly != "" && !slices.Contains(runrecord.AnomalyKinds, r.Anomaly):
		return fmt.Errorf("regression: anomaly %q: want one of %q", r.Anomaly, runrecord.AnomalyKinds)
	case r.SlowFrom < 0:
		return fmt.Errorf("regression: slow_from %v: want at least 0", r.SlowFrom)
	case r.FaultyGood < 0 || r.FaultyGood >= r.FaultyBad || r.FaultyBad > 1:
		return fmt.Errorf("regression: faulty_good %v and faulty_bad %v: want 0 <= good < bad <= 1", r.FaultyGood, r.FaultyBad)
	}
	return nil
}

// RegressionOf picks the regression of a failed verdict that is easiest to detect again: preferably slow
// trials, which leave the metric of their case with two modes, then a metric, then faults. It returns false if the verdict has no regression.
func RegressionOf(v *Verdict) (r Regression, found bool) {
	if v.Outcome != Fail {
		return Regression{}, false
	}
	if r, found = firstNewSlowMode(v.Modes); found {
		return r, true
	}
	if r, found = clearestFailedMetric(v.Metrics); found {
		return r, true
	}
	return mostFaults(v.Faults)
}

// clearestFailedMetric picks the failed metric that takes the fewest trials to detect.
func clearestFailedMetric(metrics []MetricResult) (r Regression, found bool) {
	m := clearest(metrics, func(m *MetricResult) bool { return m.Outcome == Fail })
	if m == nil {
		return r, false
	}
	return Regression{Case: m.Case, Metric: m.Metric, Worse: math.Expm1(m.Harm()), WithoutFiles: m.WithoutFiles}, true
}

// ClearestChange returns the judged figure whose change in speed deserves an explanation most, or nil. That is the largest of the
// main figures, which a headline names too, unless none has changed by LeastGain.
func (v *Verdict) ClearestChange() (chosen *MetricResult) {
	changed := slices.DeleteFunc(v.Figures(), func(r MetricResult) bool { return !r.IsJudged() || !r.ChangedInSpeed() })
	for i := range changed {
		if r := &changed[i]; r.Main && r.Size() >= math.Log1p(LeastGain) && (chosen == nil || r.Size() > chosen.Size()) {
			chosen = r
		}
	}
	return cmp.Or(chosen, clearest(changed, func(*MetricResult) bool { return true }))
}

// clearest returns the chosen metric whose change is largest relative to its noise, or nil.
func clearest(metrics []MetricResult, chosen func(*MetricResult) bool) (best *MetricResult) {
	const minSD = 1e-3 // avoids dividing by zero
	maxEffectSize := 0.0
	for i := range metrics {
		m := &metrics[i]
		if effectSize := math.Abs(m.Harm()) / max(float64(m.SD), minSD); chosen(m) && effectSize > maxEffectSize {
			best, maxEffectSize = m, effectSize
		}
	}
	return best
}

// firstNewSlowMode picks the first case in which the bad commit has significantly more slow trials.
func firstNewSlowMode(modes []SlowModeResult) (r Regression, found bool) {
	for i := range modes {
		m := &modes[i]
		if !m.Regression {
			continue
		}
		return Regression{
			Case:       m.Case,
			FaultyBad:  float64(m.Head) / float64(m.N),
			FaultyGood: float64(m.Base) / float64(m.N),
			SlowFrom:   float64(m.Limit),
		}, true
	}
	return Regression{}, false
}

// mostFaults picks the case in which the share of faulty trials has grown most.
func mostFaults(faults Faults) (r Regression, found bool) {
	for _, f := range faults {
		good, bad := float64(f.Base)/float64(f.Trials), float64(f.Head)/float64(f.Trials)
		if !f.Unread && bad-good > r.FaultyBad-r.FaultyGood {
			r, found = Regression{Case: f.Case, FaultyBad: bad, FaultyGood: good, SlowFrom: f.Limit, SlowIn: f.Metric}, true
			if f.Shares != nil {
				r.Anomaly, r.ShareFrom = f.Shares.Kind, f.Shares.Divide
			}
		}
	}
	return r, found
}
