package lookup

import (
	"os"
	"path/filepath"
	"slices"

	"felix/internal/record/runrecord"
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
	keysOfOthers := make([]map[string]bool, len(others))
	for i, other := range others {
		keysOfOthers[i] = recordedKeys(other.Session)
	}
	for _, c := range candidates {
		keys := recordedKeys(c.session)
		var fit []float64
		for i, other := range others {
			share := shareIn(keys, keysOfOthers[i])
			if to := c.fitTo(other, share); share > 0 && !c.found().is(other) && slices.Compare(to, fit) > 0 {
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

// fitTo returns what speaks for comparing c with other, of whose cases it has the given share. The weightiest comes first.
func (c candidate) fitTo(other Found, share float64) []float64 {
	a, b := c.session, other.Session
	likeArms := a.Kind == store.SessionKindAB && (a.SessionID == b.SessionID || c.found().State == other.State)
	fit := []float64{share}
	for _, holds := range []bool{a.Host.Fingerprint == b.Host.Fingerprint, a.Kind == b.Kind, likeArms, c.kinship == itself} {
		if fit = append(fit, 0); holds {
			fit[len(fit)-1] = 1
		}
	}
	return fit
}

// recordedKeys returns the cases of which s has a record, valid or not. A session that was stopped lacks some of its grid.
func recordedKeys(s *store.Session) map[string]bool {
	keys := map[string]bool{}
	eachSummary(s, func(r *runrecord.Record) { keys[r.Case.Key] = true })
	return keys
}

// shareIn returns the share of the wanted keys that are among keys.
func shareIn(keys, wanted map[string]bool) float64 {
	var found float64
	for key := range wanted {
		if keys[key] {
			found++
		}
	}
	return found / float64(max(1, len(wanted)))
}

// Earlier returns the last session of a grid that began before s and has all its cases, or nil.
func (f Finder) Earlier(s *store.Session) *store.Session {
	sessions, _, _ := store.Sessions(f.Root) // what cannot be read cannot be compared
	wanted := recordedKeys(s)
	for _, other := range sessions {
		planned := other.Grid.Keys()
		plansAll := !slices.ContainsFunc(s.Grid.Keys(), func(key string) bool { return !slices.Contains(planned, key) })
		isEarlier := other.SessionID != s.SessionID && !other.StartedAt.After(s.StartedAt)
		if other.Kind == store.SessionKindGrid && isEarlier && plansAll && shareIn(recordedKeys(other), wanted) == 1 {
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
