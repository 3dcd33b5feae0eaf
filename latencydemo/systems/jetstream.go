package systems

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

func init() { system.Register(workload.SystemJetStream, jetStream{}) }

// jetStream implements system.System for NATS JetStream, so that the benchmark can measure it. The server stores and
// acknowledges every message, and subscribers read from the store. Server setup and dialling are shared with natsCore.
type jetStream struct{}

func (jetStream) Settings() []system.Setting {
	return append(natsCore{}.Settings(),
		system.Setting{Name: "storage", Help: "where the server keeps messages",
			Default: "file", Values: []string{"file", "memory"}},
		system.Setting{Name: "sync_interval", Help: "how often files are synced to the disk, or always: before each ack",
			Default: "2m"})
}

func (jetStream) Promise(t *system.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckStored, SlowReader: runrecord.SlowCatchUp, Batch: t.Batch()}
	switch {
	case t.Case.Acks == workload.AcksNone:
		return p, fmt.Errorf("without acks the server may drop what it has no time to store: use --acks per_batch or per_message")
	case t.Set["storage"] == "memory":
		p.Ack = runrecord.AckReceived
	case t.Set["sync_interval"] == "always":
		p.Ack = runrecord.AckSynced
	}
	return p, nil
}

func (jetStream) Serve(t *system.Trial, at system.Listen) system.Command {
	return natsServer(t, at, fmt.Sprintf("jetstream { store_dir: %q, sync_interval: %q }\n", at.Dir, t.Set["sync_interval"]))
}

func (jetStream) Publishers(ctx context.Context, t *system.Trial, s *system.Server) (system.Publishers, error) {
	conns, err := dialNATSConns(t.Case.PubConns, s, func(*nats.Conn, error) {})
	if err != nil {
		return nil, err
	}
	p := &jetStreamPublishers{natsConns: conns, subjects: s.Streams}
	for _, c := range conns {
		conn, err := newJetStreamConn(c, t.Case.Batch)
		if err == nil {
			err = p.created.addMissing(ctx, conn.js, t, s)
		}
		if err != nil {
			closeNATS(conns)
			return nil, err
		}
		p.conns = append(p.conns, conn)
	}
	return p, nil
}

type jetStreamPublishers struct {
	natsConns []*nats.Conn
	conns     []*jetStreamConn // conns[i] wraps natsConns[i]
	subjects  []string         // by stream
	created   createdStreams
}

func (p *jetStreamPublishers) Publisher(i int) system.Publisher {
	return &jetStreamPublisher{conn: p.conns[i%len(p.conns)], subjects: p.subjects}
}

