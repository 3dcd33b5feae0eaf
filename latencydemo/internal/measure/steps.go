package measure

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure/hist"
)

// This file counts the messages of a load with a rate profile by step, and notes for how long a subscriber is behind after each
// highest step. Its memory grows by at most one Lag a burst.

// Profile places the steps of a rate on the clock.
type Profile struct {
	Steps   workload.RateProfile
	StartAt int64 // of the first cycle
	EndAt   int64 // of the load, as planned
}

// stepCursor finds the step of a time. That is quick if it lies in the same step as the time before.
type stepCursor struct {
	from, to int64
	step     int
}

func (c *stepCursor) stepAt(p *Profile, at int64) int {
	if at < c.from || at >= c.to {
		elapsed := max(0, time.Duration(at-p.StartAt))
		step, begin := p.Steps.StepAround(elapsed)
		c.step, c.from = step, p.StartAt+int64(begin)
		c.to = c.from + int64(p.Steps[step].Length)
	}
	return c.step
}

// stepCounts counts messages by the step in which something happened to them, until the end of the load.
type stepCounts struct {
	Profile
	cursor stepCursor
	counts []int64
}

func newStepCounts(p Profile) *stepCounts {
	return &stepCounts{Profile: p, counts: make([]int64, len(p.Steps))}
}

func (s *stepCounts) add(at, messages int64) {
	if at < s.EndAt {
		s.counts[s.cursor.stepAt(&s.Profile, at)] += messages
	}
}

// SentSteps is what one publisher has sent under a profile.
type SentSteps struct {
	Accepted []int64 `json:"accepted"` // messages, by the step in which the client took them
	EndAt    int64   `json:"end_at"`   // of the load, which is earlier than planned if the trial has ended it
}

// FollowProfile makes s count by step, and takes the start of p for the time of its first message. Call it as Mark is called.
func (s *Sender) FollowProfile(p Profile) {
	s.steps = newStepCounts(p)
	if s.ends != nil {
		s.ends.FollowProfile(p)
	}
}

// EndProfile records that the load was over at now, or as planned if that is earlier. Nothing may be publishing.
func (s *Sender) EndProfile(now int64) { s.steps.EndAt = min(s.steps.EndAt, now) }

// Lag is a time in which a subscriber was behind without a break: from when the first of its late messages was due, until the
// last one arrived.
type Lag struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// ReceivedSteps is what one subscriber has received under a profile.
type ReceivedSteps struct {
	Arrived   []int64           `json:"arrived"`   // messages, by the step in which they arrived
	Latencies []*hist.Histogram `json:"latencies"` // by the step in which they were due, without Opening
	Opening   []*hist.Histogram `json:"opening"`   // the same for the steps before the first highest one of the run
	Lags      []Lag             `json:"lags"`      // those in which a highest step has ended, in order
	LateNs    int64             `json:"late_ns"`   // the latency from which a message was late, at the end
}

// stepTally is the state behind ReceivedSteps.
type stepTally struct {
	arrived   *stepCounts
	due       stepCursor
	latencies []*hist.Histogram
	opening   []*hist.Histogram
	firstPeak int64 // when the opening ends
	lags      []Lag // the last one may yet turn out to hold no end of a highest step
}

// FollowProfile makes r count by step. Any goroutine may call it, before the first measured message is published.
func (r *Receiver) FollowProfile(p Profile) {
	r.steps.Store(&stepTally{
		arrived: newStepCounts(p), latencies: newHistograms(len(p.Steps)),
		opening: newHistograms(p.Steps.Highest()), firstPeak: p.StartAt + int64(p.Steps.Start(p.Steps.Highest())),
	})
}

func newHistograms(n int) []*hist.Histogram {
	all := make([]*hist.Histogram, n)
	for i := range all {
		all[i] = hist.New()
	}
	return all
}

// recordInStep takes so many messages of any phase that were due together, and have arrived now.
func (r *Receiver) recordInStep(due, now, messages int64, measured bool) {
	latency := now - due
	r.fastestNs = min(r.fastestNs, latency)
	t := r.steps.Load()
	if t == nil || !measured {
		return
	}
	t.arrived.add(now, messages)
	byStep := t.latencies
	if due < t.firstPeak && len(t.opening) > 0 {
		byStep = t.opening
	}
	byStep[t.due.stepAt(&t.arrived.Profile, due)].RecordN(latency, messages)
	if late := r.lateNs(); latency > late {
		t.addLate(Lag{From: due, To: now}, late)
	}
}

