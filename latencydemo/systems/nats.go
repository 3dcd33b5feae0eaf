package systems

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

func init() { system.Register(workload.SystemNATS, natsCore{}) }

// natsCore implements system.System for core NATS (without JetStream), so that the benchmark can measure it.
//
// Core NATS has no acks. For closed-loop workloads, in which a publisher waits for an ack before sending more, acks are
// emulated with a flush: a PING/PONG round trip that confirms that the server has read everything sent so far.
type natsCore struct{}

// Names of settings. They are also keys of the server's configuration file.
const (
	natsMaxPending    = "max_pending"
	natsWriteDeadline = "write_deadline"
)

func (natsCore) Settings() []system.Setting {
	return []system.Setting{
		{
			Name:     natsMaxPending,
			Help:     "bytes that may wait for a subscriber before the server cuts it off",
			Default:  "64MB",
			Lossless: "1GB",
		},
		{
			Name:     natsWriteDeadline,
			Help:     "how long the server waits for a subscriber before it cuts it off",
			Default:  "10s",
			Lossless: "60s",
		},
	}
}

// Promise accepts a workload with acks only if it is a closed loop, in which they can be emulated.
func (natsCore) Promise(t *system.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckNone, SlowReader: runrecord.SlowCutOff, Batch: t.Batch()}
	if t.Case.Policy == workload.PolicyProduction {
		// The client library drops messages before the server notices a slow subscriber.
		p.SlowReader = runrecord.SlowDrops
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

func (natsCore) Serve(t *system.Trial, at system.Listen) system.Command { return natsServer(t, at, "") }

// natsServer returns the command that starts nats-server, with extraConfig appended to its configuration file.
func natsServer(t *system.Trial, at system.Listen, extraConfig string) system.Command {
	// Raise max_payload only as far as the workload needs, because the server does not start if max_payload exceeds
	// max_pending.
	const defaultMaxPayload = 1 << 20
	maxPayload := max(defaultMaxPayload, t.Case.LargestMessage())

	conf := fmt.Sprintf("listen: \"%s:%d\"\n", at.Host, at.Port)
	conf += fmt.Sprintf("max_payload: %d\n", maxPayload)
	conf += fmt.Sprintf("max_pending: %s\n", t.Set[natsMaxPending])
	conf += fmt.Sprintf("write_deadline: \"%s\"\n", t.Set[natsWriteDeadline])
	conf += extraConfig
	if t.TLS {
		conf += fmt.Sprintf("tls { cert_file: %q, key_file: %q, timeout: 5 }\n", at.CertFile, at.KeyFile)
	}
	return system.Command{
		Args:    []string{"nats-server", "--config", "nats.conf"},
		Files:   map[string]string{"nats.conf": conf},
		Install: "in a checkout: scripts/tool nats-server; elsewhere: go install github.com/nats-io/nats-server/v2@latest",
	}
}

func (natsCore) Publishers(_ context.Context, t *system.Trial, s *system.Server) (system.Publishers, error) {
	conns, err := dialNATSPublishers(t, s)
	return natsPublishers{conns: conns, subjects: s.Streams}, err
}

// natsPublishers spreads the publishers of one process over its connections, round-robin.
type natsPublishers struct {
	conns    []*nats.Conn
	subjects []string // by stream
}

func (p natsPublishers) Publisher(i int) system.Publisher {
	return &natsPublisher{conn: p.conns[i%len(p.conns)], subjects: p.subjects}
}

func (p natsPublishers) Flush(ctx context.Context) error {
	for _, c := range p.conns {
		if err := flushNATS(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

func (p natsPublishers) Close(ctx context.Context) error {
	defer closeNATS(p.conns)
	return p.Flush(ctx)
}

// natsPublisher numbers its batches, so that one flush can acknowledge all that were sent before it.
// Only one goroutine may use a publisher and its acks.
type natsPublisher struct {
	conn     *nats.Conn
	subjects []string // by stream
	payloads system.Batch

	sent        int       // number of batches sent
	confirmed   int       // number of batches that the server is known to have read
	confirmedAt time.Time // when the latest flush completed
}

// PublishFunc hands each payload to the client library, which buffers it. The flush that emulates
// the ack is left to natsAck.Wait.
func (p *natsPublisher) PublishFunc(
	_ context.Context, stream int, sizes []int, fill func([][]byte), acks workload.Acks,
) (system.Ack, error) {
	for _, payload := range p.payloads.Make(sizes, fill) {
		if err := p.conn.Publish(p.subjects[stream], payload); err != nil {
			return nil, err
		}
	}
	if acks == workload.AcksNone {
		return system.Accepted, nil
	}
	p.sent++
	return natsAck{publisher: p, batch: p.sent}, nil
}

// natsAck is the emulated ack of a batch.
type natsAck struct {
	publisher *natsPublisher
	batch     int // 1-based number of the batch
}

// At returns the time of the latest flush, or the zero time if no flush has covered the batch yet.
func (a natsAck) At() time.Time {
	if a.publisher.confirmed < a.batch {
		return time.Time{}
	}
	return a.publisher.confirmedAt
}

// Wait flushes the connection, unless an earlier flush has covered the batch. The flush confirms all
// of the publisher's batches so far.
func (a natsAck) Wait(ctx context.Context) error {
	p := a.publisher
	if p.confirmed >= a.batch {
		return nil
	}
	sent := p.sent // read before the flush, which may not cover later batches
	if err := flushNATS(ctx, p.conn); err != nil {
		return err
	}
	p.confirmed = sent
	p.confirmedAt = time.Now()
	return nil
}

func (natsCore) Subscribers(_ context.Context, t *system.Trial, s *system.Server) (system.Subscribers, error) {
	return dialNATSSubscribers(t, s)
}

// natsSubscribers spreads the subscriptions of one process over a fixed set of connections.
type natsSubscribers struct {
	trial    *system.Trial
	subjects []string // by stream
	conns    []*nats.Conn

	mu      sync.Mutex                     // guards inboxes
	inboxes map[*nats.Conn][]*system.Inbox // one inbox per subscription, grouped by connection
}

// dialNATSSubscribers opens the subscribers' connections.
func dialNATSSubscribers(t *system.Trial, s *system.Server) (*natsSubscribers, error) {
	subs := &natsSubscribers{trial: t, subjects: s.Streams, inboxes: map[*nats.Conn][]*system.Inbox{}}
	var err error
	subs.conns, err = dialNATSConns(t.Case.SubConns, s, subs.connEnded)
	return subs, err
}

// connEnded ends every subscription on the closed connection c with an error.
func (subs *natsSubscribers) connEnded(c *nats.Conn, err error) {
	subs.mu.Lock()
	defer subs.mu.Unlock()
	for _, inbox := range subs.inboxes[c] {
		inbox.End(fmt.Errorf("the server cut the subscriber off: %w", err))
	}
}

// connOf returns the connection for the i-th subscriber of a stream. Connections are assigned round-robin.
func (subs *natsSubscribers) connOf(stream, i int) *nats.Conn {
	subscriber := stream*subs.trial.Case.Fanout + i // index among the subscribers of all streams
	return subs.conns[subscriber%len(subs.conns)]
}

// newInbox returns the inbox for a new subscription on c, and registers the inbox for connEnded.
func (subs *natsSubscribers) newInbox(c *nats.Conn) *system.Inbox {
	subs.mu.Lock()
	defer subs.mu.Unlock()
	inbox := system.NewInbox()
	subs.inboxes[c] = append(subs.inboxes[c], inbox)
	return inbox
}

// Subscribe returns once the server has registered the subscription.
func (subs *natsSubscribers) Subscribe(ctx context.Context, stream, i int) (system.Subscription, error) {
	conn := subs.connOf(stream, i)
	inbox := subs.newInbox(conn)
	sub, err := conn.Subscribe(subs.subjects[stream], func(m *nats.Msg) { inbox.Put(m.Data) })
	if err != nil {
		return nil, err
	}
	if subs.trial.Case.Policy == workload.PolicyLossless {
		const unlimited = -1 // so that the client library never drops messages
		if err := sub.SetPendingLimits(unlimited, unlimited); err != nil {
			return nil, err
		}
	}
	err = flushNATS(ctx, conn)
	return &natsSubscription{Inbox: inbox, sub: sub}, err
}

func (subs *natsSubscribers) Close(context.Context) error {
	closeNATS(subs.conns)
	return nil
}

type natsSubscription struct {
	*system.Inbox
	sub     *nats.Subscription
	dropped atomic.Uint64 // the last count obtained from sub
}

// Dropped returns how many messages the client library has dropped. The library refuses to tell once
// the subscription has ended, so Dropped then repeats the last count.
func (s *natsSubscription) Dropped() uint64 {
	if n, err := s.sub.Dropped(); err == nil {
		s.dropped.Store(uint64(n))
	}
	return s.dropped.Load()
}
