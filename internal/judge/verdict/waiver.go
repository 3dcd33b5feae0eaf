package verdict

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"felix/internal/plan/casekey"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// Waiver lets a known regression in one metric of some cases pass the regression gate. Until
// the waiver expires, Ceiling replaces both the fail margin and the pass margin. With a Ceiling of
// 0.25, the metric fails if it is significantly more than 25 % worse, and passes if significantly less.
//
// An expired or unneeded waiver waives nothing, and gives a warning. An error would fail the very change that removes it.
type Waiver struct {
	Metric  runrecord.Metric `json:"metric"`
	Case    string           `json:"cell"`         // whole name of one case, or ""; see pairing.CaseName
	At      string           `json:"at,omitempty"` // in place of Case: levels as in a limit, or the name of a scout
	Ceiling float64          `json:"ceiling"`      // 0.25 accepts up to 25 % worse; must be above the pass margin
	Reason  string           `json:"reason"`       // why the regression is accepted; required
	Expiry  time.Time        `json:"expiry"`       // from this moment on the waiver waives nothing
}

// maxCeiling returns the largest Ceiling that a waiver of m may have. Anything but a rate can begin near 0, and grow far more.
func maxCeiling(m runrecord.Metric) float64 {
	if m.HigherIsBetter() {
		return 100
	}
	return 100_000
}

// widen returns the margins that the waiver gives a metric with these.
func (w *Waiver) widen(m Margin) Margin {
	return Margin{Fail: max(w.Ceiling, m.Fail), Pass: max(w.Ceiling, m.Pass)}
}

// Selects reports whether the waiver is meant for the case. Like those of a limit, its levels select no scout.
func (w *Waiver) Selects(caseName string, scouts []ScoutLoad) bool {
	if w.At == "" {
		return w.Case == caseName
	}
	if name := scoutName(caseName, scouts); name != "" {
		return name == w.At || name == "scout="+w.At
	}
	return casekey.ParseKey(caseName).Passes(strings.Fields(w.At))
}

// covers reports whether the waiver is meant for the metric. A rate has one label, whether a case counts it in bytes or in messages.
func (w *Waiver) covers(m runrecord.Metric) bool { return w.Metric.Label() == m.Label() }

// scoutName returns "" for a case that is no scout.
func scoutName(caseName string, scouts []ScoutLoad) string {
	if i := slices.IndexFunc(scouts, func(l ScoutLoad) bool { return l.Case == caseName }); i >= 0 {
		return scouts[i].Name
	}
	return ""
}

// waiverOf returns the highest waiver of a metric in a case that has not expired, or nil if there is none.
func waiverOf(s *Spec, caseName string, m runrecord.Metric) (highest *Waiver) {
	for i := range s.Waivers {
		w := &s.Waivers[i]
		applies := w.covers(m) && !w.expiredAt(s.Now) && w.Selects(caseName, s.Scouts)
		if applies && (highest == nil || w.Ceiling > highest.Ceiling) {
			highest = w
		}
	}
	return highest
}

// checkWaivers returns an error for the first waiver that is incomplete, invalid or a duplicate.
func checkWaivers(s *Spec) error {
	unguarded := *s // a guard still fails at its fail margin, so it may need a waiver below its pass margin
	unguarded.Guards = nil
	for i := range s.Waivers {
		w := &s.Waivers[i]
		if w.Case == "" && w.At == "" || w.Metric == "" {
			return fmt.Errorf("waiver %d: want a case and a metric, as in at: fanout=10 and metric: p50", i+1)
		}
		if w.Case != "" && w.At != "" {
			return fmt.Errorf("waiver %d: want at or cell, but not both", i+1)
		}
		if err := w.checkTerms(unguarded.marginIn(w.Case, w.Metric).Pass); err != nil {
			return fmt.Errorf("waiver of %s: %w", w.name(), err)
		}
		if s.Now.IsZero() {
			return errors.New("waivers: cannot tell whether they have expired: the current time is missing")
		}
		same := func(other Waiver) bool {
			return other.Metric == w.Metric && other.Case == w.Case && other.At == w.At && !other.expiredAt(s.Now)
		}
		if slices.ContainsFunc(s.Waivers[:i], same) && !w.expiredAt(s.Now) {
			return fmt.Errorf("waiver of %s is given twice", w.name())
		}
	}
	return nil
}

