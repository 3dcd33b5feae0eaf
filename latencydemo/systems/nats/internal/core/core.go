// Package core is the driver of core NATS, whose clients speak the protocol themselves.
package core

import (
	"context"
	"errors"
	"fmt"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/quantity"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/socket"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// Driver implements driver.Driver for core NATS (without JetStream), so that the benchmark can measure it.
//
// Core NATS has no acks. For closed-loop workloads, in which a publisher waits for an ack before sending more, acks are
// emulated with a flush: a PING/PONG round trip that confirms that the server has read everything sent so far.
type Driver struct{}

func (Driver) Describe() driver.Traits {
	return driver.Traits{
		Schemes: natsserver.Schemes, Acks: driver.AcksEmulated, AdminPage: true, Creds: true, ConcurrentSubscribe: true, Groups: true,
		Subjects: true, Replies: true, Separator: ".", StopExitCode: natsserver.OldStopExitCode,
	}
}

// WebSocket implements driver.WebSocketSpeaker.
func (Driver) WebSocket() driver.WebSocket { return driver.WebSocket{Resource: "/"} }

func (Driver) Settings() []driver.Setting { return natsserver.Settings() }

// Promise accepts a workload with acks only if it is a closed loop, in which they can be emulated.
func (Driver) Promise(t *driver.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckNone, SlowReader: runrecord.SlowThrottles, Batch: t.Batch()}
	if t.Case.Policy == workload.PolicyProduction && !workload.Has(&t.Case, workload.PublishingSubscribers) {
		// The client drops messages as nats.go does, before the server notices a slow subscriber.
		p.SlowReader = runrecord.SlowDrops
	} else {
		// With the option no_fast_producer_stall, the server drops messages instead. It does not report that option.
		p.SlowReaderAssumed = t.UsersServer
	}
	if _, err := t.Timeout(clients.PingTimeout.Name); err != nil {
		return p, err
	}
	if err := natsserver.CheckTLSFirst(t); err != nil {
		return p, err
	}
	if t.Case.Acks == workload.AcksNone {
		return p, nil
	}
	if t.Case.Load != workload.LoadClosed {
		return p, errors.New("the server has no acks, and only a closed loop can wait for an answer instead: use --acks none")
	}
	p.Ack = runrecord.AckReceived
	return p, nil
}

// MaxBacklog stays below the 75 % of max_pending at which the server pauses publishers.
func (Driver) MaxBacklog(t *driver.Trial) int64 {
	const defaultMaxPending = 64 << 20
	maxPending, err := quantity.ParseSize(t.Set[natsserver.SetMaxPending]) // takes MB for a little less than the server does
	if err != nil {
		maxPending = defaultMaxPending
	}
	return clients.PayloadWithin(t, 0.75*float64(maxPending))
}

func (Driver) Serve(t *driver.Trial, at driver.Listen) driver.Command {
	return natsserver.Command(t, at, "")
}

func (Driver) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	return socket.DialPublishers(ctx, t, s, func(failure *driver.Failure) (socket.Client, error) {
		c := &conn{
			onMessage: func(int, []byte, []byte) {}, // publishers subscribe to nothing
			onEnd: func(err error) {
				if natsserver.IsDenial(err) {
					err = driver.Permanent(err)
				} else {
					err = fmt.Errorf("the connection to the server ended: %w", err)
				}
				failure.Fail(err)
			},
		}
		if workload.Has(&t.Case, workload.PublishingSubscribers) {
			return dialAsking(ctx, t, s, c.onEnd)
		}
		return c, c.dialForLoad(ctx, t, s)
	})
}

// Crowd needs nothing of Prepare, since its subjects are the trial's own.
func (c Driver) Crowd(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Crowd, error) {
	return driver.PlainCrowd{Publishers: c.Publishers, Subscribers: c.Subscribers, Separator: '.'}.Crowd(ctx, t, s)
}
