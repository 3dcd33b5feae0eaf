package rabbitmq

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/hedge"
	"felix/latencydemo/systems/internal/clients"
)

// subscribers spreads the consumers of one process over its connections, round-robin, with a channel for each.
type subscribers struct {
	options
	server    *driver.Server
	timing    sync.Once // of the round trip
	load      *driver.Case
	exchanges []string // by stream
	conns     []*conn
	queued    []atomic.Int64 // by connection: bytes of messages that wait for their subscribers
	readers   sync.WaitGroup // they end with their connections
}

func (rabbitMQ) Subscribers(ctx context.Context, t *driver.Trial, s *driver.Server) (driver.Subscribers, error) {
	o, err := parseOptions(t)
	if err != nil {
		return nil, err
	}
	subs := &subscribers{options: o, server: s, load: &t.Case, exchanges: s.Streams, queued: make([]atomic.Int64, t.Case.SubConns)}
	subs.conns, err = dialAll(ctx, t.Case.SubConns, func(ctx context.Context, i int) (*conn, error) {
		if o.prefetch > 0 {
			return o.dialClient(ctx, s, nil)
		}
		// Without a prefetch the server sends all that it has, and the library reads all that arrives.
		return o.dialClient(ctx, s, func(c net.Conn) net.Conn {
			return driver.LimitReads(c, t.InboxBytes(), func() int { return int(subs.queued[i].Load()) })
		})
	})
	if err != nil {
		return nil, err
	}
	return subs, nil
}

// Subscribe adds a consumer to the queue of its group.
func (subs *subscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	subscriber := stream*subs.load.SubscribersPerStream() + i // index among those of all streams
	exchange := subs.exchanges[stream]
	c := subs.conns[subscriber%len(subs.conns)]
	fresh := func() *subscription {
		return &subscription{
			options: subs.options, conn: c, exchange: exchange, queue: queueOf(exchange, subs.load.GroupOf(i)), readers: &subs.readers,
			queued: &subs.queued[subscriber%len(subs.conns)], arrived: make(chan struct{}, 1), takes: takenFrom(subs.server, exchange),
			stranger: strangerAt(subs.server, exchange), works: subs.load.Slow.TimeOf(stream, i) > 0,
		}
	}
	responds := workload.Has(subs.load, workload.PublishingSubscribers)
	if due := subs.server.FaultDue; due != nil && due() && !responds { // rejoin makes no responder
		if s := rejoin(ctx, fresh); s != nil {
			return s, nil
		}
	}
	s := fresh()
	var subscribed driver.Subscription = s
	err := c.ask(ctx, func() error {
		if err := s.openChannel(); err != nil {
			return err
		}
		subs.timing.Do(func() { clients.TimeRoundTrips(subs.server, s.setPrefetch) })
		if err := c.declare(s.ch, exchange, s.queue, s.options); err != nil {
			return err
		}
		if responds && c.repliesDirectly(subs.server) {
			var err error
			subscribed, err = s.respond()
			return err
		}
		return s.consume()
	})
	if err != nil {
		return nil, err
	}
	return subscribed, nil
}

// rejoin consumes from a queue without declaring it, which may need every node of a cluster. A channel that asks a frozen leader
// stays stuck when the queue has another, so further channels try beside it. It returns nil at the first refusal.
func rejoin(ctx context.Context, fresh func() *subscription) *subscription {
	const stagger, attempts = time.Second, 120
	try := func(context.Context, int) (s *subscription, _ error) {
		if s = fresh(); s.openChannel() != nil || s.consume() != nil {
			s = nil
		}
		return s, nil
	}
	discard := func(s *subscription) {
		if s != nil {
			s.stop()
			_ = s.ch.Close() // the queue takes its messages back, also if the connection has ended
		}
	}
	s, _ := hedge.Attempts[*subscription]{Count: attempts, Stagger: stagger, Try: try, Discard: discard}.First(ctx) // only ctx can fail
	return s
}

func (subs *subscribers) Close(ctx context.Context) error {
	err := closeAll(ctx, subs.conns)
	subs.readers.Wait()
	return err
}

// subscription is one consumer. It takes messages out of the library's queue, whose length nobody can tell, into its own.
type subscription struct {
	options
	conn     *conn
	ch       *amqp.Channel
	closed   <-chan *amqp.Error // of ch
	exchange string
	queue    string
	takes    func([]byte) bool // see takenFrom
	stranger *driver.Failure   // see strangerAt
	readers  *sync.WaitGroup   // of all subscriptions
	queued   *atomic.Int64     // of its connection
	works    bool              // the subscriber takes a time for each message
	arrived  chan struct{}     // of one slot: waiting or err has changed

	tag         string        // of the consumer
	pausing     atomic.Bool   // Pause is cancelling the consumer
	ended       chan struct{} // closed when the consumer's last message is in waiting
	redelivered bool          // of the messages that Run is delivering

	mu      sync.Mutex
	waiting []message
	err     error // why no further message arrives
	stopped bool  // Run has returned, so messages are discarded
}

type message struct {
	body        []byte
	tag         uint64
	redelivered bool
}

// size returns about the memory that m takes.
func (m message) size() int64 { return int64(cap(m.body)) + 64 }

