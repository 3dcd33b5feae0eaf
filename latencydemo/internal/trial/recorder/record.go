package recorder

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"felix/internal/felix/transport"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure/tracing"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/runplan"
)

// Record returns the record of a trial with its files, and the further evidence by which it is judged. The record has no findings
// yet, and is not trimmed. Record depends only on its arguments, and changes neither.
func Record(p *runplan.Plan, o observe.Observed) (*Outcome, Evidence, error) {
	j := newJob(p, o)
	r := j.record()
	extras, err := j.extraFiles(r)
	return &Outcome{Record: r, Extras: extras}, j.Evidence, err
}

// job is the state of one call of Record. Its methods named recordX fill in a part of the record.
type job struct {
	*runplan.Plan
	observe.Observed
	Evidence

	journeys []tracing.Journey // the stages of each traced delivery
	zero     int64             // t=0 on the shared clock; set by recordTimeZero

	reportedSamples []store.ReportedSample // nil if the kernel has shown the server
	outages         []runrecord.Outage     // all of them
}

func newJob(p *runplan.Plan, o observe.Observed) *job {
	j := &job{Plan: p, Observed: o}
	j.ByFinalRead = slices.ContainsFunc(j.parts(), func(part *kindPart) bool { return part.byFinalRead })
	j.ConnEnds = j.ends()
	return j
}

func (j *job) record() *runrecord.Record {
	r := j.newRecord()
	j.recordBuildAndHost(r)

	r.ServerLimits = j.serverLimits()
	if j.ReachedMeasuring() {
		j.recordMeasurements(r)
		j.recordTimeZero(r, j.Merged)
		j.recordSpeed(r)
		j.removeTimesAcrossClocks(r)
		j.recordStages(r, j.Merged)
	}
	recordWarmup(j, r)
	j.recordConnections(r, r.Rates.WindowNs)
	j.recordTCP(r)
	j.recordWindows(r, j.Merged)
	j.recordLink(r)
	j.recordCosts(r)
	j.recordReported(r)
	j.recordActivity(r)
	j.recordChain(r)
	r.SubscriptionDelay = optional.NonZero(optional.OrZero(j.Results.Subs).SubscriptionDelay)
	j.recordKinds(r)
	j.recordOwnDelays(r, j.Merged)
	j.recordEpisodes(r, j.Merged)
	r.Nodes = j.NodesInUse()
	r.Machines = j.machineRecords(r.Host, r.UDP)
	j.recordSystem(r)
	r.Perturbed = append(r.Perturbed, j.Pprof.Perturbed()...)
	r.TopFunctions = topFunctions(j.Profiles)
	j.recordWrites(r)
	if j.Merged != nil {
		j.recordInside(r, j.Merged.Window.FirstPublishAt)
	}
	j.recordDurations(r)
	r.Counts.Others = j.countOthers()
	j.recordPath(r)
	return r
}

// recordSystem records the settings, the guarantees and the versions of the system under test.
func (j *job) recordSystem(r *runrecord.Record) {
	r.Config = j.Description.Config
	r.Promise = j.Description.Promise
	r.Versions = j.Description.Versions
	if sockets := j.socketRecords(); sockets != nil {
		r.Config.Sockets = sockets
	}
	j.recordProbe(r)
}

