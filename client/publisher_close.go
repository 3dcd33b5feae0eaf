package client

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"felix/internal/felix/transport"
)

// Close shuts the Publisher down gracefully. It sends the queued batches, closes the client's half of
// every stream, and waits for the broker to read everything, send all acks and close the other half.
// Then it closes the connections. If ctx is done first, the remaining batches fail. When Close returns,
// all goroutines of the Publisher have exited. A worker that is reconnecting makes one more attempt.
// If the outcome of every batch is known, Close does not depend on an answer of the broker.
//
// Close returns an *UnconfirmedError if the outcome of any batch is unknown: the batch was neither
// acked nor refused or, without acks, the broker is not known to have read it. If the broker has refused
// a batch without acks, the error matches that refusal, such as ErrUnknownStream. A second call waits for
// the first and returns the same error. If the context of either call is done, both calls return.
func (p *Publisher) Close(ctx context.Context) error {
	alreadyBegun := p.closeBegun.Swap(true)
	if alreadyBegun {
		return p.awaitFirstClose(ctx)
	}
	p.stopCalls(ctx)
	p.drainWorkers(ctx)
	for i := range p.slots {
		p.slots[i].freeze()
	}
	closeConns(p.conns())
	for _, w := range p.workers {
		w.ackTimer.Stop()
	}
	p.closeErr = withRefusal(p.unconfirmed(), p.firstRefusal())
	p.client.removePublisher(p)
	close(p.closed)
	return p.closeErr
}

// awaitFirstClose waits for the first call of Close to end and returns its error.
func (p *Publisher) awaitFirstClose(ctx context.Context) error {
	// Check p.closed first: if ctx is also done, waitOrAbort could fail the finished workers.
	select {
	case <-p.closed:
	default:
		p.waitOrAbort(ctx, p.closed)
	}
	return p.closeErr
}

// stopCalls rejects new calls of Publish and Flush, and waits for those in progress.
func (p *Publisher) stopCalls(ctx context.Context) {
	close(p.closing)
	p.calls.shut()
	p.waitOrAbort(ctx, p.calls.idle)
}

// drainWorkers closes the workers' queues and waits for their goroutines to exit. It must follow
// stopCalls, so that nothing is sent to a closed queue.
func (p *Publisher) drainWorkers(ctx context.Context) {
	for _, w := range p.workers {
		w.queue.close()
	}
	loopsEnded := make(chan struct{})
	go func() {
		p.loops.Wait()
		close(loopsEnded)
	}()
	p.waitOrAbort(ctx, loopsEnded)
}

// waitOrAbort waits until done is closed. If ctx ends first, it fails every worker. This ends their
// goroutines and frees the byte budget, so that done closes soon.
func (p *Publisher) waitOrAbort(ctx context.Context, done <-chan struct{}) {
	select {
	case <-done:
	case <-ctx.Done():
		err := fmt.Errorf("close: %w", context.Cause(ctx))
		for _, w := range p.workers {
			w.fail(CauseClosed, err)
		}
		p.abort(err)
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

// openCalls counts the calls of Publish and Flush that are in progress, so that Publisher.Close can
// wait for them. Each call is bracketed by enter and leave. Close calls shut and then waits on idle.
//
// It costs two atomic operations per call. A read lock would cost the same, but Close could not
// abandon the wait when its context is done.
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

// leave ends a call. The last call to leave after shut closes idle.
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
