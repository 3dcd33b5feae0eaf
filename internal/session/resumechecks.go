package session

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/runrecord"
)

// Resume loads the records of a stopped session, so that Run can continue with the remaining trials
// (benchmark runs). It fails if the machine, the binaries or the relevant environment variables
// have changed, because old and new results would not be comparable. Records whose run ids are in
// superseded are ignored, so their trials run again.
func (s *Session) Resume(superseded []string) error {
	if err := s.checkSameMachine(); err != nil {
		return err
	}
	for _, a := range s.Arms {
		if err := a.checkBinaries(); err != nil {
			return err
		}
	}
	if err := errors.Join(s.ReadDone(superseded), s.readSentinels()); err != nil {
		return err
	}
	return s.checkSameEnvironment()
}

// checkSameMachine returns an error if the session began on another machine.
func (s *Session) checkSameMachine() error {
	fingerprint := host.Facts().Fingerprint
	runsElsewhere := len(s.Launch) > 0 // Launch starts the trials on other machines
	if runsElsewhere || fingerprint == s.Host.Fingerprint {
		return nil
	}
	return cli.Usagef("start a new session here",
		"session %s was started on another machine (%s, not %s)", s.Dir, s.Host.Fingerprint, fingerprint)
}

// checkBinaries returns an error if the arm's binaries have changed since the session began.
func (a *Arm) checkBinaries() error {
	benchBuild := a.BenchBuild
	if benchBuild == nil { // without a separate broker or server, a.Build describes a.Binary
		benchBuild = &a.Build
	}
	err := checkSHA256(a.Binary, benchBuild.BinarySHA256)
	if a.Broker != nil {
		err = errors.Join(err, checkSHA256(a.Broker.Binary, a.Build.BinarySHA256))
	}
	return err
}

func checkSHA256(file string, want *string) error {
	if want == nil {
		return cli.Usagef("start a new session", "session.json does not name the binary of the session")
	}
	sum, err := build.FileSHA256(file)
	if err != nil {
		return cli.Usagef("start a new session", "the session's binary: %w", err)
	}
	if sum != *want {
		return cli.Usagef("start a new session",
			"%s has changed since the session began: its SHA-256 is %s, not %s", file, sum, *want)
	}
	return nil
}

// checkSameEnvironment returns an error if a finished trial recorded other environment variables
// than its arm would have now.
func (s *Session) checkSameEnvironment() error {
	for _, d := range s.Done {
		if d.Record.Error != nil { // possibly a placeholder for a trial that crashed without a record
			continue
		}
		now := runrecord.MeasuredEnv(d.Arm.Environ())
		if diff := environmentDiff(d.Record.Env, now); diff != "" {
			return cli.Usagef("restore the variable, or start a new session",
				"an environment variable has changed since the session began: %s", diff)
		}
	}
	return nil
}

// environmentDiff describes the first variable, in alphabetical order, that differs. It returns ""
// if all are equal.
func environmentDiff(before, now map[string]string) string {
	all := map[string]string{}
	maps.Copy(all, before)
	maps.Copy(all, now)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		oldValue, wasSet := before[name]
		value, isSet := now[name]
		switch {
		case !isSet:
			return fmt.Sprintf("%s was %q and is not set", name, oldValue)
		case !wasSet:
			return fmt.Sprintf("%s is %q and was not set", name, value)
		case value != oldValue:
			return fmt.Sprintf("%s is %q and was %q", name, value, oldValue)
		}
	}
	return ""
}