// checkTerms checks that w has a metric that the gate can judge, a reason, a valid ceiling and an expiry.
func (w *Waiver) checkTerms(passMargin float64) error {
	if err := CheckCanFail(w.Metric); err != nil {
		return err
	}
	if w.Reason == "" {
		return errors.New("want a reason")
	}
	inRange := w.Ceiling > passMargin && w.Ceiling <= maxCeiling(w.Metric) // false for NaN
	if !inRange {
		return fmt.Errorf("ceiling %v: want more than the pass margin, %v, and at most %v",
			w.Ceiling, passMargin, maxCeiling(w.Metric))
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
		own := slices.DeleteFunc(slices.Clone(metrics), func(r MetricResult) bool { return !w.covers(r.Metric) || !w.Selects(r.Case, s.Scouts) })
		switch {
		case w.expiredAt(s.Now):
		case len(own) == 0 && slices.ContainsFunc(s.Scouts, func(l ScoutLoad) bool { return w.Selects(l.Case, s.Scouts) }): // which has proved nothing
		case len(own) == 0:
			notes = append(notes, Reason{}.Saying("waiver of %s: the gate does not judge this metric: remove the waiver", w.name()))
		case !slices.ContainsFunc(own, func(r MetricResult) bool { return !r.Unneeded }):
			notes = append(notes,
				Reason{}.Saying("waiver of %s is not needed, because the metric passes without it: remove the waiver", w.name()))
		}
	}
	return notes
}

// name identifies the waiver in messages.
func (w *Waiver) name() string { return CaseMetric(cmp.Or(w.At, w.Case), w.Metric) }

// WaiversFor proposes waivers that would accept the failed metrics on any machine, for a month after they were measured. Each
// ceiling leaves as much room above the regression as the pass margin leaves above no change. s must be resolved.
func (s *Spec) WaiversFor(metrics []MetricResult, measured time.Time) (waivers []Waiver) {
	const ceilingStep, roomOfWatched = 0.05, 0.5
	for i := range metrics {
		r := &metrics[i]
		wide := r.Watched || r.IsSoak()
		failedBeside := func(other MetricResult) bool { return other.Case == r.Case && other.Outcome == Fail }
		if failsNext := wide && r.looksWorse && slices.ContainsFunc(metrics, failedBeside); r.Outcome != Fail && !failsNext {
			continue
		}
		room := s.marginIn(r.Case, r.Metric).Pass
		if wide {
			room = max(room, roomOfWatched)
		}
		needed := (1+r.worseAnywhere())*(1+room) - 1
		w := Waiver{
			Metric:  r.Metric.Plain(),
			At:      cmp.Or(scoutName(r.Case, s.Scouts), s.tellingLevels(r.Case, metrics).String()),
			Ceiling: min(math.Ceil(needed/ceilingStep)*ceilingStep, maxCeiling(r.Metric)),
			Reason:  "accepted",
			Expiry:  measured.AddDate(0, 1, 0),
		}
		if k := slices.IndexFunc(waivers, func(other Waiver) bool { return other.Metric == w.Metric && other.At == w.At }); k >= 0 {
			waivers[k].Ceiling = max(waivers[k].Ceiling, w.Ceiling)
		} else {
			waivers = append(waivers, w)
		}
	}
	return waivers
}

// tellingLevels returns a few levels of a case that select no other case of the results. Those that depend on the machine are
// left out. A case that was measured alone may be one of a larger gate, and keeps the levels in which loads commonly differ.
func (s *Spec) tellingLevels(caseName string, results []MetricResult) casekey.Key {
	levels := casekey.ParseKey(caseName).Without("cpus", "awake", workload.LoneFactor)
	var others []casekey.Key
	for i := range results {
		if name := results[i].Case; name != caseName && scoutName(name, s.Scouts) == "" {
			others = append(others, casekey.ParseKey(name))
		}
	}
	if common := levels.Only("payload", "fanout", "load"); len(others) == 0 && len(common) > 0 {
		return common
	}
	selected := func(k casekey.Key) (n int) {
		for _, other := range others {
			if !slices.ContainsFunc(k, func(t casekey.Term) bool { return !slices.Contains(other, t) }) {
				n++
			}
		}
		return n
	}
	kept := levels
	for _, term := range slices.Backward(levels) { // the first levels are the best known
		if fewer := kept.Without(term.Factor); len(fewer) > 0 && selected(fewer) == selected(levels) {
			kept = fewer
		}
	}
	return kept
}
