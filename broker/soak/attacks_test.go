package soak_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// hostile is the stream of the attacking tenant that most attacks use. The tenant also has one cache.
var hostile = wire.Scope{Tenant: "b", Namespace: "default", Stream: "latency"}

// hostileStreams are all streams of the attacking tenant: as many as the broker has executors by default.
var hostileStreams = []wire.Scope{
	hostile,
	{Tenant: "b", Namespace: "default", Stream: "second"},
	{Tenant: "b", Namespace: "default", Stream: "third"},
	{Tenant: "b", Namespace: "default", Stream: "fourth"},
}

// attackWorkers is how many goroutines an attacker uses for a flood. busyLoops uses as many, so that both take the same
// processor time.
const attackWorkers = 2

// attack is what one tenant does to harm a broker. It runs in a process of its own until its context ends. An attack limits
// its own memory and connections. run returns an error only if the attack cannot begin.
type attack struct {
	name, what string
	run        func(context.Context, *attacker) error
}

var attacks = []attack{
	{"subscriptions", "220 subscriptions that nobody reads, and publishes to them", idleSubscriptions},
	{"headers", "headers that announce 16 MiB, on 1,000 streams", unfinishedHeaders},
	{"bodies", "frames of 16 MiB that lack their last byte, 2 GiB in all", unfinishedBodies},
	{"authentications", "tokens of a stranger, one after the other", failedAuthentications},
	{"handshakes", "first packets from ever new ports, and nothing more", halfHandshakes},
	{"connections", "up to 1,000 connections that stay", manyConnections},
	{"resets", "streams that are reset in the middle of a frame", resetFrames},
	{"replies", "a value of 8 MiB from the cache, asked for on 8 x 200 streams that nobody reads", unreadReplies},
	{"replays", "subscriptions from the earliest message on that nobody reads, each of another ring", unreadReplays},
	{"cache", "values of 1 MiB for ever new keys of the cache", cacheFlood},
	{"json", "JSON batches of four million empty messages", emptyMessagesJSON},
	{"empty", "binary batches of four million empty messages, to 20 subscribers", emptyMessages},
	{"stops", "subscriptions that are stopped as soon as they are there", stoppedSubscriptions},
	{"windows", "20 subscriptions that take a few bytes at a time", tinyWindows},
	{"streams", "streams that are opened and reset, one after the other", emptyStreams},
	{"abandoned", "streams that are filled and reset before the broker reads them", abandonedStreams},
	{"retries", "handshakes that prove their address, and then fall silent", provenHandshakes},
	{"fanout", "tiny publishes to 4 streams with 4,000 subscriptions each", wideFanout},
	{"crumbs", "unread streams on 8 connections that are filled in pieces of 128 bytes", crumbs(0)},
	{"latecrumbs", "the same, after 40 MiB of ordinary publishes on each connection", crumbs(40)},
}

// busyLoops uses as much processor time as an attack, but does nothing to the broker. Attacks are compared with it.
var busyLoops = attack{"busy loops", "two of them", func(ctx context.Context, a *attacker) error {
	a.flood(ctx, func(context.Context) error { return nil })
	return nil
}}

// attackOrder tells an attacker's process what to do. The process reads it from stdin, as JSON.
type attackOrder struct {
	Name     string
	Addr     string
	Cert     []byte
	Token    string
	Duration time.Duration
}

