package recorder

import (
	"time"

	"felix/internal/felix/transport"
	"felix/internal/machine/noise"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/episode"
	"felix/latencydemo/internal/measure/lag"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/measure/tracing"
	"felix/latencydemo/internal/trial/asking"
	"felix/latencydemo/internal/trial/role"
)

// Evidence holds what the recorder has worked out and the record does not keep, as far as the rules of validity need it.
type Evidence struct {
	Merged     *measure.Merged   // nil if nothing was measured, or if the results do not fit together
	MergeErr   error             // why they do not
	TenantErrs []error           // likewise, for each tenant that has no record
	Ledger     measure.Ledger    // of the measurement
	AsMeasured *runrecord.Record // the record before a kind of run or a second clock has replaced any of its figures

	Lag      *lag.Course   // nil unless the trial is an open loop without a ramp
	LeastLag time.Duration // up to which a growth of it may be chance
	// LastBatchWait is the lag that our clients' settings explain, if no more than their unfilled batches outlasted the load.
	LastBatchWait time.Duration
	LateEnd       time.Duration // by which a stall or a burst has delayed the last message; 0 if the lag has grown

	Warmup          *measure.Ledger                         // nil if there was none
	ByFinalRead     bool                                    // there are no subscribers, so only the final read has seen the messages
	Stored          *measure.Ledger                         // of the measurement by that read; nil if there was none
	Replies         [stamped.PhaseArrayLen]runrecord.Counts // what the responders have sent
	MissingInWarmup int64                                   // deliveries that have not come through a path

	OneWayRemoved bool                  // the clocks were too far apart for the only latency of the trial
	RepeatedID    *uint64               // of several subscriptions, which rules out stages
	StageSummary  *tracing.StageSummary // nil without stages
	StageDoubts   []string
	LostEvents    uint64 // of the tracers
	CountedDelays []OwnDelay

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
