package systems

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

	"felix/internal/runrecord"
	"felix/internal/workload"
	"felix/latencydemo/internal/system"
)

func init() {
	system.Register(workload.SystemRedis, redisPubSub{})
	redis.SetLogger(noLog{}) // the client logs only errors that it also returns
}

// redisPubSub implements system.System for Redis, so that the benchmark can measure PUBLISH and SUBSCRIBE. Redis replies to
// every PUBLISH, and the reply serves as the ack.
type redisPubSub struct{}

// redisOutputBuffer names the setting that limits the server's output buffer per subscriber.
const redisOutputBuffer = "output_buffer"

func (redisPubSub) Settings() []system.Setting {
	return []system.Setting{{
		Name: redisOutputBuffer, Help: "bytes that may wait for a subscriber before the server cuts it off; 0 = no limit",
		Default: "32mb", Lossless: "0",
	}}
}

func (redisPubSub) Promise(t *system.Trial) (runrecord.Promise, error) {
	p := runrecord.Promise{Ack: runrecord.AckReceived, SlowReader: runrecord.SlowCutOff, Batch: t.Batch()}
	if t.Case.Acks == workload.AcksNone {
		p.Ack = runrecord.AckNone
	}
	if t.Set[redisOutputBuffer] == "0" {
		p.SlowReader = runrecord.SlowCatchUp
	}
	return p, checkSubConns(t)
}

// checkSubConns returns an error if subscribers would share connections.
func checkSubConns(t *system.Trial) error {
	if n := t.Case.Subscribers(); t.Case.SubConns != n {
		return fmt.Errorf("--sub-conns %d: each of the %d subscribers needs its own connection", t.Case.SubConns, n)
	}
	return nil
}

func (redisPubSub) Serve(t *system.Trial, at system.Listen) system.Command {
	limit := t.Set[redisOutputBuffer]
	conf := fmt.Sprintf("bind %s\nprotected-mode no\nsave \"\"\nappendonly no\ndir %s\n", at.Host, at.Dir) +
		fmt.Sprintf("client-output-buffer-limit pubsub %s %s 60\n", limit, limit) // hard limit, soft limit, soft seconds
	if t.TLS {
		conf += fmt.Sprintf("port 0\ntls-port %d\ntls-cert-file %s\ntls-key-file %s\ntls-auth-clients no\n",
			at.Port, at.CertFile, at.KeyFile)
	} else {
		conf += fmt.Sprintf("port %d\n", at.Port)
	}
	return system.Command{
		Args:    []string{"redis-server", "redis.conf"},
		Files:   map[string]string{"redis.conf": conf},
		Install: "install it with: apt-get install redis-server",
	}
}

// dialRedis connects to s and pings it. It returns the client and the client's underlying connection.
func dialRedis(ctx context.Context, s *system.Server) (*redis.Client, net.Conn, error) {
	var first net.Conn // later dials open one connection per subscription
	c := redis.NewClient(&redis.Options{
		Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := dialTCP(ctx, s)
			if first == nil {
				first = conn
			}
			return conn, err
		},
		Addr:            s.Addr,
		Username:        s.User,
		Password:        s.Password,
		Protocol:        2,
		DisableIdentity: true,
		PoolSize:        1,
		DialerRetries:   1,
		MaxRetries:      -1, // never retry: a repeated publish would be a duplicate
		// go-redis ignores context cancellation, so calls need timeouts in case the server stops answering.
		ReadTimeout:           serverTimeout,
		WriteTimeout:          serverTimeout,
		ContextTimeoutEnabled: true,
	})
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if err := c.Ping(ctx).Err(); err != nil {
		return nil, nil, errors.Join(err, c.Close())
	}
	return c, first, nil
}

func (redisPubSub) Publishers(ctx context.Context, t *system.Trial, s *system.Server) (system.Publishers, error) {
	oneBatchInFlight := t.Case.Load == workload.LoadClosed && t.Case.Inflight == 1
	p := &redisPublishers{channels: s.Streams, synchronous: oneBatchInFlight}
	for range t.Case.PubConns {
		c, conn, err := dialRedis(ctx, s)
		if err != nil {
			return nil, errors.Join(err, p.Close(ctx))
		}
		if p.synchronous {
			p.conns = append(p.conns, &redisConn{client: c})
		} else {
			p.conns = append(p.conns, startRedisConn(c, conn))
		}
	}
	return p, nil
}