// newRecord returns a record that identifies the trial but has no results yet.
func (j *job) newRecord() *runrecord.Record {
	r := &runrecord.Record{
		Schema:      runrecord.Schema,
		Method:      runrecord.CurrentMethod,
		RunID:       j.RunID,
		StartedAt:   j.Started.UTC(),
		Kind:        j.Case.Kind(),
		Case:        j.CaseRecord(),
		Command:     j.Args,
		Env:         j.Env,
		Rerun:       runrecord.Rerun(argsAlone(j.Plan)),
		Lossless:    j.Lossless,
		Anomalies:   &runrecord.Anomalies{},
		Interrupted: j.Interrupted,
		SizeGrade:   string(runsize.GradeNone),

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

// recordDurations records how long the whole trial took, and the period that its CPU and memory figures cover.
func (j *job) recordDurations(r *runrecord.Record) {
	r.DurationNs = int64(j.Took)
	r.Phases = optional.NonZero(j.Phases)
	if j.ReachedMeasuring() && j.DrainEnd > j.MeasureStart {
		r.CostNs = new(j.DrainEnd - j.MeasureStart)
	}
	if r.Slices != nil { // or every process would seem half idle
		r.CostNs = new(r.Slices.OwnNs)
	}
}

// recordProbe records which probe ran, and clears the fields of r that a probe cannot fill.
// r.Probe.Unavailable gives the reason for each such field.
func (j *job) recordProbe(r *runrecord.Record) {
	c := &j.Case
	if c.Probe == workload.ProbeNone {
		return
	}
	r.Probe = &runrecord.Probe{
		Name:      c.Probe.String(),
		Transport: c.Transport.String(),
		Hops:      c.Probe.Hops(),
		RTT:       c.Probe.Echo(),
		Unavailable: map[string]string{
			"config.broker": "a probe has no broker",
			"config.client": "a probe has no client of the broker",
		},
	}
	r.Config.Broker = nil
	r.Config.Client = nil
	if c.Probe.Echo() {
		clearOneWayPercentiles(r)
	}
	if !j.Traits.QUIC {
		clearQUICFields(r)
	}
}

// clearOneWayPercentiles removes the times that the subscribers of an echo probe measured. They would
// be misread next to the round-trip result.
func clearOneWayPercentiles(r *runrecord.Record) {
	removeLatencyBreakdowns(r)
	const why = "an echo measures round trips, in latency.end_to_end; " +
		"latency.network is the way to the answering end"
	r.Probe.Unavailable["intervals.p50_ns"] = why
	r.Probe.Unavailable["subscribers.p50_ns"] = why
}

// clearQUICFields removes what does not apply to a probe over TCP.
func clearQUICFields(r *runrecord.Record) {
	r.Config.Transport = nil
	r.UDP = nil
	r.Probe.Unavailable["config.transport"] = "these settings apply only to QUIC"
	r.Probe.Unavailable["udp"] = "the probe sends no UDP"
	if len(r.Conns) == 0 {
		r.Probe.Unavailable["conns"] = "the kernel has reported no statistics of TCP connections"
	}
	r.Probe.Unavailable["rates.wire_bytes_sent"] = "TCP: only the busiest connections are counted"
}

// Outcome is the result of a finished trial: a summary record that fits on one line of JSON, and extra files for the details
// that are too large for the record.
type Outcome struct {
	Record *runrecord.Record
	// Extras are the files to store beside the record, by name.
	Extras map[string][]byte
}

// File names in Outcome.Extras. Profiles are named after their process and kind instead.
const (
	connsFile      = store.ConnsFile // the full timeline of every connection
	intervalsFile  = store.IntervalsFile
	histogramsFile = store.HistogramsFile
	tracesFile     = "traces.jsonl" // every traced delivery
)

// extraFiles returns the contents of the files to store beside r, by name.
func (j *job) extraFiles(r *runrecord.Record) (map[string][]byte, error) {
	files := map[string][]byte{connsFile: nil}
	var intervalsErr, pointsErr, histogramsErr error
	if j.Merged != nil {
		files[intervalsFile], intervalsErr = json.Marshal(j.Merged.Intervals)
		if len(j.Merged.Intervals) > store.MaxPoints {
			files[store.PointsFile], pointsErr = json.Marshal(j.Merged.Points(store.MaxPoints, j.Case.Shape().Cycle()))
		}
	}
	files[histogramsFile], histogramsErr = json.Marshal(r.Latency)
	j.addDelaysFile(files)
	maps.Copy(files, j.Profiles)
	return files, errors.Join(intervalsErr, pointsErr, histogramsErr,
		addLines(files, connsFile, j.connLines()),
		addLines(files, connsFile, j.tcpLines()),
		addLines(files, store.WritesFile, j.writeLines(r)),
		addLines(files, tracesFile, j.journeyLines()),
		addLines(files, runrecord.FaultFile, j.faultRanges()),
		addLines(files, runrecord.OutagesFile, j.outages),
		addLines(files, store.ReportedFile, j.reportedSamples),
		addLines(files, store.SamplesFile, j.samplesOnce()))
}

// addLines appends a line of JSON for each value to the named file. Without values it creates no file.
func addLines[T any](files map[string][]byte, name string, values []T) error {
	if len(values) == 0 {
		return nil
	}
	// The file of a long run has many megabytes. If it grew line by line, its copies would set the peak of the process's memory.
	size := 0
	if err := eachLine(values, func(line []byte) { size += len(line) + 1 }); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	files[name] = slices.Grow(files[name], size)
	return eachLine(values, func(line []byte) { files[name] = append(append(files[name], line...), '\n') })
}

// eachLine passes the JSON of each value to use.
func eachLine[T any](values []T, use func(line []byte)) error {
	for _, v := range values {
		line, err := json.Marshal(v)
		if err != nil {
			return err
		}
		use(line)
	}
	return nil
}

// connLine is a line of connsFile. It describes one end of a connection.
type connLine struct {
	ID string `json:"id"` // matches an ID in Record.Conns
	transport.Timeline
}

func (j *job) connLines() (lines []connLine) {
	for _, e := range j.ConnEnds {
		lines = append(lines, connLine{ID: e.Record.ID, Timeline: e.Timeline})
	}
	return lines
}
