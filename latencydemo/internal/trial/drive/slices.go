package drive

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/role"
)

// Turns is a trial's place among others that share the machine. See baton.Seat.
type Turns interface {
	Next(ctx context.Context, warm bool) (measuring bool, err error)
	Thorough() bool
	Leave()
}

// CPUClock returns the CPU time of a process so far, in ns, and whether it is known.
type CPUClock func() (ns int64, ok bool)

// Slicer makes the publishers of a saturating load run in slices, and ends their phases. In a slice it opens the lead for
// workload.SliceTime, and waits until the subscribers have passed everything. Only then does it give the turn back.
//
// The first slice is a long one. It holds the warm-up, and then shows the rate of a server that gets no rest.
//
// The warm-up ends in the trial's turn, so what the trial does between its phases disturbs nobody. The measurement ends
// after the rest that follows its last slice, so no trial shuts down while another measures.
type Slicer struct {
	Turns           Turns
	Server, Clients CPUClock

	pubs     *publishers
	resting  atomic.Bool
	result   runrecord.Slices
	longRate float64 // bytes/s
	longCPU  cpuMeter
}

// longestDrain bounds the lead of the short slices. The search may have mistaken a server that warms up for one that needs a
// long lead, and a path that does need it is too slow for slices anyway. A tighter bound would throttle a trial whose long slice
// was slow by chance.
const longestDrain = runsize.SliceTime

// Sliceable is implemented by the publishers of this process, and not by those of a child.
type Sliceable interface{ Attach(*Slicer) }

var _ Sliceable = (*publishers)(nil)

// Attach makes the publishers run in the slices of z. Call it before the warm-up.
func (s *publishers) Attach(z *Slicer) {
	s.slicer, z.pubs = z, s
	if s.plan.Case.System == workload.SystemFelix { // a step of the search would show in the peak memory that a gate judges
		s.lead.searcher = nil
	}
	s.lead.limit.usual = s.plan.Sizes.UsualLead
	s.lead.shut()
}

// Resting reports whether the trial waits for its turn. Any goroutine may call it, also on nil.
func (z *Slicer) Resting() bool { return z != nil && z.resting.Load() }

// start leads a phase whose lead has begun. The caller must call wait when all publishers have returned. z may be nil.
func (z *Slicer) start(ctx context.Context, phase stamped.Phase) (wait func() error) {
	if z == nil {
		return func() error { return nil }
	}
	run := z.measure
	if phase == stamped.PhaseWarmup {
		run = z.warmUp
	}
	ctx, cancel := context.WithCancel(ctx)
	var leading sync.WaitGroup
	var failure error
	leading.Go(func() {
		if err := run(ctx); ctx.Err() == nil { // otherwise the publishers have ended first, and know why
			failure = err
		}
		z.pubs.End()
		z.pubs.lead.dismiss()
	})
	return func() error {
		cancel()
		leading.Wait()
		return failure
	}
}

// warmUp runs the long slice, and then short ones until all trials are warm. So each has had a short rest before it measures.
func (z *Slicer) warmUp(ctx context.Context) error {
	for turn := 0; ; turn++ {
		measuring, err := z.rest(ctx, turn > 1)
		switch {
		case measuring || err != nil:
			return err
		case turn == 0:
			err = z.longSlice(ctx)
		default:
			_, _, err = z.slice(ctx)
		}
		if err != nil {
			return err
		}
	}
}

func (z *Slicer) longSlice(ctx context.Context) error {
	sizes, lead := &z.pubs.plan.Sizes, z.pubs.lead
	auto, began := z.pubs.newAutoWarmup(), time.Now()
	lead.open()
	for warm := sizes.Warmup == 0 && sizes.WarmupTime == 0; !warm && ctx.Err() == nil; {
		role.Sleep(ctx, role.PollEvery)
		switch own := time.Since(began); {
		case sizes.WarmupTime > 0:
			warm = own >= sizes.WarmupTime
		case sizes.Warmup >= 0:
			warm = z.pubs.accepted() >= sizes.Warmup
		default:
			warm = z.pubs.isWarm(auto, runsize.SlicedWarmupFactor*own)
		}
	}
	z.longCPU = cpuMeter{clock: z.wholePath}
	z.longCPU.start()
	before := lead.passedBytes()
	took, _, err := z.finishSlice(ctx, runsize.LongSlice(sizes.Duration, z.Turns.Thorough(), time.Since(began)))
	z.longCPU.stop()
	z.result.LongNs, z.longRate = int64(took), float64(lead.passedBytes()-before)/took.Seconds()
	lead.settle(int64(z.longRate * longestDrain.Seconds()))
	return err
}

