package load

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// Record is the result of one benchmark run, together with the place it was read from. For speed,
// it lacks the largest fields; use FullRecords to get them.
type Record struct {
	*runrecord.Record
	Session *store.Session // never a joined one, but its member
	Line    int            // by which store.FullRecords finds it in the session that was read
	Cell    string         // the name that the session's plan gives to the record's case; "" if unplanned
}

// Tally counts what Read has read and skipped.
type Tally = store.SessionTally

// Read calls visit for every record of the sessions, in file order. It skips unreadable lines and
// files, and reports them through say. It also reports sessions that have no records.
//
// Read fails only if visit does: it then stops and returns that error.
func Read(sessions []*store.Session, visit func(*Record) error, say Say) (Tally, error) {
	var total Tally
	reader := store.NewSessionReader(say) // shared, to detect duplicates across sessions
	for _, s := range sessions {
		tally, err := readSession(reader, s, visit, say)
		total.Add(tally)
		if err != nil {
			return total, err
		}
	}
	return total, nil
}

// readSession is Read for one session.
func readSession(
	reader *store.SessionReader, s *store.Session, visit func(*Record) error, say Say,
) (Tally, error) {
	cellNames := s.Grid.Names()
	var visitErr error // kept apart, because the reader returns it like an error of its own
	tally, readErr := reader.Summaries(s, s.RecordsPath(), func(line int, r *runrecord.Record) error {
		if err := restoreHistogram(s.MemberWith(r.Case.Key), r); err != nil {
			say("run %s: %v: distributions leave this trial out", r.RunID, err)
		}
		visitErr = visit(&Record{
			Record:  r,
			Session: s.MemberWith(r.Case.Key),
			Line:    line,
			Cell:    cellNames[r.Case.Key],
		})
		return visitErr
	})
	if visitErr != nil {
		return tally, visitErr
	}

	fileMissing := errors.Is(readErr, fs.ErrNotExist)
	fileEmpty := readErr == nil && tally == Tally{}
	if fileMissing || fileEmpty {
		say("%s: no records yet", s.RecordsPath())
	} else if readErr != nil {
		say("%v: reading stopped there", readErr)
	}
	return tally, nil
}

// restoreHistogram reloads an end-to-end latency histogram that was too large for its record and
// is kept in a separate file. Ignoring such histograms would bias the results, because the largest
// ones contain the slowest messages.
func restoreHistogram(s *store.Session, r *runrecord.Record) error {
	latency := r.Latency.EndToEnd
	hasSamples := latency != nil && latency.N != 0
	if !hasSamples || latency.HDR != nil {
		return nil
	}
	data, err := os.ReadFile(filepath.Join(s.RunDir(r.RunID), store.HistogramsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the session may have been copied without the file
	}
	if err != nil {
		return err
	}
	var saved runrecord.Latency
	if err := json.Unmarshal(data, &saved); err != nil {
		return err
	}
	if saved.EndToEnd != nil {
		latency.HDR = saved.EndToEnd.HDR
	}
	return nil
}