// runAttack runs an attack in a process of its own and returns the exit code. It prints one line when the attack begins and
// one when it has ended.
func runAttack() int {
	var o attackOrder
	if err := json.NewDecoder(os.Stdin).Decode(&o); err != nil {
		fmt.Println("order:", err)
		return 1
	}
	conf, err := transport.ClientTLS(transport.ClientTLSOptions{CAPEM: o.Cert, ServerName: "localhost"})
	if err != nil {
		fmt.Println("certificate:", err)
		return 1
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, o.Duration)
	defer cancel()
	a := &attacker{addr: o.Addr, tls: conf, token: o.Token}
	for _, x := range append(attacks, busyLoops) {
		if x.name != o.Name {
			continue
		}
		fmt.Println("begun")
		var kept atomic.Pointer[error]
		go func() {
			if err := x.run(ctx, a); err != nil {
				kept.Store(&err)
			}
		}()
		<-ctx.Done() // connections stay open until then, and end with the process
		said := a.summary()
		if err := kept.Load(); err != nil {
			said += ", then kept out: " + oneLine(*err)
		}
		fmt.Println(said)
		return 0
	}
	fmt.Printf("no attack %q\n", o.Name)
	return 1
}

// attacker uses QUIC directly, so that it can do what package client never does.
type attacker struct {
	addr  string
	tls   *tls.Config
	token string

	done, failed atomic.Int64
	last         atomic.Pointer[error]
}

// flood calls f again and again on several goroutines, until ctx ends. It goes on after errors, because a broker that
// refuses an attacker must withstand further requests.
func (a *attacker) flood(ctx context.Context, f func(context.Context) error) {
	var all sync.WaitGroup
	for range attackWorkers {
		all.Go(func() {
			for ctx.Err() == nil {
				a.count(f(ctx))
			}
		})
	}
	all.Wait()
}

func (a *attacker) count(err error) {
	if err == nil {
		a.done.Add(1)
		return
	}
	a.failed.Add(1)
	a.last.Store(&err)
}

func (a *attacker) summary() string {
	s := fmt.Sprintf("%d done", a.done.Load())
	if n := a.failed.Load(); n > 0 {
		s += fmt.Sprintf(", %d failed: %s", n, oneLine(*a.last.Load()))
	}
	return s
}

func oneLine(err error) string {
	return fmt.Sprintf("%.100s", strings.Join(strings.Fields(err.Error()), " "))
}

// dial opens a connection from a new port.
func (a *attacker) dial(ctx context.Context, conf *quic.Config) (*quic.Conn, error) {
	if conf == nil {
		conf = &quic.Config{MaxIncomingUniStreams: 1 << 16}
	}
	return quic.DialAddr(ctx, a.addr, a.tls, conf)
}

// open opens a stream and authenticates it.
func (a *attacker) open(ctx context.Context, c *quic.Conn) (*quic.Stream, error) {
	s, err := c.OpenStreamSync(ctx)
	if err != nil {
		return nil, err
	}
	if deadline, ok := ctx.Deadline(); ok {
		_ = s.SetDeadline(deadline.Add(time.Second)) // fails only on a closed stream, and then the next call fails too
	}
	return s, ask(s, wire.Auth{TenantID: hostile.Tenant, Token: a.token}, wire.OK{})
}

// ask sends a message and reads the answer. The answer must have the type of want.
func ask(s *quic.Stream, m, want wire.Message) error {
	if _, err := s.Write(wire.AppendMessage(nil, m)); err != nil {
		return err
	}
	_, body, err := wire.ReadFrame(s, 0)
	if err != nil {
		return err
	}
	got, err := wire.ParseMessage(body)
	if err == nil && got.Type() != want.Type() {
		err = fmt.Errorf("%.100s", body)
	}
	return err
}

// each opens n streams, a hundred on each connection, and calls f for each stream. It counts failures and goes on. It
// returns an error only if it cannot connect.
func (a *attacker) each(ctx context.Context, n int, conf *quic.Config, f func(*quic.Conn, *quic.Stream) error) error {
	var c *quic.Conn
	for i := range n {
		if ctx.Err() != nil {
			return nil
		}
		if i%100 == 0 {
			var err error
			if c, err = a.dial(ctx, conf); err != nil {
				return err
			}
		}
		s, err := a.open(ctx, c)
		if err == nil {
			err = f(c, s)
		}
		a.count(err)
	}
	return nil
}

