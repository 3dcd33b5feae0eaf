package control

import (
	"time"

	"felix/internal/plan/runsize"
	"felix/latencydemo/internal/measure"
)

// LengthWatch ends a throughput run of automatic length.
//
// A run that is large enough goes on while its rate has not settled, because within seconds the speed of a shared machine wanders
// by more than a steady flow may. It gets twice as long, or runsize.MinThroughputTime, so that a rate which has halved in its
// middle stays unsteady.
type LengthWatch struct {
	Sizing runsize.Sizing
	// Holds may be nil. It can keep a run going that is sound and could end.
	Holds func(elapsed time.Duration) bool

	flow     measure.Flow
	settleBy time.Duration // 0 until the run is large enough
}

// Over takes a poll with the bytes that all subscribers have received, and reports whether the run may end.
func (w *LengthWatch) Over(reached runsize.RunProgress, delivered int64) bool {
	const resolution, longestExtension = 100 * time.Millisecond, 10 * time.Second
	if len(w.flow) == 0 || reached.Elapsed >= w.flow[len(w.flow)-1].At+resolution {
		w.flow = append(w.flow, measure.FlowPoint{At: reached.Elapsed, Delivered: delivered, Backlog: reached.Backlog})
	}
	reached.Level = w.flow.Level(measure.LevelTolerance/2, 3*resolution) // stricter than the judge, as settled is
	if !w.Sizing.MayStop(reached) {
		return false
	}
	if w.settleBy == 0 {
		w.settleBy = max(runsize.MinThroughputTime, reached.Elapsed+min(reached.Elapsed, longestExtension))
	}
	hopeless := w.Sizing.BacklogProblem(reached) != ""
	if hopeless || w.Sizing.AtCap(reached) {
		return true
	}
	return (reached.Elapsed >= w.settleBy || w.settled()) && (w.Holds == nil || !w.Holds(reached.Elapsed))
}

// settled is stricter than the judge of the record, which samples other moments.
func (w *LengthWatch) settled() bool {
	const tolerance = 0.7 * measure.SteadyTolerance
	_, unsteady := w.flow.Unsteady(tolerance)
	_, climbs := w.flow.Climb(tolerance)
	return !unsteady && !climbs
}
