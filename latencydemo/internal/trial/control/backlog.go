package control

import (
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// BacklogSample is the state of a case with a backlog at one moment.
type BacklogSample struct {
	At        time.Duration // since the measurement began
	Lag       int64         // see runrecord.Backlog
	Skipped   int64         // the part of Lag that later messages have overtaken, if the server may have dropped it
	Delivered int64         // bytes, to all subscribers
}

// due returns the part of the lag that is sure to come.
func (s BacklogSample) due() int64 { return max(0, s.Lag-s.Skipped) }

// BacklogWatch decides when the subscribers pause, when they read on, and when the measurement is over. Every phase ends
// in bounded time.
type BacklogWatch struct {
	Phase   role.BacklogPhase
	Over    bool
	Result  runrecord.Backlog
	Finding finding.Finding // why the subscribers have not caught up; zero if they have, or if something else ended the run
	// StoreFull says that the backlog was not stored because the system had stopped taking messages, and not because it was slow.
	StoreFull bool

	size      int64         // of the backlog
	step      int64         // 1 % of it
	leadIn    time.Duration // of BeforePause
	fillTime  time.Duration // at the rate of the case
	fillLimit time.Duration
	patience  time.Duration // in which the lag must shrink by a step

	lagSum, samples float64        // before the pause
	began           BacklogSample  // the start of Phase
	lastStep        BacklogSample  // when the lag last moved by a step
	atHead          *BacklogSample // since when only skipped messages are missing, and none of them has come
}

// NewBacklogWatch returns the watch for a plan with a backlog.
func NewBacklogWatch(p *runplan.Plan) *BacklogWatch {
	size, fillTime := int64(p.Case.Backlog), p.Case.Backlog.FillTime(&p.Case)
	grace := 2*p.Sizes.IdleTimeout + p.LongestGap() + p.LongestPause()
	return &BacklogWatch{
		size:      size,
		step:      max(1, size/100),
		leadIn:    workload.LeadInOf(p.Sizes.Duration),
		fillTime:  fillTime,
		fillLimit: 2*fillTime + grace,
		patience:  max(grace, fillTime/10),
	}
}

// Update takes the next sample. It advances Phase by one at most.
func (w *BacklogWatch) Update(s BacklogSample) {
	if w.Over {
		return
	}
	s.Lag = max(0, s.Lag) // a delivery can overtake its ack
	w.Result.LeftBytes = s.Lag
	switch w.Phase {
	case role.BeforePause:
		w.beforePause(s)
	case role.Filling:
		w.filling(s)
	default:
		w.draining(s)
	}
}

func (w *BacklogWatch) beforePause(s BacklogSample) {
	w.lagSum += float64(s.Lag)
	w.samples++
	w.Result.UsualLagBytes = int64(w.lagSum / w.samples)
	switch {
	case s.At < w.leadIn:
	case w.Result.UsualLagBytes > w.size/2:
		w.giveUp(finding.CodeBacklogTooSmall, "backlog-too-small: the subscribers were %s behind before any pause",
			workload.MB(w.Result.UsualLagBytes))
	default:
		w.Phase, w.began, w.lastStep = role.Filling, s, s
		w.Result.PausedAtNs = new(int64(s.At))
	}
}

func (w *BacklogWatch) filling(s BacklogSample) {
	w.Result.StoredBytes = s.Lag
	switch took := s.At - w.began.At; {
	case s.Lag >= w.size:
		w.Phase, w.began, w.lastStep = role.Draining, s, s
		w.Result.ResumedAtNs = new(int64(s.At))
	case took > w.fillLimit:
		w.StoreFull = s.At-w.lastStep.At > w.patience
		w.giveUp(finding.CodeBacklogNotStored, "backlog-not-stored: the system took only %s of %s in %v",
			workload.MB(s.Lag), workload.MB(w.size), took.Round(time.Second))
	case s.Lag >= w.lastStep.Lag+w.step:
		w.lastStep = s
	}
}

func (w *BacklogWatch) draining(s BacklogSample) {
	const lateSkips = time.Second // one member of a group may still be reading what another has overtaken
	took, normal := w.noteDrain(s), w.Result.UsualLagBytes+w.step
	switch {
	case s.Lag <= normal:
		w.catchUp(s)
	case s.due() <= normal && (w.atHead == nil || s.Lag <= w.atHead.Lag-w.step):
		w.atHead, w.lastStep = &s, s
	case s.due() <= normal && s.At-w.atHead.At >= lateSkips:
		w.catchUp(*w.atHead)
		w.Result.MissingBytes, w.Result.LeftBytes = s.Skipped, s.due()
	case s.due() <= w.lastStep.due()-w.step:
		w.lastStep = s
	case s.At-w.lastStep.At > w.patience:
		w.giveUp(finding.CodeBacklogNotDrained, "backlog-not-drained: %v after the pause the subscribers were %s behind, "+
			"and had gained less than 1 %% of the backlog in %v",
			took.Round(time.Second), workload.MB(s.Lag), w.patience.Round(time.Second))
	}
}

// noteDrain takes the drain up to s as the result, and returns its time.
func (w *BacklogWatch) noteDrain(s BacklogSample) time.Duration {
	took := s.At - w.began.At
	w.Result.DrainBytesPerSec = new(float64(s.Delivered-w.began.Delivered) / max(took, 1).Seconds())
	return took
}

func (w *BacklogWatch) catchUp(s BacklogSample) {
	w.Over, w.Result.CatchUpNs = true, new(int64(w.noteDrain(s)))
}

func (w *BacklogWatch) giveUp(code finding.Code, format string, args ...any) {
	w.Over, w.Finding = true, code.Reason(format, args...)
}

// Share estimates which fraction of the measurement is complete at the time at. The drain counts as long as the fill.
func (w *BacklogWatch) Share(at time.Duration) float64 {
	done := float64(min(at, w.leadIn))
	stored := min(1, float64(w.Result.LeftBytes)/float64(w.size))
	switch w.Phase {
	case role.Filling:
		done += stored * float64(w.fillTime)
	case role.Draining:
		done += (2 - stored) * float64(w.fillTime)
	}
	return done / float64(w.leadIn+2*w.fillTime)
}

// excuseBacklog leaves the growth of the queues to BacklogWatch.
func excuseBacklog(_ *runplan.Plan, _ *Watched, e *Excuses) { e.Growth = true }

// Fill is the time in which a case that consumes alone has published, on the clock that all processes share.
type Fill struct{ From, To int64 }

// excuseConsuming gives a large backlog the time to be read.
func excuseConsuming(p *runplan.Plan, w *Watched, e *Excuses) {
	const slowestRead, longest = 10, 1000 * time.Hour // a multiple of the fill, for each subscriber of a stream
	allowed := float64(max(0, w.Fill.To-w.Fill.From)) * slowestRead * float64(p.Case.Fanout)
	e.SlowDrain = time.Duration(min(allowed, float64(longest)))
}
