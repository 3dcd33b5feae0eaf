package brokertest

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"felix/broker"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
)

// anyTenant accepts the token "good" for every tenant.
type anyTenant struct{}

func (anyTenant) Verify(tenant, token string) (*broker.Grant, error) {
	if token != "good" {
		return nil, errors.New("bad token")
	}
	return broker.NewGrant(tenant, AllPerms), nil
}

const mib = 1 << 20

// header returns the header of a publish frame with a body of n bytes.
func header(n int) []byte { return wire.Header{Flags: wire.FlagPublish, Length: n}.Append(nil) }

// large returns a whole publish frame with a payload of n bytes.
func large(n int) []byte { return Batch(Demo, strings.Repeat("x", n)) }

// TestHeadersAloneHoldLittle checks that a frame header alone does not make the broker allocate
// memory for the body. Once 12 bytes took 16 MiB for as long as the connection was open.
func TestHeadersAloneHoldLittle(t *testing.T) {
	run(t, "16 MiB each", broker.Config{}, func(t *testing.T, n *Net) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		c := n.Dial()
		var streams []*Stream
		for range 40 {
			s := n.Control(c)
			s.Raw(header(16 * mib))
			streams = append(streams, s)
		}
		settle()
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > 100*mib {
			t.Errorf("40 headers made the broker allocate %d MiB", took/mib)
		}
		began := time.Now()
		for _, s := range streams {
			s.WantStopped(transport.CodeLimit)
		}
		if took := time.Since(began); took > 25*time.Second {
			t.Errorf("the streams ended after %v, want about 20 s", took)
		}
		n.Control(c).PublishAcked(1, Demo, "x") // the connection is still open
	})
}

func TestFramesThatStandStill(t *testing.T) {
	frame := large(100_000)
	run(t, "half a header", broker.Config{}, func(t *testing.T, n *Net) {
		s := n.Control(n.Dial())
		pass(time.Hour) // a stream may be idle between frames for any time
		s.Raw(frame[:6])
		s.Want(wire.Error{Message: "unfinished frame: nothing came for 20s"})
		s.WantEnd()
		s.WantStopped(transport.CodeLimit)
	})
	// If full packets stop arriving, the transport notices that, and its error says what helps. The broker must not
	// blame the client before that.
	run(t, "as long as the transport needs to find an MTU black hole", broker.Config{}, func(t *testing.T, n *Net) {
		cfg, err := transport.Config{}.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		s := n.Control(n.Dial())
		s.Raw(frame[:20])
		pass(cfg.ProgressTimeout * 3 / 2)
		s.Raw(frame[20:])
		s.PublishAcked(1, Demo, "x")
		s.Want(wire.PublishAck{RequestID: 1, OK: true})
	})
	run(t, "a byte now and then", broker.Config{}, func(t *testing.T, n *Net) {
		s := n.PublishOnly(n.Dial(), n.Token())
		began := time.Now()
		for i := range frame {
			if _, err := s.Send.Write(frame[i : i+1]); err != nil {
				break
			}
			pass(4 * time.Second)
		}
		s.WantStopped(transport.CodeLimit)
		if took := time.Since(began); took > time.Minute {
			t.Errorf("ended after %v, want it within a minute", took)
		}
	})
	run(t, "a byte now and then after a large frame", broker.Config{}, func(t *testing.T, n *Net) {
		s := n.PublishOnly(n.Dial(), n.Token())
		s.Raw(large(3 * mib)) // earns no time for the next frame
		began := time.Now()
		for i := 0; time.Since(began) < time.Minute; i++ {
			if _, err := s.Send.Write(frame[i : i+1]); err != nil {
				s.WantStopped(transport.CodeLimit)
				return
			}
			pass(4 * time.Second)
		}
		t.Error("the stream is still open after a minute")
	})
	run(t, "each frame has its own time", broker.Config{}, func(t *testing.T, n *Net) {
		s, small := n.Control(n.Dial()), large(100)
		s.Raw(small[:20])
		for range 10 { // the reader is always inside a frame
			pass(15 * time.Second)
			s.Raw(slices.Concat(small[20:], small[:20]))
		}
		s.Raw(small[20:])
		s.PublishAcked(1, Demo, "x")
		s.Want(wire.PublishAck{RequestID: 1, OK: true})
	})
	run(t, "another timeout", broker.Config{FrameTimeout: time.Minute}, func(t *testing.T, n *Net) {
		s := n.Control(n.Dial())
		s.Raw(frame[:20])
		pass(50 * time.Second)
		s.Raw(frame[20:])
		s.PublishAcked(1, Demo, "x")
		s.Want(wire.PublishAck{RequestID: 1, OK: true})
	})
	// A bad network, not an attack: 17 kB/s on average, with pauses of 9 s.
	run(t, "slow and honest", broker.Config{}, func(t *testing.T, n *Net) {
		s := n.Control(n.Dial())
		frame := large(3 * mib)
		for len(frame) > 0 {
			part := min(len(frame), 155_000)
			s.Raw(frame[:part])
			frame = frame[part:]
			pass(9 * time.Second)
		}
		s.PublishAcked(1, Demo, "x")
		s.Want(wire.PublishAck{RequestID: 1, OK: true})
		if got := n.Broker.Stats().Flow.AcceptedMsgs; got != 2 {
			t.Errorf("%d messages accepted, want 2", got)
		}
	})
}

