package lookup

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// candidate is a session, or one state of it, to which a label or a commit may refer.
type candidate struct {
	session *store.Session
	whole   bool   // it stands for all of the session
	state   string // as in Found, with a digest abbreviated; may be "" if whole is set

	// These are unset for a label.
	commit  string
	dirty   bool     // the source had uncommitted changes
	trees   []string // git's ids of the source's files
	kinship kinship
}

func (c candidate) is(other candidate) bool {
	return c.session == other.session && c.state == other.state && c.commit == other.commit && c.dirty == other.dirty
}

func (c candidate) found() Found {
	if c.whole {
		return Found{Session: c.session}
	}
	return Found{Session: c.session, State: c.state}
}

func withLabel(sessions []*store.Session, label string) (matches []candidate) {
	for _, s := range sessions {
		if s.Label == label {
			matches = append(matches, candidate{session: s, whole: true})
		}
	}
	return matches
}

// settlesOthers reports whether c only repeats two other sessions in pairs. Their commits still refer to those.
// It does without package gate, which would otherwise become a part of the measuring code.
func (c candidate) settlesOthers() bool {
	var experiment struct {
		Settles *struct{} `json:"settles"`
	}
	text, err := os.ReadFile(filepath.Join(c.session.Dir, store.ExperimentFile))
	return err == nil && json.Unmarshal(text, &experiment) == nil && experiment.Settles != nil
}

// isProfiled reports whether c is a session of latencydemo with a profiled run. A comparison keeps such runs apart from its records.
func (c candidate) isProfiled() bool {
	if c.session.Kind != store.SessionKindSingle {
		return false
	}
	profiles, _ := fs.Glob(os.DirFS(c.session.RunDir("")), "*/*.pprof") // the pattern is valid
	return len(profiles) > 0
}

// statesOf returns the states that a session measured. The records name the build of the bench, unless a comparison has
// built the server from a commit. They are read only if session.json leaves room for several builds.
func statesOf(s *store.Session) (states []candidate) {
	if r := s.Server; r != nil && (s.Kind != store.SessionKindAB || r.Commit != optional.OrZero(s.Build.Commit)) {
		c := candidate{session: s, commit: r.Commit, dirty: r.Dirty, trees: r.Trees}
		if r.Trees == nil && r.Commit == optional.OrZero(s.Build.Commit) && r.Dirty == optional.OrZero(s.Build.Dirty) {
			c.trees = treesOf(&s.Build)
		}
		return []candidate{c}
	}
	add := func(b *runrecord.Build, arm *string) {
		c := candidate{session: s, commit: optional.OrZero(b.Commit), dirty: optional.OrZero(b.Dirty), trees: treesOf(b)}
		c.state = cmp.Or(optional.OrZero(arm), phrase.ShortHash(cmp.Or(optional.OrZero(b.TreeDigest), c.commit)))
		if c.commit != "" && !slices.ContainsFunc(states, c.is) {
			states = append(states, c)
		}
	}
	if s.Build.Commit != nil && s.Kind == store.SessionKindGrid {
		add(&s.Build, nil)
		return states
	}
	eachSummary(s, func(r *runrecord.Record) { add(&r.Build, r.Arm) })
	return states
}

func treesOf(b *runrecord.Build) []string {
	if b.TreeDigest == nil {
		return nil
	}
	return []string{*b.TreeDigest}
}

// eachSummary visits the records of s. What is wrong with them is reported when the chosen session is read.
func eachSummary(s *store.Session, visit func(*runrecord.Record)) {
	reader := store.NewSessionReader(func(string, ...any) {})
	_, _ = reader.Summaries(s, s.RecordsPath(), func(_ int, r *runrecord.Record) error {
		visit(r)
		return nil
	})
}

// repeats reports whether c and other are sessions of the same grid on the same machine, and nothing tells them apart
// but time. Two edits of a commit may differ.
func (c candidate) repeats(other candidate) bool {
	a, b := c.session, other.session
	grids := a.Kind == store.SessionKindGrid && b.Kind == a.Kind && c.whole && other.whole
	return grids && a.Grid.Digest == b.Grid.Digest && a.Host.ID().Same(b.Host.ID()) &&
		a.Label == b.Label && c.kinship != edited
}

// String returns the name by which the user can choose c, followed by its directory and commit in parentheses.
func (c candidate) String() string {
	name, about := store.ShortID(c.session.SessionID), filepath.Base(c.session.Dir)
	if c.state != "" {
		name += "@" + c.state
	}
	if c.commit != "" {
		about += ", commit " + store.Revision{Commit: c.commit, Dirty: c.dirty}.Short()
	}
	return fmt.Sprintf("%s (%s)", name, about)
}

func list(candidates []candidate) string {
	const maxListed = 5
	texts := phrase.Each(candidates, candidate.String)
	return strings.Join(phrase.FirstFew(texts, maxListed), "; ")
}
