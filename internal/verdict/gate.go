package verdict

import "fmt"

// Gate decides whether head is worse than base. It judges after the numbers of pairs in Spec.Looks, and returns the first
// verdict that is not Continue.
//
// If the pairs end before the last look, for example because the time is used up, the outcome is Inconclusive, with the
// figures of the last complete look. Without any complete look it is CannotJudge.
func Gate(spec Spec, cells []Cell) Verdict {
	spec, v, err := newVerdict(spec)
	if err != nil {
		return v
	}
	pairs := completePairs(cells)
	looks := 0 // that have enough pairs
	for looks < len(spec.Looks) && spec.Looks[looks] <= pairs {
		looks++
	}
	if looks == 0 {
		if _, decided := v.examineCells(&spec, cells, spec.Looks[0]); decided {
			return v // there is a worse problem than too few pairs
		}
		v.TooEarly = true
		return v.cannotJudge(fmt.Sprintf("too few pairs: %d, but the first look needs %d", pairs, spec.Looks[0]))
	}
	for look := range looks {
		if v = Judge(spec, cells, look); v.Outcome != Continue {
			return v
		}
	}
	if early, decided := Early(spec, cells); decided { // by the pairs after the last complete look
		return early
	}
	v.Outcome = Inconclusive
	v.Reasons = append(v.Reasons, fmt.Sprintf("measuring ended after look %d of %d", v.Look, v.Looks))
	v.finish(&spec)
	return v
}

// Early reports whether the pairs so far have decided the gate before its next look, and returns that verdict. This
// saves measuring time. It ends the gate if:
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
	pairs := 0
	for i := range cells {
		if e := spec.examine(&cells[i], allPairs); len(e.pairs) > 0 {
			examined = append(examined, e)
			v.Dropped = append(v.Dropped, e.drops)
			pairs = max(pairs, len(e.pairs))
		}
	}
	if v.checkComparable(&spec, examined) {
		return v, true
	}
	if reason, yes := headInvalid(examined); yes {
		v.Outcome, v.Reasons = Fail, []string{reason}
		return v, true
	}
	next := spec.Looks[len(spec.Looks)-1] // pairs of the next look
	for _, n := range spec.Looks {
		if n >= pairs {
			next = n
			break
		}
	}
	for i := range examined {
		d := &examined[i].drops
		if !spec.exceedsMaxDropped(d.Dropped, max(next, d.Pairs)) {
			continue
		}
		// If all dropped pairs are invalid trials of head, more of them can still make the gate fail, which says more.
		otherDrops := d.Base.Invalid + d.Base.Failed + d.Base.Interrupted + d.Base.Missing +
			d.Head.Failed + d.Head.Interrupted + d.Head.Missing
		if otherDrops > 0 || d.Pairs >= next {
			return v.cannotJudge(spec.tooManyDropped(examined, next)...), true
		}
	}
	return v, false
}

// completePairs returns how many complete pairs the cell (benchmark case) with the fewest has. It skips cells that only one
// arm ran.
func completePairs(cells []Cell) int {
	least := -1
	for i := range cells {
		if base, head := cells[i].hasTrials(); base && head {
			if n := len(cells[i].complete()); least < 0 || n < least {
				least = n
			}
		}
	}
	return max(0, least)
}
