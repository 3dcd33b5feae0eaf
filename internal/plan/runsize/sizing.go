package runsize

import (
	"fmt"
	"math"
	"time"

	"felix/internal/plan/workload"
)

// Sizing decides whether a throughput run is long enough for its rate to be reliable.
//
// The transport lets publishers get ahead of the subscribers by a limited number of bytes, the send
// window. A run that fits into the window only shows how fast buffers fill. Such runs once gave
// rates that were 5 to 60 times too high. So a run must meet three conditions:
//   - It lasts at least MinTime.
//   - It goes past the send window, unless that takes millions of deliveries; see NeedBytes.
//   - It outweighs the backlog that it has really had; see BacklogProblem.
//
// A saturating load cannot fill the window, because its lead bounds the backlog. It needs no number of bytes.
//
// A size that the user has given also suffices, however short the run, if it is givenWindows and the subscribers keep up.
//
// MayStop tells a run in progress when to stop, and Grade judges a finished run.
type Sizing struct {
	WindowBytes     int64 // the send window of all publishers together
	ConnWindowBytes int64 // that of one connection
	MessageBytes    int
	Fanout          int
	MaxDeliveries   int64 // the run stops at this many deliveries even if it is too small; 0 = no limit
	UnlimitedQueues bool  // the server may queue any number of messages for slow subscribers
	Saturating      bool  // a lead bounds the backlog, or the rate is that of the acks
	Alone           bool  // there is no subscriber that could fall behind
	Given           bool  // the user has given a total or a duration
}

// For returns s as it holds for c. Publishers without subscribers are bounded by their acks, if they get any.
func (s Sizing) For(c *workload.Case) Sizing {
	s.MessageBytes, s.Fanout = c.MessageBytes(), c.Fanout
	if workload.Has(c, workload.NoDeliveries) {
		s.Alone, s.Saturating = true, !c.OnlyWrites()
	}
	return s
}

// Limits of a throughput run.
const (
	MinThroughputTime = 2 * time.Second
	MinFloodTime      = 600 * time.Millisecond // replaces it where the backlog shows what the buffers add, and no lead has to settle
	MaxSaturateTime   = 30 * time.Second       // of a saturating load of automatic length that cannot become valid
	MaxAutoTime       = 5 * time.Minute        // of any load of automatic length
	DefaultSendWindow = 64 << 20               // bytes; smaller windows are rounded up to this size
	MaxBacklogShare   = 0.25                   // maximum backlog, as a fraction of the published bytes
	MaxLongShare      = 0.5                    // likewise for a flood that has long run with it; see allowedBacklog
)

// Sizes of a run, in the send windows of all publishers.
const (
	ampleWindows = 4 // buffers do not explain the rate of such a run, so a large backlog is the server's
	givenWindows = 3
)

// LeastGivenBytes is the least with which a run of the user's length is large enough, however short it is.
const LeastGivenBytes = givenWindows * DefaultSendWindow

// RunProgress is the progress of a run. The backlog is the data that the slowest subscriber has yet to
// receive.
type RunProgress struct {
	RunBytes    int64 // payload published during the measurement
	PeakBacklog int64 // largest backlog so far, in bytes
	Backlog     int64 // current backlog, in bytes
	Deliveries  int64 // published messages x subscribers
	Elapsed     time.Duration
	Level       bool // the backlog has long stopped growing, while the publishers went on
}

// MayStop reports whether a run of automatic length may stop: it meets all three conditions, is at
// its cap, or would gain nothing from running longer.
func (s Sizing) MayStop(r RunProgress) bool {
	switch {
	case r.Elapsed < s.MinTime():
		return false
	case s.AtCap(r) || s.backlogKeepsGrowing(r):
		return true
	}
	return r.RunBytes >= s.NeedBytes() && s.BacklogProblem(r) == ""
}

// MinTime returns how long a run must last.
func (s Sizing) MinTime() time.Duration {
	if s.Saturating || s.Alone {
		return MinThroughputTime
	}
	return MinFloodTime
}

// AtCap reports whether a run may go no further, however small it is.
func (s Sizing) AtCap(r RunProgress) bool {
	return s.ReachedMaxDeliveries(r) || !s.Given && r.Elapsed >= MaxAutoTime
}

// ReachedMaxDeliveries reports whether the run has reached its limit of deliveries.
func (s Sizing) ReachedMaxDeliveries(r RunProgress) bool {
	return s.MaxDeliveries > 0 && r.Deliveries >= s.MaxDeliveries
}