// TestBlockedPublishersAreNotBlamed has a slow subscriber, so the broker does not read one of the
// publisher's streams. The client may then have no flow-control credit to finish frames on its
// other streams. These must not be ended by FrameTimeout.
func TestBlockedPublishersAreNotBlamed(t *testing.T) {
	cfg := stalling(broker.Config{PubIngressWait: true, PubConnInflightBytes: 1000, Streams: scopes(1)})
	synctest.Test(t, func(t *testing.T) {
		n := Start(t, cfg, Options{Server: transport.Config{StreamRecvWindow: 256 << 10, ConnRecvWindow: 256 << 10}})
		c := n.Dial()
		p := n.Control(c)
		ev, published := stall(t, n, p, Demo)
		other := n.Control(c)
		frame := Batch(scope(0), strings.Repeat("x", 100_000))
		other.Raw(frame[:1000])
		written := make(chan struct{}, 2)
		const more = 6
		go func() { // uses up the connection's credit and waits for more
			defer func() { written <- struct{}{} }()
			for range more {
				p.Publish(Demo, strings.Repeat("x", 100_000))
			}
		}()
		settle()
		go func() {
			defer func() { written <- struct{}{} }()
			other.Raw(frame[1000:])
		}()
		pass(5 * time.Minute)
		if len(written) > 0 {
			t.Fatal("the client was not blocked: the test tests nothing")
		}
		if got := count(ev, published+more); got != published+more {
			t.Errorf("%d of %d messages arrived", got, published+more)
		}
		<-written
		<-written
		settle()
		if got := n.Broker.Stats().Streams[0]; got.PublishedMsgs != 1 {
			t.Errorf("%+v, want the message whose frame was cut by the broker's own doing", got)
		}
		n.Close()
	})
}

// TestUnfinishedBudget checks UnfinishedMaxBytes. When it is exceeded, the broker must close the
// connection that holds most, and nobody else may have to wait.
func TestUnfinishedBudget(t *testing.T) {
	cfg := broker.Config{UnfinishedMaxBytes: 8 * mib, MaxFrameBytes: 4 * mib, Verifier: anyTenant{}}
	run(t, "of the tenant that holds most", cfg, func(t *testing.T, n *Net) {
		// t1 behaves well, although its one connection holds more than any single connection of t2.
		// Together those of t2 hold more.
		honest := n.Dial()
		mine := n.ControlAs(honest, Tenant, "good")
		frame := large(3 * mib)
		mine.Raw(frame) // a finished frame no longer counts against its sender
		mine.Raw(frame[:2*mib])
		settle()
		var others []*transport.Conn
		for range 5 {
			c := n.Dial()
			s := n.ControlAs(c, "t2", "good")
			others = append(others, c)
			_, _ = s.Bidi.Write(append(header(2*mib), make([]byte, 1*mib)...)) // fails if the broker closes the connection
			settle()
			if held := n.Broker.Stats().UnfinishedBytes; held > 8*mib {
				t.Errorf("%d MiB held, the bound is 8", held/mib)
			}
		}
		ended := 0
		for _, c := range others {
			if c.Context().Err() != nil {
				ended++
				wantClosed(t, c, transport.CodeLimit, "max bytes of unfinished frames exceeded")
			}
		}
		if ended == 0 || ended == len(others) {
			t.Errorf("%d of %d connections of the greedy tenant ended", ended, len(others))
		}
		mine.Raw(frame[2*mib:])
		mine.PublishAcked(1, Demo, "x")
		mine.Want(wire.PublishAck{RequestID: 1, OK: true})
	})
	run(t, "exactly", cfg, func(t *testing.T, n *Net) {
		c := n.Dial()
		var streams []*Stream
		// The second frame is copied from a buffer of 512 KiB to a larger one. Both buffers count
		// during the copy.
		for _, size := range []int{4 * mib, 4*mib - 512<<10} {
			s := n.ControlAs(c, Tenant, "good")
			s.Raw(header(size))
			s.Raw(make([]byte, 3*mib))
			streams = append(streams, s)
			settle()
		}
		if held := n.Broker.Stats().UnfinishedBytes; held != 8*mib-512<<10 || c.Context().Err() != nil {
			t.Errorf("%d bytes held, connection %v; want 7.5 MiB and no error", held, context.Cause(c.Context()))
		}
		streams[0].Bidi.CancelWrite(0)
		streams[1].Bidi.CancelWrite(0)
		settle()
		if st := n.Broker.Stats(); st.UnfinishedBytes != 0 || st.ClientStreams != 0 {
			t.Errorf("%d bytes, %d streams are left", st.UnfinishedBytes, st.ClientStreams)
		}
	})
	// An empty payload has 3 bytes in JSON, but needs 24 bytes when it has been decoded.
	run(t, "empty payloads in JSON", broker.Config{UnfinishedMaxBytes: 32 * mib, MaxFrameBytes: 4 * mib}, func(t *testing.T, n *Net) {
		c := n.Dial()
		s := n.Control(c)
		body := `{"type":"publish_batch","tenant_id":"t1","namespace":"default","stream":"demo","payloads":[""` + strings.Repeat(`,""`, 1_390_000) + `]}`
		_, _ = s.Bidi.Write(append(wire.Header{Length: len(body)}.Append(nil), body...)) // fails if the broker closes the connection
		wantClosed(t, c, transport.CodeLimit, "max bytes of unfinished frames exceeded")
	})
	// The client requests a large value several times and reads none of the replies.
	run(t, "replies that nobody reads", broker.Config{UnfinishedMaxBytes: 8 * mib, MaxFrameBytes: 4 * mib, Caches: []wire.Scope{Demo}}, func(t *testing.T, n *Net) {
		w := n.Control(n.Dial())
		id := uint64(1)
		w.Message(wire.CachePut{Scope: Demo, Key: "k", Value: make([]byte, 2*mib), RequestID: &id})
		w.Want(wire.CacheOK{RequestID: id})
		c := n.DialConfig(narrow)
		for range 5 {
			s, err := c.OpenStreamSync(t.Context())
			if err != nil {
				break
			}
			// Control would fail the test if the broker closes the connection now.
			_, _ = s.Write(append(wire.AppendMessage(nil, wire.Auth{TenantID: Tenant, Token: n.Token()}),
				wire.AppendMessage(nil, wire.CacheGet{Scope: Demo, Key: "k", RequestID: &id})...))
			settle()
		}
		wantClosed(t, c, transport.CodeLimit, "max bytes of unfinished frames exceeded")
	})
}

