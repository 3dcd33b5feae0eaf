package lookup

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/record/store"
	"felix/internal/small/git"
	"felix/internal/small/phrase"
)

var here = git.Runner{Timeout: git.QueryTimeout}

// kinship says how a candidate belongs to a commit, the closest first.
type kinship int

const (
	itself    kinship = iota // also every candidate of a label
	sameFiles                // measured before they were committed, or as another commit
	edited                   // the commit with uncommitted changes
)

// wanted is a commit that a name refers to.
type wanted struct {
	id        string   // or its beginning, which may also be that of a tree
	trees     []string // of its files, if git knows the commit
	onlyDirty bool     // the name ends in store.DirtySuffix
}

func (w wanted) String() string {
	return "commit " + phrase.ShortHash(w.id) + phrase.Either(w.onlyDirty, store.DirtySuffix, "")
}

// kinshipOf reports whether and how c belongs to the commit.
func (w wanted) kinshipOf(c candidate) (k kinship, belongs bool) {
	ofCommit := strings.HasPrefix(c.commit, w.id)
	isWanted := func(tree string) bool { return slices.Contains(w.trees, tree) || strings.HasPrefix(tree, w.id) }
	switch {
	case w.onlyDirty:
		return itself, ofCommit && c.dirty
	case ofCommit && !c.dirty:
		return itself, true
	case slices.ContainsFunc(c.trees, isWanted):
		return sameFiles, true
	}
	return edited, ofCommit
}

// Commit reports whether a build has the files of a commit, given its own commit, whether that was edited, and its tree.
type Commit func(commit string, dirty bool, tree string) bool

func (w wanted) isBuild(commit string, dirty bool, tree string) bool {
	k, belongs := w.kinshipOf(candidate{commit: commit, dirty: dirty, trees: []string{tree}})
	return belongs && k != edited
}

// withCommit returns the states that belong to a commit, or else their sessions.
func withCommit(sessions []*store.Session, w wanted, withStates bool) (matches []candidate) {
	if w.id == "" {
		return nil
	}
	for _, s := range sessions {
		states := statesOf(s)
		for _, c := range states {
			c.whole = len(states) == 1 || !withStates
			if !withStates {
				c.state = ""
			}
			var belongs bool
			if c.kinship, belongs = w.kinshipOf(c); belongs && !slices.ContainsFunc(matches, c.is) {
				matches = append(matches, c)
			}
		}
	}
	if firsts := slices.DeleteFunc(slices.Clone(matches), candidate.settlesOthers); len(firsts) > 0 {
		return firsts
	}
	return matches
}

// ordinary leaves out investigations, whose trials are too short, and profiled runs, which are slowed. A commit refers to those
// only if it has no other session, and never as a side of a comparison.
func (f Finder) ordinary(w wanted, all []candidate) ([]candidate, error) {
	isOther := func(c candidate) bool { return c.isProfiled() || c.session.Grid != nil && c.session.Grid.Adaptive }
	if f.Profiles {
		isOther = func(c candidate) bool { return !c.isProfiled() }
	}
	switch kept := slices.DeleteFunc(slices.Clone(all), isOther); {
	case len(kept) > 0:
		return kept, nil
	case len(f.Beside) > 0 || f.seen != nil:
		return nil, fmt.Errorf("%w: %s has only investigations and profiled runs, which you can name by their ids: %s",
			store.ErrNoSession, w, list(all))
	}
	return all, nil
}

// measuredAncestor returns a clause that names the nearest ancestor of commit that one of the sessions has measured, or "".
func measuredAncestor(sessions []*store.Session, commit string) string {
	measured := map[string]bool{} // commits and trees
	for _, s := range sessions {
		for _, c := range statesOf(s) {
			measured[c.commit] = measured[c.commit] || !c.dirty
			for _, tree := range c.trees {
				measured[tree] = true
			}
		}
	}
	history, _ := here.Run("log", "--no-show-signature", "--date-order", "--skip=1", "--format=%H %T", commit, "--") // "" if it fails
	for line := range strings.Lines(history) {
		if id, tree, _ := strings.Cut(strings.TrimSpace(line), " "); measured[id] || measured[tree] {
			return fmt.Sprintf("; its nearest ancestor that was measured is %s", store.Revision{Commit: id}.Short())
		}
	}
	return ""
}
