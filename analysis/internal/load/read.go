package load

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/runrecord"
)

// Record is a record with its origin. It lacks the members that runrecord.ReadSummaries skips.
type Record struct {
	*runrecord.Record
	Session *runrecord.Session
	Line    int    // line in the session's records, from 1
	Cell    string // name of the record's case in the session's grid; "" if it has none
}

// Tally counts what Read has read and skipped.
type Tally = runrecord.SessionTally

// Read passes every record of the sessions to each, in the order of the files. It skips lines and files that cannot be
// read, and reports them through say, as well as sessions without records. It stops at the first error that each
// returns, and returns it.
func Read(sessions []*runrecord.Session, each func(*Record) error, say Say) (Tally, error) {
	var total Tally
	reader := runrecord.NewSessionReader(say)
	for _, s := range sessions {
		cells := map[string]string{} // case key -> name
		if s.Grid != nil {
			for _, c := range s.Grid.Cells {
				cells[c.Key] = c.Name
			}
		}
		var refused error // error of each, which ends Read; other errors end only the file
		t, err := reader.Summaries(s, s.RecordsPath(), func(line int, r *runrecord.Record) error {
			if err := restoreHistogram(s, r); err != nil {
				say("run %s: %v: distributions leave this trial out", r.RunID, err)
			}
			refused = each(&Record{Record: r, Session: s, Line: line, Cell: cells[r.Case.Key]})
			return refused
		})
		total.Records += t.Records
		total.Bad += t.Bad
		total.OtherSessions += t.OtherSessions
		total.Duplicates += t.Duplicates
		switch {
		case refused != nil:
			return total, refused
		case errors.Is(err, fs.ErrNotExist), err == nil && t == Tally{}:
			say("%s: no records yet", s.RecordsPath())
		case err != nil:
			say("%v: reading stopped there", err)
		}
	}
	return total, nil
}

// restoreHistogram puts the histogram of the end-to-end latency back into a record that was too large to keep it. This matters
// because the largest histograms are those with the slowest messages. Sessions that were copied without their files stay as
// they are.
func restoreHistogram(s *runrecord.Session, r *runrecord.Record) error {
	d := r.Latency.EndToEnd
	if d == nil || d.N == 0 || d.HDR != nil {
		return nil
	}
	text, err := os.ReadFile(filepath.Join(s.RunDir(r.RunID), runrecord.HistogramsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var whole runrecord.Latency
	if err := json.Unmarshal(text, &whole); err != nil {
		return err
	}
	if whole.EndToEnd != nil {
		d.HDR = whole.EndToEnd.HDR
	}
	return nil
}
