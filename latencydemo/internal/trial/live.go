package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"felix/internal/build"
	"felix/internal/small/optional"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/scribe"
	"felix/latencydemo/internal/trial/usage"
)

// reportingLive gives a long trial a scribe. One that only turns out to be long gets it from noteProgress.
var reportingLive = &companion{at: map[moment]step{
	beforeWarmup: (*trial).startFeedIfLong,
	afterPhases:  (*trial).endNews,
	afterRecord:  (*trial).stopFeed,
}}

// feed passes what the runner knows on to a scribe, from a goroutine of its own.
type feed struct {
	scribe  *scribe.Handle
	asker   *asking.Asker // may be nil
	now     func() int64
	quit    chan struct{}
	running sync.WaitGroup

	mu      sync.Mutex
	status  scribe.Status
	outage  control.Outage // the latest that status has had
	sampler *usage.Sampler // nil before the measurement

	taking   sync.Mutex     // guards newsroom
	newsroom *role.Newsroom // nil once the clients may be stopped
}

// longTrial returns the time from which a trial gets reports.
func (t *trial) longTrial() time.Duration { return 2 * t.Live.Every }

func (t *trial) startFeedIfLong(context.Context) {
	if times := t.Times(); t.Live != nil && times.Warmup.Usual+times.Measure.Usual >= t.longTrial() {
		t.startFeed(new(usage.Identify()))
	}
}

// turnsOutLong reports whether the trial has lasted long, or will by its pace so far. It takes no trial that shares the machine
// with others, which spends its time waiting, and would disturb only some of them by starting a process.
func (t *trial) turnsOutLong(p runplan.Progress) bool {
	if t.Live == nil || t.Sizes.Turn.Of > 1 || t.pubs == nil || t.phaseNs == &t.Phases.EndNs {
		return false
	}
	willBe := p.Measured >= t.Live.Every && p.Share > 0 && float64(p.Measured) >= p.Share*float64(t.longTrial())
	return willBe || p.Elapsed-time.Duration(t.Phases.StartNs) >= t.longTrial()
}

// noteProgress takes each report of the trial.
func (t *trial) noteProgress(p runplan.Progress) {
	if t.feed == nil {
		if !t.turnsOutLong(p) {
			return
		}
		t.startFeed(nil)
	}
	f := t.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	s := &f.status
	if s.MeasureStart != t.MeasureStart {
		s.Outset = t.outset()
	}
	if all := optional.OrZero(t.Outages).All; len(all) > 0 && all[len(all)-1] != f.outage {
		s.Outages, f.outage = slices.Clone(all), all[len(all)-1]
		for i, o := range all {
			s.Outages[i].Error = secret.Hide(o.Error, t.Args...)
		}
	}
	s.Phase, s.Skipped, s.MeasureStart, s.MeasureStartTime = p.Phase, p.Missing, t.MeasureStart, t.MeasureStartTime
	if f.sampler = cmp.Or(t.sampler, f.sampler); p.Phase == runplan.PhaseDrain && s.LoadEnd == 0 {
		s.LoadEnd = f.now()
	}
}

func (t *trial) outset() *scribe.Outset {
	var o scribe.Outset
	if t.localServer != nil {
		o.LocalServer = t.localServer.LocalServerResult
	}
	for _, n := range optional.OrZero(t.warmupPublished).Counts {
		o.WarmupPublished += n
	}
	return &o
}

// startFeed leaves it to the scribe to identify the build if id is nil.
func (t *trial) startFeed(id *build.Identity) {
	t.identify()
	heading := recorder.Heading(t.Plan, t.Observed)
	brief := scribe.Brief{
		Case: t.Case, Sizes: t.Sizes, Traits: t.Traits, Path: t.Path, Serve: t.Serve, Description: t.Description, Build: id,
		Clocks: recorder.ClocksOf(&t.Case, t.Machines), Ranks: t.ranks != nil, Nodes: t.Heard.Nodes,
		Processes: []string{t.proc.Name}, Every: t.Live.Every, Dirs: t.Live.Dirs(t.RunID), Started: t.proc.Clock.At(t.Started),
	}
	brief.Heading, _ = heading.Encode() // without it, the scribe says that it cannot work
	var children []*child.Handle
	for _, side := range []role.Side{t.pubs, t.subs, t.link} {
		if c, ok := side.(*child.Handle); ok {
			children, brief.Processes = append(children, c), append(brief.Processes, c.Name())
		}
	}
	f := &feed{
		scribe: scribe.Start(brief, t.SimulatedMachine != nil, t.Live.Tell), asker: t.asker, now: t.proc.Clock.Now, quit: make(chan struct{}),
		newsroom: role.NewNewsroom(t.proc.Name, t.proc.DelaysSince, t.pubs, t.subs), status: scribe.Status{Phase: runplan.PhaseWarmup},
	}
	round := min(time.Second, t.Live.Every/4)
	for _, c := range children {
		c.Follow(round, func(news json.RawMessage) { f.scribe.Send(scribe.Letter{News: news}) })
	}
	every := f.newsroom.Every(round)
	f.running.Go(func() { f.run(every) })
	t.feed = f
}

func (f *feed) run(every time.Duration) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		f.sendNews()
		f.sendStatus()
		select {
		case <-f.quit:
			return
		case <-tick.C:
		}
	}
}

func (f *feed) sendNews() {
	f.taking.Lock()
	defer f.taking.Unlock()
	if f.newsroom != nil {
		news, _ := json.Marshal(f.newsroom.Take(f.now())) // cannot fail: plain data
		f.scribe.Send(scribe.Letter{News: news})
	}
}

func (f *feed) sendStatus() {
	f.mu.Lock()
	status, sampler := f.status, f.sampler
	f.status.Outset, f.status.Outages = nil, nil
	f.mu.Unlock()
	status.Now, status.Time = f.now(), time.Now()
	if sampler != nil {
		status.Readings = sampler.TakeNews()
	}
	if f.asker != nil {
		status.Accounts = f.asker.TakeNews()
	}
	f.scribe.Send(scribe.Letter{Status: &status})
}

// endNews leaves the clients alone. The scribe goes on naming the phase, because a final read can take long.
func (t *trial) endNews(context.Context) {
	f := t.feed
	if f == nil {
		return
	}
	f.taking.Lock()
	f.newsroom = nil
	f.taking.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.status.Phase, f.status.DrainEnd = runplan.PhaseEnd, f.now()
}

func (t *trial) stopFeed(context.Context) {
	if f := t.feed; f != nil {
		close(f.quit)
		f.running.Wait()
		f.scribe.Stop()
	}
}
