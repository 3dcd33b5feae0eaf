package capacity

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"felix/internal/cli"
	"felix/internal/experiment"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/small/phrase"
)

// This file creates the session of `latencydemo capacity`. A session is a directory with
// the records of the search's trials, and a copy of this executable that runs all of them.

// prepareSession sets up s.x for the trials of arm, and points arm at the session's copy of the
// executable. It writes nothing.
func (s *capacitySearch) prepareSession(stop cli.Stops, args []string, arm *session.Arm) error {
	description := s.resumed
	if description == nil {
		description = newCapacitySession(s.dir, args)
		description.Label, description.Server = string(s.options.Label), s.options.Server
	}
	binary, err := filepath.Abs(filepath.Join(description.Dir, builds.BenchFile))
	if err != nil {
		return err
	}
	arm.Binary = binary
	arm.Build = description.Build
	arm.Build.BinarySHA256 = description.BinarySHA256 // lets the experiment detect a changed copy
	s.x = experiment.New(experiment.Plan{
		Config: session.Config{
			Stored: description, Arms: []*session.Arm{arm}, Stop: stop, Say: s.say,
			ResumeCommand: "latencydemo capacity --resume " + phrase.Shell(description.Dir),
		},
		Files:  experiment.Files{Resumed: s.resumed != nil, NoWait: s.options.NoWait, Create: s.createSession, Continue: s.removeResult},
		Budget: s.budget, UntimedStart: true, Watch: s.watch(),
	})
	return nil
}

// newCapacitySession describes a new session in dir, or in a new directory in results/ if dir is "".
func newCapacitySession(dir string, args []string) *store.Session {
	r := &store.Session{
		SessionID: store.NewSessionID(),
		Kind:      store.SessionKindCapacity,
		StartedAt: time.Now().UTC(),
		Command:   append([]string{"latencydemo", Word}, args...),
		Notes:     []string{},
		Dir:       dir,
	}
	if dir == "" {
		r.Dir = filepath.Join("results", store.SessionDirName(r.StartedAt, Word, r.SessionID))
	}
	return r
}

// createSession writes the files of a new session, including the copy of this executable.
func (s *capacitySearch) createSession() (underTest runrecord.Build, err error) {
	exe, err := os.Executable()
	if err != nil {
		return underTest, fmt.Errorf("find the binary that runs a trial: %w", err)
	}
	built, err := builds.Source{File: exe}.Provide(s.x.Stop.Soft, "", s.x.Stored.Dir, s.say, builds.BenchFile)
	if err != nil {
		return underTest, err
	}
	s.x.Arms[0].Build, s.x.Stored.Percentiles = built[builds.BenchFile], []runrecord.Metric{s.promise.Metric}
	return built[builds.BenchFile], s.storeTarget()
}

// removeResult removes the saved result, which further trials make stale.
func (s *capacitySearch) removeResult() error {
	if err := os.Remove(filepath.Join(s.x.Stored.Dir, store.CapacityFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
