package explain

import (
	"slices"

	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
)

// Cause returns the part that accounts for the change, or nil if too much is unexplained. Whatever slows a server also adds some
// CPU time and some waiting for a CPU, so these parts need half of the change. A third is enough with a function or a wait.
func (c *Case) Cause() *Part {
	if c.Overload != nil {
		return &c.Overload.cause
	}
	if len(c.Parts) == 0 {
		return nil
	}
	p, needed := &c.Parts[0], 1.0/2
	if p.Function != "" || p.isWait() {
		needed = 1.0 / 3
	}
	if p.Kind == PartUnexplained || p.Ns/c.PartsNs() < needed {
		return nil
	}
	return p
}

// Stage returns the stage that has a third or more of the change of a latency, or nil. The queues that it fills count for it.
func (c *Case) Stage() *Change {
	first := slices.IndexFunc(c.Where, func(x Change) bool { return x.IsStage() })
	if c.Throughput || first < 0 || c.Where[first].Percentile != c.PartsOf {
		return nil
	}
	us := c.Where[first].Delta
	for _, x := range c.Where[first+1:] {
		if x.Queues() {
			us += x.Delta
		}
	}
	if 1e3*float64(us)/c.PartsNs() < 1.0/3 {
		return nil
	}
	return &c.Where[first]
}

// Origin returns the first of Where if it can be why a rate takes more CPU time, as smaller packets can. Otherwise it returns nil.
func (c *Case) Origin() *Change {
	if !c.Throughput || len(c.Where) == 0 || c.Where[0].causalRank() >= Work {
		return nil
	}
	return &c.Where[0]
}

// dropContradicted takes from c.Same what the parts or the functions show to have changed. They are measured apart, and the
// counters of a whole process can hide them.
func (c *Case) dropContradicted() {
	var topics []string
	for _, p := range c.Parts {
		topics = append(topics, partTopics[p.Kind]...)
	}
	for _, f := range optional.OrZero(c.Code).Functions {
		if topics = append(topics, cpuTime); f.Purpose == cputime.Memory {
			topics = append(topics, allocations)
		}
	}
	c.Same = slices.DeleteFunc(c.Same, func(x Change) bool { return slices.Contains(topics, x.Topic()) })
}

// partTopics has the topics of the quantities that measure the same as a part.
var partTopics = map[PartKind][]string{
	PartCPU: {cpuTime}, PartClients: {cpuTime}, PartSleep: {lockTopic}, PartRunQueue: {runQueueTopic}, PartNetwork: {roundTripTopic},
}

func (p *Part) isWait() bool { return p.Kind == PartDisk || p.Kind == PartSleep }

// WaitsMost reports whether the Cause is a wait of the server.
func (c *Case) WaitsMost() bool { return c.Cause() != nil && c.Cause().isWait() }

// PartsNs returns the change that the parts divide.
func (c *Case) PartsNs() (sum float64) {
	for _, p := range c.Parts {
		sum += p.Ns
	}
	return sum
}

// NewLimit returns the bottleneck that only a worse head has, or nil.
func (c *Case) NewLimit() *runrecord.Bottleneck {
	var b *runrecord.Bottleneck
	if e := c.LeadingEffect(); e != nil && e.LooksWorse() {
		b = newBottleneck(c.Trials.Base, c.Trials.Head)
	} else if c.Invalid != nil && slices.ContainsFunc(c.Trials.HeadInvalid, FellBehind) {
		b = newBottleneck(c.Trials.Base, c.Trials.HeadInvalid)
	}
	if b != nil && b.Code == runrecord.BottleneckClients && c.OnlyServersDiffer {
		return nil
	}
	return b
}

// NetworkLimit returns NewLimit if that lies in the network, and otherwise nil.
func (c *Case) NetworkLimit() *runrecord.Bottleneck {
	if b := c.NewLimit(); b != nil && slices.Contains(networkBottlenecks, b.Code) {
		return b
	}
	return nil
}

// ServerAllocations returns the change of the memory that the server allocates, or nil if that is unknown.
func (c *Case) ServerAllocations() *Change { return c.find("allocated memory", ServerProcess) }

// HasWaitProfiles reports whether head's server has any.
func (c *Case) HasWaitProfiles() bool { return len(withWaits(c.headProfiles)) > 0 }
