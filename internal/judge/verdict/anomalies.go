package verdict

import (
	"slices"

	"felix/internal/judge/compare"
	"felix/internal/judge/evidence"
	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
)

// sharePairs is the number of pairs that a higher share gets to become significant, however long they take.
const sharePairs = 16

// compareShares compares the anomalies that the guarantee allows.
func compareShares(s *Spec, cases []evidence.Case) []evidence.Shares {
	return evidence.CompareShares(cases, compare.SharesOfAlpha*s.Alpha)
}

// evidenceOf returns what all trials have found. The warm-up pair counts too.
func evidenceOf(allCases []pairing.PairedCase) (cases []evidence.Case) {
	for i := range allCases {
		var base, head []*runrecord.Record
		for _, p := range allCases[i].Pairs {
			base, head = append(base, p.Base), append(head, p.Head)
		}
		cases = append(cases, evidence.Case{Name: allCases[i].Name, Base: evidence.OfAll(base), Head: evidence.OfAll(head)})
	}
	return cases
}

// higherShares returns those shares of the case that speak against head.
func higherShares(c *pairing.PairedCase, all []evidence.Shares) (faults Faults) {
	for i := range all {
		shares := &all[i]
		if shares.Case != c.Name || shares.Weight == evidence.Clear {
			continue
		}
		f, _ := countFaults(c, func(r *runrecord.Record) bool {
			return pairing.IsValid(r) && r.Anomaly(shares.Kind).Share() > shares.Divide
		})
		f.Shares, f.chased = shares, f.chased && f.Trials > sharePairs
		faults = append(faults, f)
	}
	return faults
}

// findUnread counts the trials whose final read has failed, unless base has about as many.
func findUnread(c *pairing.PairedCase) (f Fault, suspect bool) {
	f, _ = countFaults(c, evidence.IsUnread)
	f.Unread = true
	found := Faults{f}.Found()
	found.Level = DefaultAlpha // such trials only forbid a pass, and so raise no false alarm
	return f, found.Weight() != evidence.Clear
}

// addEvidence lets the faults overrule the outcome on the measured values, and notes what else the trials have found.
func (v *Verdict) addEvidence(s *Spec, allCases []pairing.PairedCase, faults Faults) {
	cases := evidenceOf(s.bearingEvidence(allCases))
	v.Faults, v.Anomalies = faults, compareShares(s, cases)
	v.Outcome, v.Reasons = faults.overrule(v.Outcome, v.Reasons)
	if v.Outcome == Fail {
		v.Rest = nil
	}
	for i := range v.Scouts {
		if listed := &v.Scouts[i]; slices.ContainsFunc(faults, func(f Fault) bool { return f.Case == listed.Case && f.Head > 0 }) {
			listed.State = ScoutPromoted
		}
	}
	v.Notes = append(faults.mended(), v.Notes...)
	for i := range v.Anomalies {
		if shares := &v.Anomalies[i]; shares.Weight == evidence.Clear {
			v.Seen = append(v.Seen, Reason{Case: shares.Case}.Saying("%s: allowed, and not significantly more in %s", shares, HeadSide))
		}
	}
	for _, c := range cases {
		if warnings := c.NewWarnings(); warnings != "" {
			v.Seen = append(v.Seen, Reason{Case: c.Name}.Saying("warnings about %s alone: %s", HeadSide, warnings))
		}
	}
}
