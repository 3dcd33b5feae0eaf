package jetstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

func (Driver) Subscribers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	o, err := parseClientOptions(t)
	if err != nil {
		return nil, err
	}
	subs := &subscribers{clientOptions: o, trial: t, subjects: s.Streams, spread: natsserver.SpreadOf(t), server: s}
	subs.shortenAckWait()
	subs.conns, err = clients.DialAll(ctx, t.Case.SubConns, func() (*consumerConn, error) { return subs.dial(ctx) })
	if err != nil {
		return nil, errors.Join(err, subs.Close(ctx))
	}
	return subs, nil
}

// consumerConn is a connection and the subscriptions on it.
type consumerConn struct {
	js      jetstream.JetStream
	failure *driver.Failure // the first argument of end

	mu      sync.Mutex
	inboxes []*driver.Inbox
}

func (subs *subscribers) dial(ctx context.Context) (_ *consumerConn, err error) {
	c := &consumerConn{failure: driver.NewFailure()}                  // the library calls its hooks even after a dial has failed
	planned := workload.Has(&subs.trial.Case, workload.PlannedOutage) // any other outage must reach the bench
	c.js, err = natsserver.DialJetStream(ctx, subs.trial, subs.server, natsserver.Hooks{
		Reconnect: outlastsFault(subs.server) && planned,
		Ping:      subs.ping,
		OnError:   c.end,
		OnClosed: func(err error) {
			if _, ours := errors.AsType[*driver.TimeoutError](err); !ours {
				err = fmt.Errorf("the server cut the subscriber off: %w", err)
			}
			c.end(err)
		},
	})
	if err != nil {
		return nil, err
	}
	subs.timing.Do(func() { clients.TimeRoundTrips(subs.server, c.js.Conn().Flush) })
	return c, nil
}

// newInbox returns the inbox for a new subscription, and registers the inbox for end.
func (c *consumerConn) newInbox() *driver.Inbox {
	c.mu.Lock()
	defer c.mu.Unlock()
	inbox := driver.NewInbox()
	c.inboxes = append(c.inboxes, inbox)
	return inbox
}

// end ends every subscription on the connection with err.
func (c *consumerConn) end(err error) {
	c.failure.Fail(err)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, inbox := range c.inboxes {
		inbox.End(err)
	}
}

// subscribers spreads the subscriptions of one process over its connections, round-robin.
type subscribers struct {
	clientOptions
	trial    *driver.Trial
	subjects []string // by stream
	spread   driver.Spread
	conns    []*consumerConn
	timing   sync.Once // of the round trip
	server   *driver.Server
	streams  sync.Map // the *jetstream.StreamInfo from before the first subscription, by subject

	mu sync.Mutex
	// guests are the consumers on streams that --stream has named, and the lone one of a check. The others go with their streams.
	guests []jetstream.Consumer
}

// Close deletes the guests, so that those of a check burden no measurement. What it misses is
// left to removeOwn. So are those of clients that an outage replaces, because a group goes on with its consumer.
func (subs *subscribers) Close(ctx context.Context) error {
	replaced := outlastsFault(subs.server)
	for _, c := range subs.conns {
		replaced = replaced || c.failure.Err() != nil
		c.js.Conn().Close()
	}
	if len(subs.guests) == 0 || replaced && subs.trial.Case.Members() > 1 {
		return nil
	}
	return natsserver.AskJetStream(ctx, subs.trial, subs.server, func(ctx context.Context, js jetstream.JetStream) error {
		for _, consumer := range subs.guests {
			info := consumer.CachedInfo()
			if info == nil { // the library is replacing this consumer
				continue
			}
			if err := unlessGone(js.DeleteConsumer(ctx, info.Stream, info.Name)); err != nil {
				return fmt.Errorf("delete consumer %s: %w", info.Name, natsserver.CauseOf(ctx, err))
			}
		}
		return nil
	})
}

// Subscribe receives every message stored from now on through an ordered consumer, or a share of them through the durable
// consumer of its group.
func (subs *subscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, answered := clients.UntilAnswered(ctx)
	defer answered()
	conn := subs.conns[(stream*subs.trial.Case.SubscribersPerStream()+i)%len(subs.conns)]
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
	if outlastsFault(subs.server) && subs.trial.Case.Members() == 1 {
		s, err := subs.subscribeResuming(ctx, conn.js, inbox, subs.subjects[stream])
		return s, consumerError(ctx, err)
	}
	s := &subscription{Inbox: inbox, subs: subs, js: conn.js, stream: stream, index: i}
	if err := s.consume(ctx, 0); err != nil {
		return nil, consumerError(ctx, err)
	}
	return s, nil
}

