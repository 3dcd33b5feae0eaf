package redial

import (
	"context"
	"sync"
	"time"

	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/target/marker"
	"felix/latencydemo/internal/trial/target/sut"
)

// subscribers implements driver.Subscribers and driver.Settler.
type subscribers struct {
	*pool[driver.Subscribers]
	subscribing driver.Window // a slot for each call of Subscribe that may overlap
}

// Subscribers returns first, with subscriptions that subscribe again when they end, atOnce at a time.
func Subscribers(first driver.Subscribers, policy Policy[driver.Subscribers], atOnce int) driver.Subscribers {
	return &subscribers{pool: newPool(first, policy), subscribing: make(driver.Window, atOnce)}
}

func (s *subscribers) Subscribe(ctx context.Context, stream, i int) (driver.Subscription, error) {
	current, err := s.first.clients.Subscribe(ctx, stream, i)
	if err != nil {
		return nil, err
	}
	sub := &subscription{all: s, stream: stream, index: i, set: s.joinFirst(), first: current}
	sub.use(current)
	if sub.partitioned != nil {
		return partitionedSubscription{sub}, nil
	}
	return sub, nil
}

func (s *subscribers) Settle(ctx context.Context) error {
	return sut.Settle(ctx, s.first.clients)
}

type subscription struct {
	all           *subscribers
	stream, index int
	first         driver.Subscription
	set           *set[driver.Subscribers]

	mu            sync.Mutex // Run holds it to write the following fields
	current       driver.Subscription
	droppedBefore uint64                          // by those that current has replaced
	partitioned   driver.PartitionedSubscription  // current, or nil
	marking       driver.RedeliveringSubscription // likewise
}

func (s *subscription) use(next driver.Subscription) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil {
		s.droppedBefore += s.current.Dropped()
	}
	s.current, s.partitioned, s.marking = next, marker.Partitioned(next), marker.Optional[driver.RedeliveringSubscription](next)
}

// First returns the subscription with which s has begun, or s if that is no result of Subscribers.
func First(s driver.Subscription) driver.Subscription {
	if own, ok := s.(*subscription); ok {
		return own.first
	}
	return s
}

type partitionedSubscription struct{ *subscription }

func (s partitionedSubscription) Partition() int { return s.partitioned.Partition() }

// MarksRedeliveries reports whether s stands for a driver.RedeliveringSubscription. It must be called before Run.
func MarksRedeliveries(s driver.Subscription) bool {
	own, ok := s.(*subscription)
	return ok && own.marking != nil
}

func (s *subscription) Redelivered() bool { return s.marking != nil && s.marking.Redelivered() }

// Attach is marker.Attach for a subscription that may be a result of Subscribers. That takes a goroutine only after an outage.
// ctx must be done before detach is called.
func Attach(ctx context.Context, sub driver.Subscription, deliver func([][]byte), ended func(error)) (detach func()) {
	s, ok := sub.(*subscription)
	if !ok {
		return marker.Attach(sub, deliver, ended)
	}
	var running sync.Mutex // held until detachFirst is known, and while the goroutine runs
	var detachFirst func()
	running.Lock()
	defer running.Unlock()
	detachFirst = marker.Attach(s.first, deliver, func(err error) {
		go func() {
			running.Lock()
			defer running.Unlock()
			detachFirst()
			ended(s.goOn(ctx, deliver, err))
		}()
	})
	if detachFirst == nil {
		return nil
	}
	return func() {
		running.Lock()
		defer running.Unlock()
		detachFirst()
	}
}

func (s *subscription) Run(ctx context.Context, deliver func([][]byte)) error {
	return s.goOn(ctx, deliver, s.current.Run(ctx, deliver))
}

// goOn is Run after s.current has ended with err.
func (s *subscription) goOn(ctx context.Context, deliver func([][]byte), err error) error {
	for ctx.Err() == nil && s.all.goesOnAfter(err) {
		back := s.all.lose(err)
		if err := s.renew(ctx); err != nil {
			return err
		}
		back()
		err = s.current.Run(ctx, deliver)
	}
	return err
}

// renew replaces s.current. It tries until it has, or ctx is done.
func (s *subscription) renew(ctx context.Context) (err error) {
	for since := time.Now(); ; {
		s.all.leave(s.set)
		if s.set, err = s.all.join(ctx, 1, since); err != nil {
			return err
		}
		if err := s.all.subscribing.Enter(ctx, 1); err != nil {
			return err
		}
		err = s.all.Logins.Try(func() error { return s.subscribeAgain(ctx) })
		s.all.subscribing.Leave(1)
		if err == nil {
			return nil
		}
		s.all.Unplanned.noteRetry(err)
	}
}

func (s *subscription) subscribeAgain(ctx context.Context) error {
	next, err := s.set.clients.Subscribe(ctx, s.stream, s.index)
	if err != nil {
		return err
	}
	if resuming := marker.Optional[driver.ResumingSubscription](next); resuming != nil {
		resuming.ResumeAfter(marker.Optional[driver.Subscription](s.current))
	}
	s.use(next)
	return nil
}

func (s *subscription) Dropped() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.droppedBefore + s.current.Dropped()
}
