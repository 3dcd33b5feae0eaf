package runplan

import (
	"cmp"
	"math"
	"time"

	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
)

// The idle timeout ends a phase in which nothing moves. The limits here end one in which messages only trickle. Each is what the
// case asks for, plus what its messages take on the slowest system that is still sound, plus a grace.

// These hold at the default idle timeout. A longer one stretches them in proportion.
const (
	graceSeconds       = 120
	slowestMsgsPerSec  = 100   // a disk that syncs each message
	slowestBytesPerSec = 100e3 // to all subscribers together
	slowestTripSeconds = 0.5   // of a closed loop
)

// PhaseTime is the time of one phase of a trial.
type PhaseTime struct {
	Usual time.Duration // on a fast system
	Limit time.Duration // after which the trial gives up
	// Outlook is, for a drain, the longest rest that is worth waiting for.
	Outlook time.Duration
}

// Times has the phases of a trial in their order.
type Times struct{ Start, Warmup, WarmupDrain, Measure, Drain, FinalRead, End PhaseTime }

// Longest returns the time within which a trial ends.
func (t Times) Longest() time.Duration {
	return t.Start.Limit + t.Warmup.Limit + t.WarmupDrain.Limit + t.Measure.Limit + t.Drain.Limit + t.FinalRead.Limit + t.End.Limit
}

// StartTimeout is the time for starting all sides of a trial, without what its server and its connections add.
const StartTimeout = 20 * time.Second

// Times returns how long each phase may take.
func (p *Plan) Times() (t Times) {
	connecting := ConnectTime(&p.Case)
	t.Start = PhaseTime{Usual: StartTimeout / 2, Limit: p.StartLimit() + connecting}
	t.Warmup, t.WarmupDrain = p.timesOf(p.warmupWork(), p.Sizes.WarmupTime > 0 || p.Sizes.Warmup < 0 && p.Case.Subjects == 0)
	measuring := p.measureWork()
	if p.FillsProfile() {
		measuring.longest += runsize.MaxProfiledTime.Seconds()
	}
	t.Measure, t.Drain = p.timesOf(measuring, p.Sizes.Duration > 0)
	if p.Traits.Stores || p.NearEndStores() {
		t.FinalRead.Limit = max(t.Measure.Limit, t.Warmup.Limit) + seconds(graceSeconds*p.stretch())
	}
	t.End.Limit = seconds(graceSeconds*p.stretch()) + connecting // covers the timeouts of its steps
	return t
}

// LongestLoad returns the most time that the given lengths of warm-up and measurement can take. Unlike Times, it needs no Traits.
func (p *Plan) LongestLoad() time.Duration {
	limits := p.PublisherLimits()
	measuring := cmp.Or(p.Sizes.Duration.Seconds(), limits.Duration.Seconds(), p.counting(limits.MaxMessages).longest)
	warming := cmp.Or(p.Sizes.WarmupTime.Seconds(), p.counting(max(0, p.Sizes.Warmup)).longest)
	return seconds(warming + max(measuring, p.counting(limits.MinMessages).usual) + p.Case.Fault.At.Seconds())
}

// work is what the publishers do in one phase.
type work struct {
	usual, longest float64 // seconds
	messages       float64 // 0 if the system's speed decides
}

// timesOf returns the times for publishing w, and for the drain after it. byTime says that nobody has asked for a number
// of messages. A drain that dwarfs such a phase can only show that the subscribers fell behind.
func (p *Plan) timesOf(w work, byTime bool) (publishing, drain PhaseTime) {
	c, grace, hindered := &p.Case, graceSeconds*p.stretch(), p.hinderedSeconds(w.messages)
	limit := w.longest + hindered + p.LongestGap().Seconds()*float64(len(c.StreamsOf(0))) + grace
	outlook, drainLimit := grace, limit+grace
	if lagIsMeant := c.Overload || c.Burst > 0 || workload.KindOf(c).Length != nil; byTime && !lagIsMeant {
		const leastSeconds, timesThePhase = 10, 2
		outlook = min(grace, leastSeconds*p.stretch()+timesThePhase*w.usual)
		if p.Traits.UnlimitedQueues { // the outlook ends such a drain, unless it gets ever slower
			const outlooks = 4
			drainLimit = min(drainLimit, p.LongestPause().Seconds()+outlooks*(hindered+outlook))
		}
	}
	return PhaseTime{Usual: seconds(w.usual), Limit: seconds(limit)}, PhaseTime{Limit: seconds(drainLimit), Outlook: seconds(hindered + outlook)}
}

func (p *Plan) warmupWork() work {
	c, z := &p.Case, &p.Sizes
	switch {
	case z.WarmupTime > 0:
		return p.lasting(z.WarmupTime)
	case z.Warmup >= 0:
		return p.counting(z.Warmup)
	}
	w := p.lasting(z.ColdTime + workload.MaxWarmupTime)
	w.usual = (z.ColdTime + p.Case.LeastWarmupTime()).Seconds()
	fill := c.Subjects
	if fill > 0 && p.Traits.Stores { // only the server knows how many messages it keeps for each
		fill += workload.MaxSubjects
	}
	w.longest += p.slowestSeconds(float64(fill) * float64(c.AllStreams()))
	return w
}

