// Package settle plans "matrix ab SESSION SESSION", which measures in pairs what two sessions of matrix run have left unclear.
// It finds their builds, servers and unclear cases, and says which case gets the next pair. Package ab runs the trials.
package settle

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/record/store"
	"felix/internal/session/builds"
	"felix/internal/session/lookup"
	"felix/internal/small/git"
)

// Find returns the sessions that the names refer to, or nil for both if they name builds. A program, or a commit in one of the
// repositories, is a build even if a session goes by the same name.
func Find(finder lookup.Finder, baseName, headName string, repos ...string) (base, head *store.Session, err error) {
	find := func(name string) (*store.Session, error) {
		isCommitOf := func(dir string) bool {
			_, err := git.Runner{Dir: dir, Timeout: git.QueryTimeout}.Commit(name)
			return err == nil
		}
		if info, err := os.Stat(name); name == "" || err == nil && !info.IsDir() || slices.ContainsFunc(repos, isCommitOf) {
			return nil, nil
		}
		dir, err := finder.Dir(name)
		if _, missing := os.Stat(dir); err != nil || missing != nil {
			return nil, err
		}
		return store.ReadSession(dir)
	}
	const hint = "name two sessions of matrix run, which matrix sessions list shows, or two builds"
	base, baseErr := find(baseName)
	head, headErr := find(headName)
	switch err := cmp.Or(baseErr, headErr); {
	case err != nil:
		return nil, nil, cli.Usagef(hint, "%w", err)
	case base == nil && head == nil:
		return nil, nil, nil
	case base == nil || head == nil:
		return nil, nil, cli.Usagef(hint, "%s is a session, but the other side is not", cmp.Or(base, head).Dir)
	case base.SessionID == head.SessionID:
		return nil, nil, cli.Usagef(hint, "%s and %s are the same session", baseName, headName)
	}
	for _, s := range []*store.Session{base, head} {
		if s.Kind != store.SessionKindGrid {
			return nil, nil, cli.Usagef(hint, "session %s is of kind %s: want grid", s.Dir, s.Kind)
		}
	}
	return base, head, nil
}

// Question is what analysis compare makes of two sessions, with the pairs that they have had so far.
type Question struct {
	Conclusion string        `json:"conclusion"`
	Unclear    *gate.Unclear `json:"unclear"`
}

// Ask compares the sessions. Earlier pairs may lie beside them or in the directory results.
func Ask(ctx context.Context, results string, base, head *store.Session) (*Question, error) {
	var out bytes.Buffer
	var report struct{ Comparisons []Question }
	err := builds.RunAnalysisWith(ctx, &out, []string{"compare", "--format=json", "--unequal", "--results=" + results}, base.Dir, head.Dir)
	if json.Unmarshal(out.Bytes(), &report) != nil || len(report.Comparisons) != 1 { // faults of head give both a report and an error
		if said, ok := errors.AsType[builds.AnalysisError](err); ok { // the lines before say what it has read
			return nil, cli.Usagef("name sessions that analysis compare accepts, or compare settings with --head-set", "%s", said[len(said)-1])
		}
		return nil, cmp.Or(err, fmt.Errorf("analysis compare has printed no comparison of %s and %s", base.Dir, head.Dir))
	}
	q := &report.Comparisons[0]
	if q.Unclear == nil {
		return nil, cli.Usagef("name the two builds instead, or compare two systems with matrix rank",
			"%s and %s cannot be settled: want sessions of one system, each with its %s", base.Dir, head.Dir, store.GridFile)
	}
	return q, nil
}
