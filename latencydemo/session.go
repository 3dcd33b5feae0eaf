package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/cli"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/session"
)

// This file implements --session DIR, which collects results from several invocations of latencydemo for later analysis.
// A session is a directory with a description file and one JSON record per trial (benchmark run).

// checkSession verifies, before anything is measured, that records can be added to dir. The directory must exist, but need not
// hold a session yet.
func checkSession(dir string) error {
	const hint = "give a new directory, or that of a session"
	s, err := runrecord.ReadSession(dir)
	if err == nil {
		if s.Kind != runrecord.SessionKindSingle { // other kinds of session follow a fixed plan of trials
			return cli.Usagef(hint+" of single runs",
				"--session %s: it belongs to a %s session, which more trials would spoil", dir, s.Kind)
		}
		return nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return cli.Usagef(hint, "--session: %w", err)
	}
	// There is no session yet. Reject any existing records, because their origin is unknown.
	if st, err := os.Stat(filepath.Join(dir, runrecord.RecordsFile)); err == nil && st.Size() > 0 {
		return cli.Usagef(hint, "--session %s: the directory has %s but no %s", dir, runrecord.RecordsFile,
			runrecord.SessionFile)
	}
	return nil
}

// lastTrial returns the highest trial number in the session in dir, or 0 if there is none. --repeat continues the numbering,
// because two records with the same number would be taken for a trial and its retry.
func lastTrial(dir string) (last int, err error) {
	s, err := runrecord.ReadSession(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	ignoreDamagedLine := func(string) {} // damaged lines are reported when the session is analysed
	err = session.ReadRecords(s, func(_ int, r *runrecord.Record) error {
		last = max(last, optional.OrZero(r.Trial))
		return nil
	}, ignoreDamagedLine)
	return last, err
}

// joinSession sets rec.SessionID to the ID of the session in dir. If dir has no session yet, joinSession creates one with the
// build and host of rec. The caller is responsible for appending rec to the session.
func joinSession(dir string, rec *runrecord.Record, args []string) error {
	s, err := runrecord.ReadSession(dir)
	if errors.Is(err, fs.ErrNotExist) {
		s = &runrecord.Session{
			SessionID: runrecord.NewSessionID(), Kind: runrecord.SessionKindSingle, StartedAt: rec.StartedAt,
			Command: append([]string{"latencydemo"}, args...), Notes: []string{},
			Host: rec.Host, Build: rec.Build, BinarySHA256: rec.Build.BinarySHA256,
		}
		s.Host.Noise = nil // the background load applies to this trial, not to the whole session
		if err = runrecord.WriteSession(dir, s); errors.Is(err, runrecord.ErrOtherSession) {
			s, err = runrecord.ReadSession(dir) // another process created the session first
		}
	}
	if err != nil {
		return err
	}
	rec.SessionID = &s.SessionID
	return nil
}