func (p *Plan) measureWork() work {
	c, limits := &p.Case, p.MeasureLimits()
	switch kind := workload.KindOf(c); {
	case kind.Length != nil:
		const slowestCatchUp = 10 // times the fill
		w, stored := p.lasting(kind.Length(c, p.Sizes.Duration)), float64(c.Backlog)/float64(c.MessageBytes())
		w.longest += kind.Overtime.Seconds() + slowestCatchUp*c.Backlog.FillTime(c).Seconds() + p.slowestSeconds(stored)
		w.messages = max(w.messages, stored)
		return w
	case limits.Duration > 0:
		w, least := p.lasting(limits.Duration), p.counting(limits.MinMessages)
		w.messages = p.surelyOffered(limits.Duration)
		return work{max(w.usual, least.usual), max(w.longest, least.longest) + p.Overtime().Seconds(), cmp.Or(float64(limits.MaxMessages), w.messages)}
	case limits.MaxMessages > 0:
		return p.counting(limits.MaxMessages)
	case workload.Has(c, workload.PlannedOverrun):
		const usualDoublings, unreachableRate = 10, 1e9
		doubling := time.Duration(c.Ramp).Seconds()
		return work{usual: usualDoublings * doubling, longest: max(1, math.Log2(unreachableRate/c.Rate)) * doubling}
	case c.Load == workload.LoadSaturate || p.FloodLead() > 0:
		return work{usual: runsize.MinThroughputTime.Seconds(), longest: runsize.MaxAutoTime.Seconds()}
	}
	sized := max(buffersOfFelix, p.WithAllStreams(p.Sizing(nil)).NeedBytes()) / int64(c.MessageBytes())
	if most := p.Sizes.MaxDeliveries; most > 0 {
		sized = min(sized, most/int64(max(1, c.Fanout)))
	}
	w, flush := p.counting(sized), p.slowestSeconds(buffersOfOthers/float64(c.MessageBytes()))
	w.longest = min(w.longest, runsize.MaxAutoTime.Seconds()+flush)
	return w
}

// Overtime, if not 0, lets the publishers of an open loop send after the duration what was due within it. They give up once they are
// further behind than their longest wait explains, by this much.
func (p *Plan) Overtime() time.Duration {
	c, duration := &p.Case, p.MeasureLimits().Duration
	if !c.FixedRate() || duration == 0 {
		return 0
	}
	return min(duration/4, p.Sizes.IdleTimeout) + c.Shape().Cycle()
}

// lasting returns the work of publishing for d.
func (p *Plan) lasting(d time.Duration) work {
	return work{usual: d.Seconds(), longest: d.Seconds(), messages: p.Case.Rate * d.Seconds()}
}

// counting returns the work of publishing so many messages.
func (p *Plan) counting(messages int64) work {
	c := &p.Case
	w := work{messages: float64(messages), longest: p.slowestSeconds(float64(messages))}
	switch {
	case c.Rate > 0:
		const chance = 2 // for random arrivals
		w.usual = w.messages / c.Rate
		w.longest += chance * w.usual
	case c.Load == workload.LoadClosed:
		const tripsOverLink = 4 // of a request and its reply, each with a handshake
		trips := w.messages / float64(c.Batch*max(1, c.Inflight)*c.AllPublishers())
		w.longest += trips * (slowestTripSeconds*p.stretch() + tripsOverLink*c.Link.RTT.Seconds())
	}
	return w
}

// slowestSeconds returns the time of so many messages on the slowest sound system.
func (p *Plan) slowestSeconds(messages float64) float64 {
	return messages * max(1.0/slowestMsgsPerSec, p.deliveredBytes()/slowestBytesPerSec) * p.stretch()
}

// deliveredBytes returns what one message brings to all its subscribers.
func (p *Plan) deliveredBytes() float64 {
	return float64(p.Case.MessageBytes()) * float64(max(1, p.Case.Fanout))
}

// The bytes that may wait for a hindered subscriber, if the case does not tell how many it publishes. A server with unlimited
// queues could take hours' worth in a second.
const buffersOfFelix, buffersOfOthers = 256 << 20, 16 << 20

// hinderedSeconds returns what the stalls, the slow subscribers and the link of the case may add to so many messages.
func (p *Plan) hinderedSeconds(messages float64) float64 {
	const (
		margin      = 2
		packetBytes = 1200
		headerBytes = 100
	)
	c, size := &p.Case, float64(p.Case.MessageBytes())
	if messages == 0 {
		if messages = buffersOfFelix / size; p.Traits.UnlimitedQueues {
			messages = buffersOfOthers / size
		}
	}
	onLink := (size + headerBytes) * float64(max(1, c.Fanout))
	each := onLink / packetBytes * c.Link.RTT.Seconds() * math.Sqrt(c.Link.Loss/100) // losses keep the congestion window small
	if c.Link.Rate > 0 {
		each = max(each, onLink/float64(c.Link.BytesPerSec()))
	}
	for _, slow := range c.Slow {
		each = max(each, slow.SecondsFor(c.MessageBytes()))
	}
	// A server may take a whole cycle of a profile to work off its highest step.
	return (c.Stall.Until() + c.Shape().Cycle()).Seconds() + margin*messages*each
}

func (p *Plan) stretch() float64 {
	return max(1, p.Sizes.IdleTimeout.Seconds()/workload.DefaultIdleTimeout.Seconds())
}

// seconds rounds s up. It returns at most ten years, so that sums do not overflow.
func seconds(s float64) time.Duration {
	const tenYears = 10 * 365 * 24 * 60 * 60
	return time.Duration(math.Ceil(min(s, tenYears))) * time.Second
}
