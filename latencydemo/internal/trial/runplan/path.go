package runplan

import (
	"time"

	"felix/internal/machine/remains"
	"felix/internal/plan/workload"
)

// Path makes the subscribers read another stream than the publishers write. Something of the user's carries the messages from the
// near end to the far end. The rest of the Spec describes the near end.
type Path struct {
	Stream string     `json:"stream"`           // the first at the far end
	Server *FarServer `json:"server,omitempty"` // nil if both ends are on one server
}

// FarServer is the running server at the far end of a Path.
type FarServer struct {
	System    workload.System   `json:"system"`
	SystemSet map[string]string `json:"system_set,omitempty"`

	// Only the runner needs these. They mean what they do in a Spec.
	External     *External      `json:"-"`
	Login        Login          `json:"-"`
	Remains      remains.Server `json:"-"`
	ReadyTimeout time.Duration  `json:"-"`

	AllowUnchecked bool `json:"-"`
}

// ReadSystem returns the system from which the subscribers read.
func (p *Plan) ReadSystem() workload.System {
	if p.Path != nil && p.Path.Server != nil {
		return p.Path.Server.System
	}
	return p.Case.System
}

// Led returns the case whose lead holds the publishers back, or nil if they do not wait for the subscribers. On a path an ack
// says nothing of the middle, so a closed loop also waits until its messages have arrived.
func (p *Plan) Led() *workload.Case {
	switch c := p.Case; {
	case c.Load == workload.LoadSaturate:
		return &p.Case
	case c.Load == workload.LoadClosed && p.Path != nil:
		c.Lead = workload.Lead(c.AllPublishers() * c.Inflight * c.Batch * c.MessageBytes())
		return &c
	case p.FloodLead() > 0:
		c.Lead = p.FloodLead()
		return &c
	}
	return nil
}

// AwaitsDeliveries reports whether the publishers send lone messages, and no lead sees to that.
func (p *Plan) AwaitsDeliveries() bool { return p.Case.Lone && p.Led() == nil }

// ReadsPartitions reports whether the subscribers may read several partitions. The case does not say how many a far end has.
func (p *Plan) ReadsPartitions() bool {
	if p.Path != nil {
		return p.ReadSystem().Traits().Partitions
	}
	return p.Case.PartitionCount() > 1
}

// Interleaved is that of the case, and also allows for the far end of a path.
func (p *Plan) Interleaved() bool { return p.Case.Interleaved() || p.ReadsPartitions() }

// NearEndStores reports whether the plan has a path whose near end keeps messages.
func (p *Plan) NearEndStores() bool { return p.Path != nil && p.Case.System.Traits().Stores }
