package validity

import (
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
)

// judgeWarmup judges the messages of the warm-up as those of the measurement are judged.
func (j *judgement) judgeWarmup(l measure.Ledger, seen *runrecord.PhaseAnomalies) {
	const prefix = "warm-up: "
	if j.ReachedMeasuring() {
		j.addWithPrefix(prefix, j.refusals(&l.Counts))
	}
	if !j.has(workload.NoDeliveries) {
		j.addWithPrefix(prefix, j.warmupFaults(l))
	} else if j.Searches != nil {
		j.addWithPrefix(prefix, j.storedWrongly(l, seen))
	}
}

// warmupFaults returns the findings about the deliveries of the warm-up.
func (j *judgement) warmupFaults(l measure.Ledger) finding.Findings {
	found := append(l.TotalFaults(j.PromisesLossless()), j.undelivered(l, "")...)
	if l.MayLose && l.Lost > 0 && j.PromisesLossless() { // a later failure of the server excuses nothing
		found = append(found, finding.CodeLostBeforeFault.Reason("%d of %d deliveries were lost before the fault",
			l.Lost, l.Expected).Counting(l.Lost, l.Expected))
	}
	return found
}
