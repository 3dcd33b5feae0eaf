package drive

import (
	"context"
	"fmt"
	"sort"
	"sync"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/role"
)

// Warmup publishes for the number of messages or the time that the user asked for, or else until an autoWarmup is over.
func (s *publishers) Warmup(ctx context.Context) (*role.Published, error) {
	if s.fillTo > 0 {
		done, err := s.run(ctx, stamped.PhaseWarmup, endless)
		return s.planFill(done), err
	}
	if sizes := &s.plan.Sizes; sizes.WarmupTime > 0 || sizes.Warmup >= 0 {
		defer s.warnIfCold(time.Now())
	} else {
		for _, g := range s.generators {
			g.coldTime = sizes.ColdTime
		}
	}
	switch sizes := &s.plan.Sizes; {
	case s.slicer != nil:
		return s.run(ctx, stamped.PhaseWarmup, endless)
	case sizes.WarmupTime > 0:
		return s.run(ctx, stamped.PhaseWarmup, limit{maxMessages: unlimited, duration: sizes.WarmupTime})
	case sizes.Warmup >= 0:
		return s.run(ctx, stamped.PhaseWarmup, limit{maxMessages: sizes.Warmup, endAt: noDeadline})
	}
	done, err := s.runUntilWarm(ctx)
	return s.planFill(done), err
}

// runUntilWarm publishes the load of the case until an autoWarmup is over.
func (s *publishers) runUntilWarm(ctx context.Context) (*role.Published, error) {
	watchCtx, stopWatching := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stopWatching()
	watching.Go(func() { s.endWhenWarm(watchCtx) })
	bound := endless
	if !s.plan.Sizes.Turn.ByClock() { // see newAutoWarmup
		_, most := workload.WarmupBounds(&s.plan.Case, s.plan.Sizes.Total)
		bound.maxMessages = min(most, unlimited)
	}
	bound.maxMessages = min(bound.maxMessages, s.plan.ShortestWarmup()+s.room.spare())
	return s.run(ctx, stamped.PhaseWarmup, bound)
}

// warnIfCold warns if the user's warm-up, which has just ended, gave a cold server less than the automatic one does.
func (s *publishers) warnIfCold(began time.Time) {
	c, cold, took := &s.plan.Case, s.plan.Sizes.ColdTime, time.Since(began)
	tooFew := c.Load == workload.LoadOpen && float64(s.accepted()) < workload.Warming(*c).Rate*cold.Seconds()/2
	if max(took, s.plan.Sizes.WarmupTime) < cold || tooFew {
		s.warnings = append(s.warnings, fmt.Sprintf("warm-up: %s has just started, and may still be slow after %d messages in %v: "+
			"--warmup auto loads it for %v", c.System, s.accepted(), took.Round(time.Millisecond), cold))
	}
}

// endWhenWarm ends the automatic warm-up or lets the runner end it, unless ctx is done first.
func (s *publishers) endWhenWarm(ctx context.Context) {
	w := s.newAutoWarmup()
	began := time.Now()
	for {
		if role.Sleep(ctx, role.PollEvery); ctx.Err() != nil {
			return
		}
		if s.isWarm(w, time.Since(began)) {
			break
		}
	}
	if z := &s.plan.Sizes; z.WatchLatency || z.WatchWindows {
		s.warm.Store(true)
	} else {
		s.End()
	}
}

func (s *publishers) newAutoWarmup() *autoWarmup {
	// Trials that take turns by the clock must begin to measure together. Those that linger also wait for each other before that.
	byClock := s.plan.Sizes.Turn.ByClock()
	least, most := workload.WarmupBounds(&s.plan.Case, s.plan.Sizes.Total)
	if tinyRun := least < s.plan.Case.MinWarmupMessages(); !tinyRun && (!byClock || s.plan.Sizes.Turn.Lingers) {
		least = max(least, min(s.messagesToFillLogs(), most))
	}
	busy := s.plan.Case.LeastWarmupTime() < workload.MinWarmupTime || s.slicer != nil // whose long slice warms it up further
	return &autoWarmup{minMessages: least, followsRate: !byClock, busy: busy}
}

// messagesToFillLogs returns how many messages fill the logs of the server, or 0 if the load would take long for that. If the
// measurement had to fill the rest, the allocated bytes would depend on how far the warm-up had come, by a factor of up to 3.
func (s *publishers) messagesToFillLogs() int64 {
	const mostMessages, mostDeliveries = 10_000, 25_000
	c := &s.plan.Case
	messages := int64(s.plan.Traits.LogCapacity) * int64(c.AllStreams())
	if c.Load != workload.LoadClosed || c.Link != (levels.Link{}) || messages > mostMessages || messages*int64(c.Fanout) > mostDeliveries {
		return 0
	}
	return messages
}

