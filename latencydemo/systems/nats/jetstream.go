package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/internal/disk"
)

func init() { driver.Register("jetstream", jetStream{}) }

// jetStream implements driver.Driver for NATS JetStream, so that the benchmark can measure it. The server stores and
// acknowledges every message, and subscribers read from the store. Server setup and dialling are shared with core.
type jetStream struct{}

func (jetStream) Describe() driver.Traits {
	return driver.Traits{
		Schemes: schemes, Acks: driver.AcksRequired, AdminPage: true, ConcurrentSubscribe: true,
		Groups: true, Stores: true, Creds: true,
	}
}

// Names of the settings that JetStream adds to those of core NATS.
const (
	jetStreamStorage      = "storage"
	jetStreamSyncInterval = "sync_interval"
	jetStreamReplicas     = "replicas"
	jetStreamMaxBytes     = "max_bytes"
)

func (jetStream) Settings() []driver.Setting {
	storage := driver.Setting{
		Name:    jetStreamStorage,
		Help:    "where the server keeps messages",
		Default: "file",
		Values:  []string{"file", "memory"},

		ByClient: true,
	}
	syncInterval := driver.Setting{
		Name:    jetStreamSyncInterval,
		Help:    "how often files are synced to the disk, or always: before each ack",
		Default: "2m",
	}
	replicas := driver.Setting{
		Name:     jetStreamReplicas,
		Help:     "servers of a cluster that keep each message",
		Default:  "1",
		Values:   []string{"1", "2", "3", "4", "5"},
		ByClient: true,
	}
	maxBytes := driver.Setting{
		Name:     jetStreamMaxBytes,
		Help:     "size of a stream, as 1GiB, beyond which it discards its oldest messages",
		Default:  noLimit,
		ByClient: true,
	}
	return append(core{}.Settings(), storage, syncInterval, replicas, maxBytes)
}

// Promise derives the meaning of an ack from the streams' storage and the file system, and the fate of a slow subscriber
// from the streams' limits. It rejects workloads without acks.
func (jetStream) Promise(t *driver.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckStored, SlowReader: runrecord.SlowCatchUp, Batch: t.Batch()}
	if t.Case.Acks == workload.AcksNone {
		return p, errors.New("without acks the server may drop what it has no time to store: use --acks per_batch or per_message")
	}
	if t.Set[jetStreamDiscard] == "" { // the server has not told yet what its streams are like
		if _, err := newStreamConfig(t); err != nil {
			return p, err
		}
	}
	if err := checkRoomForBacklog(t); err != nil {
		return p, err
	}
	fileSystem := t.Set[jetStreamFileSystem]
	if fileSystem == "" && !t.UsersServer { // the server does not run yet
		fileSystem = disk.FileSystemOf(os.TempDir())
	}
	switch {
	case anyStream(t, jetStreamStorage, "memory") || anyStream(t, jetStreamPersistMode, "async"):
		p.Ack = runrecord.AckReceived
	case t.Set[jetStreamSyncInterval] == "always" && !disk.InMemory(fileSystem):
		p.Ack = runrecord.AckSynced
		p.AckAssumed = t.Assumed(jetStreamSyncInterval) || fileSystem == ""
	}
	if streamsDiscard(t) {
		p.SlowReader = runrecord.SlowDrops
	}
	if t.Case.Members() > 1 {
		p.Order = driver.OrderNone // a message whose ack is missing is sent again, after later ones
	}
	if (t.Case.Members() > 1 || t.Case.Fault.Planned()) && p.SlowReader != runrecord.SlowDrops {
		p.Delivery = driver.AtLeastOnce
	}
	if t.Case.Fault.Kills() && anyStream(t, jetStreamStorage, "memory") {
		return p, errors.New("storage=memory: the streams would end with the server that --fault kills")
	}
	return p, nil
}

func (jetStream) Serve(t *driver.Trial, at driver.Listen) driver.Command {
	conf := fmt.Sprintf("jetstream { store_dir: %q, sync_interval: %q }\n", at.Dir, t.Set[jetStreamSyncInterval])
	return serverCommand(t, at, conf)
}

func (jetStream) Publishers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Publishers, error) {
	p := &jetStreamPublishers{Failure: driver.NewFailure(), subjects: s.Streams}
	var err error
	if p.natsConns, err = dialPublishers(ctx, t, s, p.Failure); err != nil {
		return nil, err
	}
	for _, natsConn := range p.natsConns {
		conn, err := newJetStreamConn(natsConn, t.Case.Batch, p.Failure)
		if err != nil {
			closeAll(p.natsConns)
			return nil, err
		}
		p.conns = append(p.conns, conn)
	}
	return p, nil
}

