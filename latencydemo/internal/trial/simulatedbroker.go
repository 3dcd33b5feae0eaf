package trial

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"felix/internal/alarm"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

// SimulatedBroker is a fake broker for testing the benchmark itself. It delays, loses, repeats and reorders batches exactly as
// configured, and records what it did, so the correct result of a trial is known. The rest of the trial runs the same code as
// with a real broker. The zero value delivers everything at once.
//
// Publishers and subscribers must run in the process that calls Run, and each stream must have exactly one subscriber.
type SimulatedBroker struct {
	// Delays lists the times from publish to delivery. The batches of each stream cycle through the list. Later batches wait
	// behind earlier batches.
	Delays []time.Duration
	Rate   float64 // messages/s that each stream delivers; 0 = no limit

	// Faults to inject. Batches are counted per stream from the end of the warm-up; 0 = never.
	LoseEvery   int // every n-th batch is lost
	RepeatEvery int // every n-th batch arrives twice
	SwapEvery   int // the first two of every n batches arrive in reverse order; publishers must not wait for acks

	// Served is an output, set when the trial ends: the delays and the rate actually achieved after the warm-up. On a busy
	// machine they differ slightly from Delays and Rate. Served stays empty if neither Delays nor Rate is set.
	Served Served
}

// Served holds a SimulatedBroker's own measurements of its deliveries.
type Served struct {
	Delays []time.Duration // from the publish to the delivery of each batch, in ascending order
	PerSec float64         // messages per second, from the first publish to the last delivery
}

// simulatedDepth is the maximum number of batches that a stream holds. Publishers block while the stream is full.
const simulatedDepth = 256

// simulation is the state of a SimulatedBroker during one trial.
type simulation struct {
	broker   *SimulatedBroker
	streams  []*simulatedStream
	warmedUp atomic.Bool
}

func newSimulation(p *Plan) *simulation {
	sim := &simulation{broker: p.Simulated}
	for range p.Case.AllStreams() {
		s := &simulatedStream{
			broker: p.Simulated, warmedUp: &sim.warmedUp, alarm: alarm.New(),
			free: make(chan *simulatedBatch, simulatedDepth), queue: make(chan *simulatedBatch, simulatedDepth),
		}
		for range simulatedDepth {
			s.free <- &simulatedBatch{}
		}
		sim.streams = append(sim.streams, s)
	}
	return sim
}

func (sim *simulation) mark(context.Context, int64) error {
	sim.warmedUp.Store(true)
	return nil
}

// counters returns nil, because the trial must detect losses without the broker's help.
func (sim *simulation) counters(context.Context) (*serverCounts, error) { return nil, nil }

// stop fills in SimulatedBroker.Served. The subscribers have ended by now.
func (sim *simulation) stop(context.Context) (*roleResult, error) {
	served := &sim.broker.Served
	var first, last time.Time
	messages := 0
	for _, s := range sim.streams {
		if len(s.delays) == 0 {
			continue
		}
		if first.IsZero() || s.first.Before(first) {
			first = s.first
		}
		if s.last.After(last) {
			last = s.last
		}
		messages += s.messages
		served.Delays = append(served.Delays, s.delays...)
	}
	slices.Sort(served.Delays)
	if messages > 0 {
		served.PerSec = float64(messages) / last.Sub(first).Seconds()
	}
	return nil, nil
}