// isWarm tells w what was published in the time elapsed, and reports whether the warm-up may end.
func (s *publishers) isWarm(w *autoWarmup, elapsed time.Duration) bool {
	if elapsed -= s.plan.Sizes.ColdTime; elapsed <= 0 {
		w.before = s.accepted()
		return false
	}
	if s.lead != nil {
		const roundTrips = 20 // in which the congestion windows and the lead can open
		w.minTime = max(optional.Or(s.plan.Sizes.Climb, s.plan.Case.WarmupWatchTime()), roundTrips*s.lead.roundTrip())
		if s.plan.External != nil && s.windows.far.Load() { // its window may be out of sight, and then shows only in the rate
			w.minTime = max(w.minTime, workload.GentleClimbTime)
		}
	}
	over := w.over(elapsed, s.accepted()-w.before)
	if s.lead.hasGained() {
		w.leadRoseAt = elapsed
	}
	if !over || s.lead.climbs() && elapsed < workload.MaxWarmupTime {
		return false
	}
	if s.lead != nil && !s.hasGiven(s.fillRounds()) { // a saturating load fills the subjects by itself
		return false
	}
	s.warnings = w.warnings()
	if s.plan.Sizes.Climb == nil {
		s.climbNs = new(int64(w.climb()))
	}
	return true
}

// accepted returns how many messages the clients have accepted, in all phases.
func (s *publishers) accepted() (messages int64) {
	for _, g := range s.generators {
		messages += g.accepted.Load()
	}
	return messages
}

// autoWarmup decides when an automatic warm-up is over. It lasts for a minimum time and number of messages, and then goes on
// while the publish rate climbs, as it does while a JIT compiler works or caches fill.
type autoWarmup struct {
	minMessages int64
	minTime     time.Duration // in addition to workload.MinWarmupTime
	followsRate bool
	busy        bool // workload.BusyWarmupTime replaces workload.MinWarmupTime

	before    int64 // messages that have warmed a cold server, which count for nothing here
	samples   []warmupSample
	climbedAt time.Duration // when the rate was last seen to climb; 0 = never
	rate      float64       // messages/s at that time

	leadRoseAt time.Duration // when a larger lead last raised the rate; 0 = never
}

type warmupSample struct {
	at       time.Duration
	messages int64 // since the start
}

// over takes the number of messages that were published in the time elapsed, and reports whether the warm-up may end.
func (w *autoWarmup) over(elapsed time.Duration, messages int64) bool {
	w.samples = append(w.samples, warmupSample{at: elapsed, messages: messages})
	if elapsed < workload.BusyWarmupTime || elapsed < workload.MinWarmupTime && !w.busy {
		return false
	}
	const minRise = 1.02
	if rates := w.recentRates(); w.followsRate && measure.Climbs(rates, minRise) {
		w.climbedAt, w.rate = elapsed, rates[len(rates)-1]
	}
	minimumReached := messages >= w.minMessages && elapsed >= w.minTime || elapsed >= workload.MaxWarmupFillTime
	return minimumReached && w.settled() || elapsed >= workload.MaxWarmupTime
}

// settled reports whether the rate has been level for a while. That while grows with the climb, so that noise does not end a
// long climb, and a short one costs little.
func (w *autoWarmup) settled() bool {
	const longestWait = 3 * time.Second
	return w.elapsed() >= w.climbedAt+min(w.climbedAt/2, longestWait)
}

// climb returns for how long the rate has climbed, or 0 if the shortest warm-up would have come near the final rate. The speed of
// a shared machine wanders so smoothly that it looks like a small climb in most warm-ups.
func (w *autoWarmup) climb() time.Duration {
	const minGain = 1.3
	shortest := min(workload.MinWarmupTime, w.elapsed())
	early, final := w.rateBetween(shortest/2, shortest), w.rateBetween(w.elapsed()*2/3, w.elapsed())
	if final < minGain*early {
		return 0
	}
	return max(w.climbedAt, w.leadRoseAt)
}

func (w *autoWarmup) elapsed() time.Duration { return w.samples[len(w.samples)-1].at }

func (w *autoWarmup) warnings() []string {
	if w.settled() {
		return nil
	}
	return []string{fmt.Sprintf("warm-up: the rate never settled: after %v it still climbed, at %.0f messages/s: "+
		"give the system more time, as with --warmup 2m", workload.MaxWarmupTime, w.rate)}
}

// recentRates returns the rates in equal slices of the recent past. It leaves out the first fifth of the warm-up, in which
// every system speeds up.
func (w *autoWarmup) recentRates() []float64 {
	const slices, longestSpan = measure.TrendSlices, 5 * time.Second
	end := w.elapsed()
	width := min(end*4/5, longestSpan) / slices
	rates := make([]float64, slices)
	for i := range rates {
		from := end - time.Duration(slices-i)*width
		rates[i] = w.rateBetween(from, from+width)
	}
	return rates
}

func (w *autoWarmup) rateBetween(from, to time.Duration) float64 {
	return (w.messagesAt(to) - w.messagesAt(from)) / (to - from).Seconds()
}

// messagesAt interpolates between the samples.
func (w *autoWarmup) messagesAt(at time.Duration) float64 {
	i := sort.Search(len(w.samples), func(i int) bool { return w.samples[i].at >= at })
	var before warmupSample
	if i > 0 {
		before = w.samples[i-1]
	}
	after := w.samples[i]
	share := float64(at-before.at) / float64(after.at-before.at)
	return float64(before.messages) + share*float64(after.messages-before.messages)
}
