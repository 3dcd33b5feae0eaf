package jetstream

import (
	"context"
	"errors"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/hedge"
	"felix/latencydemo/systems/nats/internal/natsserver"
)

// outlastsFault reports whether the clients of s must go on after a fault.
func outlastsFault(s *driver.Server) bool { return s.FaultDue != nil }

// pullHeartbeat asks an idle consumer for signs of life. The library reports two that are missing, and then pulls again.
func (o *clientOptions) pullHeartbeat() jetstream.PullHeartbeat {
	const least, most = 500 * time.Millisecond, 15 * time.Second // what the library accepts
	return jetstream.PullHeartbeat(min(max(o.ping.After/2, least), most))
}

// shortenAckWait is for the members that take the place of others after an outage. Each gives its ack_wait to the consumer of the
// group, and the server applies that also to the messages which went to the old connections. Until then an automatic one is
// so long that a pause of a member doubles nothing.
func (subs *subscribers) shortenAckWait() {
	if c := &subs.trial.Case; outlastsFault(subs.server) && subs.server.FaultDue() && subs.trial.Set[setAckWait] == automatic {
		wait := ackWaitInOutage + 2*time.Duration(subs.prefetch)*c.Slow.LongestTime() + 3*c.Link.RTT
		for _, stall := range c.Stall {
			wait += stall.For
		}
		subs.ackWait = driver.Timeout{Setting: setAckWait + "=" + wait.String(), After: wait}
	}
}

// follow takes each message of a member that may have had an outage. It names ack_wait if m comes again because that has expired.
func (s *subscription) follow(m jetstream.Msg) {
	if !outlastsFault(s.subs.server) {
		return
	}
	switch at, err := m.Metadata(); {
	case err != nil:
	case at.NumDelivered > 1:
		_ = s.subs.server.Expired(s.subs.ackWait) // the member goes on
	default:
		// A consumer from an older store may first repeat what it had delivered.
		if now, last := positionOf(at), optional.OrZero(s.newest.Load()); now.stored.After(last.stored) {
			now.noteRollback(s.subs.server, at.Stream, last)
			s.newest.Store(&now)
		}
	}
}

// ResumeAfter implements driver.ResumingSubscription. The server knows where a group goes on, but not what it has forgotten.
func (s *subscription) ResumeAfter(ended driver.Subscription) {
	if ended, ok := ended.(*subscription); ok {
		s.newest.Store(new(ended.latest()))
	}
}

// resumingSubscription is a lone subscriber with a fault, or after an outage. Like the library's ordered consumer, it reads through a consumer
// in the memory of one node, and replaces that when it fails. But the library waits 10 s for the answer to each attempt, and pauses
// for up to 10 s between two, which would count as the server's outage.
type resumingSubscription struct {
	*driver.Inbox
	subs            *subscribers
	js              jetstream.JetStream
	stream, subject string
	consumer        jetstream.Consumer
	resumed         bool   // it goes on where another has ended, and so must replace its first consumer
	predecessor     string // the consumer before an outage, for which a stream may keep messages until the new one is in place

	mu   sync.Mutex // held while a message is delivered
	last position   // of the latest message
	// inDoubt says that the stream may have lost its end since then. The next consumer begins at the time of that message.
	inDoubt bool
}

func (subs *subscribers) subscribeResuming(
	ctx context.Context, js jetstream.JetStream, inbox *driver.Inbox, subject string,
) (driver.Subscription, error) {
	info, err := subs.streamOf(ctx, js, subject)
	if err != nil {
		return nil, err
	}
	s := &resumingSubscription{Inbox: inbox, subs: subs, js: js, stream: info.Config.Name, subject: subject, last: endOf(info)}
	if s.consumer, err = js.CreateConsumer(ctx, s.stream, s.newConfig()); err != nil {
		return nil, err
	}
	return s, nil
}

// ResumeAfter implements driver.ResumingSubscription.
func (s *resumingSubscription) ResumeAfter(ended driver.Subscription) {
	var consumer jetstream.Consumer
	switch ended := ended.(type) {
	case *resumingSubscription:
		ended.mu.Lock()
		s.last, consumer = ended.last, ended.consumer
		ended.mu.Unlock()
	case *subscription:
		s.last, consumer = ended.latest(), ended.consumer
	}
	s.resumed = true
	if consumer != nil && consumer.CachedInfo() != nil {
		s.predecessor = consumer.CachedInfo().Name
	}
}

// latest returns the position of the latest message, or else that at which the stream ended before the first subscription.
func (s *subscription) latest() position {
	if newest := s.newest.Load(); newest != nil {
		return *newest
	}
	if last, received := s.last.Load().(jetstream.Msg); received {
		if at, err := last.Metadata(); err == nil {
			return positionOf(at)
		}
	}
	atStart, _ := s.subs.streams.Load(s.subs.subjects[s.stream])
	return endOf(atStart.(*jetstream.StreamInfo))
}

