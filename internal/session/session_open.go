package session

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/machine/host"
	"felix/internal/machine/lock"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session/builds"
)

const lockFile = "matrix.lock" // in the session's directory

// Open prepares a session for exclusive use. It locks the session's directory and then the machine, because
// concurrent measurements would disturb each other. If the machine is busy with another measurement, Open
// blocks if wait is set and fails otherwise. With the locks held it calls begin, which creates or reopens the
// session.
//
// The release function unlocks both. After an error no lock is held, and the files of a new session
// have been removed.
func (s *Session) Open(wait bool, begin func() error) (release func(), err error) {
	releaseDir, err := HoldDir(s.Stop.Soft, s.Stored.Dir)
	if err != nil {
		return nil, err
	}
	releaseMachine, err := s.lockMachine(wait)
	if err != nil {
		defer releaseDir()
		return nil, s.abandonOpen(err)
	}
	releaseBoth := func() {
		releaseMachine()
		releaseDir()
	}
	if err := begin(); err != nil {
		defer releaseBoth()
		return nil, s.abandonOpen(err)
	}
	return releaseBoth, nil
}

// lockMachine takes the lock that allows only one measurement at a time on this machine.
func (s *Session) lockMachine(wait bool) (release func(), err error) {
	if len(s.Stored.Launch) > 0 { // with a Launch command, each run locks the machines that it uses
		return func() {}, nil
	}
	release, err = lock.Lock(s.Stop.Soft, wait, s.Say)
	if _, badFile := errors.AsType[*fs.PathError](err); badFile {
		err = cli.Usagef(lock.Hint, "%w", err)
	}
	return release, err
}

// abandonOpen cleans up after Open has failed with err, and returns the error to show to the user.
// The directory must still be locked, so that another process's files cannot be deleted.
func (s *Session) abandonOpen(err error) error {
	switch {
	case s.Stop.Soft.Err() != nil:
		err = errors.New("interrupted before anything was measured")
	case errors.Is(err, lock.ErrLocked):
		err = cli.Usagef("wait for it to end by leaving --no-wait out", "%w", err)
	}
	s.removeIfNotBegun()
	return s.WithDiskHint(err)
}

// removeIfNotBegun removes the files of a new session if its session.json was never written. It
// removes only the names that a session creates, because the directory may hold unrelated files.
// Errors are ignored: a file may not exist, and a directory that is not empty must stay.
func (s *Session) removeIfNotBegun() {
	_, err := os.Stat(filepath.Join(s.Stored.Dir, store.SessionFile))
	if !errors.Is(err, fs.ErrNotExist) {
		return
	}
	names := []string{builds.BenchFile, builds.BrokerFile}
	for _, a := range s.Arms {
		if a.Name == "" {
			continue
		}
		_ = os.RemoveAll(filepath.Join(s.Stored.Dir, a.Name, builds.ServerDir)) // a git clone, so removed recursively
		names = append(names, filepath.Join(a.Name, builds.BenchFile), filepath.Join(a.Name, builds.BrokerFile))
		names = append(names, a.Name) // after its files, because os.Remove needs a directory empty
	}
	names = append(names, store.GridFile, store.TargetFile, store.ExperimentFile, lockFile, store.RunsDir)
	for _, name := range names {
		_ = os.Remove(filepath.Join(s.Stored.Dir, name))
	}
	_ = os.Remove(s.Stored.Dir)
}

// Advice for a --session that cannot take a new session.
const (
	resumeOrStartNewHint = "continue it with --resume, or leave --session out to start a new session"
	otherDirHint         = "give another directory, or leave --session out"
)

// CheckVacant returns an error if dir already holds a session or records. Call it early, so that
// the user does not wait for a lock or a build in vain.
func CheckVacant(dir string) error {
	s, err := store.ReadSession(dir)
	if err == nil {
		return cli.Usagef(resumeOrStartNewHint,
			"--session %s: the directory already holds session %s", dir, s.SessionID)
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return cli.Usagef(otherDirHint, "--session: %w", err)
	}
	if st, err := os.Stat(filepath.Join(dir, store.RecordsFile)); err == nil && st.Size() > 0 {
		return cli.Usagef(otherDirHint,
			"--session %s: the directory already holds records, but no session.json", dir)
	}
	return nil
}

