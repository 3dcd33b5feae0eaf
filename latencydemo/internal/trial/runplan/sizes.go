package runplan

import (
	"cmp"
	"slices"
	"time"

	"felix/internal/cli"
	"felix/internal/felix/settings"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/small/felixenv"
	"felix/internal/small/optional"
)

// Sizes holds the length and the timeouts of a trial. Trials of the same case may have different sizes.
type Sizes struct {
	Total           int64         // messages to measure, over all publishers; 0 = no limit, or auto if Duration is 0 too
	Duration        time.Duration // length of the measurement; 0 = no limit
	Warmup          int64         // messages over all publishers; < 0 = auto
	WarmupTime      time.Duration // replaces Warmup, unless it is 0
	SendWindow      int64         // the broker's receive window in bytes; 0 = as configured, or 64 MiB if that is unknown
	MaxDeliveries   int64         // ends a measurement that has no other limit; 0 = see workload.DefaultMaxDeliveries
	AllowUndersized bool          // only warn if a throughput trial is too small
	IdleTimeout     time.Duration // longest wait without a delivery; 0 = 5 s
	Seed            uint64        // seeds the payloads and the random arrival times
	ConnStats       time.Duration // sampling interval of connection statistics; 0 = 250 ms, < 0 = only at the end
	TraceEvery      int64         // trace one in every TraceEvery messages; 0 = auto, < 0 = none
	TraceWrites     bool          // trace every write to one subscriber
	Canary          Canary        // a deliberate slowdown; zero value = none
	Turn            Turn          // the time slice for publishing, if trials run concurrently; zero value = always
	MaxBacklog      SafeBacklog   // Description.MaxBacklog of the running server, for the clients; set by Knowing
	ColdTime        time.Duration // for which the server is still cold; set by target.Resolve
	WatchLatency    bool          // the runner ends the warm-up, once the publishers report Warm; set by Knowing
	WatchWindows    bool          // likewise, and the publishers report their congestion windows until then
	SharesProfile   bool          // its CPU profile is added to those of other trials, and need not be large itself

	Climb     *time.Duration // for which the server's rate has climbed in earlier warm-ups; nil = unknown
	UsualLead int64          // bytes that the lead of earlier trials in slices has had; 0 = unknown
}

// SetFrom copies the user's sizes into z, leaving TraceWrites, Canary and Turn unchanged.
//
// The two types say "default" and "none" differently:
//
//	                       given                   z
//	Warmup                 nil = auto              < 0 = auto
//	ConnStats, TraceEvery  nil = default, 0 = off  0 = default, < 0 = off
func (z *Sizes) SetFrom(given workload.Sizes) {
	const autoWarmup = -1
	z.Total = given.Total
	z.Duration = given.Duration
	z.SendWindow = given.SendWindow
	z.MaxDeliveries = given.MaxDeliveries
	z.AllowUndersized = given.AllowUndersized
	z.IdleTimeout = given.IdleTimeout
	z.Warmup = optional.Or(given.Warmup, autoWarmup)
	z.WarmupTime = given.WarmupTime
	z.Seed = optional.Or(given.Seed, workload.DefaultSeed)
	if given.ConnStats != nil {
		z.ConnStats = cmp.Or(*given.ConnStats, -1) // the user's "0 = off" is "< 0 = off" in Sizes
	}
	if given.TraceEvery != nil {
		z.TraceEvery = cmp.Or(*given.TraceEvery, -1)
	}
}

// fromConnStatsEnv is the origin of the variable that stands for --conn-stats.
const fromConnStatsEnv = "env " + felixenv.ConnStats

// setConnStats chooses the interval of connection statistics, unless the flag has. Sampling costs the same for an idle
// connection, so by default each of many connections is sampled less often.
func (p *Plan) setConnStats(loaded *settings.Resolved) {
	const connsAtDefault = 128
	switch z := &p.Sizes; {
	case z.ConnStats != 0:
	case loaded.Origins["conn_stats_ms"].From == fromConnStatsEnv:
		z.ConnStats = cmp.Or(time.Duration(p.Broker.ConnStats)*time.Millisecond, -1)
	default:
		conns := connsOf(&p.Case) + p.Case.CrowdConns(z.Duration)
		z.ConnStats = workload.DefaultConnStats * time.Duration(1+(conns-1)/connsAtDefault)
	}
}

