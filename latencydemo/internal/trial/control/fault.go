package control

import (
	"fmt"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// FaultWatch decides when the fault of a case is due, and when the measurement is over. Times are those of the trial's clock.
//
// After the fault it counts rounds. A round ends when every subscriber has received a new message, and no publisher is stuck.
// The system has recovered when the rounds have been short for workload.FaultSettleTime, no partition has stood still, and no
// message was held back.
type FaultWatch struct {
	StruckAt        int64 // set by the caller when it begins the fault
	EndedAt         int64 // likewise, when the server accepts clients again or the user's command has ended
	SkippedBefore   int64 // likewise: the deliveries that later ones had overtaken when the fault began
	Over, Recovered bool
	Passed          bool // the run goes on, and what happens from now on is no effect of the fault

	felt    bool // the fault has had an effect
	mayHide bool // a member of a group may be cut off without knowing it, while the others take its messages

	dueAt, minEnd int64
	longestRound  int64
	patience      int64

	received    []int64 // by subscriber, at the start of the round
	succeededAt int64   // role.Progress.AllSucceededAt, likewise
	roundStart  int64
	steadySince int64 // the end of the last round that was not short

	partitioned  bool
	partitions   []partitionRound // by subscriber; nil unless partitioned
	allFlowSince int64            // when a partition last stood still, or a message was held back

	fanout int
	held   []heldRound // by subscriber
	arrivalWatch
}

// NewFaultWatch returns the watch for a plan with a fault, whose measurement began at start.
func NewFaultWatch(p *runplan.Plan, start int64) *FaultWatch {
	streamsEach := (p.Case.Streams + p.Case.Publishers - 1) / p.Case.Publishers
	longestRound := time.Second + p.LongestGap()*time.Duration(streamsEach) + p.LongestPause()
	return &FaultWatch{
		dueAt:        start + int64(p.Case.Fault.At),
		minEnd:       start + int64(max(p.Sizes.Duration, p.Case.Shape().Cycle())),
		longestRound: int64(longestRound),
		felt:         p.Case.Fault.Kills(),
		mayHide:      p.Case.Members() > 1 && !p.Case.Fault.Kills(),
		fanout:       p.Case.Fanout,
		partitioned:  p.Case.PartitionCount() > 1 && p.Path == nil, // there the subscribers read other partitions
		patience:     int64(max(workload.FaultPatience, p.Sizes.IdleTimeout) + longestRound),
	}
}

// Due reports whether the fault must begin now.
func (w *FaultWatch) Due(now int64) bool { return w.StruckAt == 0 && now >= w.dueAt }

// Disturbed reports whether a standstill is to be expected.
func (w *FaultWatch) Disturbed() bool { return w.StruckAt != 0 && !w.Recovered && !w.Passed }

// Update takes the clients' progress. If it gives up on the system, it returns why.
func (w *FaultWatch) Update(now int64, pub role.Progress, subs []role.SubscriberProgress) finding.Finding {
	if w.EndedAt == 0 {
		return finding.Finding{}
	}
	if w.received == nil {
		w.received, w.steadySince = make([]int64, len(subs)), now
		w.beginRound(now, pub, subs)
		w.held = make([]heldRound, len(subs))
		if w.partitioned {
			w.partitions = make([]partitionRound, len(subs))
		}
	}
	for i := range w.partitions {
		if w.partitions[i].update(now, subs[i]) > w.longestRound {
			w.allFlowSince = now
		}
	}
	for i := range w.held {
		if owed := subs[i].Skipped.Without(pub.Failed[i/max(1, w.fanout)]); w.held[i].update(now, owed) > w.longestRound {
			w.allFlowSince = now
		}
	}
	w.noteArrivals(now, subs)
	waiting := 0
	for i, s := range subs {
		if s.Measured == w.received[i] {
			waiting++
		}
	}
	stuck := pub.AllSucceededAt == w.succeededAt
	outOfPatience := now > max(w.EndedAt, w.minEnd)+w.patience
	if waiting == 0 && !stuck {
		if now-w.roundStart > w.longestRound {
			w.steadySince = now
		}
		w.beginRound(now, pub, subs)
		w.Recovered = now-max(w.steadySince, w.allFlowSince) >= int64(workload.FaultSettleTime) && now >= w.minEnd
	}
	// A partition that seldom gets a message looks like one that stands still, and a lost message like one that is held.
	// The final read tells them apart.
	if outOfPatience && now-w.roundStart <= w.longestRound && now-w.steadySince >= int64(workload.FaultSettleTime) {
		w.Recovered = true
	}
	w.Over = w.Recovered || outOfPatience
	if w.Recovered || !w.Over {
		return finding.Finding{}
	}
	who := fmt.Sprintf("%d of %d subscribers", waiting, len(subs))
	if stuck {
		who = "a publisher and " + who
	}
	return finding.CodeNotRecovered.Reason("not-recovered: %v after the fault, messages did not flow steadily; %s waited for %v",
		time.Duration(now-w.StruckAt).Round(time.Second), who, time.Duration(now-w.roundStart).Round(time.Second))
}

// Passes takes the poll that Update has just taken, and reports whether it has set Passed. A command may return before it has its
// effect, so a fault that nobody has felt gets the whole patience.
func (w *FaultWatch) Passes(now int64, pub role.Progress, subs role.Cuts) bool {
	const calmTime = int64(10 * time.Second)
	if w.StruckAt == 0 || w.Passed || w.Over {
		return false
	}
	w.felt = w.felt || pub.Cuts.SinceFault+subs.SinceFault > 0 || now-max(pub.AllSucceededAt, w.StruckAt) > w.longestRound
	clients := Flow{Pubs: pub.Cuts, Subs: subs}
	calm := w.roundStart == now && !clients.anyAway() && now-max(w.steadySince, clients.backAt()) >= calmTime
	seenThrough := w.felt && !w.mayHide && now-w.allFlowSince >= calmTime
	w.Passed = calm && (seenThrough || now > w.EndedAt+w.patience)
	return w.Passed
}

// FaultPassed reports whether the trial has had its fault, and left it behind.
func (w *Watched) FaultPassed() bool { return w.Fault != nil && w.Fault.Passed }

func (w *FaultWatch) beginRound(now int64, pub role.Progress, subs []role.SubscriberProgress) {
	w.roundStart, w.succeededAt = now, pub.AllSucceededAt
	for i, s := range subs {
		w.received[i] = s.Measured
	}
}

// Struck reports whether the trial has had its fault.
func (w *Watched) Struck() bool { return w.Fault != nil && w.Fault.StruckAt != 0 }

// excuseFault excuses nothing until the fault has begun.
func excuseFault(p *runplan.Plan, w *Watched, e *Excuses) {
	if !w.Struck() {
		return
	}
	e.Refusals, e.Lag, e.Missing, e.Counters = true, true, true, true
	e.Losses = mayLoseToFault(&p.Case, p.Promise())
	e.Standstill = w.Fault.Disturbed()
	e.Growth = e.Growth || e.Standstill // the backlog of a system that has not recovered grows at any rate
	e.NoServer = p.Case.Fault.Kills() && w.Fault.EndedAt == 0
	if w.Fault.Recovered { // otherwise the server has had that time
		e.SlowAnswer = workload.FaultPatience
	}
}

// mayLoseToFault reports whether the guarantee allows that a failure of the server loses messages. It does unless they are
// acknowledged, in a file of every server that can take over, and delivered at least once.
func mayLoseToFault(c *workload.Case, guarantee runrecord.Promise) bool {
	return !KeepsThroughFailure(c, guarantee) || guarantee.Delivery != runrecord.AtLeastOnce
}

// KeepsThroughFailure reports whether the messages are acknowledged, and then in a file of every server that can take over.
func KeepsThroughFailure(c *workload.Case, guarantee runrecord.Promise) bool {
	inMemory := guarantee.Ack == runrecord.AckNone || guarantee.Ack == runrecord.AckReceived || guarantee.Ack == runrecord.AckOnce
	return c.Acks != workload.AcksNone && !inMemory && !guarantee.FailoverLoses
}

// arrivalWatch knows whether every subscriber still gets messages, whatever the publishers see.
type arrivalWatch struct {
	UpdatedAt        int64
	AllReceivedSince int64 // the latest delivery to the subscriber that has waited longest
	counts, times    []int64
}

func (w *arrivalWatch) noteArrivals(now int64, subs []role.SubscriberProgress) {
	if w.counts == nil {
		w.counts, w.times = make([]int64, len(subs)), make([]int64, len(subs))
	}
	w.UpdatedAt, w.AllReceivedSince = now, now
	for i := range subs {
		if subs[i].Measured != w.counts[i] {
			w.counts[i], w.times[i] = subs[i].Measured, now
		}
		w.AllReceivedSince = min(w.AllReceivedSince, w.times[i])
	}
}
