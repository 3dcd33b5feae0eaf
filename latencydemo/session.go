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

// A session is a directory with the records of trials that belong together. --session adds the trials of this command to one.

// checkSession checks before a trial that its record can be added to the session in dir. The directory must exist, but may
// be empty.
func checkSession(dir string) error {
	const hint = "give a new directory, or that of a session"
	s, err := runrecord.ReadSession(dir)
	if err == nil {
		if s.Kind != runrecord.SessionKindSingle { // the trials of other kinds are planned
			return cli.Usagef(hint+" of single runs",
				"--session %s: it belongs to a %s session, which more trials would spoil", dir, s.Kind)
		}
		return nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return cli.Usagef(hint, "--session: %w", err)
	}
	// No session yet. Records without one are of unknown origin.
	if st, err := os.Stat(filepath.Join(dir, runrecord.RecordsFile)); err == nil && st.Size() > 0 {
		return cli.Usagef(hint, "--session %s: the directory has %s but no %s", dir, runrecord.RecordsFile,
			runrecord.SessionFile)
	}
	return nil
}

// lastTrial returns the highest number of a trial in the session in dir, or 0. The next --repeat counts on from there, because
// two trials with the same number are taken for two attempts at one.
func lastTrial(dir string) (last int, err error) {
	s, err := runrecord.ReadSession(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	err = session.ReadRecords(s, func(_ int, r *runrecord.Record) error {
		last = max(last, optional.OrZero(r.Trial))
		return nil
	}, func(string) {}) // whoever analyses the session reports damaged lines
	return last, err
}

// joinSession writes into the record to which session it belongs: the one in dir. If there is none, it creates one with the
// build and the host of the record. The caller adds the record to the session.
func joinSession(dir string, rec *runrecord.Record, args []string) error {
	s, err := runrecord.ReadSession(dir)
	if errors.Is(err, fs.ErrNotExist) {
		s = &runrecord.Session{
			SessionID: runrecord.NewSessionID(), Kind: runrecord.SessionKindSingle, StartedAt: rec.StartedAt,
			Command: append([]string{"latencydemo"}, args...), Notes: []string{},
			Host: rec.Host, Build: rec.Build, BinarySHA256: rec.Build.BinarySHA256,
		}
		s.Host.Noise = nil // the load of other programs was measured during this trial only
		if err = runrecord.WriteSession(dir, s); errors.Is(err, runrecord.ErrOtherSession) {
			s, err = runrecord.ReadSession(dir) // another command has just created it
		}
	}
	if err != nil {
		return err
	}
	rec.SessionID = &s.SessionID
	return nil
}