type redisPublishers struct {
	channels []string // by stream
	conns    []*redisConn
	// synchronous is set if each publisher has only one batch in flight. PublishFunc then waits for the replies itself, and
	// the connections run no background goroutines.
	synchronous bool
}

func (p *redisPublishers) Publisher(i int) system.Publisher {
	return &redisPublisher{redisPublishers: p, conn: p.conns[i%len(p.conns)]}
}

func (p *redisPublishers) Flush(ctx context.Context) error {
	if p.synchronous {
		return nil
	}
	for _, c := range p.conns {
		if err := c.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *redisPublishers) Close(ctx context.Context) error {
	err := p.Flush(ctx)
	for _, c := range p.conns {
		if !p.synchronous {
			if err != nil {
				c.abort(err) // do not wait for the outstanding replies
			}
			close(c.queue)
			c.running.Wait()
		}
		err = errors.Join(err, c.client.Close())
	}
	return err
}

type redisPublisher struct {
	*redisPublishers
	conn     *redisConn
	payloads system.Batch // for publishAndWait
}

// PublishFunc copies the batch into a free buffer and queues it for the connection's writer, unless p is synchronous.
func (p *redisPublisher) PublishFunc(
	ctx context.Context, stream int, sizes []int, fill func([][]byte), acks workload.Acks,
) (system.Ack, error) {
	if p.synchronous {
		return p.publishAndWait(ctx, stream, sizes, fill)
	}
	var b *redisBatch
	select {
	case b = <-p.conn.free:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if err := p.conn.broken.Load(); err != nil {
		p.conn.free <- b
		return nil, *err
	}
	b.channel, b.payloads, b.answer = p.channels[stream], b.buffer.Make(sizes, fill), nil
	ack := system.Accepted
	if acks != workload.AcksNone {
		b.answer = system.NewAnswer(1)
		ack = b.answer
	}
	p.conn.queue <- b // never blocks: the queue has room for all batches
	return ack, nil
}

// publishAndWait sends a batch as one go-redis pipeline and waits for all replies.
func (p *redisPublisher) publishAndWait(ctx context.Context, stream int, sizes []int, fill func([][]byte)) (system.Ack, error) {
	payloads := p.payloads.Make(sizes, fill)
	_, err := p.conn.client.Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for _, payload := range payloads {
			pipe.Publish(ctx, p.channels[stream], payload)
		}
		return nil
	})
	answer := system.NewAnswer(1)
	answer.Resolve(err)
	return answer, err
}

// redisConn publishes asynchronously over one connection: writeLoop sends commands while readLoop reads the replies. It
// speaks the Redis protocol directly, because a go-redis pipeline would hold back new messages until all earlier replies
// have arrived. With synchronous publishers, only the client field is set.
type redisConn struct {
	client  *redis.Client
	conn    net.Conn              // the client's only connection, which the client leaves idle while the loops run
	free    chan *redisBatch      // unused batches, for publishers to fill
	queue   chan *redisBatch      // input of writeLoop; has room for every batch plus a flush marker
	sent    chan sentBatch        // input of readLoop
	running sync.WaitGroup        // tracks writeLoop and readLoop
	broken  atomic.Pointer[error] // the first fatal error, or nil
}

// redisBatch is a batch waiting to be written. Once written, it returns to redisConn.free.
type redisBatch struct {
	buffer   system.Batch // backing memory of payloads
	channel  string
	payloads [][]byte
	answer   *system.Answer // nil if the publisher asked for no ack
	marker   bool           // set by flush; a marker has no messages and is not reused
}

// sentBatch is a written batch whose replies have not been read yet.
type sentBatch struct {
	messages int
	answer   *system.Answer
}

// startRedisConn takes over conn, the connection of c, and starts writeLoop and readLoop.
func startRedisConn(c *redis.Client, conn net.Conn) *redisConn {
	const (
		maxQueued     = 64   // batches waiting to be written
		maxUnanswered = 4096 // batches waiting for their replies
	)
	r := &redisConn{
		client: c,
		conn:   conn,
		free:   make(chan *redisBatch, maxQueued),
		queue:  make(chan *redisBatch, maxQueued+1),
		sent:   make(chan sentBatch, maxUnanswered),
	}
	for range maxQueued {
		r.free <- &redisBatch{}
	}
	r.running.Go(r.writeLoop)
	r.running.Go(r.readLoop)
	return r
}

