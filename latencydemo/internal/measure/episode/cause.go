package episode

import (
	"math"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

const (
	// minToBlame is the shortest wait for which the server's CPU time alone can blame it. The host of a virtual machine takes
	// single CPUs away for less without a trace, and the server then seems busy or asleep.
	minToBlame = 35 * ms
	// muchCPU is the load, in CPUs, from which a program is at work.
	muchCPU = 0.5
	// littleCPU is what an idle server may use, for its timers and for reading what it cannot pass on.
	littleCPU = 0.1
	// collapsedWindow is the share of its usual size at which a congestion window explains a low rate.
	collapsedWindow = 0.25
)

// explain returns the cause of a stretch. It looks at the time in which the slowest message waited, since the rest is spent
// on catching up. If that tells nothing, it looks at the whole of a stretch with a low rate or raised latencies.
func (d *detective) explain(st *stretch) (runrecord.EpisodeCause, runrecord.Evidence) {
	var s scene
	cause, sign := runrecord.EpisodeUnknown, runrecord.EpisodeSign("")
	if st.worst.excessNs > 0 {
		s = d.sceneOf(st.worst)
		s.standstill = d.stoodStill(st)
		cause, sign = d.decide(&s)
	}
	if cause == runrecord.EpisodeUnknown && st.lostNs > st.worst.excessNs {
		s = d.sceneOf(wait{Span: st.Span, excessNs: st.lostNs, many: true})
		s.lowRate = st.rate != nil
		cause, sign = d.decide(&s)
	}
	e := d.evidence(&s)
	if fault, ok := d.faultSpan(); ok && fault.widened(joinWithin).touches(st.Span) {
		e.Planned = "--fault"
		if d.Case.Fault.Kills() {
			cause, sign = runrecord.EpisodeServerStopped, runrecord.SignKilled
		}
	}
	if d.Path && cause == runrecord.EpisodeServerStopped && d.outlastsStop(&s) {
		cause, sign = runrecord.EpisodeUnknown, runrecord.SignOutlasted
	}
	if e.Sign = sign; cause == runrecord.EpisodeUnknown {
		e.RuledOut, e.Unseen = d.ruledOut(&s), d.unseen(&s)
	}
	return cause, e
}

// outlastsStop reports whether the wait went on long after a server that had ended or was frozen ran again, as it does while a
// bridge waits to reconnect.
func (d *detective) outlastsStop(s *scene) bool {
	const leastRest, restOfWait = 500 * ms, 10 // a tenth
	backAt, stopped := s.To, false
	for _, sample := range during(d.Samples, s.Span) {
		switch {
		case sample.ServerState == store.ServerGone, sample.ServerState == store.ServerFrozen:
			backAt, stopped = s.To, true
		case stopped && sample.ServerCPUNs != nil:
			backAt, stopped = sample.AtNs, false
		}
	}
	if fault, ok := d.faultSpan(); ok && fault.touches(s.Span) && d.Case.Fault.Kills() {
		backAt = optional.Or(d.Fault.EndedAtNs, s.To)
	}
	return s.To-backAt > max(leastRest, s.excessNs/restOfWait)
}

// stoodStill reports whether the worst wait of st has hit all who were due a message.
func (d *detective) stoodStill(st *stretch) bool {
	const trickle = 0.1
	share, ok := d.deliveredShare(Span{st.worst.To - st.worst.excessNs, st.worst.To})
	return st.hit >= max(1, d.Case.Fanout) && (!ok || share < trickle)
}

// decide tries the direct observations first. A server that merely had nothing to do comes last, because every other cause
// leaves it idle too.
func (d *detective) decide(s *scene) (runrecord.EpisodeCause, runrecord.EpisodeSign) {
	shared := d.Case.Topology == workload.TopologyInprocess
	benchLate := s.explainedBy(float64(s.late.ns))
	throttled := s.explainedBy(s.throttled.excess)
	switch {
	case s.explainedBy(s.steal.excess) && !s.frozen:
		return runrecord.EpisodeMachine, runrecord.SignSteal
	case !shared && (s.frozen && s.explainedBy(float64(s.late.stoppedNs)) || throttled && benchLate):
		return runrecord.EpisodeMachine, runrecord.SignPause
	case !shared && s.frozen:
		return runrecord.EpisodeServerStopped, runrecord.SignFrozen
	case s.gone:
		return runrecord.EpisodeServerStopped, runrecord.SignGone
	case !shared && throttled:
		return runrecord.EpisodeServerStopped, runrecord.SignThrottled
	case d.othersTookOver(s):
		return runrecord.EpisodeMachine, runrecord.SignOthers
	case shared && benchLate:
		return runrecord.EpisodeUnknown, runrecord.SignShared
	case s.explainedBy(float64(s.late.ns - s.late.waitingNs)):
		return runrecord.EpisodeBench, runrecord.SignOwnDelay
	case !shared && d.burnedCPU(s):
		return runrecord.EpisodeServerBusy, runrecord.SignCPU
	case s.others.meanRate() >= d.crowd() && s.explainedBy(d.starvedNs(s)):
		return runrecord.EpisodeMachine, runrecord.SignOthers
	case benchLate && s.late.process.WaitsCount:
		return runrecord.EpisodeBench, runrecord.SignOwnDelay
	case d.lossExplains(s):
		return runrecord.EpisodeNetwork, runrecord.SignLoss
	case s.lowRate && s.window <= collapsedWindow:
		return runrecord.EpisodeNetwork, runrecord.SignWindow
	case s.excessNs < minToBlame && s.cpu.known:
		return runrecord.EpisodeUnknown, runrecord.SignShort
	case shared || !s.standstill || !d.benchOnTime(s) || !d.machineCalm(s):
	case s.cpu.inside && s.cpu.rate >= muchCPU:
		return runrecord.EpisodeServerBusy, runrecord.SignSpinning
	case d.Middle, d.Path && !s.onDisk: // an idle server may be waiting for the middle
	case d.idle(s) && d.networkSound(s) && s.onDisk:
		return runrecord.EpisodeServerStopped, runrecord.SignDisk
	case d.idle(s) && d.networkSound(s):
		return runrecord.EpisodeServerStopped, runrecord.SignAsleep
	}
	return runrecord.EpisodeUnknown, ""
}

// crowd returns the load, in CPUs, from which other programs matter to a machine of this size.
func (d *detective) crowd() float64 {
	const share = 0.25
	return max(muchCPU, share*float64(d.cpus))
}

// othersCame reports whether other programs used so many more CPUs than usual.
func (d *detective) othersCame(s *scene, cpus float64) bool {
	return s.others.known && s.others.meanRate() >= d.others.usual+cpus/2 && s.others.rate >= d.others.usual+cpus
}

// othersTookOver reports whether server or bench waited for a CPU because other programs came. Less than a crowd can do that
// on the very CPU of a pinned thread, but it is the cause only if the server's own work is not.
func (d *detective) othersTookOver(s *scene) bool {
	serverAsUsual := s.cpu.known && s.negligible(s.cpu.excess)
	return d.starved(s) && (d.othersCame(s, d.crowd()) || d.othersCame(s, muchCPU) && serverAsUsual)
}

// starvedNs returns for how long server and bench waited for a CPU. A short delay of the bench may be such a wait whatever it is
// called, because the kernel reports waits late.
func (d *detective) starvedNs(s *scene) float64 {
	const short = 100 * ms
	benchNs := s.late.waitingNs
	if s.excessNs < short {
		benchNs = s.late.ns
	}
	return float64(benchNs) + max(0, s.cpuWait.excess)
}

func (d *detective) starved(s *scene) bool { return !s.negligible(d.starvedNs(s)) }

// burnedCPU reports whether the server used far more CPU time than usual. Catching up does not count: it takes no more than the
// pause has saved, and a pause that is long enough to have samples of its own shows in them.
func (d *detective) burnedCPU(s *scene) bool {
	const noises, leastRise = 2, 0.2
	c := &s.cpu
	if !c.known || s.excessNs < minToBlame || d.seenIdle(s) {
		return false
	}
	// On a busy machine, a busy server gets only a part of a CPU.
	const timesUsual = 5
	if c.inside && s.standstill && c.rate >= max(timesUsual*d.cpu.usual, d.cpu.usual+littleCPU) && c.excess > noises*c.noise {
		return true
	}
	wantedNs := c.excess + min(max(0, s.cpuWait.excess), 2*c.excess) // a busy server on a busy machine also waits
	return s.explainedBy(wantedNs) && c.excess > noises*c.noise && c.rate >= d.cpu.usual+leastRise
}

// seenIdle reports whether the server went without any CPU time for most of the wait, which it does not at other times.
func (d *detective) seenIdle(s *scene) bool {
	const tooShortBy = 20 * ms // at most
	return s.idleNs >= max(2*d.usualIdleNs, s.excessNs/2, s.excessNs*3/4-tooShortBy)
}

// idle reports whether the server used next to no CPU time.
func (d *detective) idle(s *scene) bool {
	c := &s.cpu
	if d.seenIdle(s) {
		return true
	}
	if c.inside {
		return c.rate <= max(littleCPU, min(d.cpu.usual, muchCPU))
	}
	return c.known && c.rate < muchCPU && s.negligible(c.excess) && c.noise < float64(s.excessNs)
}

// lossExplains reports whether lost packets explain the wait. On a path that loses some all the time, they explain only the few
// round trips that sending them again takes.
func (d *detective) lossExplains(s *scene) bool {
	const deviations, roundTrips = 4, 4
	if s.lost.amount == 0 {
		return false
	}
	expected := d.lost.mean * s.lost.length
	return s.lost.amount > expected+deviations*math.Sqrt(expected) || s.excessNs <= roundTrips*int64(d.Case.Link.RTT)
}

func (d *detective) benchOnTime(s *scene) bool {
	return s.late.known && s.negligible(float64(s.late.ns)) && s.negligible(float64(s.sentLateNs))
}

func (d *detective) machineCalm(s *scene) bool {
	if !s.others.known || d.othersCame(s, d.crowd()) || !s.negligible(s.steal.excess) || !s.negligible(s.throttled.excess) {
		return false
	}
	if s.cpuWait.known {
		return !d.starved(s)
	}
	return s.others.meanRate() < d.crowd()
}

// networkSound reports whether nothing was lost, and neither the jitter nor the queues of --link can hold a message that long.
func (d *detective) networkSound(s *scene) bool {
	link := d.Case.Link
	eachWayNs := int64(link.Jitter)
	if link.Rate > 0 {
		eachWayNs += link.QueueBytes() * 1000 * ms / link.BytesPerSec()
	}
	return s.lost.known && s.lost.amount == 0 && !s.explainedBy(float64(eachWayNs))
}

// ruledOut returns the causes that the wait cannot have. Those of the server need its samples.
func (d *detective) ruledOut(s *scene) (causes []runrecord.EpisodeCause) {
	add := func(cause runrecord.EpisodeCause, is bool) {
		if is {
			causes = append(causes, cause)
		}
	}
	add(runrecord.EpisodeServerBusy, s.cpu.known && d.idle(s))
	add(runrecord.EpisodeBench, s.late.known && s.negligible(float64(s.late.ns)))
	add(runrecord.EpisodeMachine, d.machineCalm(s))
	add(runrecord.EpisodeNetwork, d.networkSound(s))
	return causes
}

func (d *detective) unseen(s *scene) (parts []string) {
	add := func(part string, seen bool) {
		if !seen {
			parts = append(parts, part)
		}
	}
	add("server", s.cpu.known)
	add("middle of the path", !d.Middle)
	add("bench", s.late.known)
	add("machine", s.others.known)
	add("network", s.lost.known)
	return parts
}