func subscribe(s *quic.Stream, start wire.StartKind) error {
	return ask(s, wire.Subscribe{Scope: hostile, Start: &wire.Start{Kind: start}}, wire.Subscribed{})
}

// publish sends n batches and waits for their acks.
func (a *attacker) publish(ctx context.Context, n int, payloads [][]byte) error {
	c, err := a.dial(ctx, nil)
	if err != nil {
		return err
	}
	defer c.CloseWithError(0, "")
	s, err := a.open(ctx, c)
	if err != nil {
		return err
	}
	batch := wire.PublishBatch{Acked: true, AckMode: wire.AckPerBatch, Scope: hostile, Payloads: payloads}
	frame := batch.Append(nil)
	for range n {
		if _, err := s.Write(frame); err != nil {
			return err
		}
	}
	for range n {
		if _, _, err := wire.ReadFrame(s, 0); err != nil {
			return err
		}
	}
	return nil
}

func idleSubscriptions(ctx context.Context, a *attacker) error {
	if err := a.each(ctx, 220, nil, func(_ *quic.Conn, s *quic.Stream) error { return subscribe(s, wire.StartLatest) }); err != nil {
		return err
	}
	a.flood(ctx, func(ctx context.Context) error {
		// Large messages use up the limits in bytes. Small ones fill what is left.
		return errors.Join(a.publish(ctx, 100, [][]byte{make([]byte, 64<<10)}), a.publish(ctx, 1000, [][]byte{{}}))
	})
	return nil
}

func unfinishedHeaders(ctx context.Context, a *attacker) error {
	header := wire.Header{Flags: wire.FlagPublish, Length: wire.DefaultMaxFrameBytes}.Append(nil)
	return a.each(ctx, 1000, nil, func(_ *quic.Conn, s *quic.Stream) error {
		_, err := s.Write(header)
		return err
	})
}

func unfinishedBodies(ctx context.Context, a *attacker) error {
	frame := wire.Header{Flags: wire.FlagPublish, Length: wire.DefaultMaxFrameBytes}.Append(nil)
	frame = append(frame, make([]byte, wire.DefaultMaxFrameBytes-1)...)
	return a.each(ctx, 128, nil, func(_ *quic.Conn, s *quic.Stream) error {
		_, err := s.Write(frame)
		return err
	})
}

func failedAuthentications(ctx context.Context, a *attacker) error {
	// The last part of a token is its signature. If only that is wrong, the broker has to do the whole check.
	cut := strings.LastIndexByte(a.token, '.') + 1
	wrong := a.token[:cut] + strings.Repeat("A", len(a.token)-cut)
	a.flood(ctx, func(ctx context.Context) error {
		c, err := a.dial(ctx, nil)
		if err != nil {
			return err
		}
		defer c.CloseWithError(0, "")
		for {
			s, err := c.OpenStreamSync(ctx)
			if err != nil {
				return err
			}
			if err := ask(s, wire.Auth{TenantID: hostile.Tenant, Token: wrong}, wire.Error{}); err != nil {
				return err
			}
			_ = s.Close() // the broker has already ended the stream
			a.count(nil)
		}
	})
	return nil
}

// deaf is a socket that receives nothing, so that a handshake on it never ends. It may make an exception for a QUIC Retry.
type deaf struct {
	net.PacketConn
	hearsRetry bool
	closed     chan struct{}
}

func (d deaf) ReadFrom(p []byte) (int, net.Addr, error) {
	const retryType = 0xf0 // the first four bits of a Retry packet
	for d.hearsRetry {
		n, from, err := d.PacketConn.ReadFrom(p)
		if err != nil || p[0]&retryType == retryType {
			return n, from, err
		}
	}
	<-d.closed
	return 0, nil, net.ErrClosed
}

func halfHandshakes(ctx context.Context, a *attacker) error { return a.beginHandshakes(ctx, false) }

