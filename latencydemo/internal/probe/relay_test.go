package probe

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/quic-go/quic-go/testutils/simnet"

	"felix/internal/felix/transport"
	"felix/internal/testkit/racetest"
)

// publishAll publishes n frames with batch messages each.
func publishAll(ctx context.Context, p *Publisher, publisher, stream, n, batch, size int) error {
	for i := range n {
		payloads := make([][]byte, batch)
		for j := range payloads {
			payloads[j] = message(publisher, i*batch+j, size)
		}
		if _, err := publish(ctx, p, stream, payloads); err != nil {
			return fmt.Errorf("publisher %d, frame %d: %w", publisher, i, err)
		}
	}
	return nil
}

// receiveAll expects n messages from each publisher, complete and in order.
func receiveAll(ctx context.Context, s *Subscription, publishers []int, n, size int) error {
	next := map[int]int{}
	for left := len(publishers) * n; left > 0; {
		payloads, err := s.Next(ctx)
		if err != nil {
			return fmt.Errorf("%d messages are missing: %w", left, err)
		}
		for _, p := range payloads {
			var from, seq int
			if _, err := fmt.Sscanf(string(p[:min(len(p), 40)]), "%d/%d/", &from, &seq); err != nil {
				return fmt.Errorf("no message: %.20q", p)
			}
			if seq != next[from] || !bytes.Equal(p, message(from, seq, size)) {
				return fmt.Errorf("publisher %d: got message %d of %d bytes, want %d of %d", from, seq, len(p), next[from], size)
			}
			next[from]++
			left--
		}
	}
	return nil
}

// Every subscriber receives every message once, in the order of its publisher, for all message sizes.
func TestLossless(t *testing.T) {
	racetest.Heavy(t)
	for _, network := range []Network{QUIC, TLS, TCP} {
		for _, tt := range []struct {
			shape
			frames, batch, size int
		}{
			{shape{publishers: 1, fanout: 1}, 300, 1, 40},
			{shape{publishers: 1, fanout: 1, join: true}, 5000, 1, 40},
			{shape{publishers: 3, fanout: 4, join: true}, 400, 4, 100},
			{shape{publishers: 2, fanout: 1}, 20, 64, 4096},
			{shape{publishers: 1, fanout: 3}, 12, 64, 4096},
			{shape{publishers: 2, fanout: 1, oneHop: true}, 12, 64, 4096},
			{shape{publishers: 1, fanout: 1, oneHop: true, join: true}, 2000, 2, 60},
		} {
			tt.network = network
			name := fmt.Sprintf("%s/%d publishers/%d subscribers/%dx%dx%d/hop=%v/join=%v", network, tt.publishers, tt.fanout, tt.frames, tt.batch, tt.size, tt.oneHop, tt.join)
			t.Run(name, func(t *testing.T) {
				b := open(t, tt.shape)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				var wg sync.WaitGroup
				check := func(f func() error) {
					wg.Go(func() {
						if err := f(); err != nil {
							t.Error(err)
							cancel()
						}
					})
				}
				for i := range tt.publishers {
					stream := 0
					if tt.oneHop {
						stream = i
					}
					check(func() error {
						return publishAll(ctx, b.pubs.Publisher(i), i, stream, tt.frames, tt.batch, tt.size)
					})
				}
				messages := tt.frames * tt.batch
				for i := range max(tt.fanout, tt.publishers) {
					switch {
					case tt.oneHop && i < tt.publishers:
						check(func() error { return receiveAll(ctx, b.subs.Subscription(i, 0), []int{i}, messages, tt.size) })
					case !tt.oneHop && i < tt.fanout:
						check(func() error {
							return receiveAll(ctx, b.subs.Subscription(0, i), upTo(tt.publishers), messages, tt.size)
						})
					}
				}
				wg.Wait()
				if err := b.pubs.Flush(ctx); err != nil {
					t.Errorf("Flush: %v", err)
				}
				all := uint64(tt.publishers * messages)
				if got := b.pubs.Stats().WrittenMsgs; got != all {
					t.Errorf("publishers wrote %d messages, want %d", got, all)
				}
				if b.relay == nil {
					return
				}
				// The relay counts a read after it has delivered the data, so a subscriber may finish first. Close
				// waits for both.
				if err := b.pubs.Close(ctx); err != nil {
					t.Errorf("Close: %v", err)
				}
				s := b.relay.Stats()
				if s.ReceivedMsgs != all || s.UnheardMsgs != 0 || s.Reads.Items != uint64(tt.publishers*tt.frames) {
					t.Errorf("relay: %+v, want %d messages received, none unheard", s, all)
				}
			})
		}
	}
}