func (s *subscription) openChannel() (err error) {
	if s.ch, err = s.conn.Channel(); errors.Is(err, amqp.ErrChannelMax) {
		return fmt.Errorf("the server allows %d consumers on a connection: raise --sub-conns", s.conn.Config.ChannelMax)
	} else if err != nil {
		return err
	}
	s.closed = s.ch.NotifyClose(make(chan *amqp.Error, 1))
	return s.setPrefetch()
}

func (s *subscription) setPrefetch() error { return s.ch.Qos(s.prefetch, 0, false) }

// consume starts the consumer.
func (s *subscription) consume() error {
	if err := s.strangerError(); err != nil {
		return err
	}
	s.tag, s.ended = rand.Text(), make(chan struct{})
	deliveries, err := s.ch.Consume(s.queue, s.tag, !s.consumerAcks, false, false, false, nil)
	if err != nil {
		return fmt.Errorf("consume from %s: %w", s.queue, err)
	}
	s.readers.Go(func() { s.read(deliveries) })
	if tag, ended := s.tag, s.ended; s.stranger != nil {
		s.readers.Go(func() { s.cancelAtStranger(tag, ended) })
	}
	return nil
}

// Pause implements driver.PausingSubscription. The channel stays open, so Run can acknowledge what has been sent.
func (s *subscription) Pause(ctx context.Context, resume <-chan struct{}) error {
	s.pausing.Store(true)
	if err := s.conn.ask(ctx, func() error { return s.ch.Cancel(s.tag, false) }); err != nil {
		return err
	}
	<-s.ended
	s.pausing.Store(false)
	select {
	case <-resume:
		return s.conn.ask(ctx, s.consume)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// read queues the deliveries, and then the reason for their end.
func (s *subscription) read(deliveries <-chan amqp.Delivery) {
	defer close(s.ended)
	for d := range deliveries {
		s.screen(&d)
		s.update(func() {
			if m := (message{s.addressed(&d, s.exchange), d.DeliveryTag, d.Redelivered}); !s.stopped {
				s.waiting = append(s.waiting, m)
				s.queued.Add(m.size())
			}
		})
	}
	if s.pausing.Load() {
		return
	}
	err := cmp.Or(s.strangerError(), whyEnded(s.closed))
	s.update(func() { s.err = err })
}

// whyEnded returns the reason for the end of the deliveries, given what tells of the end of their channel.
func whyEnded(closed <-chan *amqp.Error) error {
	err := errors.New("the server cancelled the consumer: its queue was deleted, or the queue's node is down")
	select {
	case reason := <-closed: // the library tells this before it ends the deliveries
		err = net.ErrClosed
		if reason != nil {
			err = fmt.Errorf("the subscriber lost its channel to the server: %s", reason.Reason)
		}
	default:
	}
	return err
}

// update calls change under the lock, and wakes Run.
func (s *subscription) update(change func()) {
	s.mu.Lock()
	change()
	s.mu.Unlock()
	select {
	case s.arrived <- struct{}{}:
	default:
	}
}

// Run delivers the messages that have arrived together in one call, and acknowledges them with one ack. A subscriber that works
// acknowledges each as soon as it is done.
func (s *subscription) Run(ctx context.Context, deliver func([][]byte)) error {
	defer s.stop()
	most := 64
	if s.works {
		most = 1
	} else if s.prefetch > 0 {
		most = max(1, min(most, s.prefetch/2)) // the server refills one half while the other is delivered
	}
	var payloads [][]byte
	for ctx.Err() == nil {
		messages, err := s.take(most)
		if len(messages) == 0 {
			if err != nil {
				return err
			}
			select {
			case <-s.arrived:
			case <-ctx.Done():
			}
			continue
		}
		payloads = payloads[:0]
		for _, m := range messages {
			payloads = append(payloads, m.body)
		}
		s.redelivered = messages[0].redelivered
		deliver(payloads)
		if s.consumerAcks && ctx.Err() == nil { // otherwise deliver may have discarded them, and ReadBack must find them
			s.acknowledge(messages)
		}
		s.forget(messages)
		clear(payloads)
	}
	return ctx.Err()
}

// acknowledge fails if the channel has ended, and read tells why. What it leaves out goes back to the queue with the channel.
func (s *subscription) acknowledge(messages []message) {
	if s.takes == nil {
		_ = s.ch.Ack(messages[len(messages)-1].tag, true)
		return
	}
	for _, m := range messages {
		if !s.acksOnArrival() && s.takes(m.body) {
			_ = s.ch.Ack(m.tag, false)
		}
	}
}

// stop discards the messages that wait, and all later ones.
func (s *subscription) stop() {
	s.update(func() {
		s.stopped = true
		s.forget(s.waiting)
		s.waiting = nil
	})
}

// Redelivered implements driver.RedeliveringSubscription.
func (s *subscription) Redelivered() bool { return s.redelivered }

// take removes up to n messages from the queue, of which all or none are redelivered. It also returns why no others will arrive, or nil.
func (s *subscription) take(n int) ([]message, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n = min(n, len(s.waiting))
	for i := 1; i < n; i++ {
		if s.waiting[i].redelivered != s.waiting[0].redelivered {
			n = i
		}
	}
	messages := s.waiting[:n:n]
	s.waiting = s.waiting[n:]
	return messages, s.err
}

// forget frees the room of messages in the connection's buffer.
func (s *subscription) forget(messages []message) {
	var bytes int64
	for _, m := range messages {
		bytes += m.size()
	}
	clear(messages)
	s.queued.Add(-bytes)
}

func (s *subscription) Dropped() uint64 { return 0 } // the library drops nothing