// PhaseLimits say when the measure phase ends: after MaxMessages, or after duration provided that
// MinMessages were sent. Zero means no limit.
type PhaseLimits struct {
	MaxMessages int64
	MinMessages int64
	Duration    time.Duration
	Extra       int64 // messages beyond MaxMessages, which are sent only within runsize.MinLatencyTime
}

// OpenEnded reports whether there is no limit, so that the trial itself decides when it has enough data.
func (l PhaseLimits) OpenEnded() bool {
	return l.MaxMessages == 0 && l.Duration == 0
}

// MeasureLimits returns the limits that the user has set. A latency trial without any gets defaults.
func (p *Plan) MeasureLimits() PhaseLimits {
	if workload.Has(&p.Case, workload.PreparatoryLoad) {
		return PhaseLimits{MaxMessages: p.Case.Backlog.Messages(&p.Case)}
	}
	if workload.KindOf(&p.Case).Length != nil { // the kind has its own use for Duration
		return PhaseLimits{}
	}
	limits := PhaseLimits{MaxMessages: p.Sizes.Total, Duration: runsize.Duration(&p.Case, p.Sizes.Duration)}
	if p.Case.Burst > 0 {
		limits.MaxMessages = int64(p.Case.Burst)
	}
	if limits.OpenEnded() && !p.Case.MeasuresRate() {
		return PhaseLimits{
			MaxMessages: runsize.AutoLatencyTotal(&p.Case, p.Sizes.MaxDeliveries),
			MinMessages: runsize.MinLatencyMessages,
			Duration:    runsize.AutoLatencyMeasureTime,
			Extra:       runsize.AutoLatencyExtra(&p.Case, p.Sizes.MaxDeliveries),
		}
	}
	return limits
}

// FillsProfile reports whether the measurement goes on until the server's CPU profile has enough samples. That takes an automatic
// length, and a case that is the same experiment at any length.
func (s *Spec) FillsProfile() bool {
	c, z := &s.Case, &s.Sizes
	automatic := z.Total == 0 && runsize.Duration(c, z.Duration) == 0 && c.Burst == 0 && z.Turn.Of == 0
	steady := !workload.Has(c, workload.VaryingRate|workload.PlannedPileUp|workload.PlannedOutage|workload.TimedConnects) &&
		!c.Overload && !c.LeavesUnread() && c.Stall.Until() == 0
	return slices.Contains(s.Pprof, ProfileCPU) && !z.SharesProfile && automatic && steady
}

// PublisherLimits returns the MeasureLimits, or wider ones within which the runner ends a trial that FillsProfile.
func (p *Plan) PublisherLimits() PhaseLimits {
	limits := p.MeasureLimits()
	if p.FillsProfile() && !limits.OpenEnded() {
		return PhaseLimits{MinMessages: limits.MinMessages, Duration: runsize.MaxProfiledTime}
	}
	return limits
}

// EndsBySize reports whether the size rule decides when the measure phase ends.
func (s *Spec) EndsBySize() bool {
	return s.Sizes.Total == 0 && s.Sizes.Duration == 0 && !s.Sizes.Turn.Sliced && s.Case.MeasuresThroughput()
}

// FloodLead returns the lead that lets a flood over a slow link reach a valid size, or 0 if the trial has none.
func (s *Spec) FloodLead() workload.Lead {
	if !s.EndsBySize() {
		return 0
	}
	return runsize.FloodLead(&s.Case)
}

// Sizing returns the rule for the minimum size of a throughput trial, which must publish much more than the buffers on its
// path have held. streamsUsed is the number of QUIC streams in use on each connection.
func (p *Plan) Sizing(streamsUsed []int) runsize.Sizing {
	return runsize.Sizing{
		WindowBytes:     runsize.Window(p.BrokerConnWindow(), p.BrokerStreamWindow(), streamsUsed),
		ConnWindowBytes: p.BrokerConnWindow(),
		MaxDeliveries:   p.Sizes.MaxDeliveries,
		UnlimitedQueues: p.Traits.UnlimitedQueues,
		Saturating:      p.Case.Load == workload.LoadSaturate || p.FloodLead() > 0,
		Given:           p.Sizes.Total > 0 || p.Sizes.Duration > 0,
	}.For(&p.Case)
}

// WithAllStreams returns s for a run that uses all QUIC streams that its case can use.
func (p *Plan) WithAllStreams(s runsize.Sizing) runsize.Sizing {
	if !p.Traits.UnlimitedQueues {
		largest := runsize.Window(p.BrokerConnWindow(), p.BrokerStreamWindow(), p.Case.QUICStreamsPerConn())
		s.WindowBytes = max(s.WindowBytes, int64(p.Case.TenantCount())*largest)
	}
	return s
}

