package episode

import (
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// longestHiccup is the length beyond which a stretch is not short, even if each of its waits is.
const longestHiccup = 2 * joinWithin

// explain returns the cause of a stretch. It looks at the time in which the slowest message waited, since the rest is spent
// on catching up. If that tells nothing, it looks at the whole of a stretch with a low rate, raised latencies or many waits.
// final is false if the rest of the run may yet show another cause.
func (f *finder) explain(st *stretch, usual *causes.Usual) (cause runrecord.EpisodeCause, e runrecord.Evidence, final bool) {
	s, cause, final := st.worst, runrecord.EpisodeUnknown, true
	if s.ExcessNs > 0 {
		s.Standstill = f.stoodStill(st)
		cause, e = usual.Blame(s)
		final = final && usual.IsFinal(s)
	}
	if cause == runrecord.EpisodeUnknown && st.lostNs > s.ExcessNs {
		s = causes.Stall{Span: st.Span, ExcessNs: st.lostNs, Many: true}
		cause, e = usual.Blame(s)
		final = final && usual.IsFinal(s)
	}
	if e.Sign == runrecord.SignShort && st.Length() > longestHiccup {
		s = causes.Stall{Span: st.Span, ExcessNs: max(st.lostNs, st.worst.ExcessNs+st.besidesWorstNs), Many: true}
		if cause, e = usual.Blame(s); e.Sign == runrecord.SignShort {
			e.Sign = ""
		}
	}
	if f.queuedForWork(st, e.Sign) {
		cause, e = runrecord.EpisodeBench, runrecord.Evidence{Sign: runrecord.SignPlanned, Planned: "--slow"}
	} else if f.duringQuestion(s) {
		cause, e, final = runrecord.EpisodeBench, runrecord.Evidence{Sign: runrecord.SignQuestion}, true
	}
	// A server that no client reaches is asleep too, and one that has restarted may wait long for them.
	stoppedThroughout := cause == runrecord.EpisodeServerStopped && e.Sign != runrecord.SignAsleep && (f.Path || !f.outlastsStop(s))
	if !stoppedThroughout && slices.ContainsFunc(f.Cuts, st.worst.Touches) {
		cause, e, final = runrecord.EpisodeUnknown, runrecord.Evidence{Sign: runrecord.SignCutOff}, true
	}
	if fault, ok := f.faultSpan(); ok && fault.Widened(joinWithin).Touches(st.Span) {
		if e.Planned = "--fault"; f.Case.Fault.Kills() {
			cause, e.Sign, e.RuledOut, e.Unseen = runrecord.EpisodeServerStopped, runrecord.SignKilled, nil, nil
		}
	}
	if f.Path && cause == runrecord.EpisodeServerStopped && f.outlastsStop(s) {
		cause, e.Sign = runrecord.EpisodeUnknown, runrecord.SignOutlasted
	}
	// Only the end tells the course of a fault, and when slow subscribers have worked.
	mayBePlanned := workload.Has(f.Case, workload.PlannedOutage) || len(f.Case.Slow) > 0 && e.Sign != runrecord.SignFrozen
	return cause, e, final && !(f.Ongoing && mayBePlanned)
}

// endsStall reports whether a planned stall ends in s. The burst that follows can overflow a socket, so packets that are lost then
// say nothing about the wait before.
func (f *finder) endsStall(s Span) bool {
	return slices.ContainsFunc(f.Case.Stall, func(stall levels.Stall) bool {
		end := f.StartNs + int64(stall.At+stall.For)
		return s.Widened(joinWithin).Contains(Span{From: end, To: end})
	})
}

// duringQuestion reports whether most of a wait lies within one of our questions to the server, and began after it.
func (f *finder) duringQuestion(s causes.Stall) bool {
	const catchingUp = 10 * ms
	wait := Span{From: s.To - s.ExcessNs, To: s.To}
	return s.ExcessNs > 0 && slices.ContainsFunc(f.Questions, func(question Span) bool {
		return 2*question.Overlap(wait) > wait.Length() && wait.From >= question.From-catchingUp
	})
}

// outlastsStop reports whether the wait went on long after a server that had ended or was frozen ran again, as it does while a
// bridge or a client waits to reconnect.
func (f *finder) outlastsStop(s causes.Stall) bool {
	const leastRest, restOfWait = 500 * ms, 10 // a tenth
	backAt, stopped := s.To, false
	for _, sample := range f.During(s.Span) {
		switch {
		case sample.ServerState == store.ServerGone, sample.ServerState == store.ServerFrozen:
			backAt, stopped = s.To, true
		case stopped && sample.ServerCPUNs != nil:
			backAt, stopped = sample.AtNs, false
		}
	}
	if fault, ok := f.faultSpan(); ok && fault.Touches(s.Span) && f.Case.Fault.Kills() {
		backAt = optional.Or(f.Fault.EndedAtNs, s.To)
	}
	return s.To-backAt > max(leastRest, s.ExcessNs/restOfWait)
}

// stoodStill reports whether the worst wait of st has hit all who were due a message.
func (f *finder) stoodStill(st *stretch) bool {
	const trickle = 0.1
	wait := Span{From: st.worst.To - st.worst.ExcessNs, To: st.worst.To}
	share, ok := f.deliveredShare(wait)
	return st.hit >= max(1, f.Case.Fanout) && (!ok || share == 0 || share < trickle*f.offeredShare(wait))
}