// backlogKeepsGrowing reports whether running longer is pointless, because the backlog grows along
// with the run. This can only happen with unlimited queues, or within a large lead.
func (s Sizing) backlogKeepsGrowing(r RunProgress) bool {
	if s.Saturating { // its backlog is bounded, but a lead that is far too large would take very long to outweigh
		allowedAtCap := s.allowedBacklog(r) * MaxAutoTime.Seconds() / r.Elapsed.Seconds()
		return r.Elapsed >= MaxSaturateTime && float64(r.PeakBacklog) > allowedAtCap
	}
	const graceFactor = 4 // subscribers get this many times the minimum run length to catch up
	large := r.RunBytes >= graceFactor*s.ampleBytes() || r.Deliveries >= workload.DefaultMaxDeliveries
	graceOver := r.Elapsed >= graceFactor*MinThroughputTime && large
	stillBehind := float64(r.Backlog) > s.allowedBacklog(r)
	return s.UnlimitedQueues && graceOver && stillBehind
}

// allowedBacklog returns the largest acceptable backlog for a run of this size, in bytes.
//
// A flood that has filled large buffers, and has then carried as much again through them, has seen the sustained rate. So has one
// whose tiny messages have not filled them within ten million deliveries. To outweigh such a backlog four times takes half a minute
// with ten subscribers, and gives the same rate.
func (s Sizing) allowedBacklog(r RunProgress) float64 {
	const manyDeliveries = 10_000_000
	long := r.Level && r.RunBytes >= LeastGivenBytes || r.Deliveries >= manyDeliveries && r.Elapsed >= MinThroughputTime
	if long && !s.Saturating && !s.UnlimitedQueues {
		return MaxLongShare * float64(r.RunBytes)
	}
	return MaxBacklogShare * float64(r.RunBytes)
}

// Grade tells whether a run was long enough.
type Grade string

const (
	GradeNone           Grade = "n/a"             // a latency run, to which the rule does not apply
	GradeSized          Grade = "sized"           // long enough
	GradeCapped         Grade = "capped"          // stopped by MaxDeliveries or MaxAutoTime; say so when quoting it
	GradeUndersized     Grade = "undersized"      // too short, so the run is invalid
	GradeBufferAbsorbed Grade = "buffer-absorbed" // the backlog was too large, so the run is invalid
)

// Grade returns the grade of a finished run. For an invalid run it also returns the reason.
func (s Sizing) Grade(r RunProgress) (grade Grade, reason string) {
	longEnough := r.Elapsed >= s.MinTime()
	largeEnough := r.RunBytes >= s.NeedBytes()
	stoppedByCap := longEnough && s.AtCap(r)
	problem := s.BacklogProblem(r)
	ample := r.Elapsed >= MinThroughputTime && (r.RunBytes >= s.ampleBytes() || r.Deliveries >= workload.DefaultMaxDeliveries)

	switch {
	case problem == "" && (largeEnough && longEnough || s.Given && r.RunBytes >= s.bytesOf(givenWindows)):
		return GradeSized, ""
	case problem == "" && stoppedByCap:
		return GradeCapped, ""
	case problem != "" && (ample || stoppedByCap && r.Elapsed >= MinThroughputTime):
		return GradeBufferAbsorbed, problem
	case !largeEnough:
		need := s.NeedBytes()
		if s.Given {
			need = min(need, s.bytesOf(givenWindows))
		}
		return GradeUndersized, fmt.Sprintf("undersized: %s published, want at least %s: a short run only measures how fast buffers fill",
			workload.MB(r.RunBytes), workload.MB(need))
	case !longEnough:
		return GradeUndersized, fmt.Sprintf("undersized: lasted %v, want at least %g s", r.Elapsed.Truncate(time.Millisecond), s.MinTime().Seconds())
	}
	return GradeUndersized, fmt.Sprintf("undersized: %s published, of which up to %s waited in buffers, want at most 25 %%",
		workload.MB(r.RunBytes), workload.MB(r.PeakBacklog))
}

// NeedBytes returns the minimum number of payload bytes that a run of automatic length must publish. One send window is enough if
// there are subscribers, because their backlog shows how much the buffers have taken.
func (s Sizing) NeedBytes() int64 {
	if s.Alone || s.ampleBytes() == 0 {
		return s.ampleBytes()
	}
	affordable := workload.DefaultMaxDeliveries / int64(max(1, s.Fanout)) * int64(s.MessageBytes)
	return min(max(DefaultSendWindow, s.ConnWindowBytes), affordable, s.ampleBytes())
}

// ampleBytes returns the size of a run that outweighs the send windows even if all are full.
func (s Sizing) ampleBytes() int64 {
	// With smaller messages, filling that many windows would take very long.
	const tinyMessageBytes = 64
	if s.Saturating || s.MessageBytes < tinyMessageBytes {
		return 0 // only the duration and the backlog are checked
	}
	return s.bytesOf(ampleWindows)
}

func (s Sizing) bytesOf(windows int) int64 {
	return int64(windows) * max(DefaultSendWindow, s.WindowBytes)
}

