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
	"felix/internal/machine/host"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/session/builds"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// CheckSamePrograms returns an error if the machine or the binaries have changed since the session began, because old and new results
// would not be comparable.
func (s *Session) CheckSamePrograms() error {
	if err := s.checkSameMachine(); err != nil {
		return err
	}
	for _, a := range s.Arms {
		if err := a.checkBinaries(); err != nil {
			return err
		}
		if err := builds.CheckProtocol(s.Stop.Soft, a.Binary); err != nil {
			return cli.Usagef("start a new session, or resume this one with the release that began it", "session %s: %w", s.Stored.Dir, err)
		}
	}
	return nil
}

// checkSameMachine returns an error if the session began on another machine.
func (s *Session) checkSameMachine() error {
	facts := host.Facts()
	began, here := s.Stored.Host.ID(), runrecord.HostID{Fingerprint: facts.Fingerprint, CPUModel: optional.OrZero(facts.CPUModel)}
	runsElsewhere := len(s.Stored.Launch) > 0 // Launch starts the trials on other machines
	if runsElsewhere || here.Same(began) {
		return nil
	}
	return cli.Usagef("start a new session here",
		"session %s was started on another machine (%s, not %s)", s.Stored.Dir, began, here)
}

// CheckSameCommit returns an error if the user's server would start from another commit than when the session began.
// Changes that are not committed only mark the session as dirty.
func (s *Session) CheckSameCommit() error {
	a := s.Arms[len(s.Arms)-1]
	if s.Stored.Server == nil || a.Target.Serve == "" || a.BenchBuild != nil { // any other server is the session's own copy
		return nil
	}
	now := RevisionOf(a.Target)
	if now == nil || now.Commit != s.Stored.Server.Commit {
		return cli.Usagef("check that commit out and build it, or start a new session",
			"session %s measures commit %s of the server, which is not checked out", s.Stored.Dir, phrase.ShortHash(s.Stored.Server.Commit))
	}
	hasTrackedFilesOfNow := len(now.Trees) > 0 && slices.Contains(s.Stored.Server.Trees, now.Trees[0])
	if !hasTrackedFilesOfNow {
		s.Stored.Server.Trees = nil // no commit has the files of all trials
	}
	if now.Dirty && !s.Stored.Server.Dirty {
		s.Say("warning: the server's tree has uncommitted changes, so the session is marked as dirty")
		s.Stored.Server.Dirty = true
	}
	return nil
}

// checkBinaries returns an error if the arm's binaries have changed since the session began.
func (a *Arm) checkBinaries() error {
	benchBuild := cmp.Or(a.BenchBuild, &a.Build) // without a separate broker or server, a.Build describes a.Binary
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

// CheckSameEnvironment returns an error if a finished trial recorded other environment variables
// than its arm would have now.
func (s *Session) CheckSameEnvironment() error {
	for _, d := range s.Done {
		if d.Record.Error != nil { // possibly a placeholder for a trial that crashed without a record
			continue
		}
		now := d.Arm.recordedEnv(d.GridCase())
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

// ReadDone fills s.Done from the records file, which has one record per finished trial. It skips the run ids in
// superseded. A missing file is treated as empty.
//
// A record that belongs to no planned trial is skipped with a message. In a comparison such a
// record is an error, because the verdict would include it.
func (s *Session) ReadDone(superseded []string) error {
	s.Done = nil
	s.lastOrder = 0
	onRecord := func(line int, r *runrecord.Record) error {
		s.lastOrder++
		if r.Order != nil {
			s.lastOrder = max(s.lastOrder, *r.Order) // new records continue the numbering
		}
		if slices.Contains(superseded, r.RunID) {
			return nil
		}
		return s.addDone(line, r)
	}
	reader := store.NewSessionReader(printfTo(s.Say))
	read := reader.Summaries
	if slices.ContainsFunc(s.Arms, (*Arm).searches) {
		read = reader.Records
	}
	_, err := read(s.Stored, s.recordsFile(), onRecord)
	return unlessMissing(err)
}

// addDone appends the trial of r, the record in the given line of the records file, to s.Done.
func (s *Session) addDone(line int, r *runrecord.Record) error {
	t, err := s.trialOf(r)
	if err == nil {
		s.Done = append(s.Done, Done{Trial: t, Record: t.Arm.summaryOf(r)})
		return nil
	}
	stray := fmt.Errorf("%s:%d: record %s belongs to no planned trial: %w", s.recordsFile(), line, r.RunID, err)
	if isComparison := len(s.Arms) > 1; isComparison {
		return cli.Usagef("remove the record from the file, or start a new session", "%w", stray)
	}
	s.Say(stray.Error())
	return nil
}

// trialOf returns the planned trial that a record belongs to, or an error that explains why no
// trial matches.
func (s *Session) trialOf(r *runrecord.Record) (Trial, error) {
	armName, pair := "", 0
	if r.Arm != nil && r.Pair != nil {
		armName, pair = *r.Arm, *r.Pair
	}
	if r.Trial == nil {
		return Trial{}, errors.New("it has no trial number")
	}
	i := slices.IndexFunc(s.Arms, func(a *Arm) bool { return a.Name == armName })
	if i < 0 {
		return Trial{}, fmt.Errorf("the session has no arm %q", armName)
	}
	a := s.Arms[i]
	if a.AtRate != nil {
		a.FindOrAddCase(r.Case.Rate) // a rate search creates its cases on demand, so recreate this one
	}
	caseIndex, ok := a.findCase(r.Case.Key)
	if !ok {
		return Trial{}, fmt.Errorf("the grid has no such case: %s", r.Case.Key)
	}
	return Trial{Arm: a, Slot: Slot{Case: caseIndex, Trial: *r.Trial}, Pair: pair}, nil
}

// ReadRecords calls onRecord for every record of a session, with the large fields omitted (see
// store.ReadSummaries). It reports skipped lines through say. A missing file is treated as
// empty.
func ReadRecords(s *store.Session, onRecord func(line int, r *runrecord.Record) error, say func(string)) error {
	_, err := store.NewSessionReader(printfTo(say)).Summaries(s, s.RecordsPath(), onRecord)
	return unlessMissing(err)
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// printfTo returns a Printf-like function that passes its text to say.
func printfTo(say func(string)) func(format string, args ...any) {
	return func(format string, args ...any) { say(fmt.Sprintf(format, args...)) }
}