// wantClosed fails the test unless the broker closes the connection with this code and message
// within 2 minutes.
func wantClosed(t *testing.T, c *transport.Conn, code transport.ApplicationErrorCode, message string) {
	t.Helper()
	select {
	case <-c.Context().Done():
	case <-time.After(2 * time.Minute):
		t.Fatalf("the connection lives, want it closed: %s", message)
	}
	var ae *quic.ApplicationError
	if err := context.Cause(c.Context()); !errors.As(err, &ae) || !ae.Remote || ae.ErrorCode != code || ae.ErrorMessage != message {
		t.Errorf("closed by %v, want code %d: %s", err, code, message)
	}
}

// slowLog is a log that takes a second for each line.
type slowLog struct{}

func (slowLog) Write(line []byte) (int, error) {
	time.Sleep(time.Second)
	return len(line), nil
}

// TestUnfinishedBudgetWhileClosing checks that UnfinishedMaxBytes holds while the greediest
// connection is being closed. On a busy machine that takes long; here a slow log delays it.
func TestUnfinishedBudgetWhileClosing(t *testing.T) {
	cfg := broker.Config{
		UnfinishedMaxBytes: 16 * mib, MaxFrameBytes: 4 * mib, Caches: []wire.Scope{Demo}, Verifier: anyTenant{},
		Logger: slog.New(slog.NewTextHandler(slowLog{}, &slog.HandlerOptions{Level: slog.LevelWarn})),
	}
	run(t, "replies", cfg, func(t *testing.T, n *Net) {
		id := uint64(1)
		value := make([]byte, 2*mib) // five replies with it fit into the limit
		open := func(c *transport.Conn, count int) (streams []*Stream) {
			for range count {
				streams = append(streams, n.ControlAs(c, Tenant, "good"))
			}
			return streams
		}
		ask := func(streams []*Stream) (allocated uint64) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for _, s := range streams {
				s.Message(wire.CacheGet{Scope: Demo, Key: "k", RequestID: &id})
			}
			time.Sleep(200 * time.Millisecond)
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		greedy := n.DialConfig(narrow)
		unread, second := open(greedy, 20), open(n.Dial(), 1)
		second[0].Message(wire.CachePut{Scope: Demo, Key: "k", Value: value, RequestID: &id})
		second[0].Want(wire.CacheOK{RequestID: id})

		ask(unread[:6])
		if took := ask(unread[6:]); took > 2*mib {
			t.Errorf("the connection that is being closed took %d MiB more", took/mib)
		}
		if took := ask(second); took > 2*mib {
			t.Errorf("the tenant's second connection took %d MiB before the first had freed any", took/mib)
		}
		second[0].Want(wire.CacheValue{Scope: Demo, Key: "k", Value: value, RequestID: &id})
		wantClosed(t, greedy, transport.CodeLimit, "max bytes of unfinished frames exceeded")
	})
}
