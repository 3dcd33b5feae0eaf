package verdict

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/runrecord"
)

// Waiver lets a known regression in one metric of one benchmark case pass the regression gate. Until the waiver expires,
// Ceiling replaces both the fail margin and the pass margin: the metric fails if it worsened by significantly more than
// Ceiling, and passes if by significantly less.
//
// An expired or unneeded waiver is an error, so that accepted regressions cannot pile up unnoticed.
type Waiver struct {
	Metric  runrecord.Metric `json:"metric"`
	Cell    string           `json:"cell"`    // name of the benchmark case; see CellName
	Ceiling float64          `json:"ceiling"` // 0.25 accepts up to 25 % worse; must be above the pass margin
	Reason  string           `json:"reason"`  // why the regression is accepted; required
	Expiry  time.Time        `json:"expiry"`  // from this moment on the waiver is an error
}

// checkWaivers returns an error for the first waiver that is incomplete, invalid, expired or a duplicate.
func (s *Spec) checkWaivers() error {
	const maxCeiling = 100
	for i, w := range s.Waivers {
		name := CellMetric(w.Cell, w.Metric)
		switch {
		case w.Cell == "" || w.Metric == "":
			return fmt.Errorf("waiver %d: want a cell and a metric", i+1)
		case checkGateable(w.Metric) != nil:
			return fmt.Errorf("waiver of %s: %w", name, checkGateable(w.Metric))
		case w.Reason == "":
			return fmt.Errorf("waiver of %s: want a reason", name)
		case !(w.Ceiling > s.PassMargin && w.Ceiling <= maxCeiling): // rejects NaN too
			return fmt.Errorf("waiver of %s: ceiling %v: want more than the pass margin, %v", name, w.Ceiling, s.PassMargin)
		case w.Expiry.IsZero():
			return fmt.Errorf("waiver of %s: want an expiry", name)
		case s.Now.IsZero():
			return errors.New("waivers: cannot tell whether they have expired: the current time is missing")
		case !s.Now.Before(w.Expiry):
			return fmt.Errorf("waiver of %s expired on %s: renew it or remove it (%s)",
				name, w.Expiry.Format(time.DateOnly), w.Reason)
		}
		if slices.ContainsFunc(s.Waivers[:i], func(x Waiver) bool { return x.Cell == w.Cell && x.Metric == w.Metric }) {
			return fmt.Errorf("waiver of %s is given twice", name)
		}
	}
	return nil
}

// waiver returns the waiver of a metric in a cell, or nil if there is none.
func (s *Spec) waiver(cell string, m runrecord.Metric) *Waiver {
	for i := range s.Waivers {
		if w := &s.Waivers[i]; w.Cell == cell && w.Metric == m {
			return w
		}
	}
	return nil
}
