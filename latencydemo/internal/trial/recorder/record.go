package recorder

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"felix/internal/felix/transport"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/runplan"
)

// Record returns the record of a trial with its files, and the further evidence by which it is judged. The record has no verdict
// yet, and is not trimmed. Record depends only on its arguments, and changes neither.
func Record(p *runplan.Plan, o observe.Observed) (*Outcome, Evidence, error) {
	j := newJob(p, o)
	r := j.record()
	extras, err := j.extraFiles(r)
	return &Outcome{Record: r, Extras: extras}, j.Evidence, err
}

// job is one call of Record. Its method record assigns each figure once. All other methods derive a figure, and change nothing.
type job struct {
	*runplan.Plan
	observe.Observed
	Evidence

	zero            int64                  // t=0 on the shared clock
	reportedSamples []store.ReportedSample // nil if the kernel has shown the server
	outages         []runrecord.Outage     // all of them
}

func newJob(p *runplan.Plan, o observe.Observed) *job {
	return &job{Plan: p.Knowing(o.Learnt), Observed: o}
}

// has reports whether the kind of run has the property.
func (j *job) has(p workload.Property) bool { return workload.Has(&j.Case, p) }

// record derives each figure from the plan, the observations and the figures above it.
func (j *job) record() *runrecord.Record {
	r := j.identity()

	// The messages.
	j.Measurement = j.measurement()
	j.Lagging = j.lagging()
	j.ConnEnds, j.BusiestEnds = j.connEnds()
	j.zero, r.TimeZero = j.timeZero(j.Merged)
	j.Warmup, r.Anomalies = j.anomalies()
	r.Counts = j.counts(r.Anomalies.FinalRead)
	r.Reply, j.Replies = j.reply()
	r.Flow, r.Subscribers = j.flow(r.Reply), j.subscribers()
	r.Tenants, j.TenantErrs = j.tenants()
	r.Rates, j.AcceptedPerSec = j.rates()
	r.Slices, r.Latency = j.ownSlices(), j.latency()
	j.OneWayRemoved = j.lacksOneWay(r.Latency)
	r.Intervals, r.IntervalNs = j.intervals()
	j.Traced = j.traced()
	r.Stages, r.Traces = j.stageRecords()

	// What only some kinds of run have.
	r.Backlog, r.Steps, r.Crowd = j.backlog(), j.steps(), j.crowd()
	r.Fault, j.StopTimeouts = j.fault()

	// The network.
	r.Conns, r.Trimmed = j.conns()
	r.UDP, j.Sockets = j.udp(), j.sockets()
	r.Link, j.LinkUnread = j.link()
	r.Windows = j.measuredWindows(r)

	// The processes and this machine.
	j.Story, j.Noise = j.story(), j.noise()
	r.Build, r.Host, r.Speed, r.Clock = buildRecord(j.Build), j.host(), j.speed(), j.clock()
	r.Processes, j.reportedSamples = j.processes()
	r.Checkpoints, r.Wakeups = j.checkpoints(), j.wakeups()
	r.Activity, r.ServerSet = j.activity(&r.Rates), j.serverSet(&r.Rates)
	r.Reported, r.ServerMemory, r.ServerLimits = asking.WithOwnPauses(j.Story.Nodes, r), j.ServerMemory, j.serverLimits()
	r.SubscriptionDelay = optional.NonZero(optional.OrZero(j.Results.Subs).SubscriptionDelay)
	r.OwnDelays, j.CountedDelays = j.ownDelays(r)

	// The course of the run. The causes of its episodes follow from the record so far.
	j.OverTime = j.overTime(j.Merged, r.OwnDelays)
	r.Outages, j.outages = j.outageRecords(r)
	r.Growth, r.Drift = j.drift(r, j.Merged)
	r.Episodes, r.EpisodeTotals = j.episodes(r)

	// The circumstances.
	r.Machines, j.RemoteMachines = j.machines(r.Host, r.UDP)
	r.Config, r.Promise, r.Versions = j.config(), j.Description.Promise, j.Description.Versions
	r.Probe, r.Nodes = j.probe(r.Conns), j.nodes()
	r.Path, j.MissingInWarmup = j.path(&r.Counts)
	r.Perturbed, r.TopFunctions, r.WriteTrace = j.perturbed(), topFunctions(j.Profiles), j.writeTrace()
	r.DurationNs, r.Phases, r.CostNs = int64(j.Took), optional.NonZero(j.Phases), j.costNs()
	return r
}

// config returns the settings of the system under test, without those that a probe does not have.
func (j *job) config() runrecord.Config {
	c := j.Description.Config
	if sockets := j.socketRecords(); sockets != nil {
		c.Sockets = sockets
	}
	if j.Case.Probe != workload.ProbeNone {
		if c.Broker, c.Client = nil, nil; !j.Traits.QUIC {
			c.Transport = nil
		}
	}
	return c
}

// perturbed lists the instrumentation that distorts the results.
func (j *job) perturbed() []string {
	all := append([]string{}, slowBuildOptions(j.Build)...) // encoded as [] rather than null
	if j.ReachedMeasuring() && j.TraceDense() {
		all = append(all, fmt.Sprintf("trace-every %d", j.TraceEvery()))
	}
	if slices.ContainsFunc(j.ConnEnds, func(e *ConnEnd) bool { return e.Record.Held != nil }) {
		all = append(all, "diagnose")
	}
	if all = append(all, j.Pprof.Perturbed()...); j.Sizes.TraceWrites {
		all = append(all, "trace-writes")
	}
	return all
}

// identity returns a record that identifies the trial but has no results.
func (j *job) identity() *runrecord.Record {
	return &runrecord.Record{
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
		Interrupted: j.Interrupted,
		Files:       []runrecord.File{}, // encoded as [] rather than null
	}
}

// costNs returns the period that the CPU and memory figures cover, or nil.
func (j *job) costNs() *int64 {
	if own := j.ownSlices(); own != nil { // or every process would seem half idle
		return new(own.OwnNs)
	}
	if !j.drained() {
		return nil
	}
	return new(j.DrainEnd - j.MeasureStart)
}

// drained reports whether the trial has got through its measurement and its drain.
func (j *job) drained() bool { return j.ReachedMeasuring() && j.DrainEnd > j.MeasureStart }

// probe says which probe ran, and why the record lacks the fields that it cannot fill. It returns nil for any other trial.
func (j *job) probe(conns []runrecord.Conn) *runrecord.Probe {
	c := &j.Case
	if c.Probe == workload.ProbeNone {
		return nil
	}
	why := map[string]string{"config.broker": "a probe has no broker", "config.client": "a probe has no client of the broker"}
	if c.Probe.Echo() {
		const roundTrips = "an echo measures round trips, in latency.end_to_end; latency.network is the way to the answering end"
		why["intervals.p50_ns"], why["subscribers.p50_ns"] = roundTrips, roundTrips
	}
	if !j.Traits.QUIC {
		why["config.transport"], why["udp"] = "these settings apply only to QUIC", "the probe sends no UDP"
		why["rates.wire_bytes_sent"] = "TCP: only the busiest connections are counted"
		if len(conns) == 0 {
			why["conns"] = "the kernel has reported no statistics of TCP connections"
		}
	}
	return &runrecord.Probe{Name: c.Probe.String(), Transport: c.Transport.String(), Hops: c.Probe.Hops(), RTT: c.Probe.Echo(), Unavailable: why}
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
		addLines(files, store.SamplesFile, j.OverTime.Samples))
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
