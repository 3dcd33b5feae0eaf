package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"felix/internal/session"
	"felix/internal/verdict"
)

// bisectState is what matrix bisect has found so far, while it looks for the commit that made something worse. It is stored, so
// that a stopped bisection can continue.
type bisectState struct {
	Schema     string              `json:"schema"`
	StartedAt  time.Time           `json:"started_at"`
	Args       []string            `json:"args"`       // of the command that began the bisection
	Good       string              `json:"good"`       // id of the good commit that the user named
	Bad        string              `json:"bad"`        // id of the bad one
	Regression *verdict.Regression `json:"regression"` // what is worse in the bad commit; null until that was measured
	Steps      []bisectStep        `json:"steps"`      // the commits between them that were measured, the latest last
}

// bisectStep tells what the trials of one commit have shown.
type bisectStep struct {
	Commit string       `json:"commit"`
	Side   verdict.Side `json:"side"`           // good, bad, or unknown if the commit could not be judged
	Seen   string       `json:"seen,omitempty"` // what the trials have shown, for people
	Why    string       `json:"why,omitempty"`  // why the commit could not be judged
}

// String returns the line about the step in the answer of matrix bisect.
func (s *bisectStep) String() string {
	if s.Side == verdict.SideUnknown {
		why, _, _ := strings.Cut(s.Why, "\n")
		return fmt.Sprintf("left out   %s (%s)", session.CommitTitle(s.Commit), why)
	}
	return fmt.Sprintf("%-10s %s (%s)", s.Side, session.CommitTitle(s.Commit), s.Seen)
}

// bisectFile stores the state, in the directory of the bisection.
const bisectFile = "bisect.json"

// bisectSchema is the format version of that file.
const bisectSchema = "felix.bisect/1"

func (b *bisection) loadState() error {
	text, err := os.ReadFile(filepath.Join(b.dir, bisectFile))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &b.bisectState); err != nil {
		return fmt.Errorf("%s: %w", bisectFile, err)
	}
	if b.Schema != bisectSchema {
		return fmt.Errorf("%s: schema %q: this build reads %q", bisectFile, b.Schema, bisectSchema)
	}
	return nil
}

func (b *bisection) saveState() error {
	b.Schema = bisectSchema
	return writeJSON(b.dir, bisectFile, b.bisectState)
}

// knownGood returns the good commit that the user named, and then those that were found to be good.
func (b *bisection) knownGood() []string {
	good := []string{b.Good}
	for _, s := range b.Steps {
		if s.Side == verdict.SideGood {
			good = append(good, s.Commit)
		}
	}
	return good
}

// lastBad returns the bad commit that was found last, or else the one that the user named. The search goes on among the commits
// before it.
func (b *bisection) lastBad() string {
	bad := b.Bad
	for _, s := range b.Steps {
		if s.Side == verdict.SideBad {
			bad = s.Commit
		}
	}
	return bad
}

// skipped reports whether the commit was measured, but could not be judged.
func (b *bisection) skipped(commit string) bool {
	return slices.ContainsFunc(b.Steps, func(s bisectStep) bool { return s.Commit == commit && s.Side == verdict.SideUnknown })
}
