package verdict

import (
	"fmt"
	"slices"
)

// Gate decides whether head, the new version of a program, is worse than base, the old version.
//
// A cell is one benchmark case. It holds pairs of trials, one trial per version. spec.Looks lists the
// pair counts at which to attempt a decision, such as 12, 20 and 30. Gate calls Judge at each of these
// looks and returns the first verdict that is not Continue.
//
// If the pairs run out before the last look, for example because time is up, the outcome is
// Inconclusive, with the results of the last complete look. If not even the first look is complete,
// the outcome is CannotJudge.
func Gate(spec Spec, cells []Cell) Verdict {
	resolved, v, err := newVerdict(spec)
	if err != nil {
		return v
	}
	pairs := completePairs(cells)
	if firstLook := resolved.Looks[0]; pairs < firstLook {
		if _, decided := v.examineCells(&resolved, cells, firstLook); decided {
			return v // there is a worse problem than too few pairs
		}
		v.TooEarly = true
		return v.cannotJudge(fmt.Sprintf("too few pairs: %d, but the first look needs %d", pairs, firstLook))
	}

	for look, plannedPairs := range resolved.Looks {
		if pairs < plannedPairs {
			break
		}
		v = Judge(resolved, cells, look)
		if v.Outcome != Continue {
			return v
		}
	}

	// The pairs ran out between two looks. Those after the last complete look may still decide.
	if early, decided := DecideEarly(resolved, cells); decided {
		return early
	}
	v.Outcome = Inconclusive
	v.Reasons = append(v.Reasons, fmt.Sprintf("measuring ended after look %d of %d", v.Look, v.Looks))
	v.finish(&resolved)
	return v
}

// DecideEarly reports whether the pairs so far already decide the gate, so that the caller can stop measuring
// before the next look. If decided is true, v is the final verdict. The gate ends early if:
//
//   - the spec is invalid,
//   - the trials cannot be compared, for example because they ran on different hosts,
//   - at least five trials are invalid in head and none in base, or
//   - so many pairs were dropped that the next look cannot be judged.
//
// If DecideEarly returns false, Judge may still refuse at the next look for other reasons.
func DecideEarly(spec Spec, cells []Cell) (v Verdict, decided bool) {
	resolved, v, err := newVerdict(spec)
	if err != nil {
		return v, true
	}
	var examined []examinedCell
	mostPairs := 0
	for i := range cells {
		e := resolved.examine(&cells[i], allPairs)
		if len(e.pairs) == 0 {
			continue
		}
		examined = append(examined, e)
		v.Dropped = append(v.Dropped, e.drops)
		mostPairs = max(mostPairs, len(e.pairs))
	}
	if v.checkComparable(&resolved, examined) || v.checkHeadValid(examined) {
		return v, true
	}

	lookPairs := resolved.pairsAtNextLook(mostPairs)
	for i := range examined {
		if resolved.dropsEndGate(&examined[i].drops, lookPairs) {
			reasons := resolved.tooManyDropped(examined, lookPairs)
			return v.cannotJudge(reasons...), true
		}
	}
	return v, false
}

// pairsAtNextLook returns the pair count of the first look that needs at least the given number of
// pairs, or else that of the last look.
func (s *Spec) pairsAtNextLook(pairs int) int {
	for _, plannedPairs := range s.Looks {
		if plannedPairs >= pairs {
			return plannedPairs
		}
	}
	return s.Looks[len(s.Looks)-1]
}

// dropsEndGate reports whether a cell has dropped so many pairs that measuring should stop before the
// look at lookPairs.
func (s *Spec) dropsEndGate(d *CellDrops, lookPairs int) bool {
	if !s.exceedsMaxDropped(d.Dropped, max(lookPairs, d.Pairs)) {
		return false
	}
	// If invalid trials of head are the only cause, keep measuring until the look: a few more would fail
	// the gate, and Fail is more informative than CannotJudge.
	onlyHeadInvalid := d.Base.Invalid == 0 && !d.Base.lacksResults() && !d.Head.lacksResults()
	lookReached := d.Pairs >= lookPairs
	return lookReached || !onlyHeadInvalid
}

// lacksResults reports whether a trial of the arm left no result, as opposed to an invalid one.
func (a *ArmDrops) lacksResults() bool { return a.Failed > 0 || a.Interrupted > 0 || a.Missing > 0 }

// completePairs returns the minimum number of complete pairs in any cell. It skips cells that lack
// trials of base or of head.
func completePairs(cells []Cell) int {
	var counts []int
	for i := range cells {
		if inBase, inHead := cells[i].hasTrials(); inBase && inHead {
			counts = append(counts, len(cells[i].complete()))
		}
	}
	if len(counts) == 0 {
		return 0
	}
	return slices.Min(counts)
}
