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

func (natsCore) Settings() []system.Setting {
	return []system.Setting{
		{Name: "max_pending", Help: "bytes that may wait for a subscriber before the server cuts it off",
			Default: "64MB", Lossless: "1GB"},
		{Name: "write_deadline", Help: "how long the server waits for a subscriber before it cuts it off",
			Default: "10s", Lossless: "60s"},
	}
}

func (natsCore) Promise(t *system.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckNone, SlowReader: runrecord.SlowCutOff, Batch: t.Batch()}
	if t.Case.Policy == workload.PolicyProduction {
		p.SlowReader = runrecord.SlowDrops // the client library drops messages before the server notices a slow subscriber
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
	conf := fmt.Sprintf("listen: \"%s:%d\"\nmax_payload: %d\nmax_pending: %s\nwrite_deadline: \"%s\"\n%s",
		at.Host, at.Port, maxPayload, t.Set["max_pending"], t.Set["write_deadline"], extraConfig)
	if t.TLS {
		conf += fmt.Sprintf("tls { cert_file: %q, key_file: %q, timeout: 5 }\n", at.CertFile, at.KeyFile)
	}
	return system.Command{
		Args:    []string{"nats-server", "--config", "nats.conf"},
		Files:   map[string]string{"nats.conf": conf},
		Install: "in a checkout: scripts/tool nats-server; elsewhere: go install github.com/nats-io/nats-server/v2@latest",
	}
}

// dialNATS opens a connection and arranges for onClosed to be called when it closes. Reconnection is disabled, because
// messages would be lost silently during a reconnect.
func dialNATS(s *system.Server, onClosed func(*nats.Conn, error)) (*nats.Conn, error) {
	opts := nats.GetDefaultOptions()
	opts.Servers = []string{"nats://" + s.Addr}
	opts.AllowReconnect = false
	opts.Timeout = connectTimeout
	opts.Secure, opts.TLSConfig = s.TLS != nil, s.TLS
	if s.User != "" {
		opts.User, opts.Password = s.User, s.Password
	} else {
		opts.Token = s.Password
	}
	opts.ClosedCB = func(c *nats.Conn) {
		err := c.LastError()
		if err == nil {
			err = errors.New("the server closed the connection")
		}
		onClosed(c, err)
	}
	// Silence the default handler. Dropped counts a slow subscriber's losses, and ClosedCB receives the other errors.
	opts.AsyncErrorCB = func(*nats.Conn, *nats.Subscription, error) {}
	return opts.Connect()
}

// dialNATSConns opens n connections. If any attempt fails, it closes the connections already opened.
func dialNATSConns(n int, s *system.Server, onClosed func(*nats.Conn, error)) ([]*nats.Conn, error) {
	var conns []*nats.Conn
	for range n {
		c, err := dialNATS(s, onClosed)
		if err != nil {
			closeNATS(conns)
			return nil, err
		}
		conns = append(conns, c)
	}
	return conns, nil
}

func closeNATS(conns []*nats.Conn) {
	for _, c := range conns {
		c.Close()
	}
}

func (natsCore) Publishers(_ context.Context, t *system.Trial, s *system.Server) (system.Publishers, error) {
	conns, err := dialNATSConns(t.Case.PubConns, s, func(*nats.Conn, error) {})
	return natsPublishers{conns: conns, subjects: s.Streams}, err
}

type natsPublishers struct {
	conns    []*nats.Conn
	subjects []string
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

// flushNATS waits until the server has read everything sent on c. If ctx has no deadline, the library's 10 s timeout
// applies.
func flushNATS(ctx context.Context, c *nats.Conn) error {
	if _, hasDeadline := ctx.Deadline(); hasDeadline {
		return c.FlushWithContext(ctx)
	}
	return c.Flush()
}

func (p natsPublishers) Close(ctx context.Context) error {
	defer closeNATS(p.conns)
	return p.Flush(ctx)
}

type natsPublisher struct {
	conn     *nats.Conn
	subjects []string // by stream
	payloads system.Batch

	sent        int       // number of batches sent
	confirmed   int       // number of batches that the server is known to have read
	confirmedAt time.Time // when the latest flush completed
}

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

// natsAck is the emulated ack of a batch. Wait flushes the connection, which confirms all of the publisher's batches so
// far.
type natsAck struct {
	publisher *natsPublisher
	batch     int // 1-based number of the batch
}

func (a natsAck) At() time.Time {
	if a.publisher.confirmed < a.batch {
		return time.Time{}
	}
	return a.publisher.confirmedAt
}

func (a natsAck) Wait(ctx context.Context) error {
	p := a.publisher
	if p.confirmed >= a.batch {
		return nil
	}
	sent := p.sent // read before the flush, which may not cover later batches
	if err := flushNATS(ctx, p.conn); err != nil {
		return err
	}
	p.confirmed, p.confirmedAt = sent, time.Now()
	return nil
}

func (natsCore) Subscribers(_ context.Context, t *system.Trial, s *system.Server) (system.Subscribers, error) {
	return dialNATSSubscribers(t, s)
}

func dialNATSSubscribers(t *system.Trial, s *system.Server) (*natsSubscribers, error) {
	subs := &natsSubscribers{trial: t, subjects: s.Streams, inboxes: map[*nats.Conn][]*system.Inbox{}}
	var err error
	subs.conns, err = dialNATSConns(t.Case.SubConns, s, subs.connEnded)
	return subs, err
}

// natsSubscribers spreads the subscriptions of one process over a fixed set of connections.
type natsSubscribers struct {
	trial    *system.Trial
	subjects []string
	conns    []*nats.Conn

	mu      sync.Mutex                     // guards inboxes
	inboxes map[*nats.Conn][]*system.Inbox // one inbox per subscription, grouped by connection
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

func (subs *natsSubscribers) Subscribe(ctx context.Context, stream, i int) (system.Subscription, error) {
	conn := subs.connOf(stream, i)
	inbox := subs.newInbox(conn)
	sub, err := conn.Subscribe(subs.subjects[stream], func(m *nats.Msg) { inbox.Put(m.Data) })
	if err != nil {
		return nil, err
	}
	if subs.trial.Case.Policy == workload.PolicyLossless {
		if err := sub.SetPendingLimits(-1, -1); err != nil { // unlimited, so that the client library never drops messages
			return nil, err
		}
	}
	err = flushNATS(ctx, conn) // wait until the server has registered the subscription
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

func (s *natsSubscription) Dropped() uint64 {
	if n, err := s.sub.Dropped(); err == nil { // fails once the subscription has ended
		s.dropped.Store(uint64(n))
	}
	return s.dropped.Load()
}
