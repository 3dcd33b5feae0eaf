package recorder

import (
	"felix/internal/felix/transport"
	"felix/internal/machine/noise"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/role"
)

// Evidence holds what the recorder has worked out and the record does not keep, as far as the rules of validity need it.
type Evidence struct {
	Measurement
	Lagging
	Traced

	// AcceptedPerSec is the rate at which our clients have taken messages; nil if it is unknown. It is the record's rate of the
	// publishes, unless that counts only the completed ones, for lack of subscribers.
	AcceptedPerSec  *float64
	TenantErrs      []error                                 // for each tenant whose results do not fit together
	Warmup          *measure.Ledger                         // nil if there was none
	Replies         [stamped.PhaseArrayLen]runrecord.Counts // what the responders have sent
	MissingInWarmup int64                                   // deliveries that have not come through a path
	StopTimeouts    StopTimeouts
	OneWayRemoved   bool // the clocks were too far apart for the only latency of the trial
	CountedDelays   []OwnDelay

	Story    asking.Story     // what the server has said about itself
	OverTime episode.Observed // what server, machine and bench did at each moment

	ConnEnds, BusiestEnds []*ConnEnd
	LinkUnread            uint64                 // datagrams that the kernel dropped before the link could read them
	Sockets               []transport.SocketInfo // those that the record describes
	Noise                 *noise.Noise           // of this machine; nil if the trial has nothing to say about it
	RemoteMachines        []RemoteMachine
}

// RemoteMachine is another machine that has left a result.
type RemoteMachine struct {
	Name   string
	Result *role.MachineResult
	Noise  noise.Noise
}