func upTo(n int) []int {
	var out []int
	for i := range n {
		out = append(out, i)
	}
	return out
}

// Publishers.Close returns after the relay has read everything. Publishing after that is an error.
func TestPublishersClose(t *testing.T) {
	for _, network := range []Network{QUIC, TLS, TCP} {
		t.Run(string(network), func(t *testing.T) {
			b := open(t, shape{network: network, publishers: 2, fanout: 2, join: true})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var wg sync.WaitGroup
			for i := range 2 {
				wg.Go(func() {
					if err := receiveAll(ctx, b.subs.Subscription(0, i), []int{0, 1}, 100, 50); err != nil {
						t.Error(err)
					}
				})
			}
			for i := range 2 {
				if err := publishAll(ctx, b.pubs.Publisher(i), i, 0, 100, 1, 50); err != nil {
					t.Fatal(err)
				}
			}
			if err := b.pubs.Close(ctx); err != nil {
				t.Errorf("Close: %v", err)
			}
			wg.Wait()
			if got := b.relay.Stats().ReceivedMsgs; got != 200 {
				t.Errorf("the relay had read %d messages when Close came back, want 200", got)
			}
			if _, err := publish(ctx, b.pubs.Publisher(0), 0, [][]byte{{1}}); err == nil {
				t.Error("Publish after Close: no error")
			}
		})
	}
}

// If a subscriber ends, the others still receive messages.
func TestSubscriberGone(t *testing.T) {
	b := open(t, shape{network: QUIC, publishers: 1, fanout: 2})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	b.subs.Subscription(0, 1).stream.cancel()
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := publishAll(ctx, b.pubs.Publisher(0), 0, 0, 50, 64, 4096); err != nil {
			t.Error(err)
		}
	})
	if err := receiveAll(ctx, b.subs.Subscription(0, 0), []int{0}, 50*64, 4096); err != nil {
		t.Error(err)
	}
	wg.Wait()
}

func TestEcho(t *testing.T) {
	for _, network := range []Network{QUIC, TLS, TCP} {
		for _, oneHop := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/hop=%v", network, oneHop), func(t *testing.T) {
				b := open(t, shape{network: network, publishers: 1, fanout: 1, oneHop: oneHop, echo: true})
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				answering, stop := context.WithCancel(ctx)
				var wg sync.WaitGroup
				wg.Go(func() {
					for {
						if _, err := b.subs.Subscription(0, 0).Next(answering); err != nil {
							if answering.Err() == nil {
								t.Errorf("the answering end: %v", err)
							}
							return
						}
					}
				})
				pub := b.pubs.Publisher(0)
				for i := range 50 {
					var acks []*Ack
					for j := range 1 + i%4 { // several at a time
						a, err := publish(ctx, pub, 0, [][]byte{message(0, i, 100), message(0, j, 300)})
						if err != nil {
							t.Fatal(err)
						}
						if !a.At().IsZero() {
							t.Fatal("an echo that nobody waited for has a time")
						}
						acks = append(acks, a)
					}
					for _, a := range acks {
						if err := a.Wait(ctx); err != nil {
							t.Fatal(err)
						}
						if a.At().IsZero() {
							t.Error("an echo that came back has no time")
						}
					}
				}
				stop()
				wg.Wait()
			})
		}
	}
}

// If an echo never arrives, Wait returns when ctx is done.
func TestEchoWaitEnds(t *testing.T) {
	b := open(t, shape{network: QUIC, publishers: 1, fanout: 1, oneHop: true, echo: true})
	ctx, cancel := context.WithCancel(t.Context())
	a, err := publish(ctx, b.pubs.Publisher(0), 0, [][]byte{[]byte("ping")})
	if err != nil {
		t.Fatal(err)
	}
	cancel() // no subscriber calls Next, so there is no echo
	if err := a.Wait(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Wait = %v, want canceled", err)
	}
}

