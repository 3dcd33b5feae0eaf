package systems

import (
	"context"
	"errors"
	"fmt"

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

// Names of the settings that JetStream adds to those of core NATS.
const (
	jetStreamStorage      = "storage"
	jetStreamSyncInterval = "sync_interval"
)

func (jetStream) Settings() []system.Setting {
	storage := system.Setting{
		Name:    jetStreamStorage,
		Help:    "where the server keeps messages",
		Default: "file",
		Values:  []string{"file", "memory"},
	}
	syncInterval := system.Setting{
		Name:    jetStreamSyncInterval,
		Help:    "how often files are synced to the disk, or always: before each ack",
		Default: "2m",
	}
	return append(natsCore{}.Settings(), storage, syncInterval)
}

// Promise derives the meaning of an ack from the storage settings. It rejects workloads without acks.
func (jetStream) Promise(t *system.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckStored, SlowReader: runrecord.SlowCatchUp, Batch: t.Batch()}
	switch {
	case t.Case.Acks == workload.AcksNone:
		return p, errors.New("without acks the server may drop what it has no time to store: use --acks per_batch or per_message")
	case t.Set[jetStreamStorage] == "memory":
		p.Ack = runrecord.AckReceived
	case t.Set[jetStreamSyncInterval] == "always":
		p.Ack = runrecord.AckSynced
	}
	return p, nil
}

func (jetStream) Serve(t *system.Trial, at system.Listen) system.Command {
	conf := fmt.Sprintf("jetstream { store_dir: %q, sync_interval: %q }\n", at.Dir, t.Set[jetStreamSyncInterval])
	return natsServer(t, at, conf)
}

// Publishers connects to the server and creates the streams that are missing.
func (jetStream) Publishers(ctx context.Context, t *system.Trial, s *system.Server) (system.Publishers, error) {
	natsConns, err := dialNATSPublishers(t, s)
	if err != nil {
		return nil, err
	}
	p := &jetStreamPublishers{natsConns: natsConns, subjects: s.Streams}
	if err := p.setUp(ctx, t, s); err != nil {
		closeNATS(natsConns)
		return nil, err
	}
	return p, nil
}

// jetStreamPublishers spreads the publishers of one process over its connections, round-robin.
type jetStreamPublishers struct {
	natsConns []*nats.Conn
	conns     []*jetStreamConn // conns[i] wraps natsConns[i]
	subjects  []string         // by stream
	created   createdStreams
}

// setUp wraps each of p.natsConns for JetStream, and creates the streams that are missing.
func (p *jetStreamPublishers) setUp(ctx context.Context, t *system.Trial, s *system.Server) error {
	for _, natsConn := range p.natsConns {
		conn, err := newJetStreamConn(natsConn, t.Case.Batch)
		if err != nil {
			return err
		}
		if err := p.created.addMissing(ctx, conn.js, t, s); err != nil {
			return err
		}
		p.conns = append(p.conns, conn)
	}
	return nil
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

type jetStreamPublisher struct {
	conn     *jetStreamConn
	subjects []string
	payloads system.Batch
}

// PublishFunc waits until the connection has room for the whole batch, and then sends each payload
// as a message of its own.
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

// Subscribers connects to the server and creates the streams that are missing.
func (jetStream) Subscribers(ctx context.Context, t *system.Trial, s *system.Server) (system.Subscribers, error) {
	connected, err := dialNATSSubscribers(t, s)
	if err != nil {
		return nil, err
	}
	subs := &jetStreamSubscribers{natsSubscribers: connected}
	if err := subs.createStreams(ctx, t, s); err != nil {
		closeNATS(subs.conns)
		return nil, err
	}
	return subs, nil
}

// jetStreamSubscribers uses the connections of core NATS, but subscribes through consumers.
type jetStreamSubscribers struct {
	*natsSubscribers
	created createdStreams
}

func (subs *jetStreamSubscribers) createStreams(ctx context.Context, t *system.Trial, s *system.Server) error {
	js, err := jetstream.New(subs.conns[0])
	if err != nil {
		return err
	}
	return subs.created.addMissing(ctx, js, t, s)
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
	onMessage := func(m jetstream.Msg) { inbox.Put(m.Data()) }
	consumeCtx, err := consumer.Consume(onMessage, jetstream.PullMaxMessages(prefetch(&subs.trial.Case)))
	if err != nil {
		return nil, err
	}
	return jetStreamSubscription{Inbox: inbox, consumeCtx: consumeCtx}, nil
}

// prefetch returns the number of messages that a subscriber requests per pull: the client library's default, reduced for
// large messages so that a pull stays within maxBytes.
func prefetch(c *workload.Case) int {
	const (
		clientDefault = 500
		maxBytes      = 64 << 20
	)
	messagesThatFit := maxBytes / c.LargestMessage()
	return max(1, min(clientDefault, messagesThatFit))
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
	if t.Set[jetStreamStorage] == "memory" {
		storage = jetstream.MemoryStorage
	}
	c.js = js
	for _, name := range s.Streams {
		config := jetstream.StreamConfig{Name: name, Subjects: []string{name}, Storage: storage}
		if err := c.addIfMissing(ctx, config); err != nil {
			return fmt.Errorf("create stream %s: %w", name, err)
		}
	}
	return nil
}

func (c *createdStreams) addIfMissing(ctx context.Context, config jetstream.StreamConfig) error {
	_, err := c.js.Stream(ctx, config.Name)
	if !errors.Is(err, jetstream.ErrStreamNotFound) {
		return err // nil if the stream exists
	}
	if _, err := c.js.CreateStream(ctx, config); err != nil {
		return err
	}
	c.names = append(c.names, config.Name)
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
