package trial

import (
	"os"
	"strings"
	"time"

	"github.com/google/uuid"

	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// record builds the trial's record: the JSON summary of what was measured and whether the result is
// valid. It also returns the merged measurements of publishers and subscribers, or nil if there are none.
//
// Methods named recordX fill in a part of the record, and methods named judgeX check the result. Both
// kinds may invalidate the trial or add a warning, so recordVerdict comes after all of them.
func (t *trial) record() (*runrecord.Record, *measure.Merged) {
	r := t.newRecord()
	t.recordBuildAndHost(r)

	var merged *measure.Merged
	if t.reachedMeasuring() {
		t.judgeGaps()
		merged = t.recordMeasurements(r)
		t.removeTimesAcrossClocks(r)
		t.recordStages(r, merged)
	} else if len(t.reasons) == 0 {
		t.invalidate("nothing was measured")
	}

	t.recordConnections(r) // needs the rates from recordMeasurements
	t.recordLink(r)
	t.recordCosts(r)
	t.judgeCapacity(r)  // needs the noise from recordCosts
	t.recordMachines(r) // copies what r says about this machine
	r.Config = t.configRecord()
	r.Promise = t.promiseRecord()
	r.Versions = t.otherSystem.versions()
	t.recordProbe(r) // clears those of the fields above that do not apply to a probe
	r.Perturbed = append(r.Perturbed, t.Pprof.perturbed()...)

	t.recordVerdict(r)
	t.recordDurations(r)
	r.HideSecrets()
	return r, merged
}

// newRecord returns a record that identifies the trial but has no results yet.
func (t *trial) newRecord() *runrecord.Record {
	r := &runrecord.Record{
		Schema:      runrecord.Schema,
		RunID:       uuid.Must(uuid.NewV7()).String(),
		StartedAt:   t.started.UTC(),
		Kind:        t.Case.Kind(),
		Case:        t.caseRecord(),
		Command:     t.Args,
		Env:         runrecord.MeasuredEnv(os.Environ()),
		Rerun:       runrecord.Rerun(t.Args),
		Lossless:    t.Lossless,
		Interrupted: t.interrupted,
		SizeGrade:   string(workload.GradeNone),

		// Empty lists are encoded as [] rather than null.
		Perturbed: []string{},
		Stages:    []runrecord.Stage{},
		Trimmed:   []string{},
		Files:     []runrecord.File{},
	}
	r.Latency.Kind = t.Case.LatencyKind()
	r.Latency.Inflight = t.Case.Inflight
	return r
}

// recordVerdict records the warnings of all sides, whether the result is valid, and whether the trial
// itself went wrong.
func (t *trial) recordVerdict(r *runrecord.Record) {
	for _, side := range []*roleResult{t.results.broker, t.results.subs, t.results.pubs, t.results.link} {
		if side != nil {
			t.warnings = append(t.warnings, side.Warn...)
		}
	}
	r.Reasons = phrase.Distinct(t.reasons)
	r.Warnings = phrase.Distinct(t.warnings)
	r.Valid = len(r.Reasons) == 0

	// A system that disconnects its clients is a result, not a failure.
	cutOffBySystem := t.clientCutOff && t.reachedMeasuring()
	failed := t.aborted && !cutOffBySystem
	signalled := t.interrupted || t.endSignal != "" // this process or a child was told to end
	if failed || signalled || t.suspended {
		r.Error = new(strings.Join(r.Reasons, "; "))
	}
}

// recordDurations records how long the whole trial took, and the period that its CPU and memory figures cover.
func (t *trial) recordDurations(r *runrecord.Record) {
	r.DurationNs = int64(time.Since(t.started))
	if t.reachedMeasuring() && t.drainEnd > t.measureStart {
		r.CostNs = new(t.drainEnd - t.measureStart)
	}
}

// FailedOutcome returns an invalid record for a trial whose process ended without producing a record.
func (p *Plan) FailedOutcome(why error) *Outcome {
	t := &trial{Plan: p, started: time.Now(), proc: newProcess(p.runnerName()), aborted: true}
	t.proc.machine = &machineWatch{}
	t.invalidate("no result: %v", why)
	r, _ := t.record()
	r.Processes = []runrecord.Process{} // this process was not part of the trial
	return &Outcome{Record: r}
}

// Describe returns the case and the settings as a record of this plan will show them.
func (p *Plan) Describe() runrecord.Plan {
	t := &trial{Plan: p}
	return runrecord.Plan{
		Schema:   runrecord.PlanSchema,
		Case:     t.caseRecord(),
		Lossless: p.Lossless,
		Promise:  p.promiseRecord(),
		Config:   t.configRecord(),
	}
}

// caseRecord returns what the trial was asked to run.
func (t *trial) caseRecord() runrecord.Case {
	sizes := t.Sizes
	c := runrecord.Case{
		Key:           t.Case.Key(),
		Case:          t.Case,
		SendWindow:    t.brokerConnWindow(),
		MaxDeliveries: sizes.MaxDeliveries,
		IdleTimeoutNs: int64(sizes.IdleTimeout),
		Seed:          sizes.Seed,
	}
	// Limits that the user did not set stay null.
	c.Total = optional.NonZero(sizes.Total)
	if sizes.Duration > 0 {
		c.DurationNs = new(int64(sizes.Duration))
	}
	if sizes.Warmup >= 0 {
		c.Warmup = &sizes.Warmup
	}
	return c
}
