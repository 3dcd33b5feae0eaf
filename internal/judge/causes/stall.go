package causes

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"

	"felix/internal/judge/stat"
	"felix/internal/machine/pause"
	"felix/internal/machine/waitfor"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// Stall is a time in which a subscriber waited far too long, for one message or for any.
type Stall struct {
	Span
	ExcessNs   int64 // beyond the usual wait; this is the time that a cause must explain
	SentLateNs int64 // by how much our publisher was behind its schedule with that message
	Many       bool  // it stands for the short waits of many messages
	Standstill bool  // as far as can be seen, nobody got messages meanwhile
}

// scene tells what server, clients, machine and network did during a stall, compared with the rest of the run. What was not seen
// is zero.
//
// A sum over CPUs or threads is no time on the clock: 1 ms on each of 32 CPUs does not hold a message up for 32 ms. So cpuWait and
// steal are those of the thread and the CPU that lost most.
type scene struct {
	*runrecord.Record // of the whole run
	Stall
	observed *Observed
	ns       float64 // its length
	cpus     int     // that the run may use; at least 1

	cpu, cpuWait, throttled, others, steal, lost reading

	frozen, gone, onDisk bool    // the server was seen in this state
	idleNs, usualIdleNs  int64   // its longest time without CPU time; see store.Sample.ServerIdleNs
	diskNs               float64 // for which those of its threads that handle messages waited for the disk, beyond the usual
	allDiskNs            float64 // the same with the usual, which is much for a server that syncs every message
	window               float64 // the lowest store.Sample.WindowShare; 1 if it is unknown
	late                 lateness
	loadEndNs            int64

	// By the server's own report.
	reportedCPU, collector, disk, expiry reading
	othersWork                           runrecord.OthersWork // the command of other clients that took longest
	othersWorkNs, forkNs                 float64
	pausedNs                             float64 // for other programs' subscribers, summed over the connections of the publishers
	delayedSync                          bool
}

// lateness tells for how long the bench was late.
type lateness struct {
	known                bool
	process              *Process // the latest
	cause                pause.Cause
	ns                   int64 // for any cause
	stoppedNs, waitingNs int64
}

// Usual knows what the samples of a run show outside its stalls, and compares each stall with that.
type Usual struct {
	record                                             *runrecord.Record
	observed                                           *Observed
	cpu, cpuWait, throttled, others, steal, lost, disk counter
	reportedCPU, collector, reportedDisk, expiry       reportedCounter

	elsewhere     map[int]counter // others, for the other machines
	idleNs, endNs int64
	cpus          int
	foregroundIO  float64 // the share of the sampled waits for the disk that is of threads which handle messages
}

// lossReportedWithin is how long after a stall its lost packets may be counted. A sender learns of them from later acks.
const lossReportedWithin = 250 * ms

// NewUsual looks at the samples of a run until endNs, apart from the spans that stalled reports. Of r it needs the case, the
// activity, the windows and the server's limits.
func NewUsual(r *runrecord.Record, o *Observed, endNs int64, stalled func(Span) bool) *Usual {
	// Samples differ in length, so this looks at even distances, and yields a long one several times.
	calmBy := func(margin int64) iter.Seq[*store.Sample] {
		const maxLooks = 50_000
		return func(yield func(*store.Sample) bool) {
			for at := int64(0); at < endNs; at += max(50*ms, endNs/maxLooks) {
				found := o.During(Span{at, at + 1})
				if len(found) > 0 && !stalled(SpanOf(&found[0]).Widened(margin)) && !yield(&found[0]) {
					return
				}
			}
		}
	}
	calm, diskNs := calmBy(0), waitedNs[waitfor.Disk]
	u := &Usual{
		record: r, observed: o, cpus: 1, endNs: endNs,
		cpu: newCounter(serverCPUNs, calm), cpuWait: newCounter(serverWaitNs, calm), throttled: newCounter(throttledNs, calm),
		others: newCounter(othersCPUNs, calm), steal: newCounter(stealNs, calm), disk: newCounter(diskNs, calm),
		lost:        newCounter(lostPackets, calmBy(lossReportedWithin)),
		reportedCPU: newReportedCounter(o, reportedCPUNs), collector: newReportedCounter(o, reportedCollectorNs),
		reportedDisk: newReportedCounter(o, reportedDiskNs), expiry: newReportedCounter(o, reportedExpiryNs),
		foregroundIO: min(1, float64(optional.OrZero(r.Activity).Server.Wait(waitfor.Disk).Ns)/max(1, o.sum(diskNs, always))),
	}
	u.elsewhere = othersElsewhere(optional.OrZero(r.Activity), calm)
	u.lost.known = true // without calm samples, no loss is usual
	for i := range o.Samples {
		u.cpus = max(u.cpus, o.Samples[i].CPUs)
	}
	var idle []float64
	for s := range calm {
		idle = append(idle, float64(optional.OrZero(s.ServerIdleNs)))
	}
	if len(idle) > 0 {
		u.idleNs = int64(stat.Percentile(idle, 90))
	}
	return u
}

