// Package nats measures NATS: the system nats without JetStream, and the system jetstream with it.
package nats

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"

	"felix/internal/quantity"
	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

func init() { driver.Register("nats", core{}) }

// core implements driver.Driver for core NATS (without JetStream), so that the benchmark can measure it.
//
// Core NATS has no acks. For closed-loop workloads, in which a publisher waits for an ack before sending more, acks are
// emulated with a flush: a PING/PONG round trip that confirms that the server has read everything sent so far.
type core struct{}

var schemes = []driver.Scheme{{Name: "nats", Port: nats.DefaultPort}, {Name: "tls", TLS: true, Port: nats.DefaultPort}}

func (core) Describe() driver.Traits {
	return driver.Traits{Schemes: schemes, Acks: driver.AcksEmulated, AdminPage: true, Creds: true, ConcurrentSubscribe: true, Groups: true}
}

// Names of settings. They are also keys of the server's configuration file.
const (
	setMaxPending    = "max_pending"
	setWriteDeadline = "write_deadline"
)

func (core) Settings() []driver.Setting {
	return []driver.Setting{
		{
			// A lossless run does not raise this limit. That would also move the point at which the server slows the
			// publishers down, and a flood would measure the server's memory.
			Name:    setMaxPending,
			Help:    "bytes that may wait for a subscriber; from 75 % on, the server slows publishers",
			Default: "64MB",
		},
		{
			Name:     setWriteDeadline,
			Help:     "how long the server waits for a subscriber before it cuts it off",
			Default:  "10s",
			Lossless: "60s",
		},
		clients.PingTimeout,
	}
}

// Promise accepts a workload with acks only if it is a closed loop, in which they can be emulated.
func (core) Promise(t *driver.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckNone, SlowReader: runrecord.SlowThrottles, Batch: t.Batch()}
	if t.Case.Policy == workload.PolicyProduction {
		// The client library drops messages before the server notices a slow subscriber.
		p.SlowReader = runrecord.SlowDrops
	} else {
		// With the option no_fast_producer_stall, the server drops messages instead. It does not report that option.
		p.SlowReaderAssumed = t.UsersServer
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
func (core) MaxBacklog(t *driver.Trial) int64 {
	const defaultMaxPending = 64 << 20
	maxPending, err := quantity.ParseSize(t.Set[setMaxPending]) // takes MB for a little less than the server does
	if err != nil {
		maxPending = defaultMaxPending
	}
	return clients.PayloadWithin(t, 0.75*float64(maxPending))
}

func (core) Serve(t *driver.Trial, at driver.Listen) driver.Command { return serverCommand(t, at, "") }

// serverCommand returns the command that starts nats-server, with extraConfig appended to its configuration file.
func serverCommand(t *driver.Trial, at driver.Listen, extraConfig string) driver.Command {
	// Raise max_payload only as far as the workload needs, because the server does not start if max_payload exceeds
	// max_pending.
	const defaultMaxPayload = 1 << 20
	maxPayload := max(defaultMaxPayload, t.Case.LargestMessage())

	conf := fmt.Sprintf("listen: \"%s:%d\"\n", at.Host, at.Port)
	conf += fmt.Sprintf("max_payload: %d\n", maxPayload)
	conf += fmt.Sprintf("max_pending: %s\n", t.Set[setMaxPending])
	conf += fmt.Sprintf("write_deadline: \"%s\"\n", t.Set[setWriteDeadline])
	conf += extraConfig
	if at.PprofPort != 0 {
		conf += fmt.Sprintf("prof_port: %d\n", at.PprofPort)
	}
	if t.TLS {
		conf += fmt.Sprintf("tls { cert_file: %q, key_file: %q, timeout: 5 }\n", at.CertFile, at.KeyFile)
	}
	return driver.Command{
		Args:    []string{"nats-server", "--config", "nats.conf"},
		Files:   map[string]string{"nats.conf": conf},
		Pprof:   at.PprofPort != 0,
		Install: "get it from github.com/nats-io/nats-server/releases, or: go install github.com/nats-io/nats-server/v2@latest",
	}
}

func (core) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	failure := driver.NewFailure()
	conns, err := dialPublishers(ctx, t, s, failure)
	return publishers{Failure: failure, conns: conns, subjects: s.Streams}, err
}

// publishers spreads the publishers of one process over its connections, round-robin.
type publishers struct {
	*driver.Failure
	conns    []*nats.Conn
	subjects []string // by stream
}

func (p publishers) Publisher(i int) driver.Publisher {
	return &publisher{conn: p.conns[i%len(p.conns)], subjects: p.subjects}
}

func (p publishers) Flush(ctx context.Context) error {
	for _, c := range p.conns {
		if err := flush(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

func (p publishers) Close(ctx context.Context) error {
	defer closeAll(p.conns)
	if p.Err() != nil {
		return nil // the trial has reported the failure
	}
	return p.Flush(ctx)
}

// publisher numbers its batches, so that one flush can acknowledge all that were sent before it.
// Only one goroutine may use a publisher and its acks.
type publisher struct {
	conn     *nats.Conn
	subjects []string // by stream
	payloads driver.Batch

	sent        int       // number of batches sent
	confirmed   int       // number of batches that the server is known to have read
	confirmedAt time.Time // when the latest flush completed
}

// PublishFunc hands each payload to the client library, which buffers it. The flush that emulates
// the ack is left to flushAck.Wait.
func (p *publisher) PublishFunc(
	_ context.Context, stream int, sizes []int, fill func([][]byte), acks workload.Acks,
) (driver.Ack, error) {
	for _, payload := range p.payloads.Make(sizes, fill) {
		if err := p.conn.Publish(p.subjects[stream], payload); err != nil {
			return nil, err
		}
	}
	if acks == workload.AcksNone {
		return driver.Accepted, nil
	}
	p.sent++
	return flushAck{publisher: p, batch: p.sent}, nil
}

// flushAck is the emulated ack of a batch.
type flushAck struct {
	publisher *publisher
	batch     int // 1-based number of the batch
}

// At returns the time of the latest flush, or the zero time if no flush has covered the batch yet.
func (a flushAck) At() time.Time {
	if a.publisher.confirmed < a.batch {
		return time.Time{}
	}
	return a.publisher.confirmedAt
}

// Wait flushes the connection, unless an earlier flush has covered the batch. The flush confirms all
// of the publisher's batches so far.
func (a flushAck) Wait(context.Context) error {
	p := a.publisher
	if p.confirmed >= a.batch {
		return nil
	}
	sent := p.sent // read before the flush, which may not cover later batches
	// Unlike flush, this makes no context for each message of a closed loop.
	if err := p.conn.FlushTimeout(clients.ServerTimeout); err != nil {
		return err
	}
	answeredAt := time.Now()
	if err := lastError(p.conn); err != nil { // the server answers the PING even if it has refused the message
		return err
	}
	p.confirmed = sent
	p.confirmedAt = answeredAt
	return nil
}
