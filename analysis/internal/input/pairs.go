package input

import (
	"errors"
	"slices"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// Compare compares two sides by the best evidence that is stored: their own trials, and the sessions that have both in pairs.
func Compare(resultsDir string, base, head compare.Side, say load.Say) (*compare.Comparison, error) {
	var sessions []compare.Paired
	for _, p := range slices.Concat(laterPairs(resultsDir, base, head), pairsOfCommits(resultsDir, base, head), ownPairs(base, head)) {
		if slices.ContainsFunc(sessions, func(known compare.Paired) bool { return known.Session.SessionID == p.Session.SessionID }) {
			continue
		}
		side, err := ReadCells(bycase.NewGrouper(), p.Session, IgnoreRecord, load.SayNothing)
		if err != nil && !errors.Is(err, ErrNoRecord) {
			say("left out the pairs in %s: %v", p.Session.Dir, err)
		}
		if side.Gate = GateOf(p.Session); err == nil && side.Gate != nil {
			p.Side = side
			sessions = append(sessions, p)
		}
	}
	return compare.Sessions(base, head, sessions...)
}

// ownPairs returns the sessions of which the sides are two arms.
func ownPairs(base, head compare.Side) (all []compare.Paired) {
	for _, m := range compare.Match(base.OnlyHead(), head.OnlyHead()) {
		s, other := base.Session.MemberWith(m.Base.Key), head.Session.MemberWith(m.Head.Key)
		if s.SessionID == other.SessionID && s.Kind == store.SessionKindAB && !s.IsPart() && m.Base.Arm != m.Head.Arm {
			all = append(all, compare.Paired{Side: compare.Side{Session: s}, BaseArm: m.Base.Arm, HeadArm: m.Head.Arm})
		}
	}
	return all
}

// laterPairs returns the sessions in which matrix ab has measured those of the sides again.
func laterPairs(resultsDir string, base, head compare.Side) (all []compare.Paired) {
	if base.Session.IsPart() || head.Session.IsPart() {
		return nil
	}
	for _, ofBase := range base.Session.Members() {
		for _, ofHead := range head.Session.Members() {
			for _, s := range gate.Settlements(resultsDir, ofBase, ofHead) {
				p := compare.Paired{Side: compare.Side{Session: s.Session}, BaseArm: pairing.Base, HeadArm: pairing.Head}
				if s.Experiment.Settles.Base != ofBase.SessionID {
					p.BaseArm, p.HeadArm = p.HeadArm, p.BaseArm
				}
				p.Repeats = func(key string) bool {
					return base.Session.MemberWith(key) == ofBase && head.Session.MemberWith(key) == ofHead
				}
				all = append(all, p)
			}
		}
	}
	return all
}

// pairsOfCommits returns the sessions with two arms that differ in nothing but the commits by which the user has named the sides.
func pairsOfCommits(resultsDir string, base, head compare.Side) (all []compare.Paired) {
	if base.Commit == nil || head.Commit == nil {
		return nil
	}
	sessions, _, _ := store.Sessions(resultsDir) // the search for the sides has told of what cannot be read
	for _, s := range sessions {
		x, err := gate.ReadExperiment(s.Dir)
		if err != nil || !judgesAChange(x) || x.Canary > 0 || x.Bench == gate.BenchHead || len(x.ArmFactors) > 0 {
			continue
		}
		armOf := func(side compare.Side) int {
			for i, a := range x.Arms {
				edited := optional.OrZero(a.Build.Dirty) && (i > 0 || !x.BenchInBase)
				if side.Commit(optional.OrZero(a.Build.Commit), edited, optional.OrZero(a.Build.TreeDigest)) {
					return i
				}
			}
			return -1
		}
		if b, h := armOf(base), armOf(head); min(b, h) >= 0 && b != h && slices.Equal(x.Arms[b].Set, x.Arms[h].Set) && x.Arms[b].Serve == x.Arms[h].Serve {
			all = append(all, compare.Paired{Side: compare.Side{Session: s}, BaseArm: x.Arms[b].Name, HeadArm: x.Arms[h].Name})
		}
	}
	return all
}
