package causes

import (
	"time"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// Some settings of our clients let messages wait until a batch is full, or until a time has passed. The server is idle meanwhile,
// even where it holds the messages, as Kafka does for fetch.min.bytes.

// lingering names such a setting. On average a message waits for half of the time that its batch takes.
func lingering(res result, c *workload.Case, windows []runrecord.Window) *evidence {
	if res.ofRate && c.Load != workload.LoadClosed {
		return nil
	}
	for _, w := range windows {
		linger := float64(w.LingerNs)
		fits := res.medianNs > most*linger && res.medianNs < (1+most)*linger
		if w.FullAt > int64(c.Batch) && c.FixedRate() {
			fillNs := min(linger, float64(w.FullAt-1)/c.StreamRate(0)*float64(time.Second))
			fits = fits || res.medianNs > goodPart*fillNs && res.medianNs < fillNs
		}
		if !fits {
			continue
		}
		e := seen("they let messages wait for up to %s, to fill a batch", duration(linger))
		if section, key := settingIn(w.Setting); c.SystemSet[key] != "" {
			return e.advising(advice.Without(section + "." + key))
		}
		return e.saying("a smaller " + w.Setting)
	}
	return nil
}

// mayLinger reports whether a stall is no longer than the settings let a message wait.
func (t *scene) mayLinger() bool {
	return !t.Many && t.Linger() > 0 && float64(t.ExcessNs) <= (1+negligible)*float64(t.Linger())
}

// unfilledBatch returns the setting for whose batch too few messages were due during a stall, or "". It goes by the schedule, since
// a server that stalls also stops the publishers.
func (t *scene) unfilledBatch() string {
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
func (t *scene) leavesUnfilled(w runrecord.Window) bool {
	if t.Case.Load != workload.LoadOpen {
		return t.slight(float64(t.loadEndNs-t.Span.From)) && float64(t.ExcessNs) >= usedUp*float64(w.LingerNs)
	}
	const unevenSpread = 1.5 // over partitions and members
	until := min(t.Span.From+int64(usedUp*t.ns), t.loadEndNs)
	return t.Case.OfferedBetween(time.Duration(t.Span.From), time.Duration(until)) < unevenSpread*float64(w.FullAt)*float64(t.Case.Streams)
}

func waitedForBatch(t *scene) bool { return t.unfilledBatch() != "" }
