package history

import (
	"fmt"
	"math"
	"slices"

	"felix/internal/judge/evidence"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// findFaults weighs what the medians leave out, as the gate does, with the last session as head and the earlier ones as base.
// Too many disturbed trials forbid a pass as well.
func (r *Report) findFaults() {
	var current []*Series
	for i := range r.Series {
		if s := &r.Series[i]; !s.Ended && !s.Missed && s.Metric == s.last().Main.Metric { // the other metrics have the same trials
			current = append(current, s)
		}
	}
	r.found.Level = r.Level
	for _, s := range current {
		sessions := s.trialsBySession()
		sides := splitAt(sessions, len(sessions)-1)
		own := evidence.Found{Level: r.Level}
		own.Add(sides)
		s.doubtTrials(own, sides.Head)
		if own.Faults.BaseOf >= own.Faults.HeadOf { // base has had its chance
			r.found.Add(sides)
		}
		if warnings := sides.Head.Warnings(); warnings != "" {
			s.remarks = append(s.remarks, "warnings about the server in the last session: "+warnings)
		}
		for _, kind := range runrecord.AnomalyKinds {
			if sides.Head.Anomaly(kind).Count > 0 {
				r.found.Shares = append(r.found.Shares, s.weighShares(sessions, kind, r.Level/float64(len(current))))
			}
		}
	}
}

// trialsBySession returns the trials of the sessions on the last machine, since a slower one may drop more or fall behind. If that
// machine is new to a series of ratios, the base of its session stands in for the earlier ones.
func (s *Series) trialsBySession() (sessions []evidence.Trials) {
	last, hosts := s.last().pairs, runrecord.HostSet{}
	var previous *store.Session
	for _, p := range s.Points {
		if last != nil && p.pairs.Machine(hosts) != last.Machine(hosts) {
			continue
		}
		if p.Session != previous {
			sessions, previous = append(sessions, nil), p.Session
		}
		sessions[len(sessions)-1] = append(sessions[len(sessions)-1], p.Evidence()...)
	}
	if last != nil && len(sessions) == 1 {
		return []evidence.Trials{last.Base.Evidence(), sessions[0]}
	}
	return sessions
}

// splitAt takes the sessions from first on as head.
func splitAt(sessions []evidence.Trials, first int) evidence.Case {
	return evidence.Case{Base: slices.Concat(sessions[:first]...), Head: slices.Concat(sessions[first:]...)}
}

// doubtTrials sets s.doubt if the trials of the last session that are not valid forbid a pass.
func (s *Series) doubtTrials(found evidence.Found, last evidence.Trials) {
	var valid, notValid int
	for _, p := range s.Points {
		if p.Session == s.last().Session {
			valid, notValid = valid+p.N, notValid+p.Invalid+p.Failed
			if p.pairs != nil {
				valid, notValid = valid+p.pairs.Base.N, notValid+p.pairs.Base.Invalid+p.pairs.Base.Failed
			}
		}
	}
	counts := func(c evidence.Count) string {
		return fmt.Sprintf(": %d of %d trials of the last session, %d of %d before", c.Head, c.HeadOf, c.Base, c.BaseOf)
	}
	switch {
	case found.Faults.Head > 0:
		s.doubt = last.Causes() + counts(found.Faults)
	case found.Weight() != evidence.Clear:
		s.doubt = string(finding.CauseUnchecked) + counts(found.Unread)
	case float64(notValid) > verdict.DefaultMaxDropped*float64(valid+notValid):
		s.doubt = fmt.Sprintf("%d of %d trials of the last session are not valid", notValid, valid+notValid)
	}
}

// shareJump is the factor by which a share must rise to count before it has lasted for stat.MinLevel sessions.
const shareJump = 3

// weighShares compares an anomaly that the last session has with the time before it rose, and notes both shares. The trials of a
// session have its day in common, so that their number alone proves nothing: the rise must also be large, or have lasted.
func (s *Series) weighShares(sessions []evidence.Trials, kind runrecord.AnomalyKind, level float64) evidence.Shares {
	risen, factor := riseOf(sessions, kind)
	all := evidence.CompareShares([]evidence.Case{splitAt(sessions, len(sessions)-max(1, risen))}, level)
	shares := all[slices.IndexFunc(all, func(s evidence.Shares) bool { return s.Kind == kind })]
	if proven := risen >= stat.MinLevel || factor > shareJump; !proven {
		shares.Weight = min(shares.Weight, evidence.Suspect)
		if risen == 0 && shares.Head.Tally().Share() <= shareJump*shares.Base.Tally().Share() {
			shares.Weight = evidence.Clear
		}
	}
	shares.Case = s.Cell
	head := "the last session"
	if risen > 1 {
		head = fmt.Sprintf("the last %d sessions", risen)
	}
	s.remarks = append(s.remarks, shares.Text(head, "those before"))
	return shares
}

// riseOf returns the greatest number of last sessions that all have a higher share than any of at least stat.MinLevel before
// them, and the least factor between the two groups. Both are 0 if there are none.
func riseOf(sessions []evidence.Trials, kind runrecord.AnomalyKind) (risen int, factor float64) {
	var shares []float64
	var places []int
	for i, trials := range sessions {
		if share := trials.Anomaly(kind).Share(); !math.IsNaN(share) {
			shares, places = append(shares, share), append(places, i)
		}
	}
	for first := stat.MinLevel; first < len(shares); first++ {
		if before, after := slices.Max(shares[:first]), slices.Min(shares[first:]); after > evidence.Tolerated(before) {
			return len(sessions) - places[first], after / before
		}
	}
	return 0, 0
}
