package drivertest

import (
	"bytes"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// Neighbours describes the other users of a running server without TLS. Its functions use clients of their own.
type Neighbours struct {
	// Start starts a server as it is shipped, and returns its address.
	Start func(t *testing.T) string
	// Subscribe returns the connection of a subscriber from which nothing has been read since the server's confirmation. With the
	// name "", it subscribes to everything. It is nil if nobody gets the load without having asked for the run's very stream.
	Subscribe func(t *testing.T, addr, name string) net.Conn
	// Publish returns when the server has handled a message. It fails the test if the server refuses it.
	Publish func(t *testing.T, addr, name, payload string)
	// MostHeld is how many bytes may wait for a subscriber, with the buffers of its socket, or 0 if the driver promises no bound.
	MostHeld int
	// NearlyFull has, by what is short, servers that have room for less than 64 MB. Publish must work there after any load.
	NearlyFull map[string]func(t *testing.T) string
}

// SparesNeighbours is the part of the contract that runs without --allow-unchecked beside what a load can harm most easily. Each
// run must be refused before its load, be stopped as harmed, or do no harm.
func SparesNeighbours(t *testing.T, system string, n Neighbours) {
	c := workload.Case{System: registered(t, system), Payload: 64 << 10, Rate: 500, Awake: workload.AwakeOff}
	try := func(t *testing.T, addr, stream string, total int64, progress func(runplan.Progress)) (*runrecord.Record, error) {
		return trialtest.Try(t.Context(), c, func(s *runplan.Spec) {
			server := &runplan.External{Addr: addr, Stream: runplan.OwnStream}
			if stream != "" {
				server.Stream, server.StreamNamed = stream, true
			}
			aim(s, server)
			s.Sizes.Total, s.Progress, s.AllowUnchecked = total, progress, false
		})
	}
	const tooMany = 1500
	for what, start := range n.NearlyFull {
		t.Run("little "+what, func(t *testing.T) {
			addr := start(t)
			r, err := try(t, addr, "", tooMany, nil)
			if !isRefusal(t, err) && (r.Has(finding.CodeHarmed) || r.HasFault() && r.Cause != finding.CauseBehind) {
				t.Errorf("reasons %q", r.Reasons)
			}
			n.Publish(t, addr, "orders", lastWord)
		})
	}
	if n.Subscribe == nil {
		return
	}
	t.Run("a subscriber of the default name", func(t *testing.T) {
		addr := n.Start(t)
		stranger := n.Subscribe(t, addr, runplan.OwnStream)
		r, err := try(t, addr, "", 20, nil)
		must(t, err)
		trialtest.MustBeComplete(t, r)
		if got, intact := n.drain(t, addr, stranger); got >= c.Payload || !intact {
			t.Errorf("it got %d bytes; its own message came: %t", got, intact)
		}
	})
	for name, tt := range map[string]struct {
		stream string
		late   bool
	}{"before the run": {}, "during the run": {late: true}, "before a run with --stream": {stream: "orders"}, "during a run with --stream": {"orders", true}} {
		t.Run("a subscriber of everything, "+name, func(t *testing.T) {
			addr := n.Start(t)
			stranger := sync.OnceValue(func() net.Conn { return n.Subscribe(t, addr, "") })
			if !tt.late {
				stranger()
			}
			r, err := try(t, addr, tt.stream, tooMany, func(p runplan.Progress) {
				if p.Phase == runplan.PhaseWarmup {
					stranger()
				}
			})
			refused := isRefusal(t, err)
			if !refused && r.Has(finding.CodeHarmed) {
				t.Logf("stopped: %q", r.Reasons)
				if r.Counts.Published == tooMany {
					t.Error("the load went on to its end")
				}
				return
			}
			if got, intact := n.drain(t, addr, stranger()); !intact || refused && got >= c.Payload || 0 < n.MostHeld && n.MostHeld < got {
				t.Errorf("it got %d bytes; its own message came: %t; the refusal: %v", got, intact, err)
			}
		})
	}
}

// isRefusal fails the test for any other error.
func isRefusal(t *testing.T, err error) bool {
	t.Helper()
	_, refused := errors.AsType[*cli.UsageError](err)
	if code := finding.CodeOf(err); err != nil && (!refused || code != finding.CodeNoRoom && code != finding.CodeNotRuledOut) {
		t.Fatal(err)
	}
	return refused
}

const lastWord = "the owner's own message"

// drain returns how many bytes have waited for a subscriber, and whether a message of its owner still reaches it.
func (n Neighbours) drain(t *testing.T, addr string, subscriber net.Conn) (got int, intact bool) {
	const silence = 5 * time.Second
	n.Publish(t, addr, runplan.OwnStream, lastWord)
	var tail []byte
	for buffer := make([]byte, 1<<16); !bytes.Contains(tail, []byte(lastWord)); {
		must(t, subscriber.SetReadDeadline(time.Now().Add(silence)))
		read, err := subscriber.Read(buffer)
		if got += read; err != nil {
			return got, false
		}
		tail = append(tail[max(0, len(tail)-len(lastWord)):], buffer[:read]...)
	}
	return got, true
}