// consume starts to pull. A lone subscriber begins at the stream sequence next or, if that is 0, with the trial.
func (s *subscription) consume(ctx context.Context, next uint64) error {
	consumer, err := s.subs.newConsumer(ctx, s.js, s.stream, s.index, next)
	if err != nil {
		return err
	}
	onMessage := func(m jetstream.Msg) {
		if s.Offer(addressed(s.subs.spread, m, s.subs.subjects[s.stream])) {
			s.last.Store(m)
		}
	}
	options := []jetstream.PullConsumeOpt{jetstream.PullMaxMessages(s.subs.prefetch)}
	if s.subs.trial.Case.Members() > 1 {
		onMessage = func(m jetstream.Msg) {
			if !s.Offer(addressed(s.subs.spread, m, s.subs.subjects[s.stream])) {
				return // the member has left, and the group must get the message again
			}
			s.last.Store(m)
			s.follow(m)
			_ = m.Ack() // fails if the connection has ended, which ends the inbox
		}
		options = append(options, s.subs.pullHeartbeat(), jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) {
			if errors.Is(err, jetstream.ErrNoHeartbeat) {
				_ = s.subs.server.Expired(s.subs.ping) // the library pulls again
			}
			if errors.Is(err, jetstream.ErrConsumerDeleted) {
				s.End(driver.Permanent(fmt.Errorf("the server ended the subscription: %w", err)))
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
		s.consumer, s.pulling = consumer, pulling
	}
	return err
}

// newConsumer returns the consumer of the i-th subscriber of a subject, on the stream that stores it.
func (subs *subscribers) newConsumer(
	ctx context.Context, js jetstream.JetStream, subjectIndex, i int, next uint64,
) (jetstream.Consumer, error) {
	subject := subs.subjects[subjectIndex]
	info, err := subs.streamOf(ctx, js, subject)
	if err != nil {
		return nil, err
	}
	stream := info.Config.Name
	isGuest := !strings.HasPrefix(stream, natsserver.OwnPrefix)
	// With DeliverNewPolicy, a consumer that the library replaces before its first message would skip what was stored meanwhile.
	config := jetstream.OrderedConsumerConfig{
		NamePrefix:    natsserver.NewConsumerName(subs.server),
		DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: cmp.Or(next, info.State.LastSeq+1),
		InactiveThreshold: subs.idleLimit(&subs.trial.Case),
	}
	// A paused consumer does not pull, and the server would delete it.
	if c := &subs.trial.Case; workload.Has(c, workload.PausedSubscribers) {
		config.InactiveThreshold = within(longestPause(c), subs.limits.inactive)
	}
	// The user's stream may have other subjects too. With --subjects, matching the wildcard is a part of the server's work.
	filtered := isGuest || subs.spread.Wide()
	if filtered {
		config.FilterSubjects = []string{subs.filter(subject)}
	}
	var consumer jetstream.Consumer
	if c := &subs.trial.Case; c.Members() > 1 {
		durable := subs.durableConfig(c, groupConsumerName(subs.server, subjectIndex, c.GroupOf(i)))
		if filtered {
			durable.FilterSubject = subs.filter(subject)
		}
		consumer, err = js.CreateOrUpdateConsumer(ctx, stream, durable) // every member asks for the same one
	} else {
		consumer, err = js.OrderedConsumer(ctx, stream, config)
	}
	mayBeCheck := subs.trial.UsersServer && subs.trial.Case.Subscribers() == 1
	if err == nil && (isGuest || mayBeCheck) {
		subs.mu.Lock()
		defer subs.mu.Unlock()
		subs.guests = append(subs.guests, consumer)
	}
	return consumer, err
}

func (subs *subscribers) filter(subject string) string {
	return natsserver.FilterOf(subs.trial, subject)
}

// idleLimit returns for how long a lone subscriber may ask for nothing. It works off what it has fetched first.
func (o *clientOptions) idleLimit(c *workload.Case) time.Duration {
	return within(keptIdle+time.Duration(o.prefetch)*c.Slow.LongestTime(), o.limits.inactive)
}

// longestPause is how long consumers may be silent. Afterwards the server also deletes what a killed trial has left.
func longestPause(c *workload.Case) time.Duration {
	return time.Hour + 2*c.Backlog.FillTime(c) + c.Stall.Until()
}

// durableConfig describes the consumer that the members of a group share.
func (o *clientOptions) durableConfig(c *workload.Case, name string) jetstream.ConsumerConfig {
	return jetstream.ConsumerConfig{
		Durable:           name,
		DeliverPolicy:     jetstream.DeliverNewPolicy,
		AckPolicy:         jetstream.AckExplicitPolicy,
		AckWait:           o.ackWait.After,
		InactiveThreshold: within(longestPause(c), o.limits.inactive),
		MaxAckPending:     o.ackPending(c),
		MaxWaiting:        max(512, 4*c.Members()), // pull requests; 512 is the server's default
	}
}

// streamOf describes the stream that stores the subject.
func (subs *subscribers) streamOf(ctx context.Context, js jetstream.JetStream, subject string) (*jetstream.StreamInfo, error) {
	info, known := subs.streams.Load(subject)
	if !known {
		stream, err := streamStoring(ctx, js, subs.trial, subject)
		if err != nil {
			return nil, err
		}
		info, _ = subs.streams.LoadOrStore(subject, stream.CachedInfo())
	}
	return info.(*jetstream.StreamInfo), nil
}

// prefetch returns the number of messages that a subscriber requests per pull: the client library's default, reduced so
// that the messages that wait for one subscriber stay within maxEach, and those for all within maxTotal. It keeps the server's limit.
func prefetch(t *driver.Trial) int {
	const (
		clientDefault = 500
		maxEach       = 16 << 20
		maxTotal      = 1 << 30
	)
	c := &t.Case
	messagesThatFit := min(maxEach, maxTotal/max(1, c.Subscribers())) / max(1, c.LargestMessage())
	return within(max(1, min(clientDefault, messagesThatFit)), limitsOf(t).requestBatch)
}

// subscription implements driver.PausingSubscription.
type subscription struct {
	*driver.Inbox
	subs          *subscribers
	js            jetstream.JetStream
	stream, index int
	last          atomic.Value             // the jetstream.Msg that was delivered last
	newest        atomic.Pointer[position] // of a member that may have had an outage: the message that was stored last

	mu       sync.Mutex // guards changes of pulling
	pulling  jetstream.ConsumeContext
	consumer jetstream.Consumer // from which it pulls
}

func (s *subscription) Run(ctx context.Context, deliver func([][]byte)) error {
	err := s.Inbox.Run(ctx, deliver)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pulling.Stop()
	return err
}

// Pause withdraws the requests for messages. An ordered consumer cannot pull a second time, so a new one takes its place.
func (s *subscription) Pause(ctx context.Context, resume <-chan struct{}) error {
	drained := s.pulling.Closed()
	s.pulling.Drain()
	select {
	case <-drained:
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := s.releaseConsumer(ctx); err != nil {
		return fmt.Errorf("delete the consumer: %w", err)
	}
	select {
	case <-resume:
	case <-ctx.Done():
		return ctx.Err()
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

// releaseConsumer deletes an ordered consumer that has paused, since the server may limit their number. It keeps one without which the
// stream would not keep the messages.
func (s *subscription) releaseConsumer(ctx context.Context) error {
	paused := s.consumer.CachedInfo()
	if s.subs.trial.Case.Members() > 1 || paused == nil {
		return nil
	}
	stream, err := s.subs.streamOf(ctx, s.js, s.subs.subjects[s.stream])
	if err != nil || stream.Config.Retention == jetstream.InterestPolicy {
		return err
	}
	return unlessGone(s.js.DeleteConsumer(ctx, paused.Stream, paused.Name))
}

func (s *subscription) Dropped() uint64 { return 0 } // consumers read from the store and drop nothing

// addressed returns what a subscriber or a final read of a subject from Prepare passes on for m.
func addressed(spread driver.Spread, m jetstream.Msg, subject string) []byte {
	if _, whole := natsserver.WholeStream(subject); whole {
		return m.Data()
	}
	return spread.Addressed(m.Data(), []byte(m.Subject()), subject)
}
