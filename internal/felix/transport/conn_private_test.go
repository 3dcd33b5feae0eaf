package transport

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/quic-go/quic-go"
)

// UnreadMemory reads private fields of quic-go, and knows how quic-go stores data. This test compares its estimate with the
// heap, so that it fails if either changes.
func TestUnreadMemory(t *testing.T) {
	const streams, piecesPerStream = 100, 100
	for _, size := range []int{1, 127, 128, 1000} {
		t.Run(fmt.Sprintf("pieces of %d bytes", size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dialled, accepted := newSimNetwork(t, time.Millisecond).pair(t, Config{}, Config{})
				writers, readers := openBothKinds(t, dialled, accepted, streams)
				if got := accepted.UnreadMemory(); got != 0 {
					t.Errorf("%d bytes with nothing unread", got)
				}
				writePieces(t, writers, piecesPerStream, size)
				estimate, full := accepted.UnreadMemory(), liveHeap()

				for _, r := range readers {
					if _, err := io.CopyN(io.Discard, r, int64(piecesPerStream*size)); err != nil {
						t.Fatal(err)
					}
				}
				// A map keeps its size when it is emptied, so reading frees a little less than the pieces took.
				const mapEntries = streams * piecesPerStream * 50
				took := full - liveHeap() + mapEntries
				if estimate < took*3/4 || estimate > took*4/3 {
					t.Errorf("estimated %d bytes, but the pieces took %d", estimate, took)
				}
			})
		})
	}
}

// The map of a stream's pieces keeps its size when they have been read, even if nobody has asked for an estimate meanwhile.
func TestUnreadMemoryCountsEmptiedMaps(t *testing.T) {
	const streams = 50
	for _, piecesPerStream := range []int{500, 800} { // the maps are half full and nearly full
		synctest.Test(t, func(t *testing.T) {
			dialled, accepted := newSimNetwork(t, time.Millisecond).pair(t, Config{}, Config{})
			writers, readers := openBothKinds(t, dialled, accepted, streams)
			before := liveHeap()
			writePieces(t, writers, piecesPerStream, 1)
			for _, r := range readers {
				if _, err := io.CopyN(io.Discard, r, int64(piecesPerStream)); err != nil {
					t.Fatal(err)
				}
			}
			if estimate, left := accepted.UnreadMemory(), liveHeap()-before; estimate < left*2/3 || estimate > left*3/2 {
				t.Errorf("%d pieces: estimated %d bytes, but they left %d", piecesPerStream, estimate, left)
			}
		})
	}
}

// A Read that is already waiting takes all that has piled up, as behind a lost packet.
func TestUnreadMemoryCountsWhatAWaitingReadTakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pieces = 200
		n := newSimNetwork(t, 500*time.Millisecond)
		socket := &losesOne{PacketConn: n.clients[0]}
		l, err := Listen(simServer.String(), n.id.server, Config{ListenPacket: func(string, string) (net.PacketConn, error) { return n.server, nil }})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		dialled, accepted := pairOn(t, l, n.id, Config{DisableMTUDiscovery: true, ListenPacket: func(string, string) (net.PacketConn, error) { return socket, nil }})
		writers, readers := openBothKinds(t, dialled, accepted, 2)
		pass(2 * time.Second)
		socket.armed.Store(true)
		go func() {
			for range pieces {
				_, _ = writers[0].Write([]byte{0}) // the reader misses what fails
				pass(5 * time.Millisecond)
			}
		}()
		if got, err := readers[0].Read(make([]byte, pieces)); got != pieces {
			t.Fatalf("one Read took %d bytes, want %d: %v", got, pieces, err)
		}
		if got, want := accepted.UnreadMemory(), int64(pieces*emptiedEntry); got < want*9/10 || got > want {
			t.Errorf("UnreadMemory = %d, want about %d", got, want)
		}
	})
}

// losesOne loses the next packet that is sent after it has been armed.
type losesOne struct {
	net.PacketConn
	armed atomic.Bool
}

func (c *losesOne) WriteTo(p []byte, to net.Addr) (int, error) {
	if c.armed.Swap(false) {
		return len(p), nil
	}
	return c.PacketConn.WriteTo(p, to)
}

// A stream's count must not outlive it, nor keep it alive.
func TestMostPiecesAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dialled, accepted := newSimNetwork(t, time.Millisecond).pair(t, Config{}, Config{})
		openBothKinds(t, dialled, accepted, 10)
	})
	for deadline := time.Now().Add(10 * time.Second); ; runtime.GC() {
		left := 0
		for range mostPieces.Range {
			left++
		}
		if left == 0 {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d streams are still counted", left)
		}
	}
}