// writeLoop writes queued batches until r.queue is closed. It flushes when the queue is empty, so that batches that have
// queued up share a write.
func (r *redisConn) writeLoop() {
	defer close(r.sent)
	const bufferSize = 64 << 10
	w := bufio.NewWriterSize(writeTimeoutConn{r.conn}, bufferSize)
	flushBuffer := func() {
		if err := w.Flush(); err != nil {
			r.abort(err)
		}
	}
	for b := range r.queue {
		// Encode each message as the RESP array [PUBLISH, channel, payload].
		// Write errors can be ignored here, because w.Flush reports them again.
		for _, payload := range b.payloads {
			fmt.Fprintf(w, "*3\r\n$7\r\nPUBLISH\r\n$%d\r\n%s\r\n$%d\r\n", len(b.channel), b.channel, len(payload))
			_, _ = w.Write(payload)
			_, _ = w.WriteString("\r\n")
		}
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

// readLoop reads the replies to each written batch and reports the batch's outcome.
func (r *redisConn) readLoop() {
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
func (r *redisConn) readReplies(in *bufio.Reader, messages int) error {
	_ = r.conn.SetReadDeadline(time.Now().Add(serverTimeout)) // fails only on a closed connection, and then the read fails too
	var refusal error
	for range messages {
		line, err := in.ReadSlice('\n')
		if err != nil {
			r.abort(err)
		} else if line[0] == '-' { // a RESP error reply
			serverErr := errors.New(strings.TrimSpace(string(line[1:])))
			refusal = &system.PublishError{Cause: serverErr.Error(), Refused: true, Err: serverErr}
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

// abort marks the connection as broken and closes it. Only the first error is reported to publishers.
func (r *redisConn) abort(err error) {
	err = &system.PublishError{Cause: "connection lost", Err: err}
	r.broken.CompareAndSwap(nil, &err)
	_ = r.conn.Close() // err is more informative than an error from Close
}

// flush waits until every queued batch is answered. Batches are processed in order, so it queues an empty marker batch and
// waits for the marker's outcome.
func (r *redisConn) flush(ctx context.Context) error {
	marker := &redisBatch{marker: true, answer: system.NewAnswer(1)}
	select {
	case r.queue <- marker:
	case <-ctx.Done():
		return ctx.Err()
	}
	return marker.answer.Wait(ctx)
}

func (redisPubSub) Subscribers(ctx context.Context, _ *system.Trial, s *system.Server) (system.Subscribers, error) {
	c, _, err := dialRedis(ctx, s)
	return &redisSubscribers{client: c, channels: s.Streams}, err
}

type redisSubscribers struct {
	client   *redis.Client // each subscription opens a connection of its own
	channels []string      // by stream
}

func (subs *redisSubscribers) Subscribe(ctx context.Context, stream, _ int) (system.Subscription, error) {
	sub := subs.client.Subscribe(ctx, subs.channels[stream])
	if _, err := sub.Receive(ctx); err != nil { // the server's confirmation
		return nil, errors.Join(err, sub.Close())
	}
	return redisSubscription{sub}, nil
}

func (subs *redisSubscribers) Close(context.Context) error { return subs.client.Close() }

type redisSubscription struct{ sub *redis.PubSub }

// Run calls Receive directly instead of using PubSub.Channel, which drops messages when its buffer is full.
func (s redisSubscription) Run(ctx context.Context, deliver func([][]byte)) error {
	defer context.AfterFunc(ctx, func() { _ = s.sub.Close() })() // unblocks Receive
	var payload []byte
	for {
		m, err := s.sub.Receive(ctx)
		if err != nil {
			return fmt.Errorf("the server cut the subscriber off: %w", err)
		}
		if m, ok := m.(*redis.Message); ok { // skip replies to commands
			payload = append(payload[:0], m.Payload...)
			deliver([][]byte{payload})
		}
	}
}

func (s redisSubscription) Dropped() uint64 { return 0 } // the client drops nothing

// noLog is a go-redis logger that discards its input.
type noLog struct{}

func (noLog) Printf(context.Context, string, ...any) {}