// Blame returns the cause of a stall, and what was seen meanwhile.
func (u *Usual) Blame(s Stall) (runrecord.EpisodeCause, runrecord.Evidence) {
	t := u.sceneOf(s)
	blame, e := runrecord.EpisodeUnknown, t.evidence()
	if i := slices.IndexFunc(stallRules, func(r stallRule) bool { return r.holds(t) }); i >= 0 {
		blame, e.Sign = stallRules[i].blame, stallRules[i].sign
		t.addReported(&e)
	}
	if e.Sign == runrecord.SignPlanned {
		e.Planned = t.unfilledBatch()
	}
	if blame == runrecord.EpisodeUnknown {
		e.RuledOut, e.Unseen = t.ruledOut(), t.unseen()
	}
	return blame, e
}

func (u *Usual) sceneOf(s Stall) *scene {
	o := u.observed
	diskWait := u.disk.read(o, s.Span)
	t := &scene{
		Record: u.record, observed: o, Stall: s, ns: float64(s.Length()), cpus: u.cpus,
		cpu: u.cpu.read(o, s.Span), cpuWait: u.cpuWait.read(o, s.Span), throttled: u.throttled.read(o, s.Span),
		others: u.others.read(o, s.Span), steal: u.steal.read(o, s.Span),
		usualIdleNs: u.idleNs, window: 1, late: o.latenessIn(s),
	}
	t.diskNs, t.allDiskNs = u.foregroundIO*diskWait.excess, u.foregroundIO*diskWait.rate*t.ns
	t.reportedCPU, t.collector, t.disk = u.reportedCPU.read(o, s.Span), u.collector.read(o, s.Span), u.reportedDisk.read(o, s.Span)
	t.expiry, t.loadEndNs = u.expiry.read(o, s.Span), u.endNs
	t.readEvents()
	t.readPauses()
	if !s.Many { // a server that is throttled cannot pass this message on, however often that happens to it
		t.throttled.excess = max(t.throttled.excess, t.throttled.rate*t.ns)
	}
	// The kernel sums the throttling over the CPUs on which the cgroup had work, and does not tell how many those were. But a
	// throttled thread waits for a CPU, be it one of the server or, in the same cgroup, one of the bench.
	seenNs := max(t.throttled.excess/float64(u.cpus), t.cpuWait.amount, float64(t.late.waitingNs))
	t.throttled.excess = min(t.throttled.excess, seenNs)
	u.lookWhereStarved(t)
	t.lost = u.lostIn(s.Span)
	for _, sample := range o.During(s.Span) {
		if blurs(&sample, s.Span) {
			continue
		}
		t.frozen = t.frozen || sample.ServerState == store.ServerFrozen
		t.gone = t.gone || sample.ServerState == store.ServerGone
		t.onDisk = t.onDisk || sample.ServerState == store.ServerOnDisk
		t.idleNs = max(t.idleNs, optional.OrZero(sample.ServerIdleNs))
		t.window = min(t.window, optional.Or(sample.WindowShare, 1))
	}
	pauses := o.ServerPauses
	for i := sort.Search(len(pauses), func(i int) bool { return pauses[i].To > s.From }); i < len(pauses) && pauses[i].From < s.To; i++ {
		t.frozen = t.frozen || t.explains(float64(pauses[i].Overlap(s.Span)))
	}
	return t
}

