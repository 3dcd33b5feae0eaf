package causes

import (
	"math"

	rr "felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// stallRule is a row of the table for stalls. An episode has its blame and its sign. If such stalls have made the result of a run,
// its bottleneck has the code.
type stallRule struct {
	holds func(*scene) bool
	code  rr.BottleneckCode
	blame rr.EpisodeCause
	sign  rr.EpisodeSign
	// pending reports whether the rule reads something that a run still lacks while it goes on. It may be nil.
	pending func(*scene) bool
}

// stallRules are tried in this order. What stops a program from outside comes first, then what the server reports, and then what
// the kernel has counted. That a server merely does nothing comes last, because most other causes leave it idle too.
var stallRules = []stallRule{
	{stolenWhileRunning, rr.BottleneckOthers, rr.EpisodeMachine, rr.SignSteal, machinesPending},
	{allPaused, rr.BottleneckUnknown, rr.EpisodeMachine, rr.SignPause, pausesPending},
	{frozen, rr.BottleneckServerStopped, rr.EpisodeServerStopped, rr.SignFrozen, nil},
	{ended, rr.BottleneckServerStopped, rr.EpisodeServerStopped, rr.SignGone, nil},
	{waitedForBatch, rr.BottleneckClients, rr.EpisodeBench, rr.SignPlanned, loadEndPending},
	{throttled, rr.BottleneckQuota, rr.EpisodeServerStopped, rr.SignThrottled, nil},
	{othersCommandSleeps, rr.BottleneckOtherClients, rr.EpisodeServerStopped, rr.SignOtherClient, reportPending},
	{othersCommand, rr.BottleneckOtherClients, rr.EpisodeServerBusy, rr.SignOtherClient, reportPending},
	{forked, rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignFork, reportPending},
	{collected, rr.BottleneckCollector, rr.EpisodeServerBusy, rr.SignCollector, reportPending},
	{removedKeys, rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignExpiry, expiryPending},
	{reportedBurn, rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignReportedCPU, reportPending},
	{othersTookOver, rr.BottleneckOthers, rr.EpisodeMachine, rr.SignOthers, nil},
	{sharedProcessLate, rr.BottleneckUnknown, rr.EpisodeUnknown, rr.SignShared, nil},
	{benchAtFault, rr.BottleneckClients, rr.EpisodeBench, rr.SignOwnDelay, nil},
	{waitedForDisk, rr.BottleneckServerDisk, rr.EpisodeServerStopped, rr.SignDisk, threadsPending},
	{reportedDiskWait, rr.BottleneckServerDisk, rr.EpisodeServerStopped, rr.SignReportedDisk, reportPending},
	{burnedCPU, rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignCPU, nil},
	{pausedPublishers, rr.BottleneckOtherClients, rr.EpisodeServerStopped, rr.SignSlowReader, pausesOfPublishersPending},
	{starvedByCrowd, rr.BottleneckOthers, rr.EpisodeMachine, rr.SignOthers, nil},
	{benchStarvedItself, rr.BottleneckClients, rr.EpisodeBench, rr.SignOwnDelay, waitsPending},
	{lostMoreThanUsual, rr.BottleneckLoss, rr.EpisodeNetwork, rr.SignLoss, untilTheEnd},
	{tooShort, rr.BottleneckUnknown, rr.EpisodeUnknown, rr.SignShort, nil},
	{spinning, rr.BottleneckServerCPU, rr.EpisodeServerBusy, rr.SignSpinning, nil},
	{idleOnDisk, rr.BottleneckServerDisk, rr.EpisodeServerStopped, rr.SignDisk, untilTheEnd},
	{asleep, rr.BottleneckServerWait, rr.EpisodeServerStopped, rr.SignAsleep, untilTheEnd},
}

// minToBlame is the shortest stall for which the server's CPU time alone can blame it. The host of a virtual machine takes single
// CPUs away for less without a trace, and the server then seems busy or asleep.
const minToBlame = 35 * ms

// explains reports whether stops that took ns in all account for the stall.
func (t *scene) explains(ns float64) bool { return ns >= most*float64(t.ExcessNs) }

// accounts reports whether a time in which the server held every message explains the stall.
func (t *scene) accounts(ns float64) bool { return t.explains(ns) && (t.Standstill || t.Many) }

// standsOut reports whether a reported figure has risen by about the length of the stall, and by far more than it varies.
func (t *scene) standsOut(r reading) bool {
	const noises = 4
	return t.accounts(r.excess) && r.excess > noises*r.noise
}

func (t *scene) inProcess() bool { return inProcess(&t.Case.Case) }

// slight reports whether something that took ns cannot account for much of the stall.
func (t *scene) slight(ns float64) bool { return ns < goodPart*float64(t.ExcessNs) }

func (t *scene) benchLate() bool { return t.explains(float64(t.late.ns)) }

func stolenWhileRunning(t *scene) bool { return t.explains(t.steal.excess) && !t.frozen }
func ended(t *scene) bool              { return t.gone }
func sharedProcessLate(t *scene) bool  { return t.inProcess() && t.benchLate() }
func benchAtFault(t *scene) bool       { return t.explains(float64(t.late.ns - t.late.waitingNs)) }
func benchStarvedItself(t *scene) bool { return t.benchLate() && t.late.process.WaitsCount }
func frozen(t *scene) bool             { return t.frozen && !t.inProcess() }
func throttled(t *scene) bool          { return t.explains(t.throttled.excess) && !t.inProcess() }
func othersCommand(t *scene) bool      { return t.accounts(t.othersWorkNs) }
func forked(t *scene) bool             { return t.accounts(t.forkNs) }
func collected(t *scene) bool          { return t.standsOut(t.collector) }
func pausedPublishers(t *scene) bool {
	return t.pausedNs > 0 && t.explains(t.pausedNs/pausedConns(t.Record))
}
func tooShort(t *scene) bool { return t.ExcessNs < minToBlame && t.cpu.known }

func allPaused(t *scene) bool {
	return !t.inProcess() && (t.frozen && t.explains(float64(t.late.stoppedNs)) || t.explains(t.throttled.excess) && t.benchLate())
}

// othersCommandSleeps is othersCommand for one in which the kernel has seen the server do nothing.
func othersCommandSleeps(t *scene) bool { return othersCommand(t) && t.cpu.known && t.idle() }

// removedKeys names the removal of expired keys. That is work, so it is not why a server was seen to wait. Many small keys go in short
// slices, which can add up to a stall of another cause in the same report.
func removedKeys(t *scene) bool {
	waited := t.seenIdle() || !t.Many && t.cpu.known && t.idle() || !t.slight(t.diskNs)
	return t.standsOut(t.expiry) && !waited && (t.Many || t.fits(t.expiry.excess))
}

// reportedBurn is burnedCPU for a server that the kernel does not show. A report covers about a second, so that catching up after a
// pause cancels out in it, and a short stall drowns.
func reportedBurn(t *scene) bool {
	const shortest = 100 * ms
	return !t.cpu.known && t.ExcessNs >= shortest && t.benchOnTime() && t.standsOut(t.reportedCPU)
}

func waitedForDisk(t *scene) bool {
	const leastNs = 60 * ms // about leastLooks
	return t.diskNs >= max(float64(leastNs), worthAThird*float64(t.ExcessNs))
}

func reportedDiskWait(t *scene) bool {
	lateSync := t.delayedSync && t.Standstill && t.benchOnTime() && !t.standsOut(t.reportedCPU)
	return !t.cpu.known && (lateSync || t.standsOut(t.disk))
}

// crowd returns the load, in CPUs, from which other programs matter to a machine of this size.
func (t *scene) crowd() float64 { return max(most, worthAThird*float64(t.cpus)) }

// othersCame reports whether other programs used so many more CPUs than usual.
func (t *scene) othersCame(cpus float64) bool {
	return t.others.known && t.others.meanRate() >= t.others.usual+cpus/2 && t.others.rate >= t.others.usual+cpus
}

// othersTookOver reports whether server or bench waited for a CPU because other programs came. Less than a crowd can do that
// on the very CPU of a pinned thread, but it is the cause only if the server's own work is not.
func othersTookOver(t *scene) bool {
	serverAsUsual := t.cpu.known && t.slight(t.cpu.excess)
	return !t.slight(t.starvedNs()) && (t.othersCame(t.crowd()) || t.othersCame(most) && serverAsUsual)
}

func starvedByCrowd(t *scene) bool {
	return t.others.meanRate() >= t.crowd() && t.explains(t.starvedNs())
}

// starvedNs returns for how long server and bench waited for a CPU. A short delay of the bench may be such a wait whatever it is
// called, because the kernel reports waits late.
func (t *scene) starvedNs() float64 {
	const short = 100 * ms
	benchNs := t.late.waitingNs
	if t.ExcessNs < short {
		benchNs = t.late.ns
	}
	return float64(benchNs) + max(0, t.cpuWait.excess)
}

// burnedCPU reports whether the server used far more CPU time than usual. Catching up does not count: it takes no more than the
// pause has saved, and a pause that is long enough to have samples of its own shows in them.
func burnedCPU(t *scene) bool {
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
func (t *scene) seenIdle() bool {
	const tooShortBy = 20 * ms // at most
	return t.idleNs >= max(2*t.usualIdleNs, t.ExcessNs/2, t.ExcessNs*3/4-tooShortBy)
}

// idle reports whether the server used no more CPU time than its timers take, and reading what it cannot pass on.
func (t *scene) idle() bool {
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
func lostMoreThanUsual(t *scene) bool {
	const deviations, roundTrips = 4, 4
	expected := t.lost.usualMean * t.lost.length
	return t.lost.amount > expected+deviations*math.Sqrt(expected) || t.lost.amount > 0 && t.ExcessNs <= roundTrips*int64(t.Case.Link.RTT)
}

// onlyServerLeft reports whether nobody got messages, although the bench and the machine were seen to be well.
func (t *scene) onlyServerLeft() bool {
	return !t.inProcess() && t.Standstill && t.benchOnTime() && t.slight(float64(t.SentLateNs)) && t.machineCalm()
}

func spinning(t *scene) bool { return t.onlyServerLeft() && t.cpu.inside && t.cpu.rate >= most }

// heldWhileIdle reports whether the messages can only have been with a server that did nothing. One that has a program behind it
// may be waiting for that, and one that has announced a quota is waiting for its end.
func (t *scene) heldWhileIdle() bool {
	announced := !t.slight(float64(optional.OrZero(t.ServerLimits).ThrottledNs))
	return t.onlyServerLeft() && t.idle() && t.networkSound() && !t.observed.Middle && !announced && !t.mayLinger()
}

func idleOnDisk(t *scene) bool { return t.heldWhileIdle() && (t.onDisk || t.explains(t.allDiskNs)) }

func asleep(t *scene) bool {
	return t.heldWhileIdle() && t.slight(t.allDiskNs) && !onPath(t.Record, t.observed) && !proxied(t.Record)
}

func (t *scene) benchOnTime() bool { return t.late.known && t.slight(float64(t.late.ns)) }

func (t *scene) machineCalm() bool {
	if !t.others.known || t.othersCame(t.crowd()) || !t.slight(t.steal.excess) || !t.slight(t.throttled.excess) {
		return false
	}
	if t.cpuWait.known {
		return t.slight(t.starvedNs())
	}
	return t.others.meanRate() < t.crowd()
}

// networkSound reports whether nothing was lost, and neither the jitter nor the queues of --link can hold a message that long.
func (t *scene) networkSound() bool {
	link := t.Case.Link
	eachWayNs := int64(link.Jitter)
	if link.Rate > 0 {
		eachWayNs += link.QueueBytes() * 1000 * ms / link.BytesPerSec()
	}
	return t.lost.known && t.lost.amount == 0 && !t.explains(float64(eachWayNs))
}

// ruledOut returns the causes that a stall cannot have.
func (t *scene) ruledOut() (causes []rr.EpisodeCause) {
	add := func(cause rr.EpisodeCause, is bool) {
		if is {
			causes = append(causes, cause)
		}
	}
	add(rr.EpisodeServerBusy, t.cpu.known && t.idle())
	add(rr.EpisodeBench, t.benchOnTime() && !t.mayLinger())
	add(rr.EpisodeMachine, t.machineCalm())
	add(rr.EpisodeNetwork, t.networkSound())
	return causes
}

const unseenServer = "server"

func (t *scene) unseen() (parts []string) {
	add := func(part string, seen bool) {
		if !seen {
			parts = append(parts, part)
		}
	}
	add(unseenServer, t.cpu.known || !hasServer(&t.Case.Case))
	add("middle of the path", !t.observed.Middle)
	add("proxy", !proxied(t.Record))
	add("bench", t.late.known)
	add("machine", t.others.known)
	add("network", t.lost.known)
	return parts
}
