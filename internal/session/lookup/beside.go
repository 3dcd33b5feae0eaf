package lookup

import (
	"os"
	"path/filepath"
	"slices"

	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// Meanings returns everything that State could choose for name, if the name is a label or a commit. It says nothing.
func (f Finder) Meanings(name string) (all []Found) {
	f.Say = func(string, ...any) {}
	f.seen = func(c candidate) { all = append(all, c.found()) }
	if found, err := f.State(name); err == nil && (len(all) == 0 || found.State != "" && !slices.ContainsFunc(all, found.is)) {
		return []Found{found}
	}
	return all
}

// is reports whether f and other are the same trials.
func (f Found) is(other Found) bool {
	return f.Session.SessionID == other.Session.SessionID && f.State == other.State
}

// fittest returns the candidates that can best be compared with one of others, in their order. It returns none if they have no case
// in common with any.
func fittest(candidates []candidate, others []Found) (best []candidate) {
	var bestFit []float64
	keysOfOthers := make([]map[string]conditions, len(others))
	for i, other := range others {
		keysOfOthers[i] = recordedCases(other.Session)
	}
	for _, c := range candidates {
		keys := recordedCases(c.session)
		var fit []float64
		for i, other := range others {
			if to := c.fitTo(other, keys, keysOfOthers[i]); countCommon(keys, keysOfOthers[i]) > 0 && !c.found().is(other) && slices.Compare(to, fit) > 0 {
				fit = to
			}
		}
		switch order := slices.Compare(fit, bestFit); {
		case order > 0:
			best, bestFit = []candidate{c}, fit
		case order == 0 && fit != nil:
			best = append(best, c)
		}
	}
	return best
}

// fitTo returns what speaks for comparing c with other, given the cases of both. The weightiest comes first. Two arms of one session
// come after sessions that stand alone, because a comparison finds their pairs itself, and takes those that have decided a case.
func (c candidate) fitTo(other Found, own, theirs map[string]conditions) []float64 {
	a, b := c.session, other.Session
	standAlone := a.Kind != store.SessionKindAB && b.Kind != store.SessionKindAB
	var finished float64
	for key, measured := range own {
		if measured.finished && theirs[key].finished {
			finished++
		}
	}
	alike := score(a.Host.ID().Same(b.Host.ID()), a.Kind == b.Kind, c.hasLikeArm(other), c.kinship == itself)
	return slices.Concat(score(standAlone), []float64{finished, float64(countCommon(own, theirs))}, alike)
}

// hasLikeArm reports whether c is an arm of the same session as other, or has the same role in another.
func (c candidate) hasLikeArm(other Found) bool {
	return c.session.Kind == store.SessionKindAB && (c.session.SessionID == other.Session.SessionID || c.found().State == other.State)
}

// score has 1 for each criterion that holds and 0 for the others, for slices.Compare.
func score(criteria ...bool) []float64 {
	points := make([]float64, len(criteria))
	for i, holds := range criteria {
		if holds {
			points[i] = 1
		}
	}
	return points
}

func countCommon(a, b map[string]conditions) (n int) {
	for key := range a {
		if _, both := b[key]; both {
			n++
		}
	}
	return n
}

// Earlier returns the last session of a grid that began before s and has all its cases, or nil.
func (f Finder) Earlier(s *store.Session) *store.Session {
	sessions, _, _ := store.Sessions(f.Root) // what cannot be read cannot be compared
	wanted := recordedCases(s)
	for _, other := range sessions {
		planned := other.Grid.Keys()
		plansAll := !slices.ContainsFunc(s.Grid.Keys(), func(key string) bool { return !slices.Contains(planned, key) })
		isEarlier := other.SessionID != s.SessionID && !other.StartedAt.After(s.StartedAt)
		if other.Kind == store.SessionKindGrid && isEarlier && plansAll && len(wanted) > 0 && countCommon(recordedCases(other), wanted) == len(wanted) {
			return other
		}
	}
	return nil
}

// NameOf returns a short name by which f finds s.
func (f Finder) NameOf(s *store.Session) string {
	dir := filepath.Clean(s.Dir)
	parent, parentErr := os.Stat(filepath.Dir(dir))
	root, rootErr := os.Stat(f.Root)
	switch {
	case parentErr == nil && rootErr == nil && os.SameFile(parent, root):
		return store.ShortID(s.SessionID)
	case filepath.IsAbs(dir):
		return dir
	}
	return "./" + dir
}

// CompareCommand returns the command that compares what f finds by two names.
func (f Finder) CompareCommand(base, head string) string {
	words := []string{"analysis", "compare", base, head}
	if filepath.Clean(f.Root) != "results" {
		words = append(words, "--results", f.Root)
	}
	return phrase.Shell(words...)
}
