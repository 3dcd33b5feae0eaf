package probe

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// PublishersConfig configures the sending side of a probe, a minimal pub/sub system that measures what the transport alone
// can carry.
type PublishersConfig struct {
	Config // Addr is the address to dial
	// Streams[i] lists the logical streams (topics) that publisher i sends to. Each combination of publisher and logical
	// stream gets its own QUIC stream or TCP connection.
	Streams [][]int
	// Echo is true if the other side sends every frame back.
	Echo bool
	// CoalesceWrites lets PublishFunc return before its frame is written. A background goroutine then writes the accumulated frames
	// together. CoalesceWrites is meant for high rates of small frames, where a write per frame would wake the transport every time.
	// It cannot be combined with Echo.
	CoalesceWrites bool
}

// Publishers owns the publishers of one process and their connections.
type Publishers struct {
	dialer     *dialer
	publishers []*Publisher
	streams    []*publisherStream // the streams of all publishers

	closeOnce sync.Once
	closeErr  error
}

// OpenPublishers connects all streams of all publishers.
func OpenPublishers(ctx context.Context, cfg PublishersConfig) (*Publishers, error) {
	p := &Publishers{dialer: newDialer(cfg.Config)}
	for _, logicalStreams := range cfg.Streams {
		if err := p.addPublisher(ctx, cfg, logicalStreams); err != nil {
			p.abort()
			return nil, fmt.Errorf("open publisher: %w", err)
		}
	}
	return p, nil
}

// addPublisher adds a publisher and opens a stream to each of its logical streams.
func (p *Publishers) addPublisher(ctx context.Context, cfg PublishersConfig, logicalStreams []int) error {
	pub := &Publisher{streams: map[int]*publisherStream{}}
	p.publishers = append(p.publishers, pub)
	for _, logical := range logicalStreams {
		conn, err := p.dialer.open(ctx, hello{from: fromPublisher, logicalStream: uint32(logical)})
		if err != nil {
			return err
		}
		s := newPublisherStream(conn, cfg.Echo)
		if cfg.CoalesceWrites {
			s.coalescer = newWriteCoalescer(s)
		}
		pub.streams[logical] = s
		p.streams = append(p.streams, s)
	}
	return nil
}

// Publisher returns the i-th publisher.
func (p *Publishers) Publisher(i int) *Publisher { return p.publishers[i] }

// Flush blocks until all published frames are written or ctx is done. It must not be called concurrently with PublishFunc.
func (p *Publishers) Flush(ctx context.Context) error {
	var errs []error
	for _, s := range p.streams {
		errs = append(errs, s.flush(ctx))
	}
	return errors.Join(errs...)
}

// Close flushes and closes every stream, waits until the peer confirms that it has read everything or ctx is done, and then
// closes the connections. Later calls return the result of the first.
func (p *Publishers) Close(ctx context.Context) error {
	p.closeOnce.Do(func() {
		errs := make([]error, len(p.streams))
		var finishing sync.WaitGroup
		for i, s := range p.streams {
			finishing.Go(func() { errs[i] = s.finish(ctx) }) // each waits for a round trip
		}
		finishing.Wait()
		p.abort()
		p.closeErr = errors.Join(errs...)
	})
	return p.closeErr
}

// abort closes all streams and connections immediately.
func (p *Publishers) abort() {
	for _, s := range p.streams {
		s.abort()
	}
	p.dialer.close()
}

// PublisherStats are the totals of all publishers in a process.
type PublisherStats struct {
	WrittenMsgs uint64            // messages passed to the transport
	WriteNs     int64             // time spent in writes, which is mostly waiting
	Writes      transport.Wakeups // writes of collected frames; 0 without CoalesceWrites
	Echoes      transport.Wakeups // reads of echoed frames
	// Streams maps a connection ID to the number of its streams that have carried at least one frame.
	Streams map[string]int
}

// Stats returns the totals so far. It is safe for concurrent use.
func (p *Publishers) Stats() PublisherStats {
	total := PublisherStats{Streams: map[string]int{}}
	for _, s := range p.streams {
		written := s.writtenMsgs.Load()
		if written > 0 {
			total.Streams[s.stream.connID()]++
		}
		total.WrittenMsgs += written
		total.WriteNs += s.writeNs.Load()
		total.Writes.Add(s.writes.Snapshot())
		total.Echoes.Add(s.reads.Snapshot())
	}
	return total
}

// Publisher sends frames to the logical streams configured for it. It is not safe for concurrent use.
type Publisher struct {
	streams map[int]*publisherStream // keyed by logical stream
}

// PublishFunc sends one frame to a logical stream. The frame holds one payload per element of sizes, which gives the
// lengths in bytes. PublishFunc calls fill at most once, and fill must write every byte of the payloads.
//
// As in package client, fill writes directly into the frame. An extra copy would keep the probe from reaching the
// transport's maximum throughput.
//
// PublishFunc blocks until the frame is written or ctx is done. With CoalesceWrites, it blocks only until the
// frame is buffered. The returned Ack is nil unless Echo is set.
func (p *Publisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func(payloads [][]byte),
) (*Ack, error) {
	s := p.streams[stream]
	if s == nil {
		return nil, fmt.Errorf("publish: stream %d belongs to another publisher", stream)
	}
	c := frameContent{sizes: sizes, fill: fill}
	if bodyLen := c.frameLen() - wire.HeaderLen; bodyLen > maxFrameBytes {
		return nil, fmt.Errorf("publish: %w: %d bytes, at most %d", wire.ErrTooLong, bodyLen, maxFrameBytes)
	}
	if s.coalescer != nil {
		return nil, s.coalescer.publish(ctx, c)
	}
	return s.publish(ctx, c)
}
