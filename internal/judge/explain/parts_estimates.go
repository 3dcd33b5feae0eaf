package explain

import (
	"math"
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/judge/compare"
	"felix/internal/machine/cputime"
	"felix/internal/machine/waitfor"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// estimates returns the tiers of divideChange.
func (d *divider) estimates() [][]Part {
	server, clients := d.onCPU(PartCPU, ServerProcess), d.onCPU(PartClients, clientProcesses...)
	clients.Ns = max(clients.Ns, d.clientStagesNs())
	if d.OnlyServersDiffer { // the same clients only react to the server
		clients.Ns = 0
	}
	switch d.effect.Metric {
	case runrecord.ServerCPUPerMessage:
		server.Ns = d.totalNs
		return [][]Part{{server}}
	case runrecord.CPUSecondsPerGB:
		return [][]Part{{server, clients}}
	case runrecord.ClientCPUPerDelivery:
		clients.Ns = d.totalNs
		return [][]Part{{clients}}
	case runrecord.ChurnP50, runrecord.ChurnP90: // CPU time and locks may as well be those of the load
		return [][]Part{{d.waiting(waitfor.Disk), d.waiting(waitfor.Sleep)}}
	}
	return [][]Part{
		{d.waiting(waitfor.Disk), d.waiting(waitfor.Sleep), d.roundTrip()},
		{server, clients},
		{d.waiting(waitfor.Lock)},
		{{Kind: PartRunQueue, Ns: d.delayed * d.rise(perPublished(runQueueNs))}},
		{d.networkLimit()},
	}
}

// rise returns by how much a value is higher on the slower side, or 0 unless the whole confidence interval says so.
func (d *divider) rise(valueOf func(*runrecord.Record) float64) float64 {
	s := d.Trials.values(valueOf)
	if s.n() == 0 {
		return 0
	}
	if e := s.ratio(quantity{at: wholeMachine, kind: Work}).ByItself(); s.ofSessions && e.Enough && !e.Significant {
		return 0
	}
	if shift, interval := compare.Difference(s.base, s.head, s.paired); d.sign*interval.Low > 0 && d.sign*interval.High > 0 {
		return d.sign * shift
	}
	return 0
}

var clientProcesses = []string{"clients", "publisher", "subscriber"}

// cpuNs returns the CPU time of the named processes, or NaN if that of one of them is unknown.
func cpuNs(r *runrecord.Record, processes ...string) (ns float64) {
	for i := range r.Processes {
		if p := &r.Processes[i]; slices.Contains(processes, p.Name) {
			ns += optional.OrNaN(p.UserNs) + optional.OrNaN(p.SystemNs)
		}
	}
	return ns
}

// onCPU estimates the CPU time of some processes. It names the function that has grown most, if that has much of the time.
func (d *divider) onCPU(kind PartKind, processes ...string) Part {
	const minFunctionShare = 0.25
	part := Part{Kind: kind}
	ns := d.rise(perPublished(func(r *runrecord.Record) float64 { return cpuNs(r, processes...) }))
	if proved := d.ProvedServerCPU(); proved != nil && kind == PartCPU {
		ns = positive(d.sign * float64(proved.Delta))
	}
	workPerMessage := medianOf(d.slower, perPublished(func(r *runrecord.Record) float64 {
		work, _ := workOf(r)
		return work
	}))
	f := d.mostChangedFunction(processes)
	if functionNs := d.sign * float64(f.Delta) * 1e3 * workPerMessage; functionNs > minFunctionShare*ns {
		part.Function, part.Line, part.File, part.FunctionNs = f.Name, f.Line, f.File, functionNs*d.delayed
		if ns == 0 { // the time of the whole process varies too much
			ns = functionNs
		}
	}
	part.Ns = ns * d.delayed
	return part
}

// mostChangedFunction returns the function of the processes whose work has changed most in the direction of the effect, or the zero
// value. Its Delta covers all kinds of that work, such as allocating and copying.
func (d *divider) mostChangedFunction(processes []string) (most Function) {
	work := slices.DeleteFunc(slices.Clone(optional.OrZero(d.Code).Functions), func(f Function) bool {
		return !f.isNewIn(processes) || f.Purpose == cputime.Scheduling || f.Purpose == cputime.Sleeps
	})
	for i, f := range work {
		for _, other := range work[i+1:] {
			if other.Name == f.Name {
				f.Delta += other.Delta
			}
		}
		if d.sign*float64(f.Delta) > d.sign*float64(most.Delta) {
			most = f
		}
	}
	return most
}

// clientStagesNs estimates the latency inside Felix's clients. The other stages of a client also grow if the server holds it back.
func (d *divider) clientStagesNs() float64 {
	if !d.effect.IsLatency() {
		return 0
	}
	return 1e3 * d.rise(func(r *runrecord.Record) float64 { return stageMicros(r, "hand-over", false) })
}

// runQueueNs returns for how long the server has waited for a CPU, or NaN.
func runQueueNs(r *runrecord.Record) float64 {
	if ns, ok := causes.ServerRunQueueNs(r); ok {
		return float64(ns)
	}
	return math.NaN()
}

// roundTrip estimates the delay of the network.
func (d *divider) roundTrip() Part {
	part := Part{Kind: PartNetwork}
	hasPath := func(r *runrecord.Record) bool { return !causes.QUICOnLoopback(r) }
	if d.effect.IsLatency() && slices.ContainsFunc(d.slower, hasPath) && !d.wakeupsExplainNetwork() {
		part.Ns = d.rise(func(r *runrecord.Record) float64 { return optional.OrNaN(optional.NonZero(causes.DistanceNs(r))) })
	}
	return part
}

var networkBottlenecks = []runrecord.BottleneckCode{
	runrecord.BottleneckLoss, runrecord.BottleneckNetworkWindow, runrecord.BottleneckReceiveQueue, runrecord.BottleneckPackets,
	runrecord.BottleneckBandwidth, runrecord.BottleneckDelay, runrecord.BottleneckNagle,
}

// networkLimit claims the rest of the change if the network has become the bottleneck.
func (d *divider) networkLimit() Part {
	part := Part{Kind: PartNetwork}
	if b := newBottleneck(d.faster, d.slower); b != nil && slices.Contains(networkBottlenecks, b.Code) {
		part.Ns = d.totalNs
	}
	return part
}

// newBottleneck returns a bottleneck that most of the slower trials have, and most of the faster ones lack, or nil.
func newBottleneck(faster, slower []*runrecord.Record) *runrecord.Bottleneck {
	b, before := causes.OfAll(slower), causes.OfAll(faster)
	if b == nil || !b.Known() || before != nil && before.Code == b.Code {
		return nil
	}
	return &b.Bottleneck
}
