package gate

import (
	"path/filepath"
	"slices"

	"felix/internal/judge/pairing"
	"felix/internal/judge/stat"
	"felix/internal/judge/verdict"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// Settled names the two sessions whose builds and settings the arms base and head repeat. It holds their ids, so that they may move.
type Settled struct {
	Base string `json:"base"`
	Head string `json:"head"`
}

// Unclear is what a comparison of two sessions leaves to pairs. analysis compare prints it, and matrix ab reads it.
type Unclear struct {
	Keys []string `json:"keys"` // of the cases, the most suspect first

	// These hold whatever pairs of those cases will show.
	Worse bool `json:"worse_elsewhere"` // head is worse in another figure, or to blame for faults
	Doubt bool `json:"doubt_elsewhere"` // another case cannot be judged, or head may be to blame for faults
}

// AgainstPass says why sound pairs in the unclear cases would not clear head, or returns "" if they would.
func (u *Unclear) AgainstPass() string {
	switch {
	case u.Worse:
		return "the sessions themselves show that head is worse: see analysis compare"
	case u.Doubt:
		return "the sessions have faults, or cases that cannot be judged: see analysis compare"
	}
	return ""
}

// Settlement is a session that has measured two others in pairs.
type Settlement struct {
	Session    *store.Session
	Experiment *Experiment
}

// Settlements returns those of the two sessions, in either order, that lie beside one of them or in the directory results.
// The newest comes first.
func Settlements(results string, a, b *store.Session) (found []Settlement) {
	wanted := []Settled{{a.SessionID, b.SessionID}, {b.SessionID, a.SessionID}}
	for _, dir := range phrase.Distinct([]string{filepath.Join(b.Dir, ".."), filepath.Join(a.Dir, ".."), filepath.Clean(results)}) {
		sessions, _, _ := store.Sessions(dir) // what cannot be read settles nothing
		for _, s := range sessions {
			if s.Kind != store.SessionKindAB || slices.ContainsFunc(found, func(f Settlement) bool { return f.Session.SessionID == s.SessionID }) {
				continue
			}
			if x, err := ReadExperiment(s.Dir); err == nil && x.Settles != nil && slices.Contains(wanted, *x.Settles) {
				found = append(found, Settlement{s, x})
			}
		}
	}
	slices.SortFunc(found, func(a, b Settlement) int { return b.Session.StartedAt.Compare(a.Session.StartedAt) })
	return found
}

// IsSettled reports whether a metric needs no more pairs: it has an interval, and is shown to be worse or better, or to lie within its
// pass margin in both directions.
func IsSettled(r *verdict.MetricResult) bool {
	within := r.Outcome == verdict.Pass && r.IsWithin(r.PassMargin)
	return r.Pairs >= stat.FewestPairs && (r.Outcome == verdict.Fail || r.Improved || within)
}

// noteUnmeasured tells of the cases that a settlement has not reached, of which the verdict knows nothing. They rule out a pass.
func (x *Experiment) noteUnmeasured(v *verdict.Verdict, measured []pairing.PairedCase) {
	if x.Settles == nil || len(x.Arms) == 0 || x.Arms[0].Grid == nil {
		return
	}
	planned := len(x.Arms[0].Grid.Cells)
	if len(measured) >= planned {
		return
	}
	reason := verdict.Reason{Code: verdict.CodeEnded}.Saying("measuring ended before %d of the %d unclear cases had a pair", planned-len(measured), planned)
	v.Reasons, v.Inconclusive = append(v.Reasons, reason), verdict.Neutral
	if v.Outcome == verdict.Pass {
		v.Outcome, v.Reasons, v.Covered, v.ServerCPUs = verdict.Inconclusive, []verdict.Reason{reason}, nil, nil
	}
}
