package recorder

import (
	"errors"
	"slices"
	"time"

	"felix/internal/machine/meters"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/runplan"
)

// Heading returns what is known of a trial before it has results, apart from the build and the machine.
func Heading(p *runplan.Plan, o observe.Observed) *runrecord.Record {
	j := &job{Plan: p, Observed: o}
	r := j.newRecord()
	j.recordSystem(r)
	r.Perturbed = append(r.Perturbed, j.Pprof.Perturbed()...)
	return r
}

// Clocks tells how the clocks of publishers and subscribers compare. The zero value stands for one clock.
type Clocks struct {
	Two     bool
	Untimed bool   // they differ too much for the latencies of episodes
	ErrorNs *int64 // nil if it is unknown
}

// ClocksOf compares the clocks of the trial that has the given heading.
func ClocksOf(p *runplan.Plan, o observe.Observed, heading *runrecord.Record) (c Clocks) {
	if o.Machines == nil || o.Machines.ClientsShareClock() || !heading.Case.RunKind().End.TwoClocks() {
		return c
	}
	c.Two, c.Untimed = true, !(&job{Plan: p, Observed: o}).clocksAgree(heading)
	if errorNs, known := o.Machines.ClockError("publisher", "subscriber"); known {
		c.ErrorNs = &errorNs
	}
	return c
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
	return !o.Clocks.Two || optional.OrNaN(o.Clocks.ErrorNs) <= maxClockErrorShare*optional.OrNaN(p50Ns)
}

func (o *Ongoing) begin(m *measure.Merged) (*job, *runrecord.Record) {
	j, r := &job{Plan: o.Plan, Observed: o.Observed}, new(*o.Heading)
	j.recordTimeZero(r, m)
	return j, r
}

// Episodes returns the worst of the episodes in recent that wanted chooses, and the totals of all those. The story must count
// from the first publish.
func (o *Ongoing) Episodes(
	recent *measure.Merged, story asking.Story, wanted func(episode.Span) bool,
) ([]runrecord.Episode, *runrecord.EpisodeTotals) {
	changesByDesign := o.Plan.Case.Backlog > 0 || o.Plan.Case.Ramp > 0 // only the end tells which part was meant to be slow
	if changesByDesign || recent.Delivered == 0 || recent.Window.FirstPublishAt == 0 {
		return nil, nil
	}
	j, r := o.begin(recent)
	j.Story, r.OwnDelays = story, &runrecord.OwnDelays{}
	r.Windows = j.windows(0, 0)
	run := j.episodeRun(r, recent)
	run.Untimed, run.Lossy, run.Wanted = o.Clocks.Untimed, o.Lossy, wanted
	run.Ongoing, run.LacksRanks = true, o.Ranks
	episodes, totals := episode.Find(run)
	for i := range episodes {
		episodes[i].Time = r.TimeZero.Add(time.Duration(episodes[i].AtNs))
	}
	return episodes, totals
}

// Record returns the record so far with its files. It has neither episodes nor findings.
func (o *Ongoing) Record(whole *measure.Merged, now int64) (*Outcome, error) {
	j, r := o.begin(whole)
	j.Interrupted, r.Perturbed = true, slices.Clip(r.Perturbed)
	j.recordBuildAndHost(r)
	r.DurationNs = int64(j.Took)
	r.Counts = runrecord.Counts{Published: int64(whole.Published), Delivered: int64(whole.Delivered), ExpectedUnknown: true}
	r.Rates = whole.Rates
	recordIntervals(r, whole.Intervals)
	switch d := distribution(whole.EndToEnd); {
	case d == nil || !o.Timed(d.P50Ns):
		removeLatencyBreakdowns(r)
	case o.Clocks.Two:
		r.Latency.OneWay = d
	case j.Case.Backlog == 0: // whose result is the latency before the pause
		r.Latency.EndToEnd = d
	}
	if j.Case.Alone() {
		recordAlone(j, r)
	}
	j.Story = o.Heard.Tell(asking.Span{From: o.MeasureStart, To: now}, j.zero)
	j.Warmup = &measure.Ledger{Counts: runrecord.Counts{Published: o.WarmupPublished}}
	if !o.SeesServer() {
		j.reportedSamples = storedForm(j.Story.Samples)
	}
	j.recordEpisodes(r, whole)           // for the drift
	if o.Clocks.Two && r.Growth != nil { // only the end tells how far the clocks have moved apart
		r.Growth.Latency = nil
		r.Drift = slices.DeleteFunc(r.Drift, func(d runrecord.Drift) bool { return d.Of == runrecord.DriftLatency })
	}
	r.Episodes, r.EpisodeTotals = nil, nil
	files := map[string][]byte{}
	err := errors.Join(addLines(files, store.SamplesFile, j.samples()), addLines(files, store.ReportedFile, j.reportedSamples))
	return &Outcome{Record: r, Extras: files}, err
}

// SeesServer reports whether the kernel shows the server. If not, what that reports stands in.
func (o *Ongoing) SeesServer() bool {
	return slices.ContainsFunc(o.Readings, func(r meters.Reading) bool { return r.ServerCPUNs != meters.Unknown })
}