func (p *jetStreamPublishers) Flush(ctx context.Context) error {
	for _, c := range p.conns {
		if err := c.window.Drain(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *jetStreamPublishers) Close(ctx context.Context) error {
	defer closeNATS(p.natsConns)
	return errors.Join(p.Flush(ctx), p.created.delete(ctx))
}

// jetStreamConn publishes asynchronously over one connection and matches each ack to the batch of its message.
type jetStreamConn struct {
	js jetstream.JetStream

	window  system.Window // limits the number of unacknowledged messages
	enterMu sync.Mutex    // serialises window.Enter: two batches that each hold part of the window could deadlock

	mu      sync.Mutex                   // guards unacked
	unacked map[*nats.Msg]*system.Answer // maps each message to the Answer of its batch
}

// newJetStreamConn wraps an open connection for publishing batches of batchSize messages.
func newJetStreamConn(conn *nats.Conn, batchSize int) (*jetStreamConn, error) {
	const defaultWindow = 4000                  // the client library's default
	windowSize := max(defaultWindow, batchSize) // a whole batch must fit
	c := &jetStreamConn{unacked: map[*nats.Msg]*system.Answer{}, window: make(system.Window, windowSize)}
	var err error
	c.js, err = jetstream.New(conn,
		jetstream.WithPublishAsyncMaxPending(2*windowSize), // high enough that c.window is the effective limit
		jetstream.WithPublishAsyncTimeout(serverTimeout),   // without a timeout, a dead server would go unnoticed
		jetstream.WithPublishAsyncAckHandler(func(_ jetstream.JetStream, m *nats.Msg, _ *jetstream.PubAck) { c.resolve(m, nil) }),
		jetstream.WithPublishAsyncErrHandler(func(_ jetstream.JetStream, m *nats.Msg, err error) { c.resolve(m, err) }))
	return c, err
}

// enter reserves room for n messages in the window, blocking until enough acks have arrived.
func (c *jetStreamConn) enter(ctx context.Context, n int) error {
	c.enterMu.Lock()
	defer c.enterMu.Unlock()
	return c.window.Enter(ctx, n)
}

// publish sends m without waiting for its ack. The outcome is reported to answer.
func (c *jetStreamConn) publish(m *nats.Msg, answer *system.Answer) {
	c.mu.Lock()
	c.unacked[m] = answer
	c.mu.Unlock()
	// Disable retries, because the next batch overwrites the payload.
	if _, err := c.js.PublishMsgAsync(m, jetstream.WithRetryAttempts(0), jetstream.WithStallWait(time.Minute)); err != nil {
		c.resolve(m, err)
	}
}

// resolve reports the outcome of m to its batch and frees its slot in the window. err is nil if the server stored m.
func (c *jetStreamConn) resolve(m *nats.Msg, err error) {
	c.mu.Lock()
	answer := c.unacked[m]
	delete(c.unacked, m)
	c.mu.Unlock()
	if answer == nil {
		return // already resolved by a failed publish
	}
	if err != nil {
		var refusal *jetstream.APIError
		err = &system.PublishError{Cause: err.Error(), Refused: errors.As(err, &refusal), Err: err}
	}
	answer.Resolve(err)
	c.window.Leave(1)
}

type jetStreamPublisher struct {
	conn     *jetStreamConn
	subjects []string
	payloads system.Batch
}

func (p *jetStreamPublisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), _ workload.Acks,
) (system.Ack, error) {
	if err := p.conn.enter(ctx, len(sizes)); err != nil {
		return nil, err
	}
	answer := system.NewAnswer(len(sizes))
	for _, payload := range p.payloads.Make(sizes, fill) {
		p.conn.publish(&nats.Msg{Subject: p.subjects[stream], Data: payload}, answer)
	}
	return answer, nil
}

func (jetStream) Subscribers(ctx context.Context, t *system.Trial, s *system.Server) (system.Subscribers, error) {
	connected, err := dialNATSSubscribers(t, s)
	if err != nil {
		return nil, err
	}
	subs := &jetStreamSubscribers{natsSubscribers: connected}
	js, err := jetstream.New(subs.conns[0])
	if err == nil {
		err = subs.created.addMissing(ctx, js, t, s)
	}
	if err != nil {
		closeNATS(subs.conns)
		return nil, err
	}
	return subs, nil
}

type jetStreamSubscribers struct {
	*natsSubscribers
	created createdStreams
}

func (subs *jetStreamSubscribers) Close(ctx context.Context) error {
	return errors.Join(subs.created.delete(ctx), subs.natsSubscribers.Close(ctx))
}

// Subscribe creates an ordered consumer that receives every message stored from now on.
func (subs *jetStreamSubscribers) Subscribe(ctx context.Context, stream, i int) (system.Subscription, error) {
	conn := subs.connOf(stream, i)
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	fromNowOn := jetstream.OrderedConsumerConfig{DeliverPolicy: jetstream.DeliverNewPolicy}
	consumer, err := js.OrderedConsumer(ctx, subs.subjects[stream], fromNowOn)
	if err != nil {
		return nil, err
	}
	inbox := subs.newInbox(conn)
	consumeCtx, err := consumer.Consume(func(m jetstream.Msg) { inbox.Put(m.Data()) },
		jetstream.PullMaxMessages(prefetch(&subs.trial.Case)))
	if err != nil {
		return nil, err
	}
	return jetStreamSubscription{Inbox: inbox, consumeCtx: consumeCtx}, nil
}

// prefetch returns the number of messages that a subscriber requests per pull: the client library's default, reduced for
// large messages so that a pull stays within maxBytes.
func prefetch(c *workload.Case) int {
	const clientDefault, maxBytes = 500, 64 << 20
	return max(1, min(clientDefault, maxBytes/c.LargestMessage()))
}

type jetStreamSubscription struct {
	*system.Inbox
	consumeCtx jetstream.ConsumeContext
}

func (s jetStreamSubscription) Run(ctx context.Context, deliver func([][]byte)) error {
	defer s.consumeCtx.Stop()
	return s.Inbox.Run(ctx, deliver)
}

func (s jetStreamSubscription) Dropped() uint64 { return 0 } // consumers read from the store and drop nothing

// createdStreams tracks the JetStream streams that this process created, so that it can delete them afterwards.
type createdStreams struct {
	js    jetstream.JetStream
	names []string
}

// addMissing creates each stream in s.Streams that does not exist yet. Both publishers and subscribers call it, because
// either side may connect first.
func (c *createdStreams) addMissing(ctx context.Context, js jetstream.JetStream, t *system.Trial, s *system.Server) error {
	storage := jetstream.FileStorage
	if t.Set["storage"] == "memory" {
		storage = jetstream.MemoryStorage
	}
	c.js = js
	for _, name := range s.Streams {
		_, err := js.Stream(ctx, name)
		if errors.Is(err, jetstream.ErrStreamNotFound) {
			_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name}, Storage: storage})
			if err == nil {
				c.names = append(c.names, name)
			}
		}
		if err != nil {
			return fmt.Errorf("create stream %s: %w", name, err)
		}
	}
	return nil
}

// delete removes the created streams and their messages, so that the benchmark leaves nothing behind on an external server.
func (c *createdStreams) delete(ctx context.Context) error {
	var errs []error
	for _, name := range c.names {
		if err := c.js.DeleteStream(ctx, name); !errors.Is(err, jetstream.ErrStreamNotFound) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
