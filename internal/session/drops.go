package session

import (
	"felix/internal/runrecord"
)

// DropsUntoldEnv is set for a trial that need not ask its server for the count of drops, because earlier trials have waited for
// it in vain. As a variable it stays out of the record's command, and an older latencydemo ignores it.
const DropsUntoldEnv = "LATENCYDEMO_DROPS_UNTOLD"

// dropsUntold reports whether the server of t has failed to tell its drops in most of its trials so far. Only trials without
// losses count, because a count that does not explain the losses is not recorded either.
func dropsUntold(done []Done, t Trial) bool {
	untold, told := 0, 0
	for _, d := range done {
		r := d.Record
		sameServer := d.Arm == t.Arm && r.Case.System == t.gridCell().Case.System
		if !sameServer || r.Lossless != runrecord.LosslessNo || !r.Valid || r.Counts.Lost > 0 {
			continue
		}
		if r.Counts.Dropped.Subscriber != nil {
			told++
		} else if r.Has(runrecord.CodeUnobserved) {
			untold++
		}
	}
	return untold > told
}