// jetStreamPublishers spreads the publishers of one process over its connections, round-robin.
type jetStreamPublishers struct {
	*driver.Failure
	natsConns []*nats.Conn
	conns     []*jetStreamConn // conns[i] wraps natsConns[i]
	subjects  []string         // by stream
}

func (p *jetStreamPublishers) Publisher(i int) driver.Publisher {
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
	defer closeAll(p.natsConns)
	if p.Err() != nil {
		return nil // the trial has reported the failure, and the missing acks will not come
	}
	return p.Flush(ctx)
}

type jetStreamPublisher struct {
	conn     *jetStreamConn
	subjects []string
	payloads driver.Batch
}

// PublishFunc waits until the connection has room for the whole batch, and then sends each payload
// as a message of its own.
func (p *jetStreamPublisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), _ workload.Acks,
) (driver.Ack, error) {
	if err := p.conn.enter(ctx, len(sizes)); err != nil {
		return nil, err
	}
	answer := driver.NewAnswer(len(sizes))
	for _, payload := range p.payloads.Make(sizes, fill) {
		p.conn.publish(&nats.Msg{Subject: p.subjects[stream], Data: payload}, answer)
	}
	return answer, nil
}

func (jetStream) Subscribers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	const pushBack = false              // a consumer asks only for as many messages as it has room for
	reconnect := t.Case.Fault.Planned() // the library resumes a consumer, whereas a new one would skip what was stored
	connected, err := dialSubscribers(ctx, t, s, pushBack, reconnect)
	if err != nil {
		return nil, err
	}
	return &jetStreamSubscribers{subscribers: connected, server: s}, nil
}

// jetStreamSubscribers uses the connections of core NATS, but subscribes through consumers.
type jetStreamSubscribers struct {
	*subscribers
	server  *driver.Server
	streams sync.Map // the *jetstream.StreamInfo from before the first subscription, by subject

	mu sync.Mutex
	// guests are the consumers on streams that --stream has named. The others go with their streams.
	guests []jetstream.Consumer
}

// Close deletes the consumers on the user's streams, which the server would otherwise keep for a while.
func (subs *jetStreamSubscribers) Close(ctx context.Context) error {
	if err := subs.subscribers.Close(ctx); err != nil || len(subs.guests) == 0 {
		return err
	}
	return askJetStream(ctx, subs.server, func(ctx context.Context, js jetstream.JetStream) error {
		for _, consumer := range subs.guests {
			info := consumer.CachedInfo()
			if info == nil { // the library is replacing this consumer
				continue
			}
			if err := js.DeleteConsumer(ctx, info.Stream, info.Name); err != nil && !errors.Is(err, jetstream.ErrConsumerNotFound) {
				return fmt.Errorf("delete consumer %s: %w", info.Name, causeOf(ctx, err))
			}
		}
		return nil
	})
}

// Subscribe receives every message stored from now on through an ordered consumer, or a share of them through the durable
// consumer of its group.
func (subs *jetStreamSubscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	conn := subs.connOf(stream, i)
	inbox := conn.newInbox()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() { // a request that the user may not make gets no reply
		select {
		case <-conn.failure.Failed():
			cancel(conn.failure.Err())
		case <-ctx.Done():
		}
	}()
	s := &jetStreamSubscription{Inbox: inbox, subs: subs, conn: conn.Conn, stream: stream, index: i}
	if err := s.consume(ctx, 0); err != nil {
		return nil, causeOf(ctx, err)
	}
	return s, nil
}

// consume starts to pull. A lone subscriber begins at the stream sequence next or, if that is 0, with the trial.
func (s *jetStreamSubscription) consume(ctx context.Context, next uint64) error {
	consumer, err := s.subs.newConsumer(ctx, s.conn, s.stream, s.index, next)
	if err != nil {
		return err
	}
	onMessage := func(m jetstream.Msg) {
		s.Put(m.Data())
		s.last.Store(m)
	}
	options := []jetstream.PullConsumeOpt{jetstream.PullMaxMessages(prefetch(&s.subs.trial.Case))}
	if s.subs.trial.Case.Members() > 1 {
		onMessage = func(m jetstream.Msg) {
			s.Put(m.Data())
			_ = m.Ack() // fails if the connection has ended, which ends the inbox
		}
		options = append(options, jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) {
			if errors.Is(err, jetstream.ErrConsumerDeleted) {
				s.End(fmt.Errorf("the server ended the subscription: %w", err))
			}
		}))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := ctx.Err(); err != nil { // Run may have returned
		return err
	}
	pulling, err := consumer.Consume(onMessage, options...)
	if err == nil {
		s.pulling = pulling
	}
	return err
}

