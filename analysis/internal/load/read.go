package load

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/runrecord"
)

// Record is the result of one benchmark run, together with the place it was read from. For speed, it lacks the large fields
// that runrecord.ReadSummaries skips; use FullRecords to get them.
type Record struct {
	*runrecord.Record
	Session *runrecord.Session
	Line    int    // 1-based line number in the session's records file
	Cell    string // name of the record's case in the session's grid (list of planned cases); "" if not listed
}

// Tally counts what Read has read and skipped.
type Tally = runrecord.SessionTally

// Read calls visit for every record of the sessions, in file order. It skips unreadable lines and files, and reports them
// through say. It also reports sessions that have no records. If visit returns an error, Read stops and returns that error.
func Read(sessions []*runrecord.Session, visit func(*Record) error, say Say) (Tally, error) {
	var total Tally
	reader := runrecord.NewSessionReader(say)
	for _, s := range sessions {
		cellNames := map[string]string{} // case key -> name
		if s.Grid != nil {
			for _, c := range s.Grid.Cells {
				cellNames[c.Key] = c.Name
			}
		}
		var visitErr error // ends Read, whereas other errors end only the current file
		tally, err := reader.Summaries(s, s.RecordsPath(), func(line int, r *runrecord.Record) error {
			if err := restoreHistogram(s, r); err != nil {
				say("run %s: %v: distributions leave this trial out", r.RunID, err)
			}
			visitErr = visit(&Record{Record: r, Session: s, Line: line, Cell: cellNames[r.Case.Key]})
			return visitErr
		})
		total.Records += tally.Records
		total.Bad += tally.Bad
		total.OtherSessions += tally.OtherSessions
		total.Duplicates += tally.Duplicates
		isEmpty := err == nil && tally == Tally{}
		switch {
		case visitErr != nil:
			return total, visitErr
		case errors.Is(err, fs.ErrNotExist), isEmpty:
			say("%s: no records yet", s.RecordsPath())
		case err != nil:
			say("%v: reading stopped there", err)
		}
	}
	return total, nil
}

// restoreHistogram reloads the end-to-end latency histogram of a record that was too large to hold it inline. Such
// histograms are kept in a separate file. Ignoring them would bias the results, because the largest histograms contain the
// slowest messages. If the file is missing, as in a session that was copied without it, the record is left unchanged.
func restoreHistogram(s *runrecord.Session, r *runrecord.Record) error {
	d := r.Latency.EndToEnd
	if d == nil || d.N == 0 || d.HDR != nil {
		return nil
	}
	data, err := os.ReadFile(filepath.Join(s.RunDir(r.RunID), runrecord.HistogramsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var saved runrecord.Latency
	if err := json.Unmarshal(data, &saved); err != nil {
		return err
	}
	if saved.EndToEnd != nil {
		d.HDR = saved.EndToEnd.HDR
	}
	return nil
}
