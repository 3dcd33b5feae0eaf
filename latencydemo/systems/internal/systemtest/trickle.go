package systemtest

import (
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/plan"
)

// CrossTrickling gives a server the habit of acknowledging at once, but delivering two messages a second. Each run must give up on
// it, say that the subscribers fell behind, and call nothing lost. Runs whose publishers wait for the subscribers are left out.
func CrossTrickling(t *testing.T, system workload.System, start func(*testing.T) (addr string)) {
	t.Helper()
	const warmup = 320 // for each stream: more than the bench waits for
	Cross(t, system, Habit{
		Name:  "trickles",
		Start: func(t *testing.T) string { return behindBottleneck(t, start(t)) },
		Edit:  func(c *workload.Case) { c.Payload = tricklePayload },
		Spec: func(_ *testing.T, s *plan.Spec) {
			s.Sizes.Warmup, s.Sizes.IdleTimeout = int64(warmup*max(1, s.Case.Streams, s.Case.GroupSize)), 0
			if s.Case.Rate > 0 {
				s.Case.Rate = warmup
			}
		},
		Skips: func(c *workload.Case) bool {
			return c.NoSubscribers || c.Load == workload.LoadSaturate || c.Reply && c.Rate == 0
		},
		judge: func(r *runrecord.Record) error {
			if reasons := r.AllFindings().Reasons(); len(reasons) != 1 || reasons[0].Code != finding.CodeDrainTooSlow {
				return fmt.Errorf("reasons %q, want only that the subscribers fell behind; warnings %q", r.Reasons, r.Warnings)
			}
			return nil
		},
	})
}

const tricklePayload = 4000

// behindBottleneck returns the address of a proxy for the server at addr.
func behindBottleneck(t *testing.T, addr string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go trickle(client, addr)
		}
	}()
	return listener.Addr().String()
}

// trickle takes all that the server sends, and passes it on slowly once it is more than acks. It ends when either side does.
func trickle(client net.Conn, addr string) {
	const atOnce, bytesPerSec, mostPieces = 32 << 10, 2 * tricklePayload, 1 << 13
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()
	pieces, closed := make(chan []byte, mostPieces), make(chan struct{})
	go func() {
		defer close(pieces)
		defer close(closed)
		for {
			piece := make([]byte, tricklePayload)
			n, err := server.Read(piece)
			if err != nil {
				return
			}
			pieces <- piece[:n]
		}
	}()
	sent := 0
	for piece := range pieces {
		if sent += len(piece); sent > atOnce {
			select {
			case <-time.After(time.Duration(len(piece)) * time.Second / bytesPerSec):
			case <-closed:
			}
		}
		_, _ = client.Write(piece) // the copy from a client that is gone closes the server
	}
}
