package transport

import (
	"fmt"
	"io"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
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

				for range piecesPerStream {
					for _, w := range writers {
						if _, err := w.Write(make([]byte, size)); err != nil {
							t.Fatal(err)
						}
					}
					time.Sleep(100 * time.Millisecond) // or QUIC would join the pieces of a stream
				}
				estimate, full := accepted.UnreadMemory(), liveHeap()

				for _, r := range readers {
					if _, err := io.CopyN(io.Discard, r, int64(piecesPerStream*size)); err != nil {
						t.Fatal(err)
					}
				}
				if got := accepted.UnreadMemory(); got != 0 {
					t.Errorf("%d bytes after all was read", got)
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
		readers = append(readers, bidi, uni)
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
