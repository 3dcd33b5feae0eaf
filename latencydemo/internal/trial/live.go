package trial

import (
	"cmp"
	"encoding/json"
	"os"
	"slices"
	"sync"
	"time"

	"felix/internal/build"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/recorder"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/scribe"
	"felix/latencydemo/internal/trial/usage"
)

// liveReport gives a long trial a scribe: at the start, or when the trial turns out to be long.
type liveReport struct {
	plan    *runplan.Plan
	sides   *sides
	watch   *serverWatch
	inquiry *inquiry
	feed    *feed // nil until the trial has a scribe
}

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
func (l *liveReport) longTrial() time.Duration { return 2 * l.plan.Live.Every }

func (l *liveReport) startIfLong() {
	if times := l.plan.Times(); l.plan.Live != nil && times.Warmup.Usual+times.Measure.Usual >= l.longTrial() {
		l.startFeed(new(usage.Identify()))
	}
}

// turnsOutLong reports whether the trial has lasted long, or will by its pace so far. It takes no trial that shares the machine
// with others, which spends its time waiting, and would disturb only some of them by starting a process.
func (l *liveReport) turnsOutLong(p runplan.Progress) bool {
	if l.plan.Live == nil || l.plan.Sizes.Turn.Of > 1 || l.sides.log.phaseNs == &l.sides.log.Phases.EndNs {
		return false
	}
	willBe := p.Measured >= l.plan.Live.Every && p.Share > 0 && float64(p.Measured) >= p.Share*float64(l.longTrial())
	return willBe || p.Elapsed-time.Duration(l.sides.log.Phases.StartNs) >= l.longTrial()
}

// note takes each report of the load, with its outages so far and what its warm-up has published.
func (l *liveReport) note(p runplan.Progress, all []control.Outage, warmup *role.Published) {
	if l.feed == nil {
		if !l.turnsOutLong(p) {
			return
		}
		l.startFeed(nil)
	}
	f := l.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	s := &f.status
	if s.MeasureStart != l.sides.log.MeasureStart {
		s.Outset = l.outset(warmup)
	}
	if len(all) > 0 && all[len(all)-1] != f.outage {
		s.Outages, f.outage = slices.Clone(all), all[len(all)-1]
		for i, o := range all {
			s.Outages[i].Error = secret.Hide(o.Error, l.plan.Args...)
		}
	}
	s.Phase, s.Skipped, s.MeasureStart, s.MeasureStartTime = p.Phase, p.Missing, l.sides.log.MeasureStart, l.sides.log.MeasureStartTime
	if f.sampler = cmp.Or(l.watch.sampler, f.sampler); p.Phase == runplan.PhaseDrain && s.LoadEnd == 0 {
		s.LoadEnd = f.now()
	}
}

func (l *liveReport) outset(warmup *role.Published) *scribe.Outset {
	var o scribe.Outset
	if l.watch.local != nil {
		o.LocalServer = l.watch.local.LocalServerResult
	}
	for _, n := range optional.OrZero(warmup).Counts {
		o.WarmupPublished += n
	}
	return &o
}

// startFeed leaves it to the scribe to identify the build if id is nil.
func (l *liveReport) startFeed(id *build.Identity) {
	p, s, log := l.plan, l.sides, l.sides.log
	soFar := observe.Observed{RunID: log.runID(), Env: runrecord.MeasuredEnv(os.Environ()), Timeline: log.Timeline, Course: log.Course}
	heading := recorder.Heading(p, soFar)
	brief := scribe.Brief{
		Case: p.Case, Sizes: p.Sizes, Traits: p.Traits, Path: p.Path, Serve: p.Serve, Description: p.Description, Build: id,
		Clocks: recorder.ClocksOf(&p.Case, s.machines()), Ranks: s.ranks != nil, Nodes: l.inquiry.nodes,
		Processes: []string{s.proc.Name}, Every: p.Live.Every, Dirs: p.Live.Dirs(heading.RunID), Started: s.proc.Clock.At(log.Started),
	}
	brief.Heading, _ = heading.Encode() // without it, the scribe says that it cannot work
	var children []*child.Handle
	for _, side := range []role.Side{s.pubs, s.subs, s.link} {
		if c, ok := side.(*child.Handle); ok {
			children, brief.Processes = append(children, c), append(brief.Processes, c.Name())
		}
	}
	f := &feed{
		scribe: scribe.Start(brief, p.SimulatedMachine != nil, p.Live.Tell), asker: l.inquiry.asker, now: s.proc.Clock.Now, quit: make(chan struct{}),
		newsroom: role.NewNewsroom(s.proc.Name, s.proc.DelaysSince, s.pubs, s.subs), status: scribe.Status{Phase: runplan.PhaseWarmup},
	}
	round := min(time.Second, p.Live.Every/4)
	for _, c := range children {
		c.Follow(round, func(news json.RawMessage) { f.scribe.Send(scribe.Letter{News: news}) })
	}
	every := f.newsroom.Every(round)
	f.running.Go(func() { f.run(every) })
	l.feed = f
}

// scribePID returns the process of the scribe, or 0.
func (l *liveReport) scribePID() int {
	if l.feed == nil {
		return 0
	}
	return l.feed.scribe.PID()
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
func (l *liveReport) endNews() {
	f := l.feed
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

func (l *liveReport) stop() {
	if f := l.feed; f != nil {
		close(f.quit)
		f.running.Wait()
		f.scribe.Stop()
	}
}