// Closing the parties in any order ends all blocked calls. goleak checks that no goroutine remains.
func TestCloseWhileBlocked(t *testing.T) {
	for _, network := range []Network{QUIC, TLS, TCP} {
		for _, fanout := range []int{1, 2} {
			t.Run(fmt.Sprintf("%s/%d", network, fanout), func(t *testing.T) {
				b := open(t, shape{network: network, publishers: 1, fanout: fanout})
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				published := make(chan error, 1)
				go func() { published <- publishAll(ctx, b.pubs.Publisher(0), 0, 0, 1<<20, 64, 4096) }()
				sub := b.subs.Subscription(0, 0)
				if _, err := sub.Next(ctx); err != nil { // it is under way, and nobody else reads it
					t.Fatal(err)
				}
				cancel()
				if err := <-published; !errors.Is(err, context.Canceled) {
					t.Errorf("Publish = %v, want canceled", err)
				}
				if err := b.relay.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
					t.Errorf("Relay.Close: %v", err)
				}
			})
		}
	}
}

func TestHelloOfStrangers(t *testing.T) {
	b := open(t, shape{network: TCP, publishers: 1, fanout: 1})
	for _, text := range []string{"GET / HTTP/1.1\r\n\r\n", "FPRB\x01\x00\x00\x00\x09", "FPRB\x03\x00\x00\x00\x00"} {
		c, err := net.Dial("tcp", b.relay.Addr())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
		if err := c.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		var one [1]byte
		if n, err := c.Read(one[:]); n > 0 || err == nil {
			t.Errorf("%q was answered", text)
		} else if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%q: the relay keeps the stranger", text)
		}
		c.Close()
	}
}

// If an echo differs from the frame, waiting for it fails, and so does waiting for later ones.
func TestEchoOfOtherBytes(t *testing.T) {
	b := open(t, shape{network: TCP, publishers: 1, fanout: 1, oneHop: true, echo: true})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	pub := b.pubs.Publisher(0)
	var acks []*Ack
	for _, text := range []string{"one", "two"} {
		a, err := publish(ctx, pub, 0, [][]byte{[]byte(text)})
		if err != nil {
			t.Fatal(err)
		}
		acks = append(acks, a)
	}
	sub := b.subs.Subscription(0, 0)
	payloads, err := sub.Next(ctx)
	if err != nil {
		t.Fatal(err)
	}
	payloads[0][0] ^= 1
	var wg sync.WaitGroup
	answering, stop := context.WithCancel(ctx)
	wg.Go(func() {
		for err == nil {
			_, err = sub.Next(answering)
		}
	})
	for i, a := range acks {
		if err := a.Wait(ctx); !errors.Is(err, errEcho) {
			t.Errorf("echo %d: %v, want %v", i, err, errEcho)
		}
	}
	if _, err := publish(ctx, pub, 0, [][]byte{[]byte("three")}); !errors.Is(err, errEcho) {
		t.Errorf("Publish = %v, want %v", err, errEcho)
	}
	stop()
	wg.Wait()
}