// wholePath is the CPUClock of the server and its clients together.
func (z *Slicer) wholePath() (ns int64, ok bool) {
	server, serverOK := z.Server()
	clients, clientsOK := z.Clients()
	return server + clients, serverOK && clientsOK
}

// measure runs the slices that count. Each trial has equally many, and each slice is whole.
func (z *Slicer) measure(ctx context.Context) error {
	r := &z.result
	server, clients, all := cpuMeter{clock: z.Server}, cpuMeter{clock: z.Clients}, cpuMeter{clock: z.wholePath}
	all.start()
	before := z.pubs.lead.passedBytes()
	defer func() {
		r.ServerRestCPUNs, r.ClientsRestCPUNs = server.total(), clients.total()
		if bytes := z.pubs.lead.passedBytes() - before; bytes > 0 {
			r.LongRateShare = z.longRate * time.Duration(r.OwnNs).Seconds() / float64(bytes)
		}
		all.stop()
		if own := all.ns - server.ns - clients.ns; own > 0 && r.LongNs > 0 && !all.unknown && !z.longCPU.unknown {
			r.LongBusyShare = float64(z.longCPU.ns) / float64(r.LongNs) * float64(r.OwnNs) / float64(own)
		}
	}()
	for range runsize.Slices(z.pubs.plan.Sizes.Duration) {
		took, drain, err := z.slice(ctx)
		r.OwnNs += int64(took) // also of a slice that was cut short, whose messages the invalid record has
		if err != nil {
			return err
		}
		r.Count++
		r.DrainNs += int64(drain)
		r.LongestNs = max(r.LongestNs, int64(took))

		began := time.Now()
		server.start()
		clients.start()
		_, err = z.rest(ctx, true)
		clients.stop()
		server.stop()
		r.RestNs += int64(time.Since(began))
		if err != nil {
			return err
		}
	}
	z.Turns.Leave()
	return nil
}

// slice lets the publishers run for one slice. It returns how long that took, and the part of it after the lead was shut.
func (z *Slicer) slice(ctx context.Context) (took, drain time.Duration, err error) {
	z.pubs.lead.open()
	return z.finishSlice(ctx, runsize.SliceTime)
}

// finishSlice is slice for a lead that is open, and stays so for length.
func (z *Slicer) finishSlice(ctx context.Context, length time.Duration) (took, drain time.Duration, err error) {
	began := time.Now()
	role.Sleep(ctx, length)
	drained := z.pubs.lead.shut()
	shutAt := time.Now()
	select {
	case <-drained:
	case <-ctx.Done():
	}
	return time.Since(began), time.Since(shutAt), ctx.Err()
}

// rest gives the turn back and waits for the next.
func (z *Slicer) rest(ctx context.Context, warm bool) (measuring bool, err error) {
	z.resting.Store(true)
	defer z.resting.Store(false)
	return z.Turns.Next(ctx, warm)
}

// cpuMeter sums the CPU time of a process over several periods.
type cpuMeter struct {
	clock   CPUClock
	ns      int64
	unknown bool
}

func (m *cpuMeter) start() { m.ns -= m.read() }
func (m *cpuMeter) stop()  { m.ns += m.read() }

func (m *cpuMeter) read() int64 {
	ns, ok := m.clock()
	m.unknown = m.unknown || !ok
	return ns
}

// total returns the sum, or nil if a reading has failed.
func (m *cpuMeter) total() *int64 {
	if m.unknown {
		return nil
	}
	return &m.ns
}
