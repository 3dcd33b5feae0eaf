package runplan

import (
	"cmp"
	"math"
	"time"

	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/harm"
)

// InUse reports whether the server of p ran before the bench, and so may hold what others need.
func (p *Plan) InUse() bool { return p.External != nil && !p.External.Started }

// LeastLoad returns what the trial is sure to ask of its server.
func (p *Plan) LeastLoad() harm.Load {
	c := &p.Case
	atOnce := max(harm.Markers, int64(c.Batch))
	if workload.Has(c, workload.PausedSubscribers) {
		atOnce = max(atOnce, c.Backlog.Messages(c))
	}
	l := harm.Load{
		Messages: p.leastWarmup() + p.leastMeasured(), AtOnce: atOnce, Conns: connsOf(c) + p.CrowdConns(),
		Batch: int64(c.Batch), Fanout: c.Fanout, Unconfirmed: c.Acks == workload.AcksNone && p.Led() == nil,

		MostMessages: p.mostMessages(), Skew: float64(c.LargestMessage()) / float64(c.MessageBytes()),
		Beside: p.Sizes.Turn.Of, Repeated: p.InSession && !p.Rehearsal,
	}
	meantToKeepUp := !c.Overload && !c.LeavesUnread() && len(c.Stall) == 0 && !workload.Has(c, workload.NoDeliveries)
	if meantToKeepUp && c.Load == workload.LoadOpen {
		l.PerSecond = int64(math.Ceil(c.PeakRate()))
	}
	if p.OnlyCheck {
		l.OfCheck = int64(max(c.Streams, c.ReplyStreams()) * c.Batch)
	}
	return l
}

// mostMessages returns how many messages the trial asks for. A guard may cut an automatic warm-up down to ShortestWarmup.
func (p *Plan) mostMessages() int64 {
	const countable = 1 << 60
	c, limits := &p.Case, p.PublisherLimits()
	inTime := func(d time.Duration) float64 {
		if c.Load != workload.LoadOpen || d == 0 {
			return countable
		}
		return c.PeakRate() * d.Seconds()
	}
	warmup, measured := float64(p.ShortestWarmup()), float64(cmp.Or(limits.MaxMessages, countable))
	if p.Sizes.WarmupTime > 0 {
		warmup = inTime(p.Sizes.WarmupTime)
	}
	if limits.OpenEnded() { // a kind of run that has a length of its own, or none
		limits.Duration = p.LongestLoad()
	}
	measured = min(measured, max(inTime(limits.Duration), float64(limits.MinMessages)))
	return int64(min(warmup+measured, countable))
}

// ShortestWarmup returns the messages of a warm-up whose length is not a time.
func (p *Plan) ShortestWarmup() int64 {
	if p.Sizes.Warmup >= 0 {
		return p.Sizes.Warmup
	}
	return int64(p.Case.AllPublishers() * len(p.Case.StreamsOf(0)) * p.Case.Batch) // one batch on every path
}

// LeastStored returns the messages that the trial is sure to leave to a store.
func (p *Plan) LeastStored() driver.Stored {
	c := &p.Case
	unread, measured := float64(c.Backlog)/float64(c.MessageBytes()), float64(p.leastMeasured())
	for _, s := range p.swampedStreams() {
		unread += s.messages - s.capacity*p.leastTime()
	}
	if workload.Has(c, workload.PlannedOutage) { // whose duration is no limit of the phase
		measured = max(measured, p.surelyOffered(p.Sizes.Duration))
	}
	return driver.Stored{Published: float64(p.leastWarmup()) + max(measured, unread), Unread: unread}
}

// AdmitVolume is harm.Machine.Admit for the server that the trial starts.
func (p *Plan) AdmitVolume() (notices []string, err error) {
	v, smaller := p.Description.Volume, "lower --rate, --payload or --duration"
	if p.Serve.Command != "" && !deployment.Mentions(p.Serve.Command, "dir") { // its files may be anywhere
		v.DiskBytes = 0
	}
	switch {
	case v.MemoryBytes+v.DiskBytes == 0:
		return nil, nil
	case workload.Has(&p.Case, workload.PausedSubscribers):
		v.Limit, smaller = "", "lower --backlog"
	case p.Sizes.Total > 0:
		smaller = "lower --total or --payload"
	}
	return harm.ThisMachine().Admit(v, smaller)
}

func (p *Plan) leastWarmup() int64 {
	switch z := &p.Sizes; {
	case z.WarmupTime > 0:
		return int64(p.Case.Rate * z.WarmupTime.Seconds())
	case z.Warmup >= 0:
		return z.Warmup
	}
	return int64(p.Case.Rate * workload.MinWarmupTime.Seconds())
}

func (p *Plan) leastMeasured() int64 {
	limits := p.MeasureLimits()
	const countable = 1 << 60
	inTime := max(limits.MinMessages, int64(min(p.surelyOffered(limits.Duration), countable)))
	switch {
	case limits.Duration == 0:
		return limits.MaxMessages
	case limits.MaxMessages == 0:
		return inTime
	}
	return min(inTime, limits.MaxMessages)
}

// surelyOffered returns the messages of a measurement of length d. A ramp may end at any rate, and so counts with its first.
func (p *Plan) surelyOffered(d time.Duration) float64 {
	return min(p.Case.OfferedBetween(0, d), p.Case.PeakRate()*d.Seconds())
}
