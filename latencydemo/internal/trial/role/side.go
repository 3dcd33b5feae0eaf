package role

import (
	"context"
	"time"

	"felix/internal/machine/meters"
)

// Side is one participant of the trial, such as the broker or the publishers, in this process or in a child process.
type Side interface {
	Mark(ctx context.Context, measureStart int64) error // ends the warm-up and starts counting
	Stop(ctx context.Context) (*Result, error)
}

// ClientSide is the publishers or the subscribers.
type ClientSide interface {
	Side
	Progress() Progress
	Enter(BacklogPhase) // only in a case with a backlog
	FaultPassed()       // later stops are not those of the planned fault
	Doubt(bool)         // whether the connections may be dead without knowing it; see redial.Scout
}

// A Router has TCP connections.
type Router interface {
	Routes() []meters.Route // its own ends of those that it will follow from the mark on
}

// SubscriberSide is the subscribers.
type SubscriberSide interface {
	ClientSide
	// ReportTo names the receiver of the subscribers' positions, before anything is published. Only a saturating load and
	// some paths have reports. report must not keep its argument.
	ReportTo(report func([]Position))
}

// PublisherSide is the publishers. Warmup and Measure each publish for one phase.
type PublisherSide interface {
	ClientSide
	Warmup(ctx context.Context) (*Published, error)
	Measure(ctx context.Context) (*Published, error)
	End()            // makes Warmup or Measure return after the current batches
	Pass([]Position) // takes a report of the subscribers
}

// BrokerSide is the component between publishers and subscribers: a broker, the relay of a probe, or nothing.
type BrokerSide interface {
	Side
	Counters(ctx context.Context) (*ServerCounts, error) // returns nil, nil if there are no counters
}

// Restarter is a BrokerSide whose server can fail on purpose.
type Restarter interface {
	// Restart kills the server, waits for down, starts it again, and returns when it accepts clients. No other method may be
	// called meanwhile.
	Restart(ctx context.Context, down time.Duration) error
}

// Freezer is a Side with an accounting of its own, such as that of a server which it watches from outside.
type Freezer interface {
	Freeze() // ends the accounting, so that it leaves out the departure of the clients and the final read
}

// LocalServer is a BrokerSide whose server may be a process of this machine.
type LocalServer interface {
	ServerPID() int // 0 if it is unknown
}

const (
	PollEvery     = 20 * time.Millisecond  // interval between progress checks
	AskDropsEvery = 200 * time.Millisecond // interval between queries for dropped messages, which are slow
	DropsRenewal  = 13 * time.Second       // for a server to tell its drops again; mosquitto takes 11 s by default
	CloseTimeout  = 10 * time.Second       // for a side to shut down or to answer a command

	// EndGrace is how long publishers may take to finish their current batch when a trial is cut
	// short. A publisher that is blocked by a dead subscriber would never finish.
	EndGrace = 1 * time.Second
)

// Sleep waits for d or until ctx is done.
func Sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