func TestQUICVersion(t *testing.T) {
	if !QUICIsTested() {
		t.Errorf("built with quic-go %s, but conn_private.go was checked against %s", QUICVersion, testedQUIC)
	}
	const cached = "/go/pkg/mod/" + quicModule + "@v0.1.0/client.go"
	listed := func(replace *debug.Module) []*debug.Module {
		return []*debug.Module{{Path: quicModule + "-extras", Version: "v9.0.0"}, {Path: quicModule, Version: "v0.2.0", Replace: replace}}
	}
	for name, tt := range map[string]struct {
		modules      []*debug.Module
		source, want string
	}{
		"listed":                {listed(nil), cached, "v0.2.0"},
		"replaced by a version": {listed(&debug.Module{Path: quicModule, Version: "v0.3.0"}), cached, "v0.3.0"},
		"replaced by a fork":    {listed(&debug.Module{Path: "example.com/quic-go", Version: "v0.2.0"}), cached, "example.com/quic-go@v0.2.0"},
		"replaced by a folder":  {listed(&debug.Module{Path: "../quic", Version: "(devel)"}), cached, "../quic@(devel)"},
		"a test":                {nil, cached, "v0.1.0"},
		"a test with -trimpath": {nil, quicModule + "@v0.1.0/client.go", "v0.1.0"},
		"a test with a fork":    {nil, "/go/pkg/mod/example.com/quic-go@v0.1.0/client.go", "unknown"},
		"a test with vendor":    {nil, "/app/vendor/" + quicModule + "/client.go", "unknown"},
	} {
		if diff := cmp.Diff(tt.want, quicVersionOf(tt.modules, tt.source)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// With another quic-go, a private field may be gone or mean something else. The first endpoint with a log must say so.
func TestUntestedQUIC(t *testing.T) {
	defer func(version string) { QUICVersion = version }(QUICVersion)
	QUICVersion = "v0.1.0"
	warned.Clear()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		logging := Config{Logger: slog.New(slog.NewTextHandler(&log, nil))}
		newSimNetwork(t, time.Millisecond).pair(t, Config{}, Config{})
		dialled, accepted := newSimNetwork(t, time.Millisecond).pair(t, logging, logging)
		if got := log.String(); strings.Count(got, "untested quic-go v0.1.0") != 1 {
			t.Errorf("log %q, want one warning that names the version", got)
		}
		writers, _ := openBothKinds(t, dialled, accepted, 100)
		writePieces(t, writers, 100, 1)
		s := NewSendStream(writers[1].(*quic.SendStream))
		if diff := cmp.Diff([]any{int64(0), false, false}, []any{dialled.UniStreamCredit(), s.HasCredit(), s.Acked()}); diff != "" {
			t.Errorf("UniStreamCredit, HasCredit and Acked (-want +got):\n%s", diff)
		}
		bound := accepted.UnreadMemory()
		QUICVersion = testedQUIC
		if counted := accepted.UnreadMemory(); bound < counted {
			t.Errorf("the upper bound is %d bytes, but the pieces take %d", bound, counted)
		}
	})
}

func writePieces(t *testing.T, writers []io.Writer, pieces, size int) {
	t.Helper()
	for range pieces {
		for _, w := range writers {
			if _, err := w.Write(make([]byte, size)); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(100 * time.Millisecond) // or QUIC would join the pieces of a stream
	}
}

// openBothKinds opens n streams, half of them unidirectional, and returns their two ends.
func openBothKinds(t *testing.T, from, to *Conn, n int) (writers []io.Writer, readers []io.Reader) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for range n / 2 {
		bidi, err := from.OpenStreamSync(t.Context())
		must(err)
		uni, err := from.OpenUniStreamSync(t.Context())
		must(err)
		writers = append(writers, bidi, uni)
	}
	for _, w := range writers { // the peer learns of a stream by its first byte
		_, err := w.Write([]byte{0})
		must(err)
	}
	for range n / 2 {
		bidi, err := to.AcceptStream(t.Context())
		must(err)
		uni, err := to.AcceptUniStream(t.Context())
		must(err)
		readers = append(readers, to.CountedReader(bidi), to.CountedReader(uni))
	}
	for _, r := range readers {
		_, err := io.CopyN(io.Discard, r, 1)
		must(err)
	}
	return writers, readers
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // the second collection empties the pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