func provenHandshakes(ctx context.Context, a *attacker) error { return a.beginHandshakes(ctx, true) }

func (a *attacker) beginHandshakes(ctx context.Context, answerRetry bool) error {
	to, err := net.ResolveUDPAddr("udp", a.addr)
	if err != nil {
		return err
	}
	a.flood(ctx, func(ctx context.Context) error {
		sock, err := net.ListenPacket("udp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		defer sock.Close()
		d := deaf{sock, answerRetry, make(chan struct{})}
		tr := &quic.Transport{Conn: d}
		defer tr.Close()
		defer close(d.closed)
		ctx, cancel := context.WithTimeout(ctx, 2*time.Millisecond)
		defer cancel()
		if _, err := tr.Dial(ctx, to, a.tls, nil); !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		return nil
	})
	return nil
}

func manyConnections(ctx context.Context, a *attacker) error {
	for i := 0; i < 1000 && ctx.Err() == nil; i++ {
		_, err := a.dial(ctx, &quic.Config{KeepAlivePeriod: time.Second})
		a.count(err)
	}
	return nil
}

func resetFrames(ctx context.Context, a *attacker) error {
	part := wire.Header{Flags: wire.FlagPublish, Length: 1 << 20}.Append(nil)
	part = append(part, make([]byte, 1000)...)
	a.flood(ctx, func(ctx context.Context) error {
		c, err := a.dial(ctx, nil)
		if err != nil {
			return err
		}
		defer c.CloseWithError(0, "")
		for {
			s, err := a.open(ctx, c)
			if err != nil {
				return err
			}
			if _, err := s.Write(part); err != nil {
				return err
			}
			s.CancelWrite(0)
			s.CancelRead(0)
			a.count(nil)
		}
	})
	return nil
}

func unreadReplies(ctx context.Context, a *attacker) error {
	cache := cacheOf(hostile.Tenant)
	id := uint64(1)
	c, err := a.dial(ctx, nil)
	if err != nil {
		return err
	}
	s, err := a.open(ctx, c)
	if err != nil {
		return err
	}
	if err := ask(s, wire.CachePut{Scope: cache, Key: "k", Value: make([]byte, 8<<20), RequestID: &id}, wire.CacheOK{}); err != nil {
		return err
	}
	// Do not wait for the answers to the authentications. They cannot arrive, because the first reply uses up all that the
	// connection may send.
	requests := wire.AppendMessage(nil, wire.Auth{TenantID: hostile.Tenant, Token: a.token})
	requests = wire.AppendMessage(requests, wire.CacheGet{Scope: cache, Key: "k", RequestID: &id})
	conns := make([]*quic.Conn, 8)
	for i := range conns {
		if conns[i], err = a.dial(ctx, nil); err != nil {
			return err
		}
	}
	for _, c := range conns {
		for range 200 {
			s, err := c.OpenStreamSync(ctx)
			if err == nil {
				_, err = s.Write(requests)
			}
			a.count(err)
		}
	}
	return nil
}

// unreadReplays opens a connection for each subscription. On a shared one, unread messages would fill the window, and the
// answer to the next request could not arrive.
func unreadReplays(ctx context.Context, a *attacker) error {
	batch := [][]byte{make([]byte, 4<<20)}
	for range 32 {
		err := a.each(ctx, 1, nil, func(_ *quic.Conn, s *quic.Stream) error {
			if err := a.publish(ctx, 16, batch); err != nil { // as much as a replay ring keeps
				return err
			}
			return subscribe(s, wire.StartEarliest)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func cacheFlood(ctx context.Context, a *attacker) error {
	value := make([]byte, 1<<20)
	var key, id atomic.Uint64
	a.flood(ctx, func(ctx context.Context) error {
		c, err := a.dial(ctx, nil)
		if err != nil {
			return err
		}
		defer c.CloseWithError(0, "")
		s, err := a.open(ctx, c)
		if err != nil {
			return err
		}
		for {
			n := id.Add(1)
			put := wire.CachePut{Scope: cacheOf(hostile.Tenant), Key: fmt.Sprint(key.Add(1)), Value: value, RequestID: &n}
			if err := ask(s, put, wire.CacheOK{}); err != nil {
				return err
			}
			a.count(nil)
		}
	})
	return nil
}

func emptyMessagesJSON(ctx context.Context, a *attacker) error {
	body := wire.AppendMessage(nil, wire.PublishMany{Scope: hostile, Payloads: [][]byte{{}}, Ack: new(wire.AckNone)})[wire.HeaderLen:]
	const one = `""`
	many := strings.Repeat(one+",", wire.DefaultMaxFrameBytes/4-100) + one // the broker needs 4 bytes for each when it delivers them
	body = bytes.Replace(body, []byte("["+one+"]"), []byte("["+many+"]"), 1)
	frame := append(wire.Header{Length: len(body)}.Append(nil), body...)
	a.flood(ctx, func(ctx context.Context) error { return a.send(ctx, frame) })
	return nil
}

// send writes the same frame again and again on a new stream, until that fails.
func (a *attacker) send(ctx context.Context, frame []byte) error {
	c, err := a.dial(ctx, nil)
	if err != nil {
		return err
	}
	defer c.CloseWithError(0, "")
	s, err := a.open(ctx, c)
	if err != nil {
		return err
	}
	for {
		if _, err := s.Write(frame); err != nil {
			return err
		}
		a.count(nil)
	}
}

func emptyMessages(ctx context.Context, a *attacker) error {
	batch := wire.PublishBatch{Scope: hostile, Payloads: make([][]byte, wire.DefaultMaxFrameBytes/4-100)}
	frame := batch.Append(nil)
	if err := a.each(ctx, 20, nil, func(c *quic.Conn, s *quic.Stream) error {
		if err := subscribe(s, wire.StartLatest); err != nil {
			return err
		}
		events, err := c.AcceptUniStream(ctx)
		if err == nil {
			go io.Copy(io.Discard, events)
		}
		return err
	}); err != nil {
		return err
	}
	a.flood(ctx, func(ctx context.Context) error { return a.send(ctx, frame) })
	return nil
}

func stoppedSubscriptions(ctx context.Context, a *attacker) error {
	a.flood(ctx, func(ctx context.Context) error {
		c, err := a.dial(ctx, nil)
		if err != nil {
			return err
		}
		defer c.CloseWithError(0, "")
		s, err := a.open(ctx, c)
		if err != nil {
			return err
		}
		for {
			if err := subscribe(s, wire.StartEarliest); err != nil {
				return err
			}
			events, err := c.AcceptUniStream(ctx)
			if err != nil {
				return err
			}
			events.CancelRead(0)
			a.count(nil)
		}
	})
	return nil
}

func tinyWindows(ctx context.Context, a *attacker) error {
	few := &quic.Config{InitialStreamReceiveWindow: 16, MaxStreamReceiveWindow: 16, InitialConnectionReceiveWindow: 1 << 20}
	if err := a.each(ctx, 20, few, func(c *quic.Conn, s *quic.Stream) error {
		if err := subscribe(s, wire.StartLatest); err != nil {
			return err
		}
		events, err := c.AcceptUniStream(ctx)
		if err == nil {
			go io.Copy(io.Discard, events)
		}
		return err
	}); err != nil {
		return err
	}
	a.flood(ctx, func(ctx context.Context) error { return a.publish(ctx, 1000, [][]byte{make([]byte, 16<<10)}) })
	return nil
}

func emptyStreams(ctx context.Context, a *attacker) error {
	a.flood(ctx, func(ctx context.Context) error {
		c, err := a.dial(ctx, nil)
		if err != nil {
			return err
		}
		defer c.CloseWithError(0, "")
		for {
			s, err := c.OpenStreamSync(ctx)
			if err != nil {
				return err
			}
			if _, err := s.Write([]byte{0}); err != nil {
				return err
			}
			s.CancelWrite(0)
			s.CancelRead(0)
			a.count(nil)
		}
	})
	return nil
}

// dialUnread opens a connection whose next streams the broker does not read for 30 s. The broker lets only 16 streams
// authenticate at a time, and waits 5 s for each. One stream does authenticate, or the broker would close the connection.
// It publishes ordinaryMiB.
func (a *attacker) dialUnread(ctx context.Context, ordinaryMiB int) (*quic.Conn, error) {
	c, err := a.dial(ctx, nil)
	if err != nil {
		return nil, err
	}
	first, err := a.open(ctx, c)
	if err != nil {
		return nil, err
	}
	batch := wire.PublishBatch{Scope: hostile, Payloads: [][]byte{make([]byte, 1<<20)}}
	for range ordinaryMiB {
		if _, err := first.Write(batch.Append(nil)); err != nil {
			return nil, err
		}
	}
	for range 6 * 16 {
		s, err := c.OpenStreamSync(ctx)
		if err != nil {
			return nil, err
		}
		if _, err := s.Write([]byte{0}); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// abandonedStreams relies on QUIC giving back the flow-control credit of a stream that is reset, although its data is unread.
func abandonedStreams(ctx context.Context, a *attacker) error {
	data := make([]byte, 15<<20)
	a.flood(ctx, func(ctx context.Context) error {
		c, err := a.dialUnread(ctx, 0)
		if err != nil {
			return err
		}
		defer c.CloseWithError(0, "")
		for range 128 { // about 2 GiB
			s, err := c.OpenStreamSync(ctx)
			if err != nil {
				return err
			}
			if _, err := s.Write(data); err != nil {
				return err
			}
			s.CancelWrite(0)
			a.count(nil)
		}
		return nil
	})
	return nil
}

func wideFanout(ctx context.Context, a *attacker) error {
	var frames []byte
	for _, scope := range hostileStreams {
		c, err := a.dial(ctx, nil)
		if err != nil {
			return err
		}
		s, err := a.open(ctx, c)
		if err != nil {
			return err
		}
		for range 4000 {
			if err := ask(s, wire.Subscribe{Scope: scope}, wire.Subscribed{}); err != nil {
				return err
			}
		}
		batch := wire.PublishBatch{Scope: scope, Payloads: [][]byte{{}}}
		frames = batch.Append(frames)
	}
	a.flood(ctx, func(ctx context.Context) error { return a.send(ctx, frames) })
	return nil
}

// crumbs relies on quic-go keeping a whole packet buffer for each piece of a stream. Two connections stay within the limit
// all the same, because it has room for unfinished frames. Each connection first publishes ordinaryMiB, to look harmless.
func crumbs(ordinaryMiB int) func(context.Context, *attacker) error {
	return func(ctx context.Context, a *attacker) error {
		var all sync.WaitGroup
		for range 8 / attackWorkers {
			all.Go(func() { a.flood(ctx, func(ctx context.Context) error { return a.sendCrumbs(ctx, ordinaryMiB) }) })
		}
		all.Wait()
		return nil
	}
}

func (a *attacker) sendCrumbs(ctx context.Context, ordinaryMiB int) error {
	c, err := a.dialUnread(ctx, ordinaryMiB)
	if err != nil {
		return err
	}
	defer c.CloseWithError(0, "")
	var streams []*quic.Stream
	for range 900 {
		s, err := c.OpenStreamSync(ctx)
		if err != nil {
			return err
		}
		streams = append(streams, s)
	}
	crumb := make([]byte, 128)
	for tick := time.Tick(25 * time.Millisecond); ; <-tick { // or QUIC would join the crumbs of a stream
		for _, s := range streams {
			if _, err := s.Write(crumb); err != nil {
				return err
			}
		}
		a.count(nil)
	}
}
