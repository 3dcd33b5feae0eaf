package trial

import (
	"slices"
	"strings"

	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/measure"
)

// Record returns the record of a trial, which says what was measured and whether the result is valid, and the files that
// go with it. It depends only on its arguments, and changes neither.
func Record(p *Plan, o Observed) (*Outcome, error) {
	o.reasons = slices.Clone(o.reasons)
	o.warnings = slices.Concat(p.Warnings, o.warnings)
	j := &judgement{Plan: p, Observed: o}
	r, merged := j.record()
	j.recordVerdict(r)
	return j.outcome(r, merged)
}

// judgement is the state of one call of Record. Methods named recordX fill in a part of the record, and methods named judgeX
// check the result. Both kinds may invalidate the trial or add a warning.
type judgement struct {
	*Plan
	Observed

	suspended bool              // a process did not run for a while
	journeys  []measure.Journey // the stages of each traced delivery
}

// record returns the record without its verdict. It also returns the merged measurements of publishers and subscribers, or nil if there are none.
func (j *judgement) record() (*runrecord.Record, *measure.Merged) {
	r := j.newRecord()
	j.recordBuildAndHost(r)

	merged, windowNs := j.recordMeasurePhase(r)
	j.recordConnections(r, windowNs)
	j.recordLink(r)
	noise := j.recordCosts(r)
	j.judgeCapacity(r, noise)
	r.Machines = j.machineRecords(r.Host, r.UDP)
	j.recordSystem(r)
	r.Perturbed = append(r.Perturbed, j.Pprof.perturbed()...)
	j.recordDurations(r)
	return r, merged
}

// recordMeasurePhase records counts, rates and latencies. It returns the merged measurements and the time from the first
// publish to the last delivery, or nil and 0 if there are no measurements.
func (j *judgement) recordMeasurePhase(r *runrecord.Record) (merged *measure.Merged, windowNs int64) {
	if !j.reachedMeasuring() {
		if len(j.reasons) == 0 {
			j.invalidate("nothing was measured")
		}
		return nil, 0
	}
	j.judgeGaps()
	merged = j.recordMeasurements(r)
	j.removeTimesAcrossClocks(r)
	j.recordStages(r, merged)
	return merged, r.Rates.WindowNs
}

// recordSystem records the settings, the guarantees and the versions of the system under test.
func (j *judgement) recordSystem(r *runrecord.Record) {
	r.Config = j.Description.Config
	r.Promise = j.Description.Promise
	r.Versions = j.Description.Versions
	if sockets := j.socketRecords(); sockets != nil {
		r.Config.Sockets = sockets
	}
	j.recordProbe(r)
}

// newRecord returns a record that identifies the trial but has no results yet.
func (j *judgement) newRecord() *runrecord.Record {
	r := &runrecord.Record{
		Schema:      runrecord.Schema,
		RunID:       j.runID,
		StartedAt:   j.started.UTC(),
		Kind:        j.Case.Kind(),
		Case:        j.caseRecord(),
		Command:     j.Args,
		Env:         j.env,
		Rerun:       runrecord.Rerun(j.Args),
		Lossless:    j.Lossless,
		Interrupted: j.interrupted,
		SizeGrade:   string(workload.GradeNone),

		// Empty lists are encoded as [] rather than null.
		Perturbed: []string{},
		Stages:    []runrecord.Stage{},
		Trimmed:   []string{},
		Files:     []runrecord.File{},
	}
	r.Latency.Kind = j.Case.LatencyKind()
	r.Latency.Inflight = j.Case.Inflight
	return r
}

// recordVerdict records the warnings of all sides, whether the result is valid, and whether the trial
// itself went wrong.
func (j *judgement) recordVerdict(r *runrecord.Record) {
	for _, side := range []*roleResult{j.results.broker, j.results.subs, j.results.pubs, j.results.link} {
		if side != nil {
			j.warnings = append(j.warnings, side.Warn...)
		}
	}
	r.Reasons = phrase.Distinct(j.reasons)
	r.Warnings = phrase.Distinct(j.warnings)
	r.Valid = len(r.Reasons) == 0

	// A system that disconnects its clients is a result, not a failure.
	cutOffBySystem := j.clientCutOff && j.reachedMeasuring()
	failed := j.aborted && !cutOffBySystem
	signalled := j.interrupted || j.endSignal != "" // this process or a child was told to end
	if failed || signalled || j.suspended {
		r.Error = new(strings.Join(r.Reasons, "; "))
	}
}

// recordDurations records how long the whole trial took, and the period that its CPU and memory figures cover.
func (j *judgement) recordDurations(r *runrecord.Record) {
	r.DurationNs = int64(j.took)
	if j.reachedMeasuring() && j.drainEnd > j.measureStart {
		r.CostNs = new(j.drainEnd - j.measureStart)
	}
}

// Describe returns the case and the settings as a record of this plan will show them.
func (p *Plan) Describe() runrecord.Plan {
	return runrecord.Plan{
		Schema:   runrecord.PlanSchema,
		Case:     p.caseRecord(),
		Lossless: p.Lossless,
		Promise:  p.Description.Promise,
		Config:   p.Description.Config,
	}
}

// caseRecord returns what the trial was asked to run.
func (p *Plan) caseRecord() runrecord.Case {
	sizes := p.Sizes
	c := runrecord.Case{
		Key:           p.Case.Key(),
		Case:          p.Case,
		SendWindow:    p.brokerConnWindow(),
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
