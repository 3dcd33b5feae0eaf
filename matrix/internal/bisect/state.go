package bisect

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/session/builds"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
)

// bisectState is the progress of matrix bisect, which searches for the commit that caused a performance
// regression. The state is saved after every step, so that an interrupted search can be resumed.
type bisectState struct {
	Schema     string              `json:"schema"`
	StartedAt  time.Time           `json:"started_at"`
	Args       []string            `json:"args"`           // arguments of the original command
	Repo       string              `json:"repo,omitempty"` // absolute path of the repository, unless it is that of Felix
	Good       string              `json:"good"`           // id of the good commit given by the user
	Bad        string              `json:"bad"`            // id of the bad commit given by the user
	Regression *verdict.Regression `json:"regression"`     // what is worse in the bad commit; nil until measured
	Steps      []bisectStep        `json:"steps"`          // commits measured so far, in order of measurement
}

// bisectStep is the result of benchmarking one commit against the good commit.
type bisectStep struct {
	Commit string       `json:"commit"`
	Side   verdict.Side `json:"side"`           // good, bad, or unknown if the commit could not be judged
	Seen   string       `json:"seen,omitempty"` // human-readable summary of the measurements
	Why    string       `json:"why,omitempty"`  // why the commit could not be judged
}

// line formats the step as one line of the output of matrix bisect.
func (s *bisectStep) line(repo builds.Repo) string {
	if s.Side == verdict.SideUnknown {
		firstLine, _, _ := strings.Cut(s.Why, "\n")
		return fmt.Sprintf("left out   %s (%s)", repo.CommitTitle(s.Commit), firstLine)
	}
	return fmt.Sprintf("%-10s %s (%s)", s.Side, repo.CommitTitle(s.Commit), s.Seen)
}

// bisectFile is the name of the state file in the bisection's directory.
const bisectFile = "bisect.json"

// bisectSchema is the format version of bisectFile.
const bisectSchema = "felix.bisect/1"

// loadState reads the state from bisectFile. It rejects a file of another format version.
func (b *bisection) loadState() error {
	text, err := os.ReadFile(filepath.Join(b.dir, bisectFile))
	if err != nil {
		return err
	}
	if err = cmp.Or(runrecord.CheckSchema(text, bisectSchema), json.Unmarshal(text, &b.bisectState)); err == nil {
		err = b.check()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", bisectFile, err)
	}
	if b.Regression != nil {
		b.Regression.Case = secret.Key(b.Regression.Case)
	}
	return nil
}

var commitID = regexp.MustCompile(`^([0-9a-f]{40}|[0-9a-f]{64})$`)

// check returns an error for a value that matrix does not write.
func (b *bisectState) check() error {
	commits := []string{b.Good, b.Bad}
	for _, s := range b.Steps {
		commits = append(commits, s.Commit)
	}
	for _, commit := range commits {
		if !commitID.MatchString(commit) {
			return fmt.Errorf("commit %q: want a full id", commit)
		}
	}
	switch {
	case b.Good == b.Bad:
		return errors.New("good and bad are the same commit")
	case b.Regression != nil:
		return b.Regression.Check()
	case len(b.Steps) > 0:
		return errors.New("it has steps, but no regression")
	}
	return nil
}

// saveState writes the state to bisectFile.
func (b *bisection) saveState() error {
	b.Schema = bisectSchema
	return cmd.WriteJSON(b.dir, bisectFile, b.bisectState)
}

// repo returns the repository whose commits are searched.
func (b *bisectState) repo() builds.Repo { return builds.Repo{Dir: b.Repo} }

// knownGood returns the user's good commit, followed by the commits that the steps found to be good.
func (b *bisectState) knownGood() []string {
	good := []string{b.Good}
	for _, s := range b.Steps {
		if s.Side == verdict.SideGood {
			good = append(good, s.Commit)
		}
	}
	return good
}

// lastBad returns the most recently found bad commit, or the user's bad commit if no step has found
// one. The search continues among its ancestors.
func (b *bisectState) lastBad() string {
	bad := b.Bad
	for _, s := range b.Steps {
		if s.Side == verdict.SideBad {
			bad = s.Commit
		}
	}
	return bad
}

// skipped reports whether the commit was measured, but could not be judged.
func (b *bisectState) skipped(commit string) bool {
	return slices.ContainsFunc(b.Steps, func(s bisectStep) bool {
		return s.Commit == commit && s.Side == verdict.SideUnknown
	})
}