// newConfig describes a consumer with a new name, which misses nothing after the latest message.
func (s *resumingSubscription) newConfig() jetstream.ConsumerConfig {
	s.mu.Lock()
	defer s.mu.Unlock()
	config := jetstream.ConsumerConfig{
		Name: natsserver.NewConsumerName(s.subs.server), DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: s.last.sequence + 1,
		AckPolicy: jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true, InactiveThreshold: s.subs.idleLimit(&s.subs.trial.Case),
	}
	if s.inDoubt && !s.last.stored.IsZero() {
		config.DeliverPolicy, config.OptStartSeq, config.OptStartTime = jetstream.DeliverByStartTimePolicy, 0, new(s.last.stored)
	}
	if !strings.HasPrefix(s.stream, natsserver.OwnPrefix) || s.subs.spread.Wide() {
		config.FilterSubject = s.subs.filter(s.subject)
	}
	return config
}

func (s *resumingSubscription) Run(ctx context.Context, deliver func([][]byte)) error {
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	following.Go(func() {
		var err error
		if s.resumed {
			s.inDoubt = true
			s.consumer, err = s.replace(ctx)
		}
		if err == nil && s.predecessor != "" {
			s.delete(s.predecessor)
		}
		for err == nil {
			if err = s.pull(ctx); err == nil {
				s.consumer, err = s.replace(ctx)
			}
		}
		s.End(err)
	})
	return s.Inbox.Run(ctx, deliver)
}

// pull delivers the messages of s.consumer. It returns nil when that must be replaced.
func (s *resumingSubscription) pull(ctx context.Context) error {
	usable, giveUp := context.WithCancel(ctx)
	defer giveUp()
	var received uint64
	byTime := s.consumer.CachedInfo().Config.OptStartTime != nil
	s.mu.Lock()
	s.inDoubt = true // for the next consumer
	s.mu.Unlock()
	onMessage := func(m jetstream.Msg) {
		s.mu.Lock()
		defer s.mu.Unlock()
		at, err := m.Metadata()
		if err != nil || usable.Err() != nil || at.Sequence.Consumer != received+1 { // some went to a connection that has ended
			giveUp()
			return
		}
		switch now := positionOf(at); {
		case byTime && received == 0 && now.sequence > s.last.sequence+1: // the clock of another node may hide those between
			s.inDoubt = false
			giveUp()
		case now.sequence <= s.last.sequence && !now.replaces(s.last): // it has been delivered
			received++
		case s.Offer(addressed(s.subs.spread, m, s.subject)):
			now.noteRollback(s.subs.server, s.stream, s.last)
			received, s.last = received+1, now
		}
	}
	onError := jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) {
		if errors.Is(err, jetstream.ErrNoHeartbeat) {
			if !s.subs.server.FaultDue() {
				return
			}
			_ = s.subs.server.Expired(s.subs.ping) // the subscription goes on
		}
		giveUp()
	})
	pulling, err := s.consumer.Consume(onMessage, jetstream.PullMaxMessages(s.subs.prefetch), s.subs.pullHeartbeat(), onError)
	if err != nil {
		return err
	}
	defer pulling.Stop()
	<-usable.Done()
	return ctx.Err()
}

// replace asks for consumers until it has one, or ctx is done. A request gets no answer while the cluster has no leader, or if the
// consumer is placed on the failed node.
func (s *resumingSubscription) replace(ctx context.Context) (jetstream.Consumer, error) {
	const leastStagger, staggerEach = 100 * time.Millisecond, 5 * time.Millisecond // at most 200 requests a second in all
	stagger := leastStagger + time.Duration(s.subs.trial.Case.Subscribers())*staggerEach
	discard := func(c jetstream.Consumer) { s.delete(c.CachedInfo().Name) }
	discard(s.consumer)
	try := func(ctx context.Context, _ int) (jetstream.Consumer, error) {
		ctx, cancel := context.WithTimeout(ctx, natsserver.RequestTimeout(s.subs.server).After)
		defer cancel()
		config, nextDue := s.newConfig(), time.After(stagger)
		consumer, err := s.js.CreateConsumer(ctx, s.stream, config)
		if err != nil {
			select {
			case <-nextDue:
			case <-ctx.Done():
				s.delete(config.Name) // it may exist without an answer
			}
		}
		return consumer, err
	}
	return hedge.Attempts[jetstream.Consumer]{Count: math.MaxInt, Stagger: stagger, Try: try, Discard: discard}.First(ctx)
}

// delete asks the server to delete a consumer, whose node may never answer. What stays is removed after the trial.
func (s *resumingSubscription) delete(name string) {
	conn := s.js.Conn()
	_ = conn.PublishRequest(jetstream.DefaultAPIPrefix+"CONSUMER.DELETE."+s.stream+"."+name, conn.NewInbox(), nil)
}

func (s *resumingSubscription) Dropped() uint64 { return 0 }