// LongestGap returns the longest pause between publishes that is plausible at the configured rate: 20 times the mean gap between
// batches. With random arrivals, only one gap in 500 million is longer. It returns 0 if no rate is configured.
func (p *Plan) LongestGap() time.Duration {
	if p.Case.Rate == 0 {
		return 0
	}
	shape := p.Case.Shape() // even at a tiny rate, a stuck run must end
	return min(shape.LongestTimeFor(20*float64(p.Case.Batch*p.Case.AllPublishers())), shape.Cycle()+time.Hour)
}

// ProfileLeadIn returns how far ahead the first cycle of a profile is set, so that every client has heard of it and is ready.
func (p *Plan) ProfileLeadIn() time.Duration {
	const least, perClient, overNetwork = 50 * time.Millisecond, 20 * time.Microsecond, 500 * time.Millisecond
	lead := least + perClient*time.Duration(p.Case.AllPublishers()+p.Case.Subscribers())
	if p.Case.Topology == workload.TopologyCluster {
		lead += overNetwork
	}
	return lead
}

// checkProfileFits refuses a run that would never reach some steps of its profile.
func (s *Spec) checkProfileFits() error {
	if cycle := s.Case.Shape().Cycle(); 0 < s.Sizes.Duration && s.Sizes.Duration < cycle {
		return cli.Usagef("raise --duration, or leave it out", "--duration %v is shorter than one cycle of --rate %s, which takes %v",
			s.Sizes.Duration, s.Case.RateProfile, cycle)
	}
	return nil
}

// LongestPause returns the longest time for which the case makes any subscriber read nothing: by a stall, a slow pace or a slow
// link. The trial adds this time to its idle timeout, so that such a pause is not mistaken for a hang.
func (p *Plan) LongestPause() time.Duration {
	const maxSlowPause = time.Hour // even at a tiny rate, a stuck run must end

	// A slow subscriber reads a whole frame at once, and then pauses until its rate allows the next. One that takes a time
	// for each message shows progress after each.
	largestBatch := p.Case.Batch * p.Case.LargestMessage()
	largestFrame := max(largestBatch, p.Broker.EventBatchMaxBytes)

	longest := p.Case.Stall.Longest()
	for _, slow := range p.Case.Slow {
		seconds := min(slow.SecondsFor(largestFrame), maxSlowPause.Seconds())
		pause := time.Duration(seconds * float64(time.Second))
		longest = max(longest, pause)
	}

	// A frame is delivered when all of it has arrived, and the frames of all streams and subscribers share the link.
	if !p.Case.MeasuresRate() { // no queue joins messages to larger frames
		largestFrame = largestBatch
	}
	onLink := float64(largestBatch*p.Case.AllPublishers()+largestFrame*p.Case.AllStreams()) / runsize.LinkBytesPerSec(&p.Case)
	return longest + time.Duration(min(onLink, maxSlowPause.Seconds())*float64(time.Second))
}

// ExtraPatience returns what a long --idle-timeout adds to the time for starting, so that it cuts no client's wait short.
func (z Sizes) ExtraPatience() time.Duration {
	return max(0, z.IdleTimeout-workload.DefaultIdleTimeout)
}

// WatchesWindows reports whether the warm-up goes on while a congestion window of QUIC is on its way. It does where the path may
// be long, unless the trial shares the machine.
func (p *Plan) WatchesWindows() bool {
	z := &p.Sizes
	automatic, alone := z.Warmup < 0 && z.WarmupTime == 0, z.Turn.Of == 0 && !z.Turn.Sliced
	mayBeFar := p.HasLink() || p.External != nil || p.Case.Topology == workload.TopologyCluster
	return automatic && alone && mayBeFar && p.Traits.QUIC
}

// WatchesLatency reports whether the warm-up goes on while the latency falls. It does at a fixed rate, on a server of which nobody
// knows how warm it is. Trials that share the machine must warm up alike.
func (p *Plan) WatchesLatency() bool {
	z := &p.Sizes
	automatic, warmed := z.Warmup < 0 && z.WarmupTime == 0, z.ColdTime > 0 || p.Held != nil
	return automatic && p.UsersServer && !warmed && z.Turn.Of == 0 && p.Case.Load == workload.LoadOpen && !p.Case.Overload
}
