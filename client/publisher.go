package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

var errPublisherClosed = fmt.Errorf("publisher: %w", net.ErrClosed)

// Publisher sends batches of messages to the broker over a pool of QUIC streams. Create one with
// Client.NewPublisher, and end it with Close. It is safe for concurrent use. Batches that two
// goroutines publish at the same time can arrive in either order.
//
// Each QUIC stream has a worker, which queues and writes batches and reads the broker's
// acknowledgements (acks). A failed worker does not recover (see WorkerError). With ShardHashStream,
// Publish then fails for the logical streams assigned to that worker. With ShardRoundRobin, the other
// workers take over. To recover, open a new Publisher, or set Config.Reconnect.
type Publisher struct {
	client  *Client
	cfg     Config
	slots   []publishSlot
	workers []*worker // grouped by connection

	admission    admission     // the byte budget, Config.PublishInflightBytes
	budgetWaitNs atomic.Int64  // total time that Publish has waited for the budget
	nextWorker   atomic.Uint64 // round-robin counter for ShardRoundRobin

	uncommitted atomic.Uint64 // messages whose Ack has resolved with ErrUncommitted

	calls openCalls      // calls of Publish and Flush in progress
	loops sync.WaitGroup // the workers' writeLoop and readLoop

	unaborted context.Context // done when Close has run out of time
	abort     context.CancelCauseFunc

	closeBegun atomic.Bool
	closing    chan struct{} // closed when Close begins
	closed     chan struct{} // closed when Close has ended
	closeErr   error         // set before closed is closed

	mu      sync.Mutex        // guards the maps; taken only for failures and statistics
	refused map[string]uint64 // messages that the broker refused, by its reason
	failed  map[string]uint64 // messages whose worker ended, by FailCause
}

// Publish encodes a batch and queues it for sending. It blocks while the Publisher's byte budget
// (Config.PublishInflightBytes) or the worker's queue is full. The caller may reuse the payloads
// when Publish returns.
//
// The Ack resolves when the broker's ack arrives. With AckNone it resolves when the batch has
// been written to QUIC; see Flush and Close for what that guarantees.
//
// Batches of one message that wait for the same logical stream can share a frame, and then share their
// outcome. No batch is held back for that.
//
// If Publish returns an error, nothing is sent. The error is ctx's error, net.ErrClosed after Close, a
// *WorkerError if the worker has ended, or ErrTooLong if the batch exceeds the maximum frame size.
//
// If the broker refuses a batch, the Ack resolves with a *PublishError. One refusal also ends the
// worker: if the token does not permit the batch's logical stream, and the batch was sent without acks
// or as JSON, the protocol requires the broker to end the QUIC stream.
func (p *Publisher) Publish(
	ctx context.Context, scope Scope, payloads [][]byte, ack AckMode,
) (*Ack, error) {
	return p.publish(ctx, &publishFrame{PublishBatch: wire.PublishBatch{Scope: scope, Payloads: payloads, AckMode: ack}}, nil)
}

// PublishFunc is like Publish, but the caller writes the payloads straight into the frame. This
// saves a copy. sizes are the lengths of the payloads in bytes.
//
// PublishFunc calls fill at most once, when the byte budget has room, and before it returns. These
// rules hold for fill:
//   - It must write every byte of every payload. The memory is reused: bytes that fill skips
//     can leak an earlier message, possibly another caller's.
//   - It must not keep the payloads or call the Publisher.
//   - It should not block. While it blocks, it occupies its part of the budget, and Close waits for
//     it even after Close's context has ended.
//
// The Ack and the errors are the same as for Publish. After an error, nothing is sent, even if fill
// was called.
func (p *Publisher) PublishFunc(
	ctx context.Context, scope Scope, sizes []int, fill func(payloads [][]byte), ack AckMode,
) (*Ack, error) {
	if sizes == nil {
		sizes = []int{} // PayloadSizes must not be nil, or fill would not be called
	}
	return p.publish(ctx, &publishFrame{PublishBatch: wire.PublishBatch{Scope: scope, PayloadSizes: sizes, AckMode: ack}}, fill)
}

// publish implements Publish and PublishFunc. fill is nil for Publish.
func (p *Publisher) publish(ctx context.Context, f *publishFrame, fill func([][]byte)) (*Ack, error) {
	if !p.calls.enter() {
		return nil, errPublisherClosed
	}
	defer p.calls.leave()

	w, err := p.pickWorker(f.Scope)
	if err != nil {
		return nil, err
	}
	f.Acked = f.AckMode != AckNone
	f.json = w.useJSON(f.Acked)
	if w.queue.joining.Load() && f.isSmallSingle() {
		return p.publishJoining(ctx, w, f, fill)
	}
	return p.publishEncoded(ctx, w, f, fill)
}

