package verdict

// Gate decides whether head is worse than base, once measuring has ended.
//
// The measured values are judged at each of spec.Looks, such as 12, 20 and 30 pairs, until one decides. If the pairs run out
// before, for example because time is up, the outcome is Inconclusive, with the results of the last complete look. If not even
// the first look is complete, it is CannotJudge. Faults overrule all that.
func Gate(spec Spec, cells []Cell) Verdict { return decide(spec, cells, true) }

// Next is Gate for a session that can go on. If more pairs could change the verdict, the outcome is Continue, and
// Verdict.Wanted names their cells. Any other verdict equals that of Gate.
func Next(spec Spec, cells []Cell) Verdict { return decide(spec, cells, false) }

func decide(spec Spec, cells []Cell, ended bool) Verdict {
	resolved, v, err := newVerdict(spec)
	if err != nil {
		return v
	}
	s := &resolved
	v = judgeLooks(s, cells)
	faults := findFaults(s, cells, v.Outcome)
	if !ended {
		if v.Wanted = faults.wanted(v.Outcome, cellNames(v.active(cells))); len(v.Wanted) > 0 {
			v.Outcome = Continue
			return v
		}
	}
	if v.Outcome == Continue {
		v.endUndecided(s, cells)
	}
	v.concludeObscured()
	v.addEvidence(s, cells, faults)
	return v
}

func cellNames(cells []Cell) (names []string) {
	for i := range cells {
		names = append(names, cells[i].Name)
	}
	return names
}

// judgeLooks returns the verdict on the measured values: that of the first look that decides, or Continue with the results
// of the last complete look.
func judgeLooks(s *Spec, cells []Cell) Verdict {
	_, v, _ := newVerdict(*s) // s is resolved already, so there is no error
	v.Outcome = Continue
	v = judgeEarly(s, cells, v)
	plan := s
	for look := 0; v.Outcome == Continue; look++ {
		if look >= len(s.Looks)-1 {
			plan = s.withOvertime(v.Retired, len(v.active(cells)))
		}
		if completePairs(v.active(cells)) < plan.Looks[look] {
			if early, decided := judgeBefore(plan, cells, look); decided {
				return early
			}
			break
		}
		v = plan.judge(cells, look, v.Retired)
		v.Alpha = s.Alpha
	}
	return v
}

// judgeBefore reports whether the pairs so far decide without the given look, which lacks some. They do if
//
//   - the trials cannot be compared, for example because they ran on different hosts,
//   - so many pairs were dropped that the look cannot be judged, or
//   - the look is the first, head is grossly worse, and the gate is not Patient.
func judgeBefore(s *Spec, cells []Cell, look int) (v Verdict, decided bool) {
	_, v, _ = newVerdict(*s) // s is resolved already, so there is no error
	shared, _, err := s.sharedCells(cells)
	if err != nil {
		return v.cannotJudge(err.Error()), true
	}
	var examined []examinedCell
	for _, c := range shared {
		if e := s.examine(c, allPairs); len(e.pairs) > 0 {
			examined = append(examined, e)
			v.Dropped = append(v.Dropped, e.drops)
		}
	}
	decided = v.checkComparable(s, examined) ||
		look == 0 && !s.Patient && v.checkGrossEffects(s, examined) ||
		v.checkDroppedPairs(s, examined, s.dropBase(s.Looks[look]))
	return v, decided
}
