package recorder

import (
	"errors"
	"slices"

	"felix/internal/machine/meters"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/runplan"
)

// Heading returns what is known of a trial before it has results, apart from the build and the machine.
func Heading(p *runplan.Plan, o observe.Observed) *runrecord.Record {
	j := newJob(p, o)
	r := j.identity()
	r.Config, r.Promise, r.Versions, r.Probe = j.config(), j.Description.Promise, j.Description.Versions, j.probe(nil)
	r.Latency, r.Anomalies, r.SizeGrade = j.latency(), &runrecord.Anomalies{}, string(runsize.GradeNone)
	// Empty lists are encoded as [] rather than null.
	r.Perturbed, r.Stages, r.Trimmed = append([]string{}, j.Pprof.Perturbed()...), []runrecord.Stage{}, []string{}
	return r
}

// Ongoing is a trial that has not ended. Observed has only what is known before the end, and may cover only its recent time.
type Ongoing struct {
	Plan *runplan.Plan
	observe.Observed
	Heading *runrecord.Record
	Clocks  Clocks
	Ranks   bool // it spans several machines, of which only the first is seen before the end
	Lossy   bool // some messages are missing

	WarmupPublished int64 // which a server may still store
}

// Timed reports whether latencies with the given median are a result.
func (o *Ongoing) Timed(p50Ns *int64) bool {
	if c := &o.Plan.Case; c.Probe.Echo() || c.OnlyWrites() {
		return false
	}
	return o.Clocks.resolve(p50Ns)
}

func (o *Ongoing) begin(m *measure.Merged) (*job, *runrecord.Record) {
	j, r := newJob(o.Plan, o.Observed), new(*o.Heading)
	j.zero, r.TimeZero = j.timeZero(m)
	return j, r
}

// Episodes returns the worst of the episodes in recent that wanted chooses, and the totals of all those. The story must count
// from the first publish.
func (o *Ongoing) Episodes(
	recent *measure.Merged, story asking.Story, wanted func(episode.Span) bool,
) ([]runrecord.Episode, *runrecord.EpisodeTotals) {
	changesByDesign := workload.Has(&o.Plan.Case, workload.PlannedPileUp) // only the end tells which part was meant to be slow
	if changesByDesign || recent.Delivered == 0 || recent.Window.FirstPublishAt == 0 {
		return nil, nil
	}
	j, r := o.begin(recent)
	j.Story, r.OwnDelays = story, &runrecord.OwnDelays{}
	j.OverTime, r.Windows = j.overTime(recent, r.OwnDelays), j.windows(0, 0)
	run := j.episodeRun(r, recent)
	run.Untimed, run.Lossy, run.Wanted = o.Clocks.Untimed, o.Lossy, wanted
	run.Ongoing, run.LacksRanks = true, o.Ranks
	return datedEpisodes(run)
}

// Record returns the record so far with its files. It has neither episodes nor findings.
func (o *Ongoing) Record(whole *measure.Merged, now int64) (*Outcome, error) {
	j, r := o.begin(whole)
	j.Interrupted = true
	r.Build, r.Host, r.DurationNs = buildRecord(j.Build), j.host(), int64(j.Took)
	r.Perturbed = append(slices.Clip(r.Perturbed), slowBuildOptions(j.Build)...)
	r.Counts = runrecord.Counts{Published: int64(whole.Published), Delivered: int64(whole.Delivered), ExpectedUnknown: true}
	seen := &whole.Rates
	published, delivered := byEnd(j,
		throughput{seen.PublishedMsgsPerSec, seen.PublishedBytesPerSec}, throughput{seen.DeliveredMsgsPerSec, seen.DeliveredBytesPerSec})
	r.Rates = runrecord.Rates{
		WindowNs: seen.WindowNs, RunBytes: seen.RunBytes, PeakBacklogBytes: seen.PeakBacklogBytes,
		PublishedMsgsPerSec: published.msgs, PublishedBytesPerSec: published.bytes,
		DeliveredMsgsPerSec: delivered.msgs, DeliveredBytesPerSec: delivered.bytes,
	}
	d := distribution(whole.EndToEnd)
	timed := d != nil && o.Timed(d.P50Ns)
	r.Intervals, r.IntervalNs = intervalRecords(whole.Intervals, timed)
	if timed && o.Clocks.Two {
		r.Latency.OneWay = d
	} else if timed && !j.has(workload.PausedSubscribers) { // whose result is the latency before the pause
		r.Latency.EndToEnd = d
	}
	j.Story = o.Heard.Tell(asking.Span{From: o.MeasureStart, To: now}, j.zero)
	j.Warmup = &measure.Ledger{Counts: runrecord.Counts{Published: o.WarmupPublished}}
	if !o.SeesServer() {
		j.reportedSamples = storedForm(j.Story.Samples)
	}
	j.OverTime = j.overTime(whole, nil)
	r.Outages, j.outages = j.outageRecords(r)
	growth, drift := j.drift(r, whole)
	if o.Clocks.Two && growth != nil { // only the end tells how far the clocks have moved apart
		growth.Latency = nil
		drift = slices.DeleteFunc(drift, func(d runrecord.Drift) bool { return d.Of == runrecord.DriftLatency })
	}
	r.Growth, r.Drift = growth, drift
	files := map[string][]byte{}
	err := errors.Join(addLines(files, store.SamplesFile, j.OverTime.Samples), addLines(files, store.ReportedFile, j.reportedSamples))
	return &Outcome{Record: r, Extras: files}, err
}

// SeesServer reports whether the kernel shows the server. If not, what that reports stands in.
func (o *Ongoing) SeesServer() bool {
	return slices.ContainsFunc(o.Readings, func(r meters.Reading) bool { return r.ServerCPUNs != meters.Unknown })
}
