package probe

import (
	"context"
	"fmt"
	"sync"
)

// SubscribersConfig configures the receiving side of a probe, a minimal pub/sub system that measures what the transport
// alone can carry.
type SubscribersConfig struct {
	Config // Addr is the relay's address or, with Listen, the address to listen on
	// Listen makes the subscribers accept connections directly from the publishers instead of dialling a relay. Each
	// logical stream then has exactly one publisher and one subscriber.
	Listen bool
	// Streams is the number of logical streams (topics). Fanout is the number of subscribers per logical stream.
	Streams, Fanout int
	// Echo makes the subscribers send every frame back, so that the publisher can measure the round trip.
	Echo bool
}

// Subscribers owns the subscriptions of one process and their connections.
type Subscribers struct {
	cfg    SubscribersConfig
	dial   *dialer         // nil with Listen
	listen *listener       // nil without Listen
	subs   []*Subscription // subscriber i of a logical stream is subs[stream*Fanout+i]

	closed    chan struct{} // closed by Close
	closeOnce sync.Once
	closeErr  error
}

// OpenSubscribers connects all subscribers to the relay or, with Listen, waits for publishers in the background.
func OpenSubscribers(ctx context.Context, cfg SubscribersConfig) (*Subscribers, error) {
	fanoutWithoutRelay := cfg.Listen && cfg.Fanout > 1
	if cfg.Streams < 1 || cfg.Fanout < 1 || fanoutWithoutRelay {
		return nil, fmt.Errorf("subscribe: %d streams with %d subscribers: "+
			"want at least 1 each, and 1 subscriber without a relay",
			cfg.Streams, cfg.Fanout)
	}
	s := &Subscribers{cfg: cfg, closed: make(chan struct{})}
	for range cfg.Streams * cfg.Fanout {
		s.subs = append(s.subs, newSubscription(cfg.Echo, s.closed))
	}
	var err error
	if cfg.Listen {
		s.listen, err = listen(cfg.Config, s.accept)
	} else {
		err = s.dialRelay(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("subscribe: %w", err)
	}
	return s, nil
}

// dialRelay opens one stream to the relay for each subscription. If one fails, it closes them all.
func (s *Subscribers) dialRelay(ctx context.Context) error {
	s.dial = newDialer(s.cfg.Config)
	for i, sub := range s.subs {
		logicalStream := uint16(i / s.cfg.Fanout)
		st, err := s.dial.open(ctx, hello{from: fromSubscriber, logicalStream: logicalStream})
		if err != nil {
			s.dial.close()
			return err
		}
		sub.connect(st)
	}
	return nil
}

// accept attaches a publisher's incoming stream to its subscription and keeps the stream open until Close.
func (s *Subscribers) accept(st stream) {
	defer st.cancel()
	h, err := readHello(st, s.cfg.Streams)
	if err != nil || h.from != fromPublisher {
		return
	}
	sub := s.subs[h.logicalStream] // with Listen, each logical stream has one subscriber
	if !sub.connect(st) {
		return // the logical stream already has a publisher
	}
	if err := sendReady(st); err != nil {
		return
	}
	<-s.closed // returning earlier would cancel the stream
}

// Addr returns the address on which the subscribers listen, or "" without Listen.
func (s *Subscribers) Addr() string {
	if s.listen == nil {
		return ""
	}
	return s.listen.addr()
}

// Subscription returns the i-th subscriber of a logical stream.
func (s *Subscribers) Subscription(stream, i int) *Subscription {
	return s.subs[stream*s.cfg.Fanout+i]
}

// Close closes all connections and waits for their goroutines to exit. Subscription.Next must not be called during or after
// Close.
func (s *Subscribers) Close() error {
	s.closeOnce.Do(func() {
		close(s.closed)
		if s.listen != nil {
			s.closeErr = s.listen.close()
		} else {
			s.dial.close()
		}
		for _, sub := range s.subs {
			sub.stop()
		}
	})
	return s.closeErr
}
