package redis

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

// asyncConn publishes asynchronously over one connection. It speaks the Redis protocol (RESP)
// directly, because a go-redis pipeline would hold back new messages until all earlier replies have
// arrived. A batch takes this way:
//
//  1. A publisher takes it from free, fills it and puts it into queue.
//  2. writeLoop writes it, notes it in sent and returns it to free.
//  3. readLoop takes the note from sent, reads the replies and reports the outcome.
type asyncConn struct {
	client  *redis.Client
	failure *driver.Failure       // receives a refusal for lack of permission
	conn    net.Conn              // the client's only connection, which the client leaves idle while the loops run
	free    chan *queuedBatch     // unused batches, for publishers to fill
	queue   chan *queuedBatch     // input of writeLoop; has room for every batch plus a flush marker
	sent    chan sentBatch        // input of readLoop
	running sync.WaitGroup        // tracks writeLoop and readLoop
	broken  atomic.Pointer[error] // the first fatal error, or nil
}

// queuedBatch is a batch waiting to be written. Once written, it returns to asyncConn.free.
type queuedBatch struct {
	buffer   driver.Batch // backing memory of payloads
	channel  string
	payloads [][]byte
	answer   *driver.Answer // nil if the publisher asked for no ack
	marker   bool           // set by flush; a marker has no messages and is not reused
}

// sentBatch is a written batch whose replies have not been read yet.
type sentBatch struct {
	messages int
	answer   *driver.Answer
}

// startAsyncConn takes over conn, the connection of c, and starts writeLoop and readLoop. conns is the number of such
// connections.
func startAsyncConn(c *redis.Client, conn net.Conn, failure *driver.Failure, conns int) *asyncConn {
	const maxQueued = 64 // batches waiting to be written
	// Batches waiting for their replies. The garbage collector scans the queue even if it is empty, so beyond 64 connections
	// it shrinks.
	maxUnanswered := max(maxQueued, 4096*64/max(64, conns))
	r := &asyncConn{
		client:  c,
		failure: failure,
		conn:    conn,
		free:    make(chan *queuedBatch, maxQueued),
		queue:   make(chan *queuedBatch, maxQueued+1),
		sent:    make(chan sentBatch, maxUnanswered),
	}
	for range maxQueued {
		r.free <- &queuedBatch{}
	}
	r.running.Go(r.writeLoop)
	r.running.Go(r.readLoop)
	return r
}

// freeBatch waits for an unused batch, which the caller must fill and put into r.queue. It fails if
// ctx is done or the connection is broken.
func (r *asyncConn) freeBatch(ctx context.Context) (*queuedBatch, error) {
	var b *queuedBatch
	select {
	case b = <-r.free:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if err := r.broken.Load(); err != nil {
		r.free <- b
		return nil, *err
	}
	return b, nil
}

// writeLoop writes queued batches until r.queue is closed. It flushes when the queue is empty, so that batches that have
// queued up share a write.
func (r *asyncConn) writeLoop() {
	defer close(r.sent)
	const bufferSize = 64 << 10
	w := bufio.NewWriterSize(clients.WriteTimeoutConn{Conn: r.conn}, bufferSize)
	flushBuffer := func() {
		if err := w.Flush(); err != nil {
			r.abort(err)
		}
	}
	for b := range r.queue {
		b.encode(w)
		batch := sentBatch{messages: len(b.payloads), answer: b.answer}
		select {
		case r.sent <- batch:
		default: // flush before blocking: readLoop may be waiting for replies to commands still in w
			flushBuffer()
			r.sent <- batch
		}
		if !b.marker {
			r.free <- b
		}
		if len(r.queue) == 0 {
			flushBuffer()
		}
	}
}

// encode writes each message as the RESP array [PUBLISH, channel, payload]. It ignores write errors,
// because w.Flush reports them again.
func (b *queuedBatch) encode(w *bufio.Writer) {
	const upToPayload = "*3\r\n" + // an array of three strings, each preceded by its length
		"$7\r\nPUBLISH\r\n" +
		"$%d\r\n%s\r\n" + // the channel
		"$%d\r\n" // the length of the payload
	for _, payload := range b.payloads {
		fmt.Fprintf(w, upToPayload, len(b.channel), b.channel, len(payload))
		_, _ = w.Write(payload)
		_, _ = w.WriteString("\r\n")
	}
}

// readLoop reads the replies to each written batch and reports the batch's outcome.
func (r *asyncConn) readLoop() {
	in := bufio.NewReader(r.conn)
	for batch := range r.sent {
		err := r.readReplies(in, batch.messages)
		if batch.answer != nil {
			batch.answer.Resolve(err)
		} else if err != nil { // no ack to carry the error, so fail the next publish
			r.broken.CompareAndSwap(nil, &err)
		}
	}
}

// readReplies reads one reply line per message of a batch. It returns an error if the connection is broken or the server
// refused any of the messages.
func (r *asyncConn) readReplies(in *bufio.Reader, messages int) error {
	// This fails only on a closed connection, and then the read fails too.
	_ = r.conn.SetReadDeadline(time.Now().Add(clients.ServerTimeout))
	var refusal error
	for range messages {
		line, err := in.ReadSlice('\n')
		if err != nil {
			r.abort(err)
		} else if line[0] == '-' { // a RESP error reply
			refusal = refusalOf(errors.New(strings.TrimSpace(string(line[1:]))), r.failure)
		}
		if r.broken.Load() != nil {
			break
		}
	}
	if err := r.broken.Load(); err != nil {
		return *err
	}
	return refusal
}

// refusalOf returns the outcome of a batch to which the server replied with an error. If a permission is missing, every
// later publish would be refused too, so it also ends the trial through failure.
func refusalOf(reply error, failure *driver.Failure) error {
	if isNoPerm(reply) {
		failure.Fail(fmt.Errorf("the server refused a publish: %w", reply))
	}
	return &driver.PublishError{Cause: reply.Error(), Refused: true, Err: reply}
}

// abort marks the connection as broken and closes it. Only the first error is reported to publishers.
func (r *asyncConn) abort(err error) {
	err = &driver.PublishError{Cause: "connection lost", Err: err}
	r.broken.CompareAndSwap(nil, &err)
	_ = r.conn.Close() // err is more informative than an error from Close
}

// flush waits until every queued batch is answered. Batches are processed in order, so it queues an empty marker batch and
// waits for the marker's outcome.
func (r *asyncConn) flush(ctx context.Context) error {
	marker := &queuedBatch{marker: true, answer: driver.NewAnswer(1)}
	select {
	case r.queue <- marker:
	case <-ctx.Done():
		return ctx.Err()
	}
	return marker.answer.Wait(ctx)
}

// shutDown waits until both loops have handled the queued batches, and closes the client. Nothing
// may be queued afterwards.
func (r *asyncConn) shutDown() error {
	close(r.queue)
	r.running.Wait()
	return r.client.Close()
}
