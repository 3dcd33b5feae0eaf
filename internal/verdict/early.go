package verdict

import (
	"errors"
	"fmt"
	"slices"
)

// The early look comes before enough pairs could prove a regression, so it can only retire cases, and leaves the level of the
// tests for a regression alone. It is a further chance to pass, and has its share of Alpha for that.
const earlyShare = 0.25

func (s *Spec) checkEarly() error {
	switch {
	case s.AtEarlyLook:
	case s.Early < 0 || s.Early >= s.Looks[0]:
		return fmt.Errorf("early_look %d: want fewer pairs than the %d of the first look", s.Early, s.Looks[0])
	case s.Early > 0 && !s.Retire:
		return errors.New("early_look: it retires cases, and so needs retire: true")
	}
	return nil
}

// passLevel returns the significance level of the tests for a pass at one look.
func (s *Spec) passLevel() float64 {
	switch {
	case s.Early == 0:
		return s.level()
	case s.AtEarlyLook:
		return s.Alpha * earlyShare
	}
	return s.level() * (1 - earlyShare)
}

// provesPass reports whether p, of a test for a pass, is significant. It is false if p is unknown.
func (s *Spec) provesPass(p Number) bool { return float64(p) <= s.passLevel() }

// mayStillFail reports whether a metric that is significantly within its pass margin must go on all the same.
func (v *Verdict) mayStillFail(s *Spec, r *MetricResult) bool {
	if s.AtEarlyLook {
		mayHaveImproved := float64(r.Worse) <= -r.FailMargin && (r.Low > 1 || r.High < 1) // which takes more pairs to prove
		return float64(r.Worse) >= r.FailMargin/2 || mayHaveImproved
	}
	return s.Retire && !v.isLastLook() && (float64(r.Worse) >= r.FailMargin || r.N < s.MinPairs(v.Tests))
}

// judgeEarly takes the early look, if it is due. It returns a pass if all cases are clearly equal, and otherwise v with those
// that are. Whatever else these pairs show is left to the first look.
func judgeEarly(s *Spec, cells []Cell, v Verdict) Verdict {
	if s.Early == 0 || completePairs(cells) < s.Early {
		return v
	}
	plan := *s
	plan.AtEarlyLook, plan.Looks = true, slices.Concat([]int{s.Early}, s.Looks)
	early := plan.judge(cells, 0, nil)
	switch early.Outcome {
	case Pass:
		early.Look, early.Looks, early.Level = 0, v.Looks, v.Level
		return early
	case Continue:
		for _, r := range early.Retired {
			v.Retired = append(v.Retired, Retired{Cell: r.Cell, Pairs: r.Pairs})
		}
	}
	return v
}

// passLevel is that of the look which v has judged. s may lack that look, if it was one in overtime.
func (v *Verdict) passLevel(s *Spec) float64 { return v.Level * (s.passLevel() / s.level()) }
