package causes

import (
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// Some settings of our clients let messages wait until a batch is full, or until a time has passed. The server is idle meanwhile,
// even where it holds the messages, as Kafka does for fetch.min.bytes.

// lingering names such a setting. On average a message waits for half of the time that its batch takes.
func lingering(t *Signals) *evidence {
	if t.ofRate && t.Case.Load != workload.LoadClosed {
		return nil
	}
	for _, w := range t.Windows {
		linger := float64(w.LingerNs)
		fits := t.medianNs > most*linger && t.medianNs < (1+most)*linger
		if w.FullAt > int64(t.Case.Batch) && t.Case.FixedRate() {
			fillNs := min(linger, float64(w.FullAt-1)/t.Case.StreamRate(0)*float64(time.Second))
			fits = fits || t.medianNs > goodPart*fillNs && t.medianNs < fillNs
		}
		if fits {
			return seen("a smaller "+w.Setting, "they let messages wait for up to %s, to fill a batch", duration(linger))
		}
	}
	return nil
}

// mayLinger reports whether a stall is no longer than the settings let a message wait.
func (t *Signals) mayLinger() bool {
	return !t.Many && t.Linger() > 0 && float64(t.ExcessNs) <= (1+negligible)*float64(t.Linger())
}

// unfilledBatch returns the setting for whose batch too few messages were due during a stall, or "". It goes by the schedule, since
// a server that stalls also stops the publishers.
func (t *Signals) unfilledBatch() string {
	if !t.mayLinger() {
		return ""
	}
	for _, w := range t.Windows {
		if w.FullAt > int64(t.Case.Batch) && t.explains(float64(w.LingerNs)) && t.leavesUnfilled(w) {
			return w.Setting
		}
	}
	return ""
}

// leavesUnfilled reports whether the load cannot have filled a batch before most of the stall had passed.
func (t *Signals) leavesUnfilled(w runrecord.Window) bool {
	if t.Case.Load != workload.LoadOpen {
		return t.slight(float64(t.loadEndNs-t.span.From)) && float64(t.ExcessNs) >= usedUp*float64(w.LingerNs)
	}
	const unevenSpread = 1.5 // over partitions and members
	until := min(t.span.From+int64(usedUp*t.ns), t.loadEndNs)
	return t.Case.OfferedBetween(time.Duration(t.span.From), time.Duration(until)) < unevenSpread*float64(w.FullAt)*float64(t.Case.Streams)
}

func waitedForBatch(t *Signals) bool { return t.unfilledBatch() != "" }