// newConsumer returns the consumer of the i-th subscriber of a subject, on the stream that stores it.
func (subs *jetStreamSubscribers) newConsumer(
	ctx context.Context, conn *nats.Conn, subjectIndex, i int, next uint64,
) (jetstream.Consumer, error) {
	subject := subs.subjects[subjectIndex]
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	info, err := subs.streamOf(ctx, js, subject)
	if err != nil {
		return nil, err
	}
	stream := info.Config.Name
	isGuest := !strings.HasPrefix(stream, ownPrefix)
	// With DeliverNewPolicy, a consumer that the library replaces before its first message would skip what was stored meanwhile.
	config := jetstream.OrderedConsumerConfig{
		DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: cmp.Or(next, info.State.LastSeq+1),
	}
	if c := &subs.trial.Case; c.Backlog > 0 { // a paused consumer does not pull, and the server would delete it
		config.InactiveThreshold = longestPause(c)
	}
	if isGuest {
		config.FilterSubjects = []string{subject} // the user's stream may have other subjects too
	}
	var consumer jetstream.Consumer
	if c := &subs.trial.Case; c.Members() > 1 {
		durable := durableConfig(c, clients.GroupName(subjectIndex, c.GroupOf(i)))
		if isGuest {
			durable.FilterSubject = subject
		}
		consumer, err = js.CreateOrUpdateConsumer(ctx, stream, durable) // every member asks for the same one
	} else {
		consumer, err = js.OrderedConsumer(ctx, stream, config)
	}
	if err == nil && isGuest {
		subs.mu.Lock()
		defer subs.mu.Unlock()
		subs.guests = append(subs.guests, consumer)
	}
	return consumer, err
}

// longestPause is how long consumers may be silent. Afterwards the server also deletes what a killed trial has left.
func longestPause(c *workload.Case) time.Duration { return time.Hour + 2*c.Backlog.FillTime(c) }

// durableConfig describes the consumer that the members of a group share.
func durableConfig(c *workload.Case, name string) jetstream.ConsumerConfig {
	ackWait := longestPause(c)
	if c.Fault.Planned() { // only then does the server send again what was lost on its way to a member
		ackWait = 2 * time.Second
	}
	return jetstream.ConsumerConfig{
		Durable:           name,
		DeliverPolicy:     jetstream.DeliverNewPolicy,
		AckPolicy:         jetstream.AckExplicitPolicy,
		AckWait:           ackWait,
		InactiveThreshold: longestPause(c),
		MaxAckPending:     2 * c.Members() * prefetch(c), // what the members hold, and as many acks on their way
		MaxWaiting:        max(512, 4*c.Members()),       // pull requests; 512 is the server's default
	}
}

// streamOf describes the stream that stores the subject.
func (subs *jetStreamSubscribers) streamOf(ctx context.Context, js jetstream.JetStream, subject string) (*jetstream.StreamInfo, error) {
	info, known := subs.streams.Load(subject)
	if !known {
		stream, err := streamStoring(ctx, js, subject)
		if err != nil {
			return nil, err
		}
		info, _ = subs.streams.LoadOrStore(subject, stream.CachedInfo())
	}
	return info.(*jetstream.StreamInfo), nil
}

// prefetch returns the number of messages that a subscriber requests per pull: the client library's default, reduced so
// that the messages that wait for one subscriber stay within maxEach, and those for all within maxTotal.
func prefetch(c *workload.Case) int {
	const (
		clientDefault = 500
		maxEach       = 16 << 20
		maxTotal      = 1 << 30
	)
	messagesThatFit := min(maxEach, maxTotal/max(1, c.Subscribers())) / c.LargestMessage()
	return max(1, min(clientDefault, messagesThatFit))
}

// jetStreamSubscription implements driver.PausingSubscription.
type jetStreamSubscription struct {
	*driver.Inbox
	subs          *jetStreamSubscribers
	conn          *nats.Conn
	stream, index int
	last          atomic.Value // the jetstream.Msg that a lone subscriber has received last

	mu      sync.Mutex // guards changes of pulling
	pulling jetstream.ConsumeContext
}

func (s *jetStreamSubscription) Run(ctx context.Context, deliver func([][]byte)) error {
	err := s.Inbox.Run(ctx, deliver)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pulling.Stop()
	return err
}

// Pause withdraws the requests for messages. An ordered consumer cannot pull a second time, so a new one takes its place.
func (s *jetStreamSubscription) Pause(ctx context.Context, resume <-chan struct{}) error {
	drained := s.pulling.Closed()
	s.pulling.Drain()
	for _, event := range []<-chan struct{}{drained, resume} {
		select {
		case <-event:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	last, received := s.last.Load().(jetstream.Msg)
	if !received {
		return s.consume(ctx, 0)
	}
	at, err := last.Metadata()
	if err != nil {
		return err
	}
	return s.consume(ctx, at.Sequence.Stream+1)
}

func (s *jetStreamSubscription) Dropped() uint64 { return 0 } // consumers read from the store and drop nothing