// lostIn reads the lost packets of a stall. They are unknown if some were lost around it, and nothing tells when.
func (u *Usual) lostIn(stall Span) reading {
	reported := Span{stall.From, stall.To + lossReportedWithin}
	lost := u.lost.read(u.observed, reported)
	if !lost.known {
		lost = u.lost.read(u.observed, stall) // the samples end with the run
	}
	for _, sample := range u.observed.During(reported) {
		mayHideLoss := blurs(&sample, stall) && optional.OrZero(lostPackets(&sample)) > 0 && lost.amount < 1
		if sample.LossUntimed || mayHideLoss {
			return reading{}
		}
	}
	return lost
}

func (o *Observed) latenessIn(s Stall) lateness {
	latest := lateness{known: len(o.Clients) > 0}
	for i := range o.Clients {
		p := &o.Clients[i]
		var total int64
		byCause := map[pause.Cause]int64{}
		for _, delay := range p.delaysOf(s) {
			byCause[delay.Cause] += delay.Length()
			total += delay.Length()
		}
		latest.known = latest.known && p.UnlistedNs < s.ExcessNs/3
		if total <= latest.ns {
			continue
		}
		latest.process, latest.ns, latest.stoppedNs, latest.waitingNs = p, total, byCause[pause.Stopped], byCause[pause.Waiting]
		for _, cause := range []pause.Cause{pause.Stopped, pause.Busy, pause.Collecting, pause.Waiting} {
			if byCause[cause] > byCause[latest.cause] {
				latest.cause = cause
			}
		}
	}
	return latest
}

// delaysOf returns the delays that can account for s, cut to its length. A process passes a message on when it gets to run, and a
// message passes it twice. So many short delays do not explain one long wait.
func (p *Process) delaysOf(s Stall) (delays []Delay) {
	const passes, long = 2, 60 * ms
	first := sort.Search(len(p.Delays), func(i int) bool { return p.Delays[i].To > s.From })
	for _, d := range p.Delays[first:] {
		if d.From >= s.To {
			break
		}
		delays = append(delays, Delay{Span{max(d.From, s.From), min(d.To, s.To)}, d.Cause})
	}
	if s.Many || s.ExcessNs < long {
		return delays
	}
	slices.SortStableFunc(delays, func(a, b Delay) int { return cmp.Compare(b.Length(), a.Length()) })
	return delays[:min(passes, len(delays))]
}

// evidence returns the figures of a stall for the record.
func (t *scene) evidence() runrecord.Evidence {
	cpus := func(v float64) *float64 { return new(math.Round(1000*v) / 1000) }
	e := runrecord.Evidence{ServerWaitNs: t.cpuWait.excessNs(), ThrottledNs: t.throttled.excessNs(), StealNs: t.steal.excessNs()}
	if t.cpu.known {
		e.ServerCPU, e.UsualServerCPU = cpus(t.cpu.rate), cpus(t.cpu.usual)
	}
	if t.others.known {
		e.OthersCPU, e.UsualOthersCPU = cpus(t.others.meanRate()), cpus(t.others.usual)
	}
	if t.diskNs > 0 || t.allDiskNs > 0 {
		e.DiskNs, e.DiskCall = int64(max(0, min(t.diskNs, t.ns))), t.Activity.Server.Wait(waitfor.Disk).Call
	}
	if t.window < 1 {
		e.WindowShare = new(t.window)
	}
	if t.lost.known {
		e.LostPackets = new(int64(t.lost.amount))
	}
	if e.ServerIdleNs = optional.NonZero(t.idleNs); t.late.known || t.late.ns > 0 {
		e.OwnDelayNs = new(t.late.ns)
	}
	if t.late.ns > 0 {
		e.Process, e.OwnDelayCause = t.late.process.Name, string(t.late.cause)
	}
	return e
}