// publishJoining is a shortcut for a message that is likely to join a frame. If it does, it needs no frame of its own, and the
// first message of that frame has passed the checks for both.
func (p *Publisher) publishJoining(ctx context.Context, w *worker, f *publishFrame, fill func([][]byte)) (*Ack, error) {
	budgetBytes := int64(f.FrameLen())
	if !p.admission.tryAcquire(budgetBytes) {
		return p.publishEncoded(ctx, w, f, fill)
	}
	var scratch *buffer
	defer func() { // deferred, because fill can panic
		putBuffer(scratch)
		if budgetBytes > 0 {
			p.admission.release(budgetBytes)
		}
	}()
	if f.inPlace() { // not into the frame, because a fill that blocks would then hold up the worker
		scratch = getBuffer(f.PayloadSizes[0])
		f.fillSingle(scratch, fill)
	}
	p.sample(f)
	a := w.queue.tryJoin(&joiner{scope: f.Scope, ackMode: f.AckMode, payload: f.Payloads[0], budgetBytes: budgetBytes, traces: f.traces})
	if a == nil {
		p.admission.release(budgetBytes)
		budgetBytes = 0
		return p.publishEncoded(ctx, w, f, nil)
	}
	budgetBytes = 0
	return a, nil
}

// sample asks Config.Trace, once, whether it follows the batch. The payloads must be written.
func (p *Publisher) sample(f *publishFrame) {
	if p.cfg.Trace == nil || f.sampled || len(f.Payloads) == 0 {
		return
	}
	f.sampled = true
	if id, traced := p.cfg.Trace.Sample(f.Payloads[0]); traced {
		f.traces = []uint64{id}
	}
}

// publishEncoded checks a batch, encodes it as a frame and queues it for w.
func (p *Publisher) publishEncoded(ctx context.Context, w *worker, f *publishFrame, fill func([][]byte)) (*Ack, error) {
	if err := p.checkFrame(f); err != nil {
		return nil, err
	}
	frameBytes := f.frameBytes()

	b := encodedBatch{payloadBytes: f.payloadBytes()}
	b.scope, b.ackMode = f.Scope, f.AckMode
	b.carries = tally{batches: 1, messages: uint64(f.messages())}
	// A batch that is larger than the whole budget takes all of it, or it could never be admitted.
	b.budgetBytes = min(int64(frameBytes), p.cfg.PublishInflightBytes)
	if err := p.takeBudget(ctx, b.budgetBytes); err != nil {
		return nil, err
	}
	queued := false
	defer func() { // deferred, because fill can panic
		if !queued {
			putBuffer(b.buf)
			p.admission.release(b.budgetBytes)
		}
	}()

	if f.Acked {
		f.RequestID = w.lastID.Add(1)
		b.requestID = f.RequestID
	}
	b.buf = getBuffer(frameBytes)
	f.encode(b.buf, fill)
	if !f.json {
		b.tailAt = frameBytes - wire.TailLenOfSum(f.messages(), b.payloadBytes)
	}
	p.sample(f)
	b.traces = f.traces

	a, err := w.enqueue(ctx, &b)
	queued = err == nil
	return a, err
}

// checkFrame returns an error if f must not be sent.
func (p *Publisher) checkFrame(f *publishFrame) error {
	// The broker refuses a batch for another tenant. Unless the batch is binary and wants an ack, the
	// broker also ends the whole QUIC stream, so such a batch is stopped here.
	refusalEndsStream := f.json || !f.Acked
	if refusalEndsStream && f.Scope.Tenant != p.cfg.Tenant {
		return fmt.Errorf("publish %s: the client belongs to tenant %s", f.Scope, p.cfg.Tenant)
	}
	if err := f.check(p.cfg.MaxFrameBytes); err != nil {
		return fmt.Errorf("publish %s: %w", f.Scope, err)
	}
	return nil
}

// takeBudget takes n bytes from the budget. It blocks until they are free or ctx is done.
func (p *Publisher) takeBudget(ctx context.Context, n int64) error {
	if p.admission.tryAcquire(n) {
		return nil
	}
	start := time.Now()
	defer func() { p.budgetWaitNs.Add(int64(time.Since(start))) }()
	// Close does not need to interrupt this wait, because every batch eventually releases its bytes:
	// when it is written, when it is answered, or when it fails because Close's context is done.
	return p.admission.acquire(ctx, n)
}

// Flush blocks until all batches accepted before the call are done, or until ctx is done. A batch
// is done when it is acked or refused. A batch without acks is done when it has been written to
// QUIC; only Close also waits until the broker has read it. After the first such batch for a logical
// stream, Flush also waits until the broker has said whether it knows that stream.
//
// Flush returns the errors of workers that have ended. With Config.Reconnect, it reports once each failure
// that may have lost a batch. Refusals are reported by the Acks, and logged if nobody is waiting for them.
// A batch without acks cannot report one, so Flush does that once, as with ErrUnknownStream.
func (p *Publisher) Flush(ctx context.Context) error {
	if !p.calls.enter() {
		return errPublisherClosed
	}
	defer p.calls.leave()
	var errs []error
	markers := make([]*Ack, 0, len(p.workers)) // each resolves when all batches before it are done
	for _, w := range p.workers {
		marker, err := w.enqueue(ctx, &encodedBatch{frameContent: frameContent{flushMarker: true}})
		if err != nil {
			errs = append(errs, err)
			continue
		}
		markers = append(markers, marker)
	}
	for _, marker := range markers {
		if err := marker.Wait(ctx); err != nil {
			errs = append(errs, err)
		}
	}
	if err := ctx.Err(); err != nil {
		return err // ctx's error alone, instead of once for each worker
	}
	return errors.Join(errs...)
}

