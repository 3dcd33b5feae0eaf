package input

import (
	"errors"
	"slices"
	"strings"

	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/session/lookup"
)

const findRecordsHint = "give a session of latencydemo --against or matrix ab, or the ids of runs"

// FindRecords resolves command-line names to benchmark records and the session that holds them. The names
// are either a single session, which selects all its records, or the ids of runs from one session.
func FindRecords(resultsDir string, names []string, say load.Say) (*runrecord.Session, []*runrecord.Record, error) {
	if len(names) == 0 {
		return nil, nil, cli.Usagef(findRecordsHint, "no session and no run given")
	}
	s, err := lookup.Finder{Root: resultsDir, Say: say}.Session(names[0])
	if errors.Is(err, runrecord.ErrNoSession) {
		return findRunsInAnySession(resultsDir, names)
	}
	if err != nil {
		return nil, nil, &cli.UsageError{Err: err, Hint: findRecordsHint}
	}
	if len(names) > 1 {
		return nil, nil, cli.Usagef(findRecordsHint, "%d sessions: want one", len(names))
	}
	records, err := runrecord.NewSessionReader(say).All(s, runrecord.RecordsFile)
	return s, records, err
}

// findRunsInAnySession returns the newest session that holds all the given runs, and their records.
func findRunsInAnySession(resultsDir string, ids []string) (*runrecord.Session, []*runrecord.Record, error) {
	sessions, _, err := runrecord.Sessions(resultsDir)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range sessions {
		runs, err := findRuns(s, ids)
		if err != nil {
			return nil, nil, err
		}
		if len(runs) == len(ids) {
			return s, runs, nil
		}
	}
	return nil, nil, cli.Usagef(findRecordsHint,
		"%s: no session in %s has this name, and none has runs with these ids",
		strings.Join(ids, " "), resultsDir)
}

// findRuns returns the records of s whose run id is in ids. It clears their pair numbers, so that runs
// from an A/B comparison count as individual runs.
func findRuns(s *runrecord.Session, ids []string) ([]*runrecord.Record, error) {
	// s may be unrelated to the ids, so its warnings would only confuse.
	records, err := runrecord.NewSessionReader(load.SayNothing).All(s, runrecord.RecordsFile)
	if err != nil {
		return nil, err
	}
	var runs []*runrecord.Record
	for _, r := range records {
		if slices.Contains(ids, r.RunID) {
			r.Pair = nil
			runs = append(runs, r)
		}
	}
	return runs, nil
}

// RecordsByRunID reads the full records of a session whose cells have already been read. It logs nothing,
// because unreadable lines were reported then.
func RecordsByRunID(s *runrecord.Session) (map[string]*runrecord.Record, error) {
	all, err := runrecord.NewSessionReader(load.SayNothing).All(s, runrecord.RecordsFile)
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
