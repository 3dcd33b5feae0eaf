package causes

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"felix/internal/machine/waitfor"
	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// syncLess has the setting with which a system waits less for its disk.
var syncLess = map[string]string{
	"redis": "appendfsync everysec", "redis-streams": "appendfsync everysec", "jetstream": "a longer sync_interval",
	"kafka": "a larger flush.messages", "mqtt": "a longer autosave_interval",
}

func diskAdvice(c *workload.Case, ofRate bool) advice.Advice {
	try := advice.Advice{advice.Say(cmp.Or(syncLess[c.System.String()], "fewer syncs") + ", or a faster disk")}
	if ofRate && c.Load == workload.LoadClosed {
		try = append(try, advice.Set("inflight", ample*c.Inflight).Noting("so that more messages share a sync"))
	}
	return try
}

func disk(res result, cpu loads, try advice.Advice) *evidence {
	return waitedFor(res, cpu, waitfor.Disk, "uninterruptible sleep", try...)
}

func sampledWait(res result, cpu loads) *evidence {
	try := advice.Say("a stack dump of the server under load, to find the caller")
	return cmp.Or(waitedFor(res, cpu, waitfor.Sleep, "a sleep", try), waitedFor(res, cpu, waitfor.Lock, "a lock", try))
}

// waitedFor returns the evidence if the server's sampled waits of one kind explain the result. They need not take most of the time,
// since the call also takes CPU time, and the thread must be woken.
func waitedFor(res result, cpu loads, kind waitfor.Kind, unknownCall string, try ...advice.Way) *evidence {
	w := cpu.server.Wait(kind)
	share := res.share(w.Ns)
	if !res.ofRate && res.medianNs < float64(LongWait) {
		share = res.share(w.Ns - w.LongNs)
	}
	// A wait that most messages meet recurs as often as they come, or at least once in the time that one takes.
	seldom := !res.ofRate && res.perSec(w.Sleeps) < most*min(res.batchesPerSec, float64(time.Second)/res.medianNs)
	// One that takes twice as long as there are messages goes on without them too.
	unrelated := res.occupied < 1 && share > 2*res.occupied
	if w.Looks < leastLooks || seldom || unrelated || res.partOfResult(share) < worthAThird || cpu.starved() {
		return nil
	}
	who := fmt.Sprintf("%d of its threads wait", w.Threads)
	if w.Main || w.Threads == 1 {
		who = phrase.Either(w.Main, "its main thread waits", "one of its threads waits")
	}
	return seen("%s in %s for %s", who, cmp.Or(w.Call, unknownCall), res.howLong(share)).advising(try...)
}

// idleServer names a server that holds messages without working on them. The kernel cannot tell a lock or a timer in user space
// from the wait for work, so everything else that could hold them must be in sight, and be measured not to.
func idleServer(res result, r *runrecord.Record, cpu loads, conns senders, mayWaitElsewhere bool) *evidence {
	s, notOnTheWay := cpu.server, conns.clear(res.medianNs) && !receivedOutOfOrder(r.Conns)
	queueUnseen := res.scope == loaded && !conns.bothEndsSeen() && conns.heldByServer() == 0
	if !s.seen() || !cpu.clients.seen() || !notOnTheWay || queueUnseen || mayWaitElsewhere {
		return nil
	}
	working := res.share(s.RunNs + s.RunQueueNs + s.Wait(waitfor.Disk).Ns)
	try := "a stack dump of the server under load, to find what it waits for"
	if r.Case.System == workload.SystemFelix && !serverWasRunning(r) {
		try = "--pprof block,mutex --out DIR, and see the stages"
	}
	if unread := conns.unreadByServer(); res.scope == loaded && unread >= spare && working < most {
		return seen("it uses %.2f CPUs, with input unread %s of the time", s.cpus, percent(unread)).saying(try)
	}
	if idle := idleWithMessages(res, r, working+cpu.clients.demand()); idle > 0 {
		return seen("it holds messages and is idle for %s%s", res.howLong(idle), fullQueueText(r)).saying(try)
	}
	return nil
}

// idleWithMessages returns the share of the time in which a message is under way, and neither is worked on nor travels. It returns 0
// unless that is most of the result. working is the share in which server or clients work.
func idleWithMessages(res result, r *runrecord.Record, working float64) float64 {
	// A message may have to wait for halted CPUs to wake, which no counter shows, and for acknowledgements.
	const wakeups, roundTrips, leastWakeup = 4, 3, 75 * time.Microsecond
	atOnce := 1.0 // the batches that are known to share a round trip; any window of the server may be as small as one
	if res.paced {
		atOnce = max(1, res.underWay(res.medianNs))
	}
	forAll := func(ns int64) float64 { return res.underWay(float64(ns)) / atOnce }
	held := res.occupied
	if r.Rates.OfferedMsgsPerSec != nil { // between its messages, a server that keeps up has nothing to hold
		held = min(held, res.underWay(res.meanNs))
	}
	idle, least := held-working-forAll(roundTrips*pathOf(r).rttNs), most
	if res.occupied < spare { // much of the CPU time is then spent between the messages, so that idle is far too low
		least = most / 2
	}
	if res.partOfResult(idle) < least || idle < forAll(wakeups*max(optional.OrZero(r.Host.WakeNs), int64(leastWakeup))) {
		return 0
	}
	return idle
}

// mayWaitElsewhere reports whether messages may rest outside the server, or in one that is stopped from outside, or whether its idle
// time may lie between stalls.
func (t *stretch) mayWaitElsewhere() bool {
	_, overQuota := ServerQuota(t.Record)
	stolen := slices.ContainsFunc(t.machines(), func(m machine) bool { return m.steal >= negligible })
	heldBack := overQuota || stolen || max(t.stopped, t.throttled, t.announced()) >= negligible
	sentLate := t.paced && float64(optional.OrZero(optional.OrZero(t.Latency.PublishDelay).P50Ns)) > goodPart*t.medianNs
	inClients := holdsSubscribers(&t.Case.Case) || t.Linger() > 0 || t.senders.heldBySubscribers() || sentLate
	inRelay := onPath(t.Record, t.observed) || proxied(t.Record) || optional.OrZero(t.ServerSet).Proxy != ""
	return heldBack || inClients || inRelay || t.stallsDecide()
}
