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

	"felix/internal/transport"
	"felix/internal/wire"
)

var errPublisherClosed = fmt.Errorf("publisher: %w", net.ErrClosed)

// Publisher sends batches of messages to the broker over a pool of QUIC streams. It is safe for
// concurrent use. Batches that two goroutines publish at the same time can arrive in either order.
//
// Each QUIC stream has a worker, which queues and writes batches and reads the broker's
// acknowledgements (acks). A failed worker does not recover (see WorkerError). With ShardHashStream,
// Publish then fails for the logical streams assigned to that worker. With ShardRoundRobin, the other
// workers take over. To recover, open a new Publisher.
type Publisher struct {
	client  *Client
	cfg     Config
	conns   []*transport.Conn
	workers []*worker // grouped by connection

	admission    admission     // the byte budget, Config.PublishInflightBytes
	budgetWaitNs atomic.Int64  // total time that Publish has waited for the budget
	nextWorker   atomic.Uint64 // round-robin counter for ShardRoundRobin

	calls openCalls      // calls of Publish and Flush in progress
	loops sync.WaitGroup // the workers' writeLoop and readLoop

	closeBegun atomic.Bool
	closing    chan struct{} // closed when Close begins
	closed     chan struct{} // closed when Close has ended
	closeErr   error         // set before closed is closed

	mu              sync.Mutex        // guards refused and failed; taken only for failures and statistics
	refused, failed map[string]uint64 // message counts by reason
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
	perConn := c.cfg.PublishStreamsPerConn
	conns := make([]*transport.Conn, c.cfg.PublishConnPool)
	streams := make([]*authStream, len(conns)*perConn) // grouped by connection
	g, gctx := errgroup.WithContext(ctx)
	for i := range conns {
		connStreams := streams[i*perConn : (i+1)*perConn]
		g.Go(func() error {
			first, err := c.takeConn(gctx, "publisher")
			if err != nil {
				return err
			}
			conns[i], connStreams[0] = first.conn, first
			for j := 1; j < perConn; j++ {
				g.Go(func() error {
					s, err := c.openStream(gctx, first.conn)
					connStreams[j] = s
					return err
				})
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		closeConns(conns)
		return nil, err
	}
	p := &Publisher{
		client: c, cfg: c.cfg, conns: conns,
		admission: admission{budget: semaphore.NewWeighted(c.cfg.PublishInflightBytes)},
		calls:     openCalls{idle: make(chan struct{})},
		closing:   make(chan struct{}),
		closed:    make(chan struct{}),
		refused:   map[string]uint64{},
		failed:    map[string]uint64{},
	}
	for i, s := range streams {
		w := newWorker(p, i, s)
		p.workers = append(p.workers, w)
		p.loops.Go(w.writeLoop)
		p.loops.Go(w.readLoop)
	}
	if !c.addPublisher(p) { // Client.Close was called in the meantime
		cancelled, cancel := context.WithCancel(ctx)
		cancel() // nothing was published, so Close need not wait
		return nil, errors.Join(errClientClosed, p.Close(cancelled))
	}
	return p, nil
}

// Publish encodes a batch and queues it for sending. It blocks while the Publisher's byte budget
// (Config.PublishInflightBytes) or the worker's queue is full. The caller may reuse the payloads
// when Publish returns.
//
// The Ack resolves when the broker's ack arrives. With wire.AckNone it resolves when the batch has
// been written to QUIC; see Flush and Close for what that guarantees.
//
// If Publish returns an error, nothing is sent. The error is ctx's error, net.ErrClosed after Close, a
// *WorkerError if the worker has ended, or wire.ErrTooLong if the batch exceeds the maximum frame size.
//
// If the broker refuses a batch, the Ack resolves with a *PublishError. One refusal also ends the
// worker: if the token does not permit the batch's logical stream, and the batch was sent without acks
// or as JSON, the protocol requires the broker to end the QUIC stream.
func (p *Publisher) Publish(ctx context.Context, scope wire.Scope, payloads [][]byte, ack wire.AckMode) (*Ack, error) {
	return p.publish(ctx, publishFrame{scope: scope, payloads: payloads, ackMode: ack}, nil)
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
	ctx context.Context, scope wire.Scope, sizes []int, fill func(payloads [][]byte), ack wire.AckMode,
) (*Ack, error) {
	if sizes == nil {
		sizes = []int{} // payloadSizes must not be nil, or fill would not be called
	}
	return p.publish(ctx, publishFrame{scope: scope, payloadSizes: sizes, ackMode: ack}, fill)
}

func (p *Publisher) publish(ctx context.Context, f publishFrame, fill func([][]byte)) (*Ack, error) {
	if !p.calls.enter() {
		return nil, errPublisherClosed
	}
	defer p.calls.leave()

	w, err := p.pickWorker(f.scope)
	if err != nil {
		return nil, err
	}
	acked := f.ackMode != wire.AckNone
	f.json = w.useJSON(acked)
	if f.scope.Tenant != p.cfg.Tenant && (!acked || f.json) {
		// The broker would end the whole QUIC stream instead of refusing just this batch.
		return nil, fmt.Errorf("publish %s: the client belongs to tenant %s", f.scope, p.cfg.Tenant)
	}
	if err := f.check(p.cfg.MaxFrameBytes); err != nil {
		return nil, fmt.Errorf("publish %s: %w", f.scope, err)
	}
	size, payloadBytes := f.frameBytes(), f.payloadBytes() // before encode, which changes f
	a := w.slab.next()
	a.budgetBytes = min(int64(size), p.cfg.PublishInflightBytes) // so that an oversized batch can be admitted
	a.messages = uint64(f.messages())
	a.wantsAck = acked
	if err := p.takeBudget(ctx, a.budgetBytes); err != nil {
		return nil, err
	}
	queued := false
	defer func() { // deferred, because fill can panic
		if !queued {
			putBuffer(a.frame)
			a.frame = nil // other Acks in the same slab keep a alive, which must not pin the buffer
			p.admission.release(a.budgetBytes)
		}
	}()
	if acked {
		a.requestID = w.lastID.Add(1)
	}
	a.frame = getBuffer(size)
	f.encode(a.frame, a.requestID, fill)
	if p.cfg.Trace != nil && len(f.payloads) > 0 {
		a.traceID, a.traced = p.cfg.Trace.Sample(f.payloads[0])
	}
	if err := w.enqueue(ctx, a); err != nil {
		return nil, err
	}
	queued = true
	w.accepted.add(a)
	w.payloadBytes.Add(uint64(payloadBytes))
	return a, nil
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

// pickWorker returns the worker for a batch. It returns an error if that worker has ended or, with
// ShardRoundRobin, if all workers have ended.
func (p *Publisher) pickWorker(scope wire.Scope) (*worker, error) {
	if p.cfg.PublishSharding == ShardHashStream {
		w := p.workers[WorkerFor(scope, len(p.workers))]
		return w, w.failure()
	}
	var err error
	for range p.workers {
		n := p.nextWorker.Add(1) - 1
		w := p.workers[n%uint64(len(p.workers))]
		if err = w.failure(); err == nil {
			return w, nil
		}
	}
	return nil, err
}

// Flush blocks until all batches accepted before the call are done, or until ctx is done. A batch
// is done when it is acked or refused. A batch without acks is done when it has been written to
// QUIC; only Close also waits until the broker has read it.
//
// Flush returns the errors of workers that have ended. Refusals are reported by the Acks.
func (p *Publisher) Flush(ctx context.Context) error {
	if !p.calls.enter() {
		return errPublisherClosed
	}
	defer p.calls.leave()
	var errs []error
	markers := make([]*Ack, 0, len(p.workers)) // each resolves when all batches before it are done
	for _, w := range p.workers {
		marker := &Ack{flushMarker: true}
		if err := w.enqueue(ctx, marker); err != nil {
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

// Close shuts the Publisher down gracefully. It sends the queued batches, closes the client's half of
// every stream, and waits for the broker to read everything, send all acks and close the other half.
// Then it closes the connections. If ctx is done first, the remaining batches fail. When Close returns,
// all goroutines of the Publisher have exited.
//
// Close returns an *UnconfirmedError if the outcome of any batch is unknown: the batch was neither
// acked nor refused or, without acks, the broker is not known to have read it. A second call waits for
// the first and returns the same error. If the context of either call is done, both calls return.
func (p *Publisher) Close(ctx context.Context) error {
	if p.closeBegun.Swap(true) { // not the first call
		select {
		case <-p.closed: // check first: if ctx is also done, waitOrAbort could fail the finished workers
		default:
			p.waitOrAbort(ctx, p.closed)
		}
		return p.closeErr
	}
	close(p.closing)
	p.calls.shut()
	p.waitOrAbort(ctx, p.calls.idle)
	for _, w := range p.workers {
		close(w.queue) // safe: all calls of Publish and Flush have returned
	}
	loopsEnded := make(chan struct{})
	go func() {
		p.loops.Wait()
		close(loopsEnded)
	}()
	p.waitOrAbort(ctx, loopsEnded)
	closeConns(p.conns)
	for _, w := range p.workers {
		w.ackTimer.Stop()
	}
	p.closeErr = p.unconfirmed()
	p.client.removePublisher(p)
	close(p.closed)
	return p.closeErr
}

// waitOrAbort waits until done is closed. If ctx ends first, it fails every worker. This ends their
// goroutines and frees the byte budget, so that done closes soon.
func (p *Publisher) waitOrAbort(ctx context.Context, done <-chan struct{}) {
	select {
	case <-done:
	case <-ctx.Done():
		for _, w := range p.workers {
			w.fail(CauseClosed, fmt.Errorf("close: %w", context.Cause(ctx)))
		}
		<-done
	}
}

// unconfirmed returns an *UnconfirmedError if the outcome of any batch is unknown.
func (p *Publisher) unconfirmed() error {
	var sum tally
	var cause error // the error of the first worker with unconfirmed batches
	for _, w := range p.workers {
		t, err := w.unconfirmed()
		sum = sum.plus(t)
		if cause == nil && t.batches > 0 {
			cause = err
		}
	}
	if sum.batches == 0 {
		return nil
	}
	return &UnconfirmedError{Batches: sum.batches, Messages: sum.messages, Cause: cause}
}

func (p *Publisher) countRefused(a *Ack, message string) {
	p.countReason(p.refused, message, a.messages)
}

func (p *Publisher) countFailed(a *Ack, err *WorkerError) {
	p.countReason(p.failed, string(err.Cause), a.messages)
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

// openCalls counts the calls in progress, so that Close can wait for them. It costs two atomic
// operations per call. A read lock would cost the same, but Close could not abandon the wait when its
// context is done.
type openCalls struct {
	n    atomic.Int64  // number of calls in progress, plus shutBit once shut has been called
	idle chan struct{} // closed after shut, when the last call has returned
	once sync.Once     // closes idle only once, although n returns to shutBit after every rejected call
}

const shutBit = 1 << 62 // larger than any possible number of calls

// enter registers a call and reports whether it may proceed, which it may until shut is called. If
// enter returns true, the caller must call leave.
func (c *openCalls) enter() bool {
	if c.n.Add(1) < shutBit {
		return true
	}
	c.leave()
	return false
}

func (c *openCalls) leave() {
	if c.n.Add(-1) == shutBit {
		c.once.Do(func() { close(c.idle) })
	}
}

// shut makes enter return false from now on. It must be called only once.
func (c *openCalls) shut() {
	if c.n.Add(shutBit) == shutBit {
		c.once.Do(func() { close(c.idle) })
	}
}

// closeConns closes the connections concurrently and waits for all of them. It skips nil entries.
func closeConns(conns []*transport.Conn) {
	var wg sync.WaitGroup
	for _, c := range conns {
		if c != nil {
			wg.Go(func() { c.Close(transport.CodeDone, "") })
		}
	}
	wg.Wait()
}
