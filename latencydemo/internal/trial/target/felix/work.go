package felix

import (
	"cmp"
	"runtime"
	"runtime/metrics"
	"slices"
	"time"

	"felix/broker"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

const (
	readWorkEvery  = 100 * time.Millisecond
	maxWorkPeriods = 4096
	// maxWatchedSubscriptions is the most that are read so often, since each is locked in turn.
	maxWatchedSubscriptions = 1000
)

// workWatch notes when the checkpoints and the collector of a Felix broker are at work.
type workWatch struct {
	read    func() role.BrokerPeriod // returns the counters since the start, and the time as To
	stopped chan struct{}
	result  chan *role.BrokerWork // nil before mark
}

// newWorkWatch returns a watch of the broker whose counters pressure reads. The collector counts only if the broker has a
// process of its own.
func newWorkWatch(p *runplan.Plan, pressure func() broker.Pressure, clock *clock.Clock, ownProcess bool) *workWatch {
	fewSubscriptions := p.Case.Subscribers()+p.CrowdConns() <= maxWatchedSubscriptions
	collector := newCollectorMetrics()
	read := func() role.BrokerPeriod {
		counters := role.BrokerPeriod{To: clock.Now()}
		if fewSubscriptions {
			for i, checkpoint := range pressure() {
				counters.BlockedNs[i], counters.Dropped[i] = int64(checkpoint.Blocked), int64(checkpoint.TurnedAway)
			}
		}
		if ownProcess {
			counters.Collections, counters.CollectorNs, counters.CollectPauseNs = collector.read()
		}
		return counters
	}
	return &workWatch{read: read, stopped: make(chan struct{})}
}

// mark starts the watch.
func (w *workWatch) mark() {
	if w.result != nil {
		return
	}
	w.result = make(chan *role.BrokerWork, 1)
	before := w.read()
	go func() {
		work := &role.BrokerWork{Total: role.BrokerPeriod{From: before.To}}
		tick := time.NewTicker(readWorkEvery)
		defer tick.Stop()
		for last := false; !last; {
			select {
			case <-w.stopped:
				last = true
			case <-tick.C:
			}
			now := w.read()
			period := now
			period.From = before.To
			period.Add(&before, -1)
			addPeriod(work, period)
			before = now
		}
		w.result <- work
	}()
}

// stop ends the watch. It returns nil without a mark.
func (w *workWatch) stop() *role.BrokerWork {
	if w.result == nil {
		return nil
	}
	close(w.stopped)
	work := <-w.result
	w.result = nil
	return work
}

// addPeriod keeps p unless nothing happened in it. If there are too many, the half with less work goes.
func addPeriod(work *role.BrokerWork, p role.BrokerPeriod) {
	work.Total.Add(&p, 1)
	work.Total.To = p.To
	if p == (role.BrokerPeriod{From: p.From, To: p.To}) {
		return
	}
	if len(work.Periods) == maxWorkPeriods {
		slices.SortStableFunc(work.Periods, func(a, b role.BrokerPeriod) int { return cmp.Compare(workNs(&b), workNs(&a)) })
		work.Periods = work.Periods[:maxWorkPeriods/2]
		slices.SortFunc(work.Periods, func(a, b role.BrokerPeriod) int { return cmp.Compare(a.From, b.From) })
	}
	work.Periods = append(work.Periods, p)
}

// workNs weighs a period. A drop weighs as much as a wait for all of it.
func workNs(p *role.BrokerPeriod) int64 {
	ns := p.CollectorNs + slices.Max(p.BlockedNs[:])
	if slices.Max(p.Dropped[:]) > 0 {
		ns += p.To - p.From
	}
	return ns
}

// collectorMetrics reads the work of this process's garbage collector.
type collectorMetrics struct {
	samples               []metrics.Sample
	pauseOfAllNs, pauseNs int64 // at the last reading: of all processors, and on the clock
}

func newCollectorMetrics() *collectorMetrics {
	return &collectorMetrics{samples: []metrics.Sample{
		{Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/cpu/classes/gc/total:cpu-seconds"},
		{Name: "/cpu/classes/gc/mark/idle:cpu-seconds"},
		{Name: "/cpu/classes/gc/pause:cpu-seconds"}, // of all processors
	}}
}

func (c *collectorMetrics) read() (cycles, cpuNs, pauseNs int64) {
	m := c.samples
	metrics.Read(m)
	ns := func(s metrics.Sample) int64 { return int64(s.Value.Float64() * float64(time.Second)) }
	c.pauseNs += (ns(m[3]) - c.pauseOfAllNs) / int64(runtime.GOMAXPROCS(0)) // which may change between readings
	c.pauseOfAllNs = ns(m[3])
	return int64(m[0].Value.Uint64()), ns(m[1]) - ns(m[2]), c.pauseNs
}
