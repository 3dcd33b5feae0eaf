package probe

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"felix/internal/felix/transport"
	"felix/internal/small/optional"
)

// RelayConfig configures a Relay, a minimal stand-in for a broker. A benchmark of the relay shows the best result that a
// broker could achieve on the same transport.
type RelayConfig struct {
	Config // Addr is the address to listen on
	// Streams is the number of logical streams (topics). Fanout is the number of subscribers per logical stream.
	Streams, Fanout int
	// Echo makes the relay forward frames from subscribers back to the publisher, for measuring round trips.
	Echo bool
}

// Relay forwards every frame to all subscribers of its logical stream. Frames that arrive together are read into one buffer
// (a chunk), which all subscribers share. A slow subscriber blocks the publishers. Frames are dropped only if there is no
// subscriber to receive them.
//
// If Fanout is 1, the goroutine that reads from the publisher also writes to the subscriber, which avoids a goroutine
// switch. Otherwise each subscriber has its own writer goroutine and a small queue.
type Relay struct {
	cfg    RelayConfig
	listen *listener
	groups []group // indexed by logical stream

	// Counters for Stats.
	received atomic.Uint64 // messages read from publishers
	sent     atomic.Uint64 // messages written, once per subscriber
	unheard  atomic.Uint64 // messages dropped for lack of a subscriber
	writeNs  atomic.Int64
	reads    meters
	writes   meters
}

// StartRelay starts a relay, which runs until Close.
func StartRelay(cfg RelayConfig) (*Relay, error) {
	if cfg.Streams < 1 || cfg.Fanout < 1 {
		return nil, fmt.Errorf("relay: %d streams with %d subscribers: want at least 1 each", cfg.Streams, cfg.Fanout)
	}
	r := &Relay{cfg: cfg, groups: make([]group, cfg.Streams)}
	var err error
	if r.listen, err = listen(cfg.Config, r.serve); err != nil {
		return nil, fmt.Errorf("relay: %w", err)
	}
	return r, nil
}

// Addr returns the address on which the relay listens.
func (r *Relay) Addr() string { return r.listen.addr() }

// Received returns the number of messages that the relay has read from publishers. Unlike Stats, it allocates nothing.
func (r *Relay) Received() uint64 { return r.received.Load() }

// Close closes all connections and waits for all goroutines. Frames in transit are lost.
func (r *Relay) Close() error { return r.listen.close() }

// Stats returns the totals so far. It is safe for concurrent use.
func (r *Relay) Stats() Stats {
	return Stats{
		ReceivedMsgs: r.received.Load(),
		SentMsgs:     r.sent.Load(),
		UnheardMsgs:  r.unheard.Load(),
		Reads:        r.reads.total(),
		Writes:       r.writes.total(),
		WriteNs:      r.writeNs.Load(),
	}
}

// relayQueue is the capacity of a subscriber's queue, in chunks. It is large enough to absorb brief speed differences
// between subscribers, but small compared with a QUIC send window.
const relayQueue = 4

// MaxHeld returns the maximum number of bytes that a relay buffers for one subscriber, given the number of subscribers per
// logical stream and the frame size.
func MaxHeld(fanout, frameBytes int) int64 {
	chunkSize := int64(max(chunkBytes, frameBytes))
	inTransit := 2 * chunkSize // one chunk is being read and one written
	if fanout == 1 {
		return inTransit // there is no queue
	}
	return inTransit + relayQueue*chunkSize
}

// serve reads the handshake of an accepted stream and then serves the stream as a publisher or a subscriber until it
// closes. The relay keeps no log, so it reports an error only by cancelling the stream.
func (r *Relay) serve(s stream) {
	h, err := readHello(s, r.cfg.Streams)
	if err != nil {
		s.cancel()
		return
	}
	g := &r.groups[h.logicalStream]
	if h.from == fromSubscriber {
		r.serveSubscriber(g, s)
		return
	}
	if err := r.servePublisher(g, s); err != nil {
		s.cancel()
	}
}

// servePublisher handles a publisher until its stream ends.
func (r *Relay) servePublisher(g *group, s stream) error {
	if r.cfg.Echo {
		g.publisher.Store(&s)
	}
	if err := sendReady(s); err != nil {
		return err
	}
	if err := r.forwardAll(g, s); err != nil {
		return err
	}
	return s.closeWrite() // tells the publisher that everything has been read
}

// forwardAll forwards the frames of a publisher until it ends the stream.
func (r *Relay) forwardAll(g *group, s stream) error {
	in := newReader(s, r.reads.newMeter())
	defer in.stop()
	for {
		c, err := in.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		r.received.Add(uint64(c.messages))
		r.forward(g, c)
		if smallBacklog := c.count > 1 && len(c.frames) < smallWriteBytes; smallBacklog {
			for range gatherTurns {
				runtime.Gosched()
			}
		}
	}
}