// PublishFunc accepts a batch. The ack follows when the subscriber has read the batch.
func (sim *simulation) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), acks workload.Acks,
) (system.Ack, error) {
	at, s := time.Now(), sim.streams[stream]
	var b *simulatedBatch
	select {
	case b = <-s.free:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	b.at, b.ack = at, nil
	b.payloads = b.buffer.Make(sizes, fill)
	if acks == workload.AcksNone {
		s.queue <- b // never blocks: the queue has room for all batches of the stream
		return system.Accepted, nil
	}
	ack := &simulatedAck{done: make(chan struct{})}
	b.ack = ack
	s.queue <- b
	return ack, nil
}

type simulatedBatch struct {
	at       time.Time // when PublishFunc was called
	payloads [][]byte  // slices of buffer
	buffer   system.Batch
	ack      *simulatedAck // nil if the publisher asked for no ack
}

type simulatedAck struct {
	at   time.Time     // set before done is closed
	done chan struct{} // closed by the subscriber
}

func (a *simulatedAck) At() time.Time {
	select {
	case <-a.done:
		return a.at
	default:
		return time.Time{}
	}
}

func (a *simulatedAck) Wait(ctx context.Context) error {
	select {
	case <-a.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// simulatedStream is one stream and its subscription. A batch moves from free to queue when it is published, and back to free
// when it has been read.
type simulatedStream struct {
	broker      *SimulatedBroker
	warmedUp    *atomic.Bool
	free, queue chan *simulatedBatch

	// Used only by the subscriber's goroutine.
	alarm     *alarm.Alarm
	count     int               // batches since the warm-up
	ready     []*simulatedBatch // the next batches to deliver
	delivered *simulatedBatch   // the last batch returned by next, which the subscriber may still be reading; initially nil
	paced     time.Time         // when the previous batch was due under the rate limit

	// Measurements since the warm-up, for Served.
	first, last time.Time // first publish and last delivery
	messages    int
	delays      []time.Duration
}

func (s *simulatedStream) Run(ctx context.Context, deliver func([][]byte)) error {
	for {
		payloads, err := s.next(ctx)
		if err != nil {
			return err
		}
		deliver(payloads)
	}
}

// next returns the payloads of the next batch to deliver. They are valid until the next call.
func (s *simulatedStream) next(ctx context.Context) ([][]byte, error) {
	if s.delivered != nil && !slices.Contains(s.ready, s.delivered) { // a repeated batch is still in ready
		s.release(s.delivered)
	}
	s.delivered = nil
	for len(s.ready) == 0 {
		if err := s.fillReady(ctx); err != nil {
			return nil, err
		}
	}
	s.delivered = s.ready[0]
	s.ready = slices.Delete(s.ready, 0, 1)
	return s.delivered.payloads, nil
}

// fillReady waits until the next batch is due and appends the batch to s.ready, applying the configured faults.
func (s *simulatedStream) fillReady(ctx context.Context) error {
	b, err := s.awaitDue(ctx)
	if err != nil {
		return err
	}
	every := func(n int) bool { return n > 0 && s.count > 0 && s.count%n == 0 }
	switch {
	case every(s.broker.LoseEvery):
		s.release(b)
	case every(s.broker.RepeatEvery):
		s.ready = append(s.ready, b, b)
	case s.broker.SwapEvery > 0 && s.count%s.broker.SwapEvery == 1: // awaitDue has counted b, so the first batch has count 1
		second, err := s.awaitDue(ctx)
		if err != nil {
			return err
		}
		s.ready = append(s.ready, second, b)
	default:
		s.ready = append(s.ready, b)
	}
	return nil
}

// awaitDue takes the next batch from the queue, waits until it is due and counts it.
func (s *simulatedStream) awaitDue(ctx context.Context) (*simulatedBatch, error) {
	var b *simulatedBatch
	select {
	case b = <-s.queue:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	warmedUp := s.warmedUp.Load()
	if len(s.broker.Delays) > 0 || s.broker.Rate > 0 {
		at := s.sleepUntil(s.schedule(b))
		if warmedUp {
			s.recordDelivery(b, at)
		}
	}
	if warmedUp {
		s.count++
	}
	return b, nil
}

// schedule returns the delivery time of b. Under a rate limit, it also postpones the following batches.
func (s *simulatedStream) schedule(b *simulatedBatch) time.Time {
	at := b.at
	if s.broker.Rate > 0 {
		if s.paced.After(at) {
			at = s.paced
		}
		at = at.Add(time.Duration(float64(len(b.payloads)) / s.broker.Rate * 1e9))
		s.paced = at
	}
	if delays := s.broker.Delays; len(delays) > 0 {
		at = at.Add(delays[s.count%len(delays)])
	}
	return at
}

func (s *simulatedStream) recordDelivery(b *simulatedBatch, at time.Time) {
	if s.count == 0 {
		s.first = b.at
	}
	s.last = at
	s.messages += len(b.payloads)
	s.delays = append(s.delays, at.Sub(b.at))
}

// sleepUntil waits until due and returns the current time. It is late only if the thread gets no processor: an alarm fires
// slightly late, so the alarm is set early and a busy loop covers the rest.
func (s *simulatedStream) sleepUntil(due time.Time) time.Time {
	const early = 150 * time.Microsecond
	now := time.Now()
	for ; due.Sub(now) > early; now = time.Now() {
		s.alarm.Set(due.Sub(now) - early)
		s.alarm.Wait()
	}
	for now.Before(due) {
		now = time.Now()
	}
	return now
}

// release acknowledges b and returns it to the free list.
func (s *simulatedStream) release(b *simulatedBatch) {
	if b.ack != nil {
		b.ack.at = time.Now()
		close(b.ack.done)
	}
	s.free <- b // never blocks: free has room for all batches of the stream
}

// Dropped returns 0 even if batches were lost, because the trial must detect losses by itself.
func (s *simulatedStream) Dropped() uint64 { return 0 }

// Adapters from a simulation to system.Publishers and system.Subscribers.
type (
	simulatedPublishers  struct{ *simulation }
	simulatedSubscribers struct{ *simulation }
)

func (p simulatedPublishers) Publisher(int) system.Publisher { return p.simulation }
func (p simulatedPublishers) Flush(context.Context) error    { return nil }
func (p simulatedPublishers) Close(context.Context) error    { return nil }

func (p simulatedSubscribers) Subscribe(_ context.Context, stream, _ int) (system.Subscription, error) {
	return p.streams[stream], nil
}

func (p simulatedSubscribers) Close(context.Context) error {
	for _, s := range p.streams {
		s.alarm.Close()
	}
	return nil
}
