package verdict

import "fmt"

// Gate decides whether head, the new version of a program, is worse than base, the old version. Each cell (benchmark case)
// holds pairs of trials, one trial per version. Gate calls Judge at each look (a pair count listed in spec.Looks) and
// returns the first verdict that is not Continue.
//
// If the pairs run out before the last look, for example because time is up, the outcome is Inconclusive, with the results
// of the last complete look. If not even the first look is complete, the outcome is CannotJudge.
func Gate(spec Spec, cells []Cell) Verdict {
	spec, v, err := newVerdict(spec)
	if err != nil {
		return v
	}
	pairs := completePairs(cells)
	completeLooks := 0
	for completeLooks < len(spec.Looks) && spec.Looks[completeLooks] <= pairs {
		completeLooks++
	}
	if completeLooks == 0 {
		if _, decided := v.examineCells(&spec, cells, spec.Looks[0]); decided {
			return v // there is a worse problem than too few pairs
		}
		v.TooEarly = true
		return v.cannotJudge(fmt.Sprintf("too few pairs: %d, but the first look needs %d", pairs, spec.Looks[0]))
	}
	for look := range completeLooks {
		if v = Judge(spec, cells, look); v.Outcome != Continue {
			return v
		}
	}
	if early, decided := Early(spec, cells); decided { // the pairs after the last complete look may still decide
		return early
	}
	v.Outcome = Inconclusive
	v.Reasons = append(v.Reasons, fmt.Sprintf("measuring ended after look %d of %d", v.Look, v.Looks))
	v.finish(&spec)
	return v
}

// Early reports whether the pairs so far already decide the gate, so that the caller can stop measuring before the next
// look. If decided is true, v is the final verdict. The gate ends early if:
//
//   - the spec is invalid,
//   - the trials cannot be compared, for example because they ran on different hosts,
//   - at least five trials are invalid in head and none in base, or
//   - so many pairs were dropped that the next look cannot be judged.
//
// If Early returns false, Judge may still refuse at the next look for other reasons.
func Early(spec Spec, cells []Cell) (v Verdict, decided bool) {
	spec, v, err := newVerdict(spec)
	if err != nil {
		return v, true
	}
	var examined []examinedCell
	maxPairs := 0
	for i := range cells {
		if e := spec.examine(&cells[i], allPairs); len(e.pairs) > 0 {
			examined = append(examined, e)
			v.Dropped = append(v.Dropped, e.drops)
			maxPairs = max(maxPairs, len(e.pairs))
		}
	}
	if v.rejectIfIncomparable(&spec, examined) {
		return v, true
	}
	if reason, found := headInvalid(examined); found {
		v.Outcome, v.Reasons = Fail, []string{reason}
		return v, true
	}
	nextLookPairs := spec.Looks[len(spec.Looks)-1]
	for _, n := range spec.Looks {
		if n >= maxPairs {
			nextLookPairs = n
			break
		}
	}
	for i := range examined {
		d := &examined[i].drops
		if !spec.exceedsMaxDropped(d.Dropped, max(nextLookPairs, d.Pairs)) {
			continue
		}
		// If invalid trials of head are the only cause, keep measuring until the look: a few more would fail the gate, and
		// Fail is more informative than CannotJudge.
		otherDrops := d.Base.Invalid + d.Base.Failed + d.Base.Interrupted + d.Base.Missing +
			d.Head.Failed + d.Head.Interrupted + d.Head.Missing
		if otherDrops > 0 || d.Pairs >= nextLookPairs {
			return v.cannotJudge(spec.tooManyDropped(examined, nextLookPairs)...), true
		}
	}
	return v, false
}

// completePairs returns the minimum number of complete pairs in any cell. It skips cells that lack trials of base or of
// head.
func completePairs(cells []Cell) int {
	minPairs := -1
	for i := range cells {
		if inBase, inHead := cells[i].hasTrials(); inBase && inHead {
			if n := len(cells[i].complete()); minPairs < 0 || n < minPairs {
				minPairs = n
			}
		}
	}
	return max(0, minPairs)
}