// Begin creates a new session, whose programs are in place, by writing session.json. underTest identifies the measured program.
func (s *Session) Begin(underTest runrecord.Build) error {
	builds.Share(s.Stored.Dir)
	facts := host.Facts()
	text, err := json.Marshal(facts)
	if err != nil {
		return fmt.Errorf("describe the host: %w", err)
	}
	s.Stored.Host = runrecord.Host{Fingerprint: facts.Fingerprint, Facts: text}
	s.Stored.Build = underTest
	s.Stored.BinarySHA256 = underTest.BinarySHA256
	if s.Stored.Server == nil {
		s.Stored.Server = revisionOfArm(s.Arms[len(s.Arms)-1])
	}
	err = store.WriteSession(s.Stored.Dir, s.Stored)
	if errors.Is(err, store.ErrOtherSession) { // latencydemo --session may have created a session in the meantime
		return cli.Usagef(resumeOrStartNewHint, "--session: %w", err)
	}
	return err
}

// HoldDir locks a session's directory for this process, because two processes would mix their
// records. It creates the directory if needed.
func HoldDir(ctx context.Context, dir string) (release func(), err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, cli.Usagef("give a writable directory", "session directory: %w", err)
	}
	// Retry briefly: if the previous owner was killed while starting a child process, the child may
	// still hold the lock.
	const (
		retryTimeout  = 2 * time.Second
		retryInterval = 20 * time.Millisecond
	)
	deadline := time.Now().Add(retryTimeout)
	for {
		release, locked, err := tryLockFile(filepath.Join(dir, lockFile))
		switch {
		case err != nil:
			return nil, fmt.Errorf("lock the session directory: %w", err)
		case locked:
			return release, nil
		case ctx.Err() != nil || time.Now().After(deadline):
			return nil, cli.Usagef("wait until the other matrix ends, or give another --session",
				"session directory %s: another matrix is using it", dir)
		}
		pause(ctx, retryInterval)
	}
}

// tryLockFile takes an exclusive lock on path without blocking. The lock lasts until release is
// called or this process exits. If another process has the lock, locked is false and err is nil.
func tryLockFile(path string) (release func(), locked bool, err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, false, err
	}
	release = func() { _ = f.Close() } // closing the file releases the lock
	if locked, err = lock.TryFlock(f); !locked {
		release()
	}
	return release, locked, err
}

// minFreeBytes is the disk space required before each trial. A trial writes far less, so a disk that fills up
// stops the session cleanly between two trials instead of during a trial.
const minFreeBytes = 4 << 20

// noSpaceText is the message of ENOSPC. The failure of a child process is known only as text.
const noSpaceText = "no space left on device"

// checkSpace returns an error if less than minFreeBytes are free. If the free space is unknown, the
// check passes.
func (s *Session) checkSpace() error {
	free, known := host.FreeSpace(s.Stored.Dir)
	if !known || free >= minFreeBytes {
		return nil
	}
	const megabyte = 1_000_000
	err := fmt.Errorf("%.1f MB are free, but a trial may need %d MB", float64(free)/megabyte, minFreeBytes/megabyte)
	return s.hintDiskFull(err)
}

// fullDiskError is called for a trial that left no record. It returns an error if a full disk is
// the likely cause. Such a trial says nothing about the broker, so it must not count as failed.
func (s *Session) fullDiskError(e *Ending) error {
	if err := s.checkSpace(); err != nil {
		return err
	}
	if bytes.Contains(e.Output, []byte(noSpaceText)) {
		return s.hintDiskFull(fmt.Errorf("the running trial could not write: %s", excerpt(e.Output)))
	}
	return nil
}

// DiskFull reports whether err was caused by a full disk. It also checks the error text, which may
// quote a compiler's output.
func DiskFull(err error) bool {
	return isNoSpace(err) || strings.Contains(err.Error(), noSpaceText)
}

// WithDiskHint adds recovery advice to a disk-full error. It returns other errors, and nil, unchanged.
func (s *Session) WithDiskHint(err error) error {
	if err != nil && DiskFull(err) {
		return s.hintDiskFull(err)
	}
	return err
}

// hintDiskFull wraps err with advice on how to resume the session.
func (s *Session) hintDiskFull(err error) error {
	return &cli.HintedError{
		Err:  fmt.Errorf("%s: the disk is full: %w", s.Stored.Dir, err),
		Hint: "all records are safe; free some space, then " + s.ResumeHint(),
	}
}
