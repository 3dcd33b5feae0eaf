package verdict

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/stat"
	"felix/internal/record/store"
)

const (
	// DefaultMaxPairs is the number of pairs after which a case gives up, unless the gate has looks.
	DefaultMaxPairs = 60
	// FewestStarts is the number of pairs that all cases together get before a pass, unless the gate has looks. The tests need fewer,
	// but a fault that comes with one start in ten should have its chance to show.
	FewestStarts = 10
	// patientPairs is the number of pairs after which the gate no longer expects a case to lose a flaw, or to fail soon.
	patientPairs = 12
)

// level returns the significance level that the tests of all metrics and limits for a regression share.
func (s *Spec) level() float64 {
	level := compare.MetricsOfAlpha * s.Alpha
	if s.Watch {
		level = (compare.MetricsOfAlpha - compare.WatchedOfAlpha) * s.Alpha
	}
	if s.longCases() > 0 {
		level -= compare.LongOfAlpha * s.Alpha
	}
	return level
}

// significant reports whether p, which is corrected for the number of tests, shows a difference. It is false if p is unknown.
func (s *Spec) significant(p Number) bool { return float64(p) <= s.level() }

// mayStop reports whether a case may end with so many pairs. One that has ended between two looks counts with all it has.
func (s *Spec) mayStop(pairs int, ended bool) bool {
	switch {
	case len(s.Looks) == 0:
		return pairs >= min(s.Early, s.MaxPairs)
	case pairs >= s.MaxPairs || s.Early > 0 && pairs == s.Early:
		return true
	}
	return slices.Contains(s.Looks, pairs) || ended && pairs > s.FirstStop()
}

// mayEnd is mayStop for a case that may be only scouted, and then has no looks.
func (s *Spec) mayEnd(e *examinedCase, ended bool) bool {
	return e.scouted || s.mayStop(len(e.pairs), ended)
}

// FirstStop returns the fewest pairs with which a case can pass. The spec must come from Resolve.
func (s *Spec) FirstStop() int {
	if len(s.Looks) > 0 && s.Early == 0 {
		return s.Looks[0]
	}
	return max(s.Early, stat.FewestPairs)
}

func (s *Spec) isExhausted(e *examinedCase) bool {
	return len(e.pairs) >= s.MaxPairs || e.isLong && s.hasWaitedFor(e)
}

func (s *Spec) hasWaitedFor(e *examinedCase) bool {
	return len(e.pairs) >= min(patientPairs, s.MaxPairs)
}

func (s *Spec) resolveLooks() error {
	previous := 0
	for _, pairs := range s.Looks {
		if pairs <= previous {
			return fmt.Errorf("looks %v: want increasing numbers of pairs", s.Looks)
		}
		if pairs > store.MaxTrials {
			return fmt.Errorf("looks %v: want at most %d pairs", s.Looks, store.MaxTrials)
		}
		previous, s.MaxPairs = pairs, pairs
	}
	if s.MaxPairs == 0 {
		s.MaxPairs = DefaultMaxPairs
	}
	switch {
	case s.MaxPairs < 0 || s.MaxPairs > store.MaxTrials:
		return fmt.Errorf("max_pairs %d: want 1 to %d", s.MaxPairs, store.MaxTrials)
	case len(s.Looks) > 0 && (s.Early < 0 || s.Early >= s.Looks[0]):
		return fmt.Errorf("early_look %d: want fewer pairs than the %d of the first look", s.Early, s.Looks[0])
	case s.Early < 0 || s.Early > s.MaxPairs:
		return fmt.Errorf("early_look %d: want at most %d pairs", s.Early, s.MaxPairs)
	}
	return nil
}

// MinPairs returns the number of pairs without which only a large regression can fail, given the number of tests: a pair can at
// best halve a p-value, unless its size counts. The spec must come from Resolve.
func (s *Spec) MinPairs(tests int) int {
	return max(1, int(math.Ceil(math.Log2(float64(max(1, tests))/s.Alpha))))
}

// CheckFeasible returns an error if the last look has fewer than MinPairs. The spec must come from Resolve.
func (s *Spec) CheckFeasible(tests int) error {
	if tests < 1 {
		return errors.New("nothing to judge: no metric")
	}
	if need := s.MinPairs(tests); s.MaxPairs < need {
		return fmt.Errorf("too few pairs to find a regression: the last look needs %d, but has %d (alpha %v, %d tests)",
			need, s.MaxPairs, s.Alpha, tests)
	}
	return nil
}
