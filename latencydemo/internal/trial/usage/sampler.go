package usage

import (
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/machine/host"
	"felix/internal/machine/meters"
	"felix/internal/machine/sentinel"
	"felix/internal/machine/serverset"
	"felix/internal/small/thin"
)

// SampleEvery is the length of a reading. Readings end at its multiples on the machine's clock, as the intervals of a run do.
const SampleEvery = 100 * time.Millisecond

// A Sampler reads what server, machine and TCP connections do while a trial measures. Call Start, then Follow every few
// milliseconds, and Stop in any case.
//
// Follow has the frequent work, which takes microseconds and never blocks. Whatever takes longer or makes garbage, such as
// finding new processes, is left to a goroutine, the keeper, which sleeps unless something has changed.
type Sampler struct {
	mu          sync.Mutex // guards these; the keeper holds it only to exchange a meter
	server      meters.ServerMeter
	helpers     meters.CPUMeter // of a container engine
	clientsCPU  meters.CPUMeter
	helpersNs   int64 // since Start
	others      *meters.OthersMeter
	retransmits *meters.RetransmitMeter // nil without TCP
	holds       []*meters.HoldMeter     // one for each program of the server's chain
	sentinel    *sentinel.Process       // may be nil
	births      *meters.Births
	readAt, due int64
	blind       bool // CPU time that is not ours may yet belong to the measurement

	taken       chan meters.Reading // that the keeper has yet to store
	news        chan meters.Reading // the same, for TakeNews
	call        chan struct{}       // wakes the keeper
	keeper      sync.WaitGroup
	serverDue   atomic.Bool // its processes or threads may have changed
	serverGone  atomic.Bool
	anyBorn     atomic.Bool // on the whole machine
	connsStale  atomic.Bool
	manyThreads atomic.Bool // of which the busiest must be chosen again and again

	activity activityWatch

	// These belong to the keeper.
	nodes    *LocalServer
	survey   meters.ServerSurvey
	growth   *meters.Growth
	clients  []int
	served   []meters.Route
	readings []meters.Reading
}

// Sampled says what a Sampler reads.
type Sampled struct {
	Server     *LocalServer
	Sentinel   *sentinel.Process // may be nil
	Ours       []int             // the processes of the bench on this machine; any that is the server counts as that
	TCPClients []int             // those of them whose TCP connections carry the messages
	Clients    []int             // the processes of publishers and subscribers that this rank has started
	Served     []meters.Route    // the server's ends of the connections of other ranks
	// SharedMachine says that other trials or ranks use the machine too, and would pass for other programs.
	SharedMachine bool
}

// OpenSampler opens all files. The clients must have connected.
func OpenSampler(what Sampled) *Sampler {
	const room = 1024 // for 100 s in which the keeper is held up
	s := &Sampler{
		births: meters.OpenBirths(), blind: what.SharedMachine || what.Server.hidden(), sentinel: what.Sentinel,
		taken: make(chan meters.Reading, room), call: make(chan struct{}, 1), nodes: what.Server, clients: what.TCPClients,
		served: what.Served, growth: meters.OpenGrowth(), news: make(chan meters.Reading, room),
	}
	server := s.surveyServer()
	s.activity = activityWatch{server: server, clients: what.Clients}
	s.nodes.JavaHeapBytes = meters.JavaHeapBytes(os.DirFS("/"), server)
	s.clientsCPU.Use(what.Clients)
	ours := slices.DeleteFunc(slices.Clone(what.Ours), func(pid int) bool { return slices.Contains(server, pid) })
	if s.sentinel != nil {
		ours = append(ours, s.sentinel.PID())
	}
	s.activity.ours = ours
	withHelpers := slices.Concat(server, s.nodes.watch.Helpers())
	s.others, s.nodes.CPUs = meters.OpenOthersMeter(ours, withHelpers), serverset.CPUsOf(withHelpers)
	s.nodes.throttleBefore = host.ThrottleCountsOf(server)
	if len(s.clients)+len(s.served) > 0 {
		s.retransmits = meters.OpenRetransmitMeter(s.clients, s.served...)
	}
	for _, p := range s.nodes.chain {
		s.holds = append(s.holds, meters.OpenHoldMeter(p.Passages))
	}
	s.keeper.Go(s.keep)
	return s
}

// Start begins the first reading. Times are those of the trial's clock.
func (s *Sampler) Start(now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.server.Start(now)
	s.read(now)
	s.activity.start()
	for _, h := range s.holds {
		h.Start(now)
	}
}

// Follow takes a reading if one is due.
func (s *Sampler) Follow(now int64) {
	if !s.mu.TryLock() {
		return
	}
	defer s.mu.Unlock()
	for _, h := range s.holds {
		h.Follow(now)
	}
	if now < s.due || len(s.taken) == cap(s.taken) {
		s.server.Step(now)
		return
	}
	r := s.read(now)
	s.taken <- r
	if len(s.news) < cap(s.news) {
		s.news <- r
	}

	const readingsPerChoice, readingsPerStore = 10, 256
	gone := r.State == meters.StateGone
	s.serverGone.Store(gone)
	if r.ServerCPUNs != meters.Unknown && s.births.Any() {
		s.anyBorn.Store(true)
	}
	choiceDue := s.manyThreads.Load() && now/int64(SampleEvery)%readingsPerChoice == 0
	if gone || choiceDue {
		s.serverDue.Store(true)
	}
	s.connsStale.Store(s.retransmits != nil && s.retransmits.Stale() && !gone)
	if s.serverDue.Load() || s.anyBorn.Load() || s.connsStale.Load() || len(s.taken) >= readingsPerStore {
		select {
		case s.call <- struct{}{}:
		default: // it has been called already
		}
	}
}

