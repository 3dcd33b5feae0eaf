package recorder

import (
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/latencydemo/internal/measure/drift"
	"felix/latencydemo/internal/measure/episode"
)

// recordDrift adds the growth and the drift of a long run.
func (j *job) recordDrift(r *runrecord.Record, of *episode.Run) {
	m, d := of.Merged, &j.Description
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
	r.Growth, r.Drift = drift.Judge(run)
}
