package input

import (
	"errors"

	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

const findRecordsHint = "give a session of latencydemo --against or matrix ab, or the ids of runs"

// FindRecords resolves command-line names to benchmark records and the session that holds them. The names
// are either a single session, which selects all its records, or runs from one session, which then count as unpaired.
func FindRecords(resultsDir string, names []string, say load.Say) (*store.Session, []*runrecord.Record, error) {
	if len(names) == 0 {
		return nil, nil, cli.Usagef(findRecordsHint, "no session and no run given")
	}
	var dir string
	var records []*runrecord.Record
	reader := store.NewSessionReader(say)
	for _, name := range names {
		s, err := load.Whole(resultsDir, name, say)
		switch {
		case errors.Is(err, store.ErrNoSession):
			return nil, nil, cli.Usagef(findRecordsHint,
				"%s: no session in %s has this name, and none has runs with these ids", name, resultsDir)
		case err != nil:
			return nil, nil, &cli.UsageError{Err: err, Hint: findRecordsHint}
		case s.OnlyFile != "":
			return nil, nil, cli.Usagef("measure with --session DIR", "%s is a file of records: want a whole session, or its runs", name)
		case len(names) > 1 && s.OnlyRun == "", dir != "" && !load.SameFile(dir, s.Dir):
			return nil, nil, cli.Usagef(findRecordsHint, "%d sessions: want one", len(names))
		}
		found, err := reader.Lean(s)
		if err != nil {
			return nil, nil, err
		}
		if s.IsJoined() { // it is the only name
			return s, found, nil
		}
		dir, records = s.Dir, append(records, found...)
	}
	s, err := store.ReadSession(dir)
	return s, records, err
}

// RecordsByRunID reads the lean records of a session whose cells have already been read. It logs nothing,
// because unreadable lines were reported then.
func RecordsByRunID(s *store.Session) (map[string]*runrecord.Record, error) {
	all, err := store.NewSessionReader(load.SayNothing).Lean(s)
	records := map[string]*runrecord.Record{}
	for _, r := range all {
		records[r.RunID] = r
	}
	return records, err
}

// WithoutHistograms returns a shallow copy of r without its encoded latency histograms, which are
// not human-readable.
func WithoutHistograms(r *runrecord.Record) *runrecord.Record {
	stripped := *r
	stripped.Latency.EndToEnd = withoutHDR(r.Latency.EndToEnd)
	stripped.Latency.Network = withoutHDR(r.Latency.Network)
	stripped.Latency.PublishDelay = withoutHDR(r.Latency.PublishDelay)
	stripped.Latency.AckRTT = withoutHDR(r.Latency.AckRTT)
	return &stripped
}

func withoutHDR(d *runrecord.Distribution) *runrecord.Distribution {
	if d == nil {
		return nil
	}
	stripped := *d
	stripped.HDR, stripped.CoarseHDR = nil, ""
	return &stripped
}
