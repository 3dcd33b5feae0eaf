package verdict

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/judge/scout"
	"felix/internal/record/runrecord"
)

// Waiver lets a known regression in one metric of one benchmark case pass the regression gate. Until
// the waiver expires, Ceiling replaces both the fail margin and the pass margin. With a Ceiling of
// 0.25, the metric fails if it is significantly more than 25 % worse, and passes if significantly less.
//
// An expired or unneeded waiver waives nothing, and gives a warning. An error would fail the very change that removes it.
type Waiver struct {
	Metric  runrecord.Metric `json:"metric"`
	Case    string           `json:"cell"`    // name of the benchmark case; see pairing.CaseName
	Ceiling float64          `json:"ceiling"` // 0.25 accepts up to 25 % worse; must be above the pass margin
	Reason  string           `json:"reason"`  // why the regression is accepted; required
	Expiry  time.Time        `json:"expiry"`  // from this moment on the waiver waives nothing
}

// maxCeiling is the largest Ceiling that a waiver may have.
const maxCeiling = 100

// widen returns the margins that the waiver gives a metric with these.
func (w *Waiver) widen(m Margin) Margin {
	return Margin{Fail: w.Ceiling, Pass: max(w.Ceiling, m.Pass)}
}

// waiverOf returns the first waiver of a metric in a case that has not expired, or nil if there is none.
func waiverOf(s *Spec, caseName string, m runrecord.Metric) *Waiver {
	for i := range s.Waivers {
		if w := &s.Waivers[i]; w.Case == caseName && w.Metric == m && !w.expiredAt(s.Now) {
			return w
		}
	}
	return nil
}

// checkWaivers returns an error for the first waiver that is incomplete, invalid or a duplicate.
func checkWaivers(s *Spec) error {
	unguarded := *s // a guard still fails at its fail margin, so it may need a waiver below its pass margin
	unguarded.Guards = nil
	for i := range s.Waivers {
		w := &s.Waivers[i]
		if w.Case == "" || w.Metric == "" {
			return fmt.Errorf("waiver %d: want a case and a metric", i+1)
		}
		if err := w.checkTerms(unguarded.marginIn(w.Case, w.Metric).Pass); err != nil {
			return fmt.Errorf("waiver of %s: %w", w.name(), err)
		}
		if s.Now.IsZero() {
			return errors.New("waivers: cannot tell whether they have expired: the current time is missing")
		}
		if first := waiverOf(s, w.Case, w.Metric); first != w && !w.expiredAt(s.Now) {
			return fmt.Errorf("waiver of %s is given twice", w.name())
		}
	}
	return nil
}

// checkTerms checks that w has a metric that the gate can judge, a reason, a valid ceiling and an expiry.
func (w *Waiver) checkTerms(passMargin float64) error {
	if err := CheckGateable(w.Metric); err != nil {
		return err
	}
	if w.Reason == "" {
		return errors.New("want a reason")
	}
	inRange := w.Ceiling > passMargin && w.Ceiling <= maxCeiling // false for NaN
	if !inRange {
		return fmt.Errorf("ceiling %v: want more than the pass margin, %v, and at most %v",
			w.Ceiling, passMargin, maxCeiling)
	}
	if w.Expiry.IsZero() {
		return errors.New("want an expiry")
	}
	return nil
}

func (w *Waiver) expiredAt(now time.Time) bool { return !now.Before(w.Expiry) }

// expiredWaivers returns a warning for each waiver that has expired.
func expiredWaivers(s *Spec) (notes []Reason) {
	for i := range s.Waivers {
		if w := &s.Waivers[i]; w.expiredAt(s.Now) {
			notes = append(notes, Reason{}.Saying("waiver of %s expired on %s, and waives nothing: renew it or remove it (%s)",
				w.name(), w.Expiry.Format(time.DateOnly), w.Reason))
		}
	}
	return notes
}

// unneededWaivers returns a warning for each waiver that accepts a regression which does not exist.
func unneededWaivers(s *Spec, metrics []MetricResult) (notes []Reason) {
	for i := range s.Waivers {
		w := &s.Waivers[i]
		k := slices.IndexFunc(metrics, func(r MetricResult) bool { return r.Case == w.Case && r.Metric == w.Metric })
		switch {
		case w.expiredAt(s.Now):
		case k < 0 && slices.ContainsFunc(s.Scouts, func(l scout.Load) bool { return l.Case == w.Case }): // which has proved nothing
		case k < 0:
			notes = append(notes, Reason{}.Saying("waiver of %s: the gate does not judge this metric: remove the waiver", w.name()))
		case metrics[k].Unneeded:
			notes = append(notes,
				Reason{}.Saying("waiver of %s is not needed, because the metric passes without it: remove the waiver", w.name()))
		}
	}
	return notes
}

// name identifies the waiver in messages.
func (w *Waiver) name() string { return CaseMetric(w.Case, w.Metric) }
