package drive

import (
	"context"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/redial"
	"felix/latencydemo/internal/trial/role"
)

// clientKinds has a row for each of workload.RunKinds, which says how it changes the clients. Those may run in processes of their
// own. The functions are called before the clients connect, and add to their hooks. Either may be nil.
var clientKinds = map[*workload.RunKind]struct {
	publishers  func(*publishers)
	subscribers func(*Subscribers)
}{
	workload.BacklogRun: {publishBacklog, subscribeBacklog},
	workload.ConsumeRun: {subscribers: subscribeBacklog},
	workload.FaultRun:   {publishThroughFault, subscribeThroughFault},
	workload.AloneRun:   {publishAlone, subscribeNobody},
	workload.ReplyRun:   {publishRequests, subscribeResponders},
	workload.StepsRun:   {publishSteps, subscribeSteps},

	workload.LatencyRun:    {},
	workload.ThroughputRun: {},
	workload.RampRun:       {}, // the schedule raises the rate
	workload.ConnectRun:    {}, // a crowd has clients of its own
	workload.IdleRun:       {},
	workload.ChurnRun:      {},
}

// hooks are the points at which a kind of run steps into one side. Clients are those of the driver, and One is a single
// publisher or subscriber.
type hooks[Clients, One any] struct {
	dial    func(*role.Access) (Clients, error) // a kind may wrap or replace it
	added   calls[One]
	marked  calls[int64] // with the start of the measurement
	stopped calls[*role.Result]

	faultPassed func()         // nil without a fault
	logins      *driver.Logins // of all the clients that carry messages

	// These are nil unless the trial may have an outage.
	pulse *measure.Pulse // of the messages that end at this side
	scout *redial.Scout  // once the clients have connected

	// For a kind that has clients of its own. join is called before the first message, and leave before the driver's clients close.
	join  func(ctx context.Context, a *role.Access, tag uint32) error
	leave func(context.Context, *role.Result)
}

// calls are functions that wait for the same event.
type calls[T any] []func(T)

func (c *calls[T]) add(f func(T)) { *c = append(*c, f) }

func (c calls[T]) call(arg T) {
	for _, f := range c {
		f(arg)
	}
}

// success is a publish that was acknowledged or, without acks, written.
type success struct {
	batch measure.Batch
	at    int64
	acked bool
}