// countRefused counts the messages of a frame that the broker refused.
func (p *Publisher) countRefused(f *outFrame, message string) {
	p.countReason(p.refused, message, f.carries.messages)
}

// countFailed counts the messages of a frame that failed because its worker ended.
func (p *Publisher) countFailed(f *outFrame, err *WorkerError) {
	p.countReason(p.failed, string(err.Cause), f.carries.messages)
}

// maxReasons bounds the size of the refused and failed maps. The broker's error messages are used as
// keys, so the set of keys is open-ended.
const maxReasons = 256

// countReason adds messages to counts[reason]. Once the map is full, new reasons are counted as
// "other".
func (p *Publisher) countReason(counts map[string]uint64, reason string, messages uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, ok := counts[reason]; !ok && len(counts) >= maxReasons {
		reason = "other"
	}
	counts[reason] += messages
}

// NewPublisher returns a Publisher with PublishConnPool connections and PublishStreamsPerConn
// authenticated streams per connection. It opens them concurrently, and fails if any of them fails.
func (c *Client) NewPublisher(ctx context.Context) (*Publisher, error) {
	p, err := c.openPublisher(ctx)
	if err != nil {
		return nil, fmt.Errorf("open publisher: %w", err)
	}
	return p, nil
}

func (c *Client) openPublisher(ctx context.Context) (*Publisher, error) {
	if c.closed() {
		return nil, errClientClosed
	}
	conns, streams, err := c.openPublishStreams(ctx)
	if err != nil {
		return nil, err
	}
	c.link.doubt() // the subscriptions may not know yet that this is a new broker
	p := startPublisher(c, conns, streams)
	if !c.addPublisher(p) { // Client.Close was called in the meantime
		cancelled, cancel := context.WithCancel(ctx)
		cancel() // nothing was published, so Close need not wait
		return nil, errors.Join(errClientClosed, p.Close(cancelled))
	}
	return p, nil
}

// maxDials is how many connections a Publisher opens at once. A QUIC listener refuses a connection if 32 others wait to be
// accepted, and a thousand handshakes at once would run into their timeout.
const maxDials = 16

// openPublishStreams opens the connections and streams of a Publisher concurrently. The streams are
// grouped by connection. If any of them fails, it closes all the connections.
func (c *Client) openPublishStreams(ctx context.Context) ([]*transport.Conn, []*authStream, error) {
	perConn := c.cfg.PublishStreamsPerConn
	conns := make([]*transport.Conn, c.cfg.PublishConnPool)
	streams := make([]*authStream, len(conns)*perConn)
	group, groupCtx := errgroup.WithContext(ctx)
	dialing := semaphore.NewWeighted(maxDials)
	for i := range conns {
		if err := dialing.Acquire(groupCtx, 1); err != nil {
			group.Go(func() error { return err }) // counts only if no connection has failed
			break
		}
		connStreams := streams[i*perConn : (i+1)*perConn]
		group.Go(func() error {
			defer dialing.Release(1)
			first, err := c.takeConn(groupCtx, "publisher", c.newSeries()) // a connection comes with its first stream
			if err != nil {
				return err
			}
			conns[i] = first.conn
			connStreams[0] = first
			for j := 1; j < perConn; j++ {
				group.Go(func() error {
					s, err := c.openStreamAs(groupCtx, first.conn, wire.Auth{Series: c.newSeries()})
					connStreams[j] = s
					return err
				})
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		closeConns(conns)
		return nil, nil, err
	}
	return conns, streams, nil
}

// startPublisher returns a Publisher with a running worker for each stream.
func startPublisher(c *Client, conns []*transport.Conn, streams []*authStream) *Publisher {
	p := &Publisher{
		client:    c,
		cfg:       c.cfg,
		slots:     make([]publishSlot, len(conns)),
		admission: admission{budget: semaphore.NewWeighted(c.cfg.PublishInflightBytes)},
		calls:     openCalls{idle: make(chan struct{})},
		closing:   make(chan struct{}),
		closed:    make(chan struct{}),
		refused:   map[string]uint64{},
		failed:    map[string]uint64{},
	}
	p.unaborted, p.abort = context.WithCancelCause(context.Background())
	for i, conn := range conns {
		p.slots[i].dialling = newCtxMutex()
		p.slots[i].conn.Store(conn)
		p.slots[i].watch(c, conn)
	}
	for i, s := range streams {
		w := newWorker(p, i, s)
		p.workers = append(p.workers, w)
		w.startReading(s)
		p.loops.Go(w.writeLoop)
	}
	return p
}
