package session

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"felix/internal/cli"
	"felix/internal/runrecord"
)

// ReadDone fills s.Done from the records file, which has one record per finished benchmark run
// (trial). It skips the run ids in superseded. A missing file is treated as empty.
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
	return readRecords(s.Session, s.recordsFile(), onRecord, s.Say)
}

// addDone appends the trial of r, the record in the given line of the records file, to s.Done.
func (s *Session) addDone(line int, r *runrecord.Record) error {
	t, err := s.trialOf(r)
	if err == nil {
		s.Done = append(s.Done, Done{Trial: t, Record: r})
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
		a.findOrAddCell(r.Case.Rate) // a rate search creates its cells (workloads) on demand, so recreate this cell
	}
	cell, ok := a.findCell(r.Case.Key)
	if !ok {
		return Trial{}, fmt.Errorf("the grid has no such case: %s", r.Case.Key)
	}
	return Trial{Arm: a, Slot: Slot{Cell: cell, Trial: *r.Trial}, Pair: pair}, nil
}

// readSentinels loads s.Sentinels, the machine speed readings taken before each trial. A missing
// file is treated as empty.
func (s *Session) readSentinels() (err error) {
	s.Sentinels, err = runrecord.NewSessionReader(printfTo(s.Say)).All(s.Session, runrecord.SentinelsFile)
	return err
}

// ReadRecords calls onRecord for every record of a session, with the large fields omitted (see
// runrecord.ReadSummaries). It reports skipped lines through say. A missing file is treated as
// empty.
func ReadRecords(s *runrecord.Session, onRecord func(line int, r *runrecord.Record) error, say func(string)) error {
	return readRecords(s, s.RecordsPath(), onRecord, say)
}

func readRecords(
	s *runrecord.Session, path string, onRecord func(line int, r *runrecord.Record) error, say func(string),
) error {
	reader := runrecord.NewSessionReader(printfTo(say))
	_, err := reader.Summaries(s, path, onRecord)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// printfTo returns a Printf-like function that passes its text to say.
func printfTo(say func(string)) func(format string, args ...any) {
	return func(format string, args ...any) { say(fmt.Sprintf(format, args...)) }
}
