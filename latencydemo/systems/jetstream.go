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

// jetStream is the system.System through which the benchmark measures NATS with JetStream: the server stores every message,
// and subscribers read them from the store. Server and connections are those of natsCore.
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
	conns     []*jetStreamConn // one for each of natsConns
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

// jetStreamConn is a connection with the messages that wait for their acks.
type jetStreamConn struct {
	js       jetstream.JetStream
	window   system.Window // limits how many messages wait
	entering sync.Mutex    // for one batch at a time: two that each wait for the rest of the window would never end
	mu       sync.Mutex    // for waiting
	waiting  map[*nats.Msg]*system.Answer
}

// newJetStreamConn prepares an open connection for batches of the given size.
func newJetStreamConn(conn *nats.Conn, batch int) (*jetStreamConn, error) {
	window := max(4000, batch) // the default of the client, but room for a whole batch
	c := &jetStreamConn{waiting: map[*nats.Msg]*system.Answer{}, window: make(system.Window, window)}
	var err error
	c.js, err = jetstream.New(conn,
		jetstream.WithPublishAsyncMaxPending(2*window), // more than c.window, which is the limit
		jetstream.WithPublishAsyncTimeout(answerTime),  // otherwise nobody tells that the server has gone
		jetstream.WithPublishAsyncAckHandler(func(_ jetstream.JetStream, m *nats.Msg, _ *jetstream.PubAck) { c.resolve(m, nil) }),
		jetstream.WithPublishAsyncErrHandler(func(_ jetstream.JetStream, m *nats.Msg, err error) { c.resolve(m, err) }))
	return c, err
}

// enter takes the room of n messages in the window. It waits until there is enough.
func (c *jetStreamConn) enter(ctx context.Context, n int) error {
	c.entering.Lock()
	defer c.entering.Unlock()
	return c.window.Enter(ctx, n)
}

// publish sends a message. answer gets the outcome.
func (c *jetStreamConn) publish(m *nats.Msg, answer *system.Answer) {
	c.mu.Lock()
	c.waiting[m] = answer
	c.mu.Unlock()
	// The client must not send the message again: the next batch overwrites its payload.
	if _, err := c.js.PublishMsgAsync(m, jetstream.WithRetryAttempts(0), jetstream.WithStallWait(time.Minute)); err != nil {
		c.resolve(m, err)
	}
}

// resolve ends the wait for an ack. err says why the server has not stored the message.
func (c *jetStreamConn) resolve(m *nats.Msg, err error) {
	c.mu.Lock()
	answer := c.waiting[m]
	delete(c.waiting, m)
	c.mu.Unlock()
	if answer == nil {
		return // its publish has failed already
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

func (n *jetStreamSubscribers) Close(ctx context.Context) error {
	return errors.Join(n.created.delete(ctx), n.natsSubscribers.Close(ctx))
}

// Subscribe creates an ordered consumer, which reads everything that is stored from now on.
func (n *jetStreamSubscribers) Subscribe(ctx context.Context, stream, i int) (system.Subscription, error) {
	conn := n.connOf(stream, i)
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	fromNowOn := jetstream.OrderedConsumerConfig{DeliverPolicy: jetstream.DeliverNewPolicy}
	consumer, err := js.OrderedConsumer(ctx, n.subjects[stream], fromNowOn)
	if err != nil {
		return nil, err
	}
	inbox := n.newInbox(conn)
	reading, err := consumer.Consume(func(m jetstream.Msg) { inbox.Put(m.Data()) },
		jetstream.PullMaxMessages(prefetch(&n.trial.Case)))
	if err != nil {
		return nil, err
	}
	return jetStreamSubscription{inbox, reading}, nil
}

// prefetch returns how many messages a subscriber asks for at once.
func prefetch(c *workload.Case) int {
	const clientDefault, maxBytes = 500, 64 << 20
	return max(1, min(clientDefault, maxBytes/c.LargestMessage()))
}

type jetStreamSubscription struct {
	*system.Inbox
	reading jetstream.ConsumeContext
}

func (s jetStreamSubscription) Run(ctx context.Context, deliver func([][]byte)) error {
	defer s.reading.Stop()
	return s.Inbox.Run(ctx, deliver)
}

func (s jetStreamSubscription) Dropped() uint64 { return 0 } // it reads from the store, so nothing is dropped

// createdStreams are the streams on the server that this process has created.
type createdStreams struct {
	js    jetstream.JetStream
	names []string
}

// addMissing creates the streams of a trial, unless they exist. Publishers and subscribers both call it, because either may
// come first.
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

// delete removes the streams with their messages, so that nothing is left on the server of somebody else.
func (c *createdStreams) delete(ctx context.Context) error {
	var errs []error
	for _, name := range c.names {
		if err := c.js.DeleteStream(ctx, name); !errors.Is(err, jetstream.ErrStreamNotFound) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