// forward passes c to every subscriber in g. It blocks while any subscriber cannot keep up.
func (r *Relay) forward(g *group, c chunk) {
	subs := g.subscribers()
	if len(subs) == 0 {
		r.drop(c)
		return
	}
	c.buf.hold(len(subs) - 1) // each subscriber releases the buffer once
	for _, sub := range subs {
		sub.send(c)
	}
}

// drop discards a chunk that has no subscriber to go to, and counts its messages in Stats.UnheardMsgs.
func (r *Relay) drop(c chunk) {
	r.unheard.Add(uint64(c.messages))
	c.buf.release()
}

// serveSubscriber handles a subscriber until its stream ends.
func (r *Relay) serveSubscriber(g *group, s stream) {
	sub := newRelaySubscriber(r, s)
	var writer sync.WaitGroup
	defer func() {
		g.remove(sub)
		sub.end()
		s.cancel() // unblocks a pending write
		writer.Wait()
	}()
	if err := sub.join(g); err != nil {
		return
	}
	if sub.queue != nil {
		writer.Go(sub.writeLoop)
	}
	if r.cfg.Echo {
		r.returnEchoes(g, s)
	} else {
		_, _ = io.Copy(io.Discard, s) // blocks until the subscriber disconnects
	}
}

// returnEchoes forwards a subscriber's echoes to the publisher until the subscriber disconnects.
func (r *Relay) returnEchoes(g *group, s stream) {
	in := newReader(s, r.reads.newMeter())
	defer in.stop()
	for {
		c, err := in.next()
		if err != nil {
			return
		}
		if p := g.publisher.Load(); p != nil {
			_, _ = (*p).Write(c.frames) // a publisher that has disconnected is no longer waiting for echoes
		}
		c.buf.release()
	}
}

// group holds the clients that a Relay serves on one logical stream (topic). It is safe for
// concurrent use.
type group struct {
	mu        sync.Mutex                         // serialises updates of subs
	subs      atomic.Pointer[[]*relaySubscriber] // copy-on-write, so readers need no lock
	publisher atomic.Pointer[stream]             // used only with Echo, where each logical stream has one publisher
}

// subscribers returns the current subscribers. The caller must not modify the slice.
func (g *group) subscribers() []*relaySubscriber { return optional.OrZero(g.subs.Load()) }

func (g *group) add(s *relaySubscriber) {
	g.mu.Lock()
	defer g.mu.Unlock()
	subs := append(slices.Clone(g.subscribers()), s)
	g.subs.Store(&subs)
}

func (g *group) remove(s *relaySubscriber) {
	g.mu.Lock()
	defer g.mu.Unlock()
	subs := slices.Clone(g.subscribers())
	subs = slices.DeleteFunc(subs, func(other *relaySubscriber) bool { return other == s })
	g.subs.Store(&subs)
}

// Stats holds the counters of a Relay, accumulated since StartRelay.
type Stats struct {
	// ReceivedMsgs counts the messages read from publishers.
	ReceivedMsgs uint64 `json:"received_msgs"`
	// SentMsgs counts the messages written to subscribers, once per subscriber.
	SentMsgs uint64 `json:"sent_msgs"`
	// UnheardMsgs counts the messages dropped because they had no subscriber or their subscriber had disconnected.
	UnheardMsgs uint64 `json:"unheard_msgs"`
	// Reads counts the reads from publishers. With RelayConfig.Echo it includes the reads from subscribers.
	Reads transport.Wakeups `json:"reads"`
	// Writes counts the wake-ups of the per-subscriber writer goroutines. It is zero if RelayConfig.Fanout is 1, because
	// the reading goroutine then does the writing.
	Writes transport.Wakeups `json:"writes"`
	// WriteNs is the total time spent in Write calls, most of it blocked.
	WriteNs int64 `json:"write_ns"`
}

// meters gives each goroutine its own wake-up meter and sums the meters on demand.
type meters struct {
	mu  sync.Mutex
	all []*transport.WakeupMeter
}

// newMeter returns a meter for a new goroutine. The meter still counts towards the total after the goroutine exits.
func (m *meters) newMeter() *transport.WakeupMeter {
	m.mu.Lock()
	defer m.mu.Unlock()
	meter := &transport.WakeupMeter{}
	m.all = append(m.all, meter)
	return meter
}

func (m *meters) total() transport.Wakeups {
	m.mu.Lock()
	defer m.mu.Unlock()
	var sum transport.Wakeups
	for _, meter := range m.all {
		sum.Add(meter.Snapshot())
	}
	return sum
}
