package causes

import (
	"cmp"
	"fmt"
	"time"

	"felix/internal/machine/waitfor"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// syncLess has the setting with which a system waits less for its disk.
var syncLess = map[string]string{
	"redis": "appendfsync everysec", "redis-streams": "appendfsync everysec", "jetstream": "a longer sync_interval",
	"kafka": "a larger flush.messages", "mqtt": "a longer autosave_interval",
}

func (t *Signals) diskAdvice() string {
	sharesSyncs := t.ofRate && t.Case.Load == workload.LoadClosed // more messages at once
	return cmp.Or(syncLess[t.Case.System.String()], "fewer syncs") + phrase.Either(sharesSyncs, ", a faster disk, or a higher --inflight", ", or a faster disk")
}

func disk(t *Signals) *evidence {
	const leastNs = 60 * ms // about leastLooks
	if t.scope != stall {
		return t.waitedFor(waitfor.Disk, t.diskAdvice(), "uninterruptible sleep")
	}
	if t.diskNs < max(float64(leastNs), worthAThird*float64(t.ExcessNs)) {
		return nil
	}
	return &evidence{}
}

func sampledWait(t *Signals) *evidence {
	const try = "a stack dump of the server under load, to find the caller"
	return cmp.Or(t.waitedFor(waitfor.Sleep, try, "a sleep"), t.waitedFor(waitfor.Lock, try, "a lock"))
}

// waitedFor returns the evidence if the sampled waits of one kind explain the result.
func (t *Signals) waitedFor(kind waitfor.Kind, try, unknownCall string) *evidence {
	const impossible = 2 // times the latency: such a wait goes on without messages too
	w := t.server.Wait(kind)
	share := t.share(w.Ns)
	if !t.ofRate && t.medianNs < float64(LongWait) {
		share = t.share(w.Ns - w.LongNs)
	}
	// A wait that most messages meet recurs as often as they come, or at least once in the time that one takes.
	seldom := !t.ofRate && t.perSec(w.Sleeps) < most*min(t.batchesPerSec, float64(time.Second)/t.medianNs)
	// The wait need not take most of the time, since the call also takes CPU time, and the thread must be woken.
	if w.Looks < leastLooks || seldom || t.partOfResult(share) < worthAThird || t.occupied < 1 && share/t.occupied > impossible || t.starved() {
		return nil
	}
	who := fmt.Sprintf("%d of its threads wait", w.Threads)
	if w.Main || w.Threads == 1 {
		who = phrase.Either(w.Main, "its main thread waits", "one of its threads waits")
	}
	return seen(try, "%s in %s for %s", who, cmp.Or(w.Call, unknownCall), t.howLong(share))
}

// idleServer names a server that holds messages without working on them. The kernel cannot tell a lock or a timer in user space
// from the wait for work, so everything else that could hold them must be in sight, and be measured not to.
func idleServer(t *Signals) *evidence {
	s := t.server
	if !s.seen() || !t.clients.seen() || !t.networkClear() || t.scope == loaded && !t.bothEndsSeen() && t.closedWindow() == "" || t.mayWaitElsewhere() {
		return nil
	}
	working := t.share(s.RunNs + s.RunQueueNs + s.Wait(waitfor.Disk).Ns)
	try := "a stack dump of the server under load, to find what it waits for"
	if t.Case.System == workload.SystemFelix && !serverWasRunning(t.Record) {
		try = "--pprof block,mutex --out DIR, and see the stages"
	}
	if unread := t.unreadByServer(); t.scope == loaded && unread >= spare && working < most {
		return seen(try, "it uses %.2f CPUs, with input unread %s of the time", s.cpus, percent(unread))
	}
	// A message may have to wait for halted CPUs to wake, which no counter shows, and for acknowledgements.
	const wakeups, roundTrips, leastWakeup = 4, 3, 75 * time.Microsecond
	wakingNs := wakeups * max(optional.OrZero(t.Host.WakeNs), int64(leastWakeup))
	forAll := func(ns int64) float64 { return t.underWay(float64(ns)) / t.atOnce() }
	held := t.occupied
	if t.Rates.OfferedMsgsPerSec != nil { // between its messages, a server that keeps up has nothing to hold
		held = min(held, t.underWay(t.meanNs))
	}
	idle := held - working - t.clients.demand() - forAll(roundTrips*t.longestRoundTripNs())
	least := most
	if t.occupied < spare { // much of the CPU time is then spent between the messages, so that idle is far too low
		least = most / 2
	}
	if t.partOfResult(idle) < least || idle < forAll(wakingNs) {
		return nil
	}
	return seen(try, "it holds messages and is idle for %s%s", t.howLong(idle), t.fullQueueText())
}

// atOnce returns how many batches are known to share a round trip. Any window of the server may be as small as one.
func (t *Signals) atOnce() float64 {
	if t.paced() {
		return max(1, t.underWay(t.medianNs))
	}
	return 1
}

// mayWaitElsewhere reports whether messages may rest outside the server, or in one that is stopped from outside, or whether its idle
// time may lie between stalls.
func (t *Signals) mayWaitElsewhere() bool {
	_, overQuota := t.ServerQuota()
	announced := t.share(optional.OrZero(t.ServerLimits).ThrottledNs)
	heldBack := overQuota || max(t.mostStolen(), t.stopped.rate, t.throttled.rate, announced) >= negligible
	lingers := t.Linger() > 0
	sentLate := float64(optional.OrZero(optional.OrZero(t.Latency.PublishDelay).P50Ns)) > goodPart*t.medianNs
	return t.onPath() || t.holdsSubscribers() || lingers || t.heldBySubscribers() || t.paced() && sentLate ||
		heldBack || len(t.decisiveStalls()) > 0 || optional.OrZero(t.ServerSet).Proxy != "" || t.proxied()
}
