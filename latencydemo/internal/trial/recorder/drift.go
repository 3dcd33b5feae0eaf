package recorder

import (
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/drift"
)

// drift returns the growth and the drift of a long run. r is the record so far, and m may be nil.
func (j *job) drift(r *runrecord.Record, m *measure.Merged) (*runrecord.Growth, []runrecord.Drift) {
	if !hasSeries(m) {
		return nil, nil
	}
	of, d := j.episodeRun(r, m), &j.Description
	run := &drift.Run{
		Case: &r.Case, LoadEndNs: of.LoadEndNs, Untimed: of.Untimed, Turns: of.Turns, CutShort: j.WasCutShort(),
		Intervals: m.Intervals, IntervalNs: m.IntervalNs(), Joined: m.Joined,
		Samples: of.Samples, OfServer: of.Samples, Restarts: j.possibleRestarts(),
		Store: drift.Store{
			Retention: d.Retention, HeapBytes: j.LocalServer.JavaHeapBytes,
			StatisticsPerSec: d.StatisticsPerSec, StatisticsTime: d.StatisticsTime,
		},
	}
	if len(j.reportedSamples) > 0 {
		run.OfServer, run.Reported = store.AsSamples(j.reportedSamples), true
	}
	for node, heap := range j.Story.Heaps {
		run.Heaps = append(run.Heaps, drift.Heap{Heap: heap, Series: j.Story.Reports[node]})
	}
	if j.Warmup != nil {
		run.Store.Earlier = int64(j.Warmup.Published)
	}
	return drift.Judge(run)
}
