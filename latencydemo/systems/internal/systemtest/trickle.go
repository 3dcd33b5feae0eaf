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
	"felix/latencydemo/internal/trial/runplan"
)

// CrossTrickling takes a server whose habit is to acknowledge at once, but deliver two messages a second. Each run must give up on
// it, say that the subscribers fell behind, and call nothing lost. Runs whose publishers wait for the subscribers are left out.
func CrossTrickling(t *testing.T, system workload.System, server Habit) {
	t.Helper()
	const warmup = 320 // for each stream: more than the bench waits for
	Cross(t, system, Habit{
		Name:  "trickles",
		Start: server.Start,
		Edit: func(c *workload.Case) {
			if c.Payload = TricklePayload; server.Edit != nil {
				server.Edit(c)
			}
			if resolved, err := c.Resolve(); err == nil && resolved.Lone {
				c.Load = workload.LoadClosed // waits for the acks only, so that the subscribers can fall behind
			}
		},
		Spec: func(_ *testing.T, s *runplan.Spec) {
			s.Sizes.Warmup, s.Sizes.IdleTimeout = int64(warmup*max(1, s.Case.Streams, s.Case.GroupSize)), 0
			if s.Case.Rate > 0 || s.Case.Uneven() {
				s.Case = s.Case.Scaled(warmup / s.Case.Restored().Rate)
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

// TricklePayload is the size of the messages of CrossTrickling.
const TricklePayload = 4000

// Bottlenecked gives the habit of CrossTrickling to a server that pushes its messages.
func Bottlenecked(start func(*testing.T) (addr string)) Habit {
	return Habit{Start: func(t *testing.T) string { return behindBottleneck(t, start(t)) }}
}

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
	const atOnce, bytesPerSec, mostPieces = 32 << 10, 2 * TricklePayload, 1 << 13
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
			piece := make([]byte, TricklePayload)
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
