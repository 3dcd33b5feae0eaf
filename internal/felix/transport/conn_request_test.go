package transport

import (
	"context"
	"crypto/sha256"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
)

// The windows of both ends are full, packets get lost, and datagrams that make no sense come in between.
func TestEachRequestGetsItsOwnReply(t *testing.T) {
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) {
			source := rand.NewChaCha8([32]byte{byte(seed)})
			r, loss := rand.New(source), new(atomic.Int64)
			cfg := Config{StreamRecvWindow: 4 << 10, ConnRecvWindow: 4 << 10}
			client, server := simulatedPairThrough(t, cfg, 5*time.Millisecond, func(c net.PacketConn) net.PacketConn { return lossyConn{c, loss} })
			for _, c := range []*Conn{client, server} {
				c.StartHeartbeat(0)
				sendEvery(t, c, 0, 100_000, 1)
			}
			ServeRequests(server, func(request []byte, reply func([]byte)) {
				sum := sha256.Sum256(request)
				go reply(sum[:])
			})
			loss.Store(int64(seed) * 4)
			const most = maxPieces * pieceDataBytes
			for i, size := range []int{1, pieceDataBytes, pieceDataBytes + 1, most, 1 + r.IntN(most), 1 + r.IntN(most), 1} {
				request := make([]byte, size)
				_, _ = source.Read(request)
				for range 10 { // with the number of the last request
					client.sendPiece(byte(pieceOfRequest<<r.IntN(2)), uint64(i), r.IntN(40), r.IntN(40), request[:r.IntN(min(size, 1100))])
				}
				ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
				got, err := Request(ctx, client, request)
				cancel()
				want := sha256.Sum256(request)
				if diff := cmp.Diff(want[:], got); diff != "" {
					t.Fatalf("seed %d, %d bytes: %v (-want +got):\n%s", seed, size, err, diff)
				}
			}
			if _, err := Request(t.Context(), client, make([]byte, most+1)); err == nil {
				t.Error("a request above the limit is not refused")
			}
		})
	}
}
