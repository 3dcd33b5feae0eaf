package lookup

import (
	"maps"
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// join replaces the candidates that can be read together by one that has the newest measurement of each of their cases. Both lists
// are newest first.
func (f Finder) join(candidates []candidate) (joined []candidate) {
	var groups [][]candidate
	for _, c := range candidates {
		i := slices.IndexFunc(groups, func(group []candidate) bool { return f.canJoin(group[0], c) })
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], c)
	}
	for _, group := range groups {
		joined = append(joined, f.newestOfEachCase(group))
	}
	return joined
}

// canJoin reports whether the cases of two candidates can stand side by side. Sessions with arms have a verdict each, so they are
// joined only as one side of a comparison.
func (f Finder) canJoin(newest, c candidate) bool {
	a, b := newest.session, c.session
	sameTree := slices.ContainsFunc(c.trees, func(tree string) bool { return slices.Contains(newest.trees, tree) })
	otherEdit := (newest.isEdit() || c.isEdit()) && !sameTree
	if a == b || a.Kind != b.Kind || newest.found().State != c.found().State || otherEdit {
		return false
	}
	if a.Kind == store.SessionKindAB {
		isSide := len(f.Beside) > 0 || f.seen != nil
		return isSide && optional.OrZero(a.Grid).Name == optional.OrZero(b.Grid).Name
	}
	return a.Kind != store.SessionKindCapacity
}

// isEdit reports whether c has other files than the commit that names it.
func (c candidate) isEdit() bool { return c.dirty && c.kinship != sameFiles }

// newestOfEachCase joins a group. An older measurement of the same server counts only if it fits the other side better.
func (f Finder) newestOfEachCase(group []candidate) candidate {
	if len(group) == 1 {
		return group[0]
	}
	ofOthers := make([]map[string]conditions, len(f.Beside))
	for i, other := range f.Beside {
		ofOthers[i] = recordedCases(other.Session)
	}
	newest, sourceOf, bestFit := map[string]*store.Session{}, map[string]*store.Session{}, map[string][]float64{}
	for _, c := range group {
		for key, own := range recordedCases(c.session) {
			if newest[key] == nil {
				newest[key] = c.session
			} else if isOfLabel := c.commit == ""; isOfLabel && !c.session.SameServer(newest[key]) {
				continue
			}
			if fit := f.fitOfCase(c, key, own, ofOthers); slices.Compare(fit, bestFit[key]) > 0 {
				sourceOf[key], bestFit[key] = c.session, fit
			}
		}
	}
	sources := slices.Collect(maps.Values(sourceOf))
	used := slices.DeleteFunc(slices.Clone(group), func(c candidate) bool { return !slices.Contains(sources, c.session) })
	if len(used) == 0 { // none has a record
		return group[0]
	}
	var sessions []*store.Session
	for _, c := range used {
		sessions = append(sessions, c.session)
	}
	joined := slices.MinFunc(used, func(a, b candidate) int { return int(a.kinship - b.kinship) })
	joined.session = store.Join(sessions, sourceOf)
	return joined
}

// fitOfCase returns what speaks for taking a case from c, the weightiest first. ofOthers has the cases of each of f.Beside.
func (f Finder) fitOfCase(c candidate, key string, own conditions, ofOthers []map[string]conditions) []float64 {
	best := score(false, false, false, false, false, c.kinship == itself)
	for i, other := range f.Beside {
		theirs, has := ofOthers[i][key]
		other.Session = other.Session.MemberWith(key)
		if !has || c.found().is(other) {
			continue
		}
		fit := score(true, own.host.Same(theirs.host), own.perturbed == theirs.perturbed, own.finished, c.hasLikeArm(other), c.kinship == itself)
		if slices.Compare(fit, best) > 0 {
			best = fit
		}
	}
	return best
}

// conditions decide which two measurements of a case are compared.
type conditions struct {
	host      runrecord.HostID
	perturbed bool // by an instrument, such as a profiler
	finished  bool // the case has had all its trials
}

// recordedCases returns, by their keys, the cases of which s has a trial that has ended, valid or not. A session that was stopped
// lacks some of its grid.
func recordedCases(s *store.Session) map[string]conditions {
	cases, trials := map[string]conditions{}, map[string]int{}
	eachSummary(s, func(r *runrecord.Record) {
		if key := r.Case.Key; !r.Interrupted {
			member := s.MemberWith(key)
			trials[key]++
			finished := member.Kind == store.SessionKindSingle || member.EndedAt != nil
			if member.Kind == store.SessionKindGrid { // one that is stopped ends too
				finished = trials[key] >= optional.OrZero(member.Trials)
			}
			cases[key] = conditions{host: member.Host.ID(), perturbed: len(r.Perturbed) > 0, finished: finished}
		}
	})
	return cases
}

// preferGrids drops the sessions of other kinds, if that leaves one candidate.
func preferGrids(candidates []candidate) []candidate {
	isOther := func(c candidate) bool { return c.session.Kind != store.SessionKindGrid }
	if grids := slices.DeleteFunc(slices.Clone(candidates), isOther); len(grids) == 1 {
		return grids
	}
	return candidates
}

// includes reports whether c is other, or has it as a member.
func (c candidate) includes(other candidate) bool {
	isOther := func(member *store.Session) bool { return member.Dir == other.session.Dir }
	return c.is(other) || c.session.IsJoined() && c.found().State == other.found().State && slices.ContainsFunc(c.session.Members(), isOther)
}

// casesBeyond returns the value of Found.Unread.
func casesBeyond(chosen candidate, candidates []candidate) []string {
	keys := map[string]conditions{}
	for _, c := range candidates {
		if c.session != chosen.session && c.session.Kind != store.SessionKindCapacity && !c.isEdit() {
			maps.Copy(keys, recordedCases(c.session))
		}
	}
	if len(keys) > 0 {
		for key := range recordedCases(chosen.session) {
			delete(keys, key)
		}
	}
	return slices.Sorted(maps.Keys(keys))
}

// sayJoined tells the user for which sessions a name stands.
func (f Finder) sayJoined(what string, s *store.Session) {
	ids := phrase.Each(s.Members(), func(member *store.Session) string { return store.ShortID(member.SessionID) })
	f.Say("%s has its cases in the sessions %s", what, phrase.List(ids))
	if commits := s.MixedCommits(); commits != nil {
		f.Say("warning: %s has cases of different commits: %s", what, phrase.List(commits))
	}
}