// SufficientTotal returns a round number of messages with which the undersized run r would be large enough.
// bufferBytes is what all buffers on the path can hold, or 0 if that is unknown.
func (s Sizing) SufficientTotal(r RunProgress, bufferBytes int64) int64 {
	const leastMargin, mostMargin, backlogMargin = 1.5, 10, 2
	// A long run can be much faster than a very short one, but hardly faster than one of a second.
	rateMargin := min(max(leastMargin/math.Sqrt(r.Elapsed.Seconds()), leastMargin), mostMargin)
	bytes := float64(s.bytesOf(ampleWindows))
	if s.NeedBytes() == 0 && r.RunBytes > 0 && r.Elapsed > 0 { // time will do as well, which a slow system reaches sooner
		byTime := rateMargin * float64(r.RunBytes) * MinThroughputTime.Seconds() / r.Elapsed.Seconds()
		bytes = min(bytes, byTime)
	}
	backlog := backlogMargin * r.PeakBacklog
	if !s.Saturating { // nothing keeps it from filling every buffer
		backlog = max(backlog, bufferBytes)
	}
	bytes = max(bytes, float64(backlog)/MaxBacklogShare)
	return roundUp(int64(bytes)/int64(s.MessageBytes) + 1)
}

// roundUp rounds n up to two significant digits.
func roundUp(n int64) int64 {
	step := int64(1)
	for n > 100*step {
		step *= 10
	}
	return (n + step - 1) / step * step
}

// BacklogProblem returns an explanation if the backlog was too large, otherwise "".
func (s Sizing) BacklogProblem(r RunProgress) string {
	if s.Alone || float64(r.PeakBacklog) <= s.allowedBacklog(r) {
		return ""
	}
	return fmt.Sprintf("buffer-absorbed: the slowest subscriber was up to %s behind, "+
		"more than 25 %% of the run's %s: the rate shows how fast buffers fill",
		workload.MB(r.PeakBacklog), workload.MB(r.RunBytes))
}

// Window returns the combined send window of all publishers. QUIC limits each connection, and also
// each stream within a connection. streamsInUse[i] is the number of streams in use on connection i.
func Window(connWindow, streamWindow int64, streamsInUse []int) int64 {
	var window int64
	for _, streams := range streamsInUse {
		window += min(connWindow, int64(streams)*streamWindow)
	}
	return window
}

// AutoLatencyTotal returns the messages of a latency run of automatic length. maxDeliveries is 0 for no limit.
func AutoLatencyTotal(c *workload.Case, maxDeliveries int64) int64 {
	if chosen := maxDeliveries > 0 && maxDeliveries != workload.DefaultMaxDeliveries; !chosen && endsByCount(c) {
		maxDeliveries = closedLoopDeliveries
	}
	return latencyMessages(c, maxDeliveries, AutoLatencyMessages)
}

// AutoLatencyExtra returns how many more messages a run may send that has its AutoLatencyTotal before MinLatencyTime.
func AutoLatencyExtra(c *workload.Case, maxDeliveries int64) int64 {
	const mostTimes = 4
	if !endsByCount(c) {
		return 0
	}
	total := AutoLatencyTotal(c, maxDeliveries)
	return latencyMessages(c, maxDeliveries, mostTimes*total) - total
}

// endsByCount reports whether the figures of c need only samples. The tail at a fixed rate, and the cost of a crowd, also need time.
func endsByCount(c *workload.Case) bool { return c.Load == workload.LoadClosed && !c.HasCrowd() }

func latencyMessages(c *workload.Case, maxDeliveries, most int64) int64 {
	if maxDeliveries <= 0 {
		return most
	}
	return min(max(maxDeliveries/int64(max(1, c.Fanout)), MinLatencyMessages), most)
}

// A latency run of automatic length ends after AutoLatencyMessages or AutoLatencyMeasureTime,
// whichever comes first, but never before MinLatencyMessages, which a p99 needs.
const (
	AutoLatencyMessages    = 10_000
	MinLatencyMessages     = 1_000
	AutoLatencyMeasureTime = 8 * time.Second
	MinLatencyTime         = 400 * time.Millisecond // in which the kernel's ticks can tell the noise

	closedLoopDeliveries = 25_000 // beyond these, trials differ by more than a longer one gains
)

// MaxProfiledTime is the longest that a run of automatic length goes on for the samples of its profile. A server that uses less
// than a sixth of a CPU does not give Go's profiler enough in that time.
const MaxProfiledTime = time.Minute

// Duration returns the given --duration, or else the time that the shape of the load asks for, which is 0 without a cycle. That
// time has whole cycles: four if they fit into a minute, and at least as many as a recovery needs.
func Duration(c *workload.Case, given time.Duration) time.Duration {
	const usualCycles, usualLimit = 4, time.Minute
	cycle := c.Shape().Cycle()
	if given > 0 || cycle == 0 {
		return given
	}
	cycles := max(1, min(usualCycles, int64(usualLimit/cycle)), int64((AutoLatencyMeasureTime+cycle-1)/cycle))
	if end, hasPeak := c.RateProfile.PeakEndAfter(0); hasPeak && end >= cycle { // the load must go on after it
		cycles = max(cycles, 2)
	}
	return time.Duration(cycles * int64(cycle))
}