// A slow subscriber must make its publisher wait before much memory is used. When it reads again, it must receive
// everything. With one subscriber, the relay waits in its write; with two, it waits for the slow one's queue.
func TestSlowSubscriberBlocks(t *testing.T) {
	for _, fanout := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			const (
				window = 256 << 10
				frames = 400
				size   = 16 << 10
			)
			b := open(t, shape{network: QUIC, publishers: 1, fanout: fanout, endpoint: simulated(t, window), addr: relayAddr.String()})
			ctx := t.Context()
			var wg sync.WaitGroup
			wg.Go(func() {
				if err := publishAll(ctx, b.pubs.Publisher(0), 0, 0, frames, 1, size); err != nil {
					t.Error(err)
				}
			})
			if fanout == 2 {
				wg.Go(func() {
					if err := receiveAll(ctx, b.subs.Subscription(0, 1), []int{0}, frames, size); err != nil {
						t.Error(err)
					}
				})
			}
			time.Sleep(10 * time.Second) // in the bubble's time: afterwards everything is blocked
			written := b.pubs.Stats().WrittenMsgs
			// The path can hold two windows, one chunk being read, one being written, and the relay's queue.
			if most := uint64((2*window + (relayQueue+3)*chunkBytes) / size); written > most || written == 0 {
				t.Errorf("%d subscribers: %d messages were written to one that does not read, want at most %d", fanout, written, most)
			}
			time.Sleep(10 * time.Second)
			if now := b.pubs.Stats().WrittenMsgs; now != written {
				t.Errorf("%d subscribers: %d more messages were written", fanout, now-written)
			}
			if err := receiveAll(ctx, b.subs.Subscription(0, 0), []int{0}, frames, size); err != nil {
				t.Error(err)
			}
			wg.Wait()
			if s := b.relay.Stats(); s.SentMsgs != uint64(frames*fanout) || s.UnheardMsgs != 0 {
				t.Errorf("relay: %+v, want %d sent", s, frames*fanout)
			}
		})
	}
}

// An echo through the relay crosses two hops in each direction, and each takes 10 ms.
func TestSimulatedEcho(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := open(t, shape{network: QUIC, publishers: 1, fanout: 1, echo: true, endpoint: simulated(t, 1<<20), addr: relayAddr.String()})
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() {
			for {
				if _, err := b.subs.Subscription(0, 0).Next(ctx); err != nil {
					return
				}
			}
		})
		for range 20 {
			start := time.Now()
			a, err := publish(ctx, b.pubs.Publisher(0), 0, [][]byte{[]byte("ping")})
			if err != nil {
				t.Fatal(err)
			}
			if err := a.Wait(ctx); err != nil {
				t.Fatal(err)
			}
			if took := a.At().Sub(start); took != 4*linkLatency {
				t.Errorf("round trip %v, want %v", took, 4*linkLatency)
			}
		}
		cancel()
		wg.Wait()
	})
}

// Closing takes a few round trips, whatever the number of connections.
func TestManyClientsCloseTogether(t *testing.T) {
	type durations struct{ Publishers, Subscribers time.Duration }
	closing := func(clients int) (took durations) {
		synctest.Test(t, func(t *testing.T) {
			b := open(t, shape{
				network: QUIC, publishers: clients, pubConns: clients, fanout: clients,
				endpoint: simulated(t, 1<<20), addr: relayAddr.String(),
			})
			start := time.Now()
			if err := b.pubs.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
			took.Publishers = time.Since(start)
			if err := b.subs.Close(); err != nil {
				t.Fatal(err)
			}
			took.Subscribers = time.Since(start) - took.Publishers
		})
		return took
	}
	alike := cmp.Comparer(func(a, b time.Duration) bool { return max(a, b) < 2*min(a, b) })
	if diff := cmp.Diff(closing(1), closing(20), alike); diff != "" {
		t.Errorf("time to close (-one client +twenty):\n%s", diff)
	}
}

var relayAddr = net.UDPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 4433}

const linkLatency = 10 * time.Millisecond

// simulated returns a function that gives each caller its own end of a simulated network. The first must be the relay.
func simulated(t *testing.T, window int64) func() transport.Config {
	t.Helper()
	n := &simnet.Simnet{Router: &simnet.PerfectRouter{}}
	node := func(last byte) *simnet.SimConn {
		addr := net.UDPAddr{IP: net.IPv4(10, 0, 0, last), Port: 4433}
		return n.NewEndpoint(&addr, simnet.NodeBiDiLinkSettings{Latency: linkLatency})
	}
	nodes := make([]*simnet.SimConn, 100)
	for i := range nodes {
		nodes[i] = node(byte(i + 1))
	}
	t.Cleanup(func() { _ = n.Close() })
	var mu sync.Mutex
	return func() transport.Config {
		return transport.Config{ConnRecvWindow: window, StreamRecvWindow: window, ListenPacket: func(string, string) (net.PacketConn, error) {
			mu.Lock()
			defer mu.Unlock()
			next := nodes[0]
			nodes = nodes[1:]
			return next, nil
		}}
	}
}
