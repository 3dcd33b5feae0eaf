package session

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/runrecord"
)

// Resume reads the records of a session that was stopped, so that it can continue. It refuses to continue on another machine,
// with changed binaries, or with other settings in the environment, because the results could not be compared. superseded has
// the run ids of trials that will be run again.
func (s *Session) Resume(superseded []string) error {
	measuredHere := len(s.Launch) == 0 // Launch starts the trials on other machines
	if fp := host.Facts().Fingerprint; measuredHere && fp != s.Host.Fingerprint {
		return cli.Usagef("start a new session here",
			"session %s was started on another machine (%s, not %s)", s.Dir, s.Host.Fingerprint, fp)
	}
	for _, a := range s.Arms {
		if err := a.checkBinaries(); err != nil {
			return err
		}
	}
	if err := errors.Join(s.ReadDone(superseded), s.readSentinels()); err != nil {
		return err
	}
	for _, d := range s.Done {
		if d.Record.Error != nil { // the trial may have left no record, and then this one is a substitute
			continue
		}
		if diff := environmentDiff(d.Record.Env, runrecord.MeasuredEnv(d.Arm.Environ())); diff != "" {
			return cli.Usagef("restore the variable, or start a new session",
				"an environment variable has changed since the session began: %s", diff)
		}
	}
	return nil
}

// ReadDone fills Done from the session's records, without those whose run ids are in superseded. A missing file means no
// records.
//
// A record that belongs to no planned trial is skipped with a message. In a comparison it is an error, because the verdict
// would count the record.
func (s *Session) ReadDone(superseded []string) error {
	s.Done, s.order = nil, 0
	each := func(line int, r *runrecord.Record) error {
		s.order++
		if r.Order != nil {
			s.order = max(s.order, *r.Order) // new records count on from here
		}
		if slices.Contains(superseded, r.RunID) {
			return nil
		}
		t, err := s.trialOf(r)
		if err == nil {
			s.Done = append(s.Done, Done{Trial: t, Record: r})
			return nil
		}
		err = fmt.Errorf("%s:%d: record %s belongs to no planned trial: %w", s.recordsFile(), line, r.RunID, err)
		if len(s.Arms) > 1 {
			return cli.Usagef("remove the record from the file, or start a new session", "%w", err)
		}
		s.Say(err.Error())
		return nil
	}
	return readRecords(s.Session, s.recordsFile(), each, s.Say)
}

// trialOf returns the planned trial that a record belongs to. The error says why there is none.
func (s *Session) trialOf(r *runrecord.Record) (Trial, error) {
	name, pair := "", 0
	if r.Arm != nil && r.Pair != nil {
		name, pair = *r.Arm, *r.Pair
	}
	i := slices.IndexFunc(s.Arms, func(a *Arm) bool { return a.Name == name })
	if i < 0 || r.Trial == nil {
		return Trial{}, errors.New("it has no trial number")
	}
	a := s.Arms[i]
	if a.AtRate != nil {
		a.findOrAddCell(r.Case.Rate) // a resumed search for a rate begins without cells
	}
	cell, ok := a.findCell(r.Case.Key)
	if !ok {
		return Trial{}, fmt.Errorf("the grid has no such case: %s", r.Case.Key)
	}
	return Trial{Arm: a, Slot: Slot{cell, *r.Trial}, Pair: pair}, nil
}

// readSentinels fills Sentinels from the session's directory. A missing file means no readings.
func (s *Session) readSentinels() (err error) {
	reader := runrecord.NewSessionReader(func(format string, args ...any) { s.Say(fmt.Sprintf(format, args...)) })
	s.Sentinels, err = reader.All(s.Session, runrecord.SentinelsFile)
	return err
}

// checkBinaries returns an error if the arm's binaries have changed since the session began.
func (a *Arm) checkBinaries() error {
	err := checkSHA256(a.Binary, cmp.Or(a.BenchBuild, &a.Build).BinarySHA256)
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

// environmentDiff describes the first variable, in alphabetical order, that differs. It returns "" if all are equal.
func environmentDiff(old, now map[string]string) string {
	all := map[string]string{}
	maps.Copy(all, old)
	maps.Copy(all, now)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		oldValue, wasSet := old[name]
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

// ReadRecords passes every record of a session to each. The records are summaries. It calls say with a message for
// everything that it skips. A missing file means no records.
func ReadRecords(s *runrecord.Session, each func(line int, r *runrecord.Record) error, say func(string)) error {
	return readRecords(s, s.RecordsPath(), each, say)
}

func readRecords(s *runrecord.Session, path string, each func(line int, r *runrecord.Record) error, say func(string)) error {
	reader := runrecord.NewSessionReader(func(format string, args ...any) { say(fmt.Sprintf(format, args...)) })
	_, err := reader.Summaries(s, path, each)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
