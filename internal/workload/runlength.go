package workload

import (
	"fmt"
	"time"
)

// Sizing decides whether a throughput run is long enough for its rate to be reliable.
//
// The transport lets publishers get ahead of the subscribers by a limited number of bytes, the send window. A run that fits
// into the window only shows how fast buffers fill. Such runs once gave rates that were 5 to 60 times too high.
type Sizing struct {
	WindowBytes     int64 // the send window of all publishers together
	MessageBytes    int
	MaxDeliveries   int64 // the run stops at this many deliveries even if it is still too small; 0 = no limit
	UnlimitedQueues bool  // the server may queue any number of messages for slow subscribers
}

// A run must be much larger than the send window, and the subscribers must keep up.
const (
	DefaultSendWindow    = 64 << 20 // bytes; smaller windows are rounded up to this size
	windowsNeeded        = 4        // minimum size of a run, in send windows
	MinThroughputTime    = 2 * time.Second
	MaxBacklogShare      = 0.25 // maximum backlog, as a fraction of the published bytes
	DefaultMaxDeliveries = 3_000_000
	tinyMessageBytes     = 64 // with smaller messages, filling 4 windows would exceed DefaultMaxDeliveries
)

// Window returns the combined send window of all publishers. QUIC limits each connection, and also each stream within a
// connection. streamsInUse[i] is the number of streams in use on connection i.
func Window(connWindow, streamWindow int64, streamsInUse []int) int64 {
	var window int64
	for _, n := range streamsInUse {
		window += min(connWindow, int64(n)*streamWindow)
	}
	return window
}

// NeedBytes returns the minimum number of payload bytes that a run must publish.
func (s Sizing) NeedBytes() int64 {
	if s.MessageBytes < tinyMessageBytes {
		return 0 // only the duration and the backlog are checked
	}
	return windowsNeeded * max(DefaultSendWindow, s.WindowBytes)
}

// Reached is the progress of a run. The backlog is the data that the slowest subscriber has yet to receive.
type Reached struct {
	RunBytes    int64 // payload published during the measurement
	PeakBacklog int64 // largest backlog so far, in bytes
	Backlog     int64 // current backlog, in bytes
	Deliveries  int64 // published messages x subscribers
	Elapsed     time.Duration
}

// Enough reports whether a run of automatic length may stop.
func (s Sizing) Enough(r Reached) bool {
	switch {
	case r.Elapsed < MinThroughputTime:
		return false
	case s.capped(r):
		return true
	case r.RunBytes < s.NeedBytes():
		return false
	}
	return s.BacklogProblem(r) == "" || s.backlogKeepsGrowing(r)
}

func (s Sizing) capped(r Reached) bool { return s.MaxDeliveries > 0 && r.Deliveries >= s.MaxDeliveries }

// backlogKeepsGrowing reports whether running longer is pointless, because the backlog grows along with the run. This can
// only happen with unlimited queues.
func (s Sizing) backlogKeepsGrowing(r Reached) bool {
	const graceFactor = 4 // subscribers get this many times the minimum run length to catch up
	graceOver := r.Elapsed >= graceFactor*MinThroughputTime && r.RunBytes >= graceFactor*s.NeedBytes()
	stillBehind := float64(r.Backlog) > MaxBacklogShare*float64(r.RunBytes)
	return s.UnlimitedQueues && graceOver && stillBehind
}

// Grade tells whether a run was long enough.
type Grade string

const (
	GradeNone           Grade = "n/a"             // a latency run, to which the rule does not apply
	GradeSized          Grade = "sized"           // long enough
	GradeCapped         Grade = "capped"          // stopped early by MaxDeliveries; must be labelled as capped when quoted
	GradeUndersized     Grade = "undersized"      // too short, so the run is invalid
	GradeBufferAbsorbed Grade = "buffer-absorbed" // the backlog was too large, so the run is invalid
)

// Grade returns the grade of a finished run. For an invalid run it also returns the reason, otherwise "".
func (s Sizing) Grade(r Reached) (Grade, string) {
	longEnough, largeEnough := r.Elapsed >= MinThroughputTime, r.RunBytes >= s.NeedBytes()
	stoppedByCap := longEnough && s.capped(r)
	switch {
	case !largeEnough && !stoppedByCap:
		return GradeUndersized, fmt.Sprintf("undersized: %s published, want at least %s "+
			"(4 x max(64 MiB, send window %s)): a short run only measures how fast buffers fill",
			MB(r.RunBytes), MB(s.NeedBytes()), MB(s.WindowBytes))
	case !longEnough:
		return GradeUndersized, fmt.Sprintf("undersized: lasted %v, want at least %.0f s",
			r.Elapsed.Truncate(time.Millisecond), MinThroughputTime.Seconds())
	case s.BacklogProblem(r) != "":
		return GradeBufferAbsorbed, s.BacklogProblem(r)
	case largeEnough:
		return GradeSized, ""
	}
	return GradeCapped, ""
}

// BacklogProblem returns an explanation if the backlog was too large, otherwise "".
func (s Sizing) BacklogProblem(r Reached) string {
	if float64(r.PeakBacklog) <= MaxBacklogShare*float64(r.RunBytes) {
		return ""
	}
	advice := ""
	if s.UnlimitedQueues {
		advice = "; offer a --rate that the subscribers can follow (latencydemo capacity finds it)"
	}
	return fmt.Sprintf("buffer-absorbed: the slowest subscriber was up to %s behind, more than 25 %% of the run's %s: "+
		"the rate shows how fast buffers fill%s", MB(r.PeakBacklog), MB(r.RunBytes), advice)
}

// MB formats bytes in units of 10^6, which the bench uses for all rates.
func MB(bytes int64) string { return fmt.Sprintf("%.1f MB", float64(bytes)/1e6) }

// A latency run of automatic length ends after AutoLatencyMessages or AutoLatencyMeasureTime, whichever comes first, but
// never before MinLatencyMessages.
const (
	AutoLatencyMessages    = 10_000
	MinLatencyMessages     = 1_000
	AutoLatencyMeasureTime = 8 * time.Second
)