// TakeNews returns the readings since the previous call, or those of the first 100 s of that time. One goroutine may call it.
func (s *Sampler) TakeNews() (readings []meters.Reading) {
	for len(s.news) > 0 {
		readings = append(readings, <-s.news)
	}
	return readings
}

// read ends a reading and begins the next, which is at least half as long as usual.
func (s *Sampler) read(now int64) meters.Reading {
	const every = int64(SampleEvery)
	r := meters.NewReading(s.readAt, now)
	s.readAt, s.due = now, (now+every/2)/every*every+every
	s.server.Read(&r)
	if !s.nodes.Set.Whole() { // the figures of a part would pass for those of all, but what stops a part is a cause
		part := r
		r = meters.NewReading(part.End-part.Ns, part.End)
		if r.ThrottledNs = part.ThrottledNs; part.State >= meters.StateFrozen {
			r.State = part.State
		}
	}
	r.ClientsCPUNs = s.clientsCPU.Rise()
	helpersNs := s.helpers.Rise()
	s.helpersNs += helpersNs
	serverNs := max(0, r.ServerCPUNs) + helpersNs // none for a server on another machine, or in a process of ours
	if s.blind || r.State == meters.StateGone {
		serverNs = meters.Unknown
	}
	s.others.Read(&r, serverNs)
	if s.retransmits != nil {
		s.retransmits.Read(&r)
	}
	if s.sentinel != nil {
		r.Sentinel = s.sentinel.Take()
	}
	return r
}

// keep is the keeper's loop.
func (s *Sampler) keep() {
	const urgent, usual = time.Second, 10 * time.Second
	var ofServer, ofConns search
	for range s.call {
		s.store()
		if !s.serverDue.Load() && s.anyBorn.Swap(false) && s.growth.Born() {
			s.serverDue.Store(true)
		}
		if s.serverGone.Load() {
			ofServer.repeat(urgent, func() { s.surveyServer() })
		} else if s.serverDue.Load() {
			ofServer.repeat(usual, func() { s.surveyServer() })
		}
		if s.connsStale.Load() {
			ofConns.repeat(usual, s.findConns)
		}
	}
}

// search limits the share of the time that some work of the keeper takes.
type search struct {
	ended time.Time
	took  time.Duration
}

// repeat does the work if it has rested long enough since the last time. The rest has a limit, because the work may only have
// waited for a CPU.
func (s *search) repeat(longestRest time.Duration, work func()) {
	const restPerWork = 500
	if began := time.Now(); began.Sub(s.ended) >= min(longestRest, restPerWork*s.took) {
		work()
		*s = search{time.Now(), time.Since(began)}
	}
}

// surveyServer lets the meter read the present processes of the server, and returns them.
func (s *Sampler) surveyServer() []int {
	s.serverDue.Store(false)
	nodes := s.nodes.watch.Nodes()
	if files := s.survey.Open(nodes); files != nil {
		helpers := s.nodes.watch.Helpers()
		s.mu.Lock()
		s.helpers.Use(helpers)
		previous := s.server.Use(files)
		s.mu.Unlock()
		previous.Close()
	}
	s.manyThreads.Store(s.survey.Chooses())
	pids := slices.Concat(nodes...)
	s.growth.Use(pids)
	return pids
}

func (s *Sampler) findConns() {
	fresh := meters.OpenRetransmitMeter(s.clients, s.served...)
	s.mu.Lock()
	stale := s.retransmits
	s.retransmits = fresh
	s.connsStale.Store(false)
	s.mu.Unlock()
	stale.Close()
}

func (s *Sampler) store() {
	for len(s.taken) > 0 {
		s.readings = Thinning.Append(s.readings, <-s.taken, thin.Full)
	}
}

// Stop closes the files, and returns the readings in chronological order. There are none without Start. Follow must not be
// called any more.
func (s *Sampler) Stop(now int64) []meters.Reading {
	s.mu.Lock()
	started := s.readAt != 0
	last := s.read(now)
	for _, h := range s.holds {
		s.activity.held = append(s.activity.held, h.Stop(now))
	}
	s.mu.Unlock()
	close(s.call)
	s.keeper.Wait()
	s.store()
	if started {
		s.nodes.CPUNs, s.nodes.EngineCPUNs = s.server.UsedNs(), s.helpersNs
		s.nodes.Throttling = host.ThrottleCountsOf(s.nodes.watch.PIDs()).Since(s.nodes.throttleBefore)
	}

	s.server.Use(nil).Close()
	s.others.Close()
	s.births.Close()
	s.growth.Close()
	if s.retransmits != nil {
		s.retransmits.Close()
	}
	if n := len(s.readings); n > 0 && last.Ns < int64(SampleEvery/2) { // alone, its figures would be too rough
		s.readings[n-1] = s.readings[n-1].Join(last)
		s.readings[n-1].Thinned = false // it is hardly longer than others
	} else if started {
		s.readings = append(s.readings, last)
	}
	return s.readings
}
