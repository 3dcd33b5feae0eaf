package causes

import (
	"math"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// These rules hold only for a stall, because they compare it with the rest of the run.

// slight reports whether something that took ns cannot account for much of the stall.
func (t *Signals) slight(ns float64) bool { return ns < goodPart*float64(t.ExcessNs) }

func (t *Signals) benchLate() bool { return t.explains(float64(t.late.ns)) }

func stolenWhileRunning(t *Signals) bool { return t.explains(t.steal.excess) && !t.frozen }
func ended(t *Signals) bool              { return t.gone }
func sharedProcessLate(t *Signals) bool  { return t.inProcess() && t.benchLate() }
func benchAtFault(t *Signals) bool       { return t.explains(float64(t.late.ns - t.late.waitingNs)) }
func benchStarvedItself(t *Signals) bool { return t.benchLate() && t.late.process.WaitsCount }
func windowCollapsed(t *Signals) bool    { return t.LowRate && t.window <= worthAThird }
func tooShort(t *Signals) bool           { return t.ExcessNs < minToBlame && t.cpu.known }

func allPaused(t *Signals) bool {
	return !t.inProcess() && (t.frozen && t.explains(float64(t.late.stoppedNs)) || t.explains(t.throttled.excess) && t.benchLate())
}

// crowd returns the load, in CPUs, from which other programs matter to a machine of this size.
func (t *Signals) crowd() float64 { return max(most, worthAThird*float64(t.cpus)) }

// othersCame reports whether other programs used so many more CPUs than usual.
func (t *Signals) othersCame(cpus float64) bool {
	return t.others.known && t.others.meanRate() >= t.others.usual+cpus/2 && t.others.rate >= t.others.usual+cpus
}

// othersTookOver reports whether server or bench waited for a CPU because other programs came. Less than a crowd can do that
// on the very CPU of a pinned thread, but it is the cause only if the server's own work is not.
func othersTookOver(t *Signals) bool {
	serverAsUsual := t.cpu.known && t.slight(t.cpu.excess)
	return !t.slight(t.starvedNs()) && (t.othersCame(t.crowd()) || t.othersCame(most) && serverAsUsual)
}

func starvedByCrowd(t *Signals) bool {
	return t.others.meanRate() >= t.crowd() && t.explains(t.starvedNs())
}

// starvedNs returns for how long server and bench waited for a CPU. A short delay of the bench may be such a wait whatever it is
// called, because the kernel reports waits late.
func (t *Signals) starvedNs() float64 {
	const short = 100 * ms
	benchNs := t.late.waitingNs
	if t.ExcessNs < short {
		benchNs = t.late.ns
	}
	return float64(benchNs) + max(0, t.cpuWait.excess)
}

// burnedCPU reports whether the server used far more CPU time than usual. Catching up does not count: it takes no more than the
// pause has saved, and a pause that is long enough to have samples of its own shows in them.
func burnedCPU(t *Signals) bool {
	const noises, leastRise = 2, 0.2
	c := &t.cpu
	if t.inProcess() || !c.known || t.ExcessNs < minToBlame || t.seenIdle() || c.excess <= noises*c.noise {
		return false
	}
	// On a busy machine, a busy server gets only a part of a CPU.
	const timesUsual = 5
	if c.inside && t.Standstill && c.rate >= max(timesUsual*c.usual, c.usual+negligible) {
		return true
	}
	wantedNs := c.excess + min(max(0, t.cpuWait.excess), 2*c.excess) // a busy server on a busy machine also waits
	return t.explains(wantedNs) && c.rate >= c.usual+leastRise
}

// seenIdle reports whether the server went without any CPU time for most of the stall, which it does not at other times.
func (t *Signals) seenIdle() bool {
	const tooShortBy = 20 * ms // at most
	return t.idleNs >= max(2*t.usualIdleNs, t.ExcessNs/2, t.ExcessNs*3/4-tooShortBy)
}

// idle reports whether the server used no more CPU time than its timers take, and reading what it cannot pass on.
func (t *Signals) idle() bool {
	c := &t.cpu
	if t.seenIdle() {
		return true
	}
	if c.inside {
		return c.rate <= max(negligible, min(c.usual, most))
	}
	return c.known && c.rate < most && t.slight(c.excess) && c.noise < float64(t.ExcessNs)
}

// lostMoreThanUsual reports whether lost packets explain the stall. On a path that loses some all the time, they explain only the
// few round trips that sending them again takes.
func lostMoreThanUsual(t *Signals) bool {
	const deviations, roundTrips = 4, 4
	expected := t.lost.usualMean * t.lost.length
	return t.lost.amount > expected+deviations*math.Sqrt(expected) || t.lost.amount > 0 && t.ExcessNs <= roundTrips*int64(t.Case.Link.RTT)
}

// onlyServerLeft reports whether nobody got messages, although the bench and the machine were seen to be well.
func (t *Signals) onlyServerLeft() bool {
	return !t.inProcess() && t.Standstill && t.benchOnTime() && t.slight(float64(t.SentLateNs)) && t.machineCalm()
}

func spinning(t *Signals) bool { return t.onlyServerLeft() && t.cpu.inside && t.cpu.rate >= most }

// heldWhileIdle reports whether the messages can only have been with a server that did nothing. One that has a program behind it
// may be waiting for that, and one that has announced a quota is waiting for its end.
func (t *Signals) heldWhileIdle() bool {
	announced := !t.slight(float64(optional.OrZero(t.ServerLimits).ThrottledNs))
	return t.onlyServerLeft() && t.idle() && t.networkSound() && !t.observed.Middle && !announced && !t.mayLinger()
}

func idleOnDisk(t *Signals) bool { return t.heldWhileIdle() && (t.onDisk || t.explains(t.allDiskNs)) }

func asleep(t *Signals) bool {
	return t.heldWhileIdle() && t.slight(t.allDiskNs) && !t.onPath() && !t.proxied()
}

func (t *Signals) benchOnTime() bool { return t.late.known && t.slight(float64(t.late.ns)) }

func (t *Signals) machineCalm() bool {
	if !t.others.known || t.othersCame(t.crowd()) || !t.slight(t.steal.excess) || !t.slight(t.throttled.excess) {
		return false
	}
	if t.cpuWait.known {
		return t.slight(t.starvedNs())
	}
	return t.others.meanRate() < t.crowd()
}

// networkSound reports whether nothing was lost, and neither the jitter nor the queues of --link can hold a message that long.
func (t *Signals) networkSound() bool {
	link := t.Case.Link
	eachWayNs := int64(link.Jitter)
	if link.Rate > 0 {
		eachWayNs += link.QueueBytes() * 1000 * ms / link.BytesPerSec()
	}
	return t.lost.known && t.lost.amount == 0 && !t.explains(float64(eachWayNs))
}

// ruledOut returns the causes that a stall cannot have.
func (t *Signals) ruledOut() (causes []runrecord.EpisodeCause) {
	add := func(cause runrecord.EpisodeCause, is bool) {
		if is {
			causes = append(causes, cause)
		}
	}
	add(runrecord.EpisodeServerBusy, t.cpu.known && t.idle())
	add(runrecord.EpisodeBench, t.benchOnTime() && !t.mayLinger())
	add(runrecord.EpisodeMachine, t.machineCalm())
	add(runrecord.EpisodeNetwork, t.networkSound())
	return causes
}

const unseenServer = "server"

func (t *Signals) unseen() (parts []string) {
	add := func(part string, seen bool) {
		if !seen {
			parts = append(parts, part)
		}
	}
	add(unseenServer, t.cpu.known || !hasServer(t.Record))
	add("middle of the path", !t.observed.Middle)
	add("proxy", !t.proxied())
	add("bench", t.late.known)
	add("machine", t.others.known)
	add("network", t.lost.known)
	return parts
}