// lateNs returns the latency from which a message is late. The fastest one is the yardstick, because no overload can raise it.
// It is negative if the clocks of two machines differ.
func (r *Receiver) lateNs() int64 {
	return r.fastestNs + max(0, r.fastestNs) + int64(runrecord.RecoveryMargin)
}

// addLate joins the wait of a late message with the lags that had not ended when it became late.
func (t *stepTally) addLate(wait Lag, lateNs int64) {
	lateAt := wait.From + lateNs
	for len(t.lags) > 0 {
		last := t.lags[len(t.lags)-1]
		if last.To >= lateAt {
			wait = Lag{From: min(wait.From, last.From), To: max(wait.To, last.To)}
		} else if t.holdsPeakEnd(last) {
			break
		}
		t.lags = t.lags[:len(t.lags)-1]
		if n := len(t.lags); n > 0 && t.lags[n-1].To < lateAt { // all but the last have been checked
			break
		}
	}
	t.lags = append(t.lags, wait)
}

func (t *stepTally) holdsPeakEnd(l Lag) bool {
	p := &t.arrived.Profile
	end, ok := p.Steps.PeakEndAfter(time.Duration(l.From - p.StartAt))
	return ok && p.StartAt+int64(end) < l.To
}

func (r *Receiver) stepsResult() *ReceivedSteps {
	t := r.steps.Load()
	if t == nil || r.delivered == 0 {
		return nil
	}
	lags := slices.DeleteFunc(slices.Clone(t.lags), func(l Lag) bool { return !t.holdsPeakEnd(l) })
	return &ReceivedSteps{Arrived: t.arrived.counts, Latencies: t.latencies, Opening: t.opening, Lags: lags, LateNs: r.lateNs()}
}

// noFastest is the fastest latency before the first message.
const noFastest = math.MaxInt64

// MergedSteps holds the steps of all publishers and subscribers. It is empty for an even rate.
type MergedSteps struct {
	Accepted []int64
	ReceivedSteps
}

var errSteps = errors.New("the number of steps differs")

func (m *MergedSteps) addSent(s *SentSteps) error {
	if s == nil {
		return nil
	}
	return addCounts(&m.Accepted, s.Accepted)
}

func (m *MergedSteps) addReceived(r *ReceivedSteps) error {
	if r == nil {
		return nil
	}
	if addCounts(&m.Arrived, r.Arrived) != nil || len(r.Latencies) != len(r.Arrived) {
		return errSteps
	}
	m.LateNs = max(m.LateNs, r.LateNs)
	m.Lags = joinLags(append(m.Lags, r.Lags...))
	return errors.Join(addHistograms(&m.Latencies, r.Latencies), addHistograms(&m.Opening, r.Opening))
}

// LatencyIn returns the latencies of a step, or nil if it has none. A step of the opening has no burst to work off, as it has in all
// later cycles, so its figures would depend on the order of the steps. It is left out if the step was repeated in full.
func (m *MergedSteps) LatencyIn(step int, repeated bool) (_ *runrecord.Distribution, firstLeftOut bool) {
	if step >= len(m.Latencies) {
		return nil, false
	}
	h := m.Latencies[step]
	if step < len(m.Opening) && m.Opening[step].N() > 0 {
		if firstLeftOut = repeated && h.N() > 0; !firstLeftOut {
			h = hist.New()
			if errors.Join(h.Merge(m.Opening[step]), h.Merge(m.Latencies[step])) != nil {
				return nil, false
			}
		}
	}
	if h.N() == 0 {
		return nil, false
	}
	return new(h.Summary()), firstLeftOut
}

func addHistograms(sum *[]*hist.Histogram, parts []*hist.Histogram) error {
	*sum = append(*sum, newHistograms(max(0, len(parts)-len(*sum)))...)
	for i, h := range parts {
		if err := (*sum)[i].Merge(h); err != nil {
			return err
		}
	}
	return nil
}

func addCounts(sum *[]int64, counts []int64) error {
	if *sum == nil {
		*sum = make([]int64, len(counts))
	}
	if len(*sum) != len(counts) {
		return errSteps
	}
	for i, n := range counts {
		(*sum)[i] += n
	}
	return nil
}

// joinLags sorts the lags, and makes one of those that overlap. It reuses the slice.
func joinLags(all []Lag) []Lag {
	slices.SortFunc(all, func(a, b Lag) int { return cmp.Compare(a.From, b.From) })
	joined := all[:0]
	for _, l := range all {
		if n := len(joined); n > 0 && l.From < joined[n-1].To {
			joined[n-1].To = max(joined[n-1].To, l.To)
		} else {
			joined = append(joined, l)
		}
	}
	return joined
}
