package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/wire"
	"felix/internal/testkit/racetest"
)

// A publishCall is one call of Publish, as its caller has made it or as a broker would count it.
type publishCall struct {
	Stream   string
	Mode     wire.AckMode
	Payloads []string
}

// A wireReader reads a worker's writes as a broker does.
type wireReader struct {
	t        *testing.T
	limits   wire.JoinLimits
	joinedOn bool
	calls    []publishCall
	frames   uint64
}

func (r *wireReader) read(written []byte) {
	in := newFrameReader(bytes.NewReader(written), eventBufferBytes, wire.DefaultMaxFrameBytes)
	for {
		h, body, err := in.next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			r.t.Fatal(err)
		}
		if h.Flags == jsonFlags {
			r.joinedOn = must(wire.ParseMessage(body)).(wire.PublishJoined).On
			if r.limits == (wire.JoinLimits{}) {
				r.t.Fatal("a broker that has offered nothing is told of joins")
			}
			continue
		}
		r.frames++
		head := must(wire.ParsePublishHead(h.Flags, body))
		if r.joinedOn && head.Count > 1 && !r.limits.Admits(head.Count, len(body)) {
			r.t.Fatalf("%d messages are joined in %d bytes, beyond %+v", head.Count, len(body), r.limits)
		}
		c := publishCall{Stream: string(head.Stream), Mode: head.AckMode}
		for p := range wire.TailPayloads(head.Tail) {
			if r.joinedOn && len(c.Payloads) == 1 {
				r.calls, c.Payloads = append(r.calls, c), nil
			}
			c.Payloads = append(c.Payloads, string(p))
		}
		r.calls = append(r.calls, c)
	}
}

// writeNext does for an unconnected worker what writeLoop does in one round.
func (r *wireReader) writeNext(w *worker) {
	w.queue.await(func() { r.t.Fatal("the queue is empty") })
	w.group = w.queue.take(w.group)
	w.unjoin()
	out, _ := w.encoder.encode(w.group)
	r.read(out.b)
	for _, f := range w.group {
		w.publisher.admission.release(f.budgetBytes)
	}
}

// Whatever is published and whenever the worker writes, the broker counts the calls that were made, in their order. That also
// holds if a reconnect brings other limits while joined frames wait. Each call has an Ack of its own, and returns its budget.
func TestJoinedFramesAreTheCallsThatWereMade(t *testing.T) {
	racetest.HeavyButRaced(t)
	var calls, frames uint64
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 1))
		drawLimits := func() wire.JoinLimits {
			return []wire.JoinLimits{{}, {Messages: 64, Bytes: 16000}, {Messages: 3, Bytes: 16000}, {Messages: 64, Bytes: 400}}[rng.IntN(4)]
		}
		depth, reconnects := 1+rng.IntN(100), seed%2 == 0
		r := wireReader{t: t, limits: drawLimits()}
		p, w := unconnected(t, depth, r.limits)
		var want []publishCall
		acks := map[*Ack]bool{}
		c := publishCall{Stream: "a"}
		for i := range 500 {
			if rng.IntN(20) == 0 {
				c.Stream = []string{"a", "b"}[rng.IntN(2)]
			}
			if rng.IntN(20) == 0 {
				c.Mode = wire.AckMode(rng.IntN(3))
			}
			c.Payloads = nil
			for range []int{1, 1, 1, 1, 1, 1, 1, 1, 0, 3}[rng.IntN(10)] {
				c.Payloads = append(c.Payloads, fmt.Sprintf("%*d", []int{1, 1, 1, 60, 60, 300, 20000}[rng.IntN(7)], i))
			}
			for w.queue.places == depth || len(r.calls) < len(want) && rng.IntN(30) == 0 {
				r.writeNext(w)
			}
			scope := Scope{Tenant: "t1", Namespace: "default", Stream: c.Stream}
			if rng.IntN(2) == 0 {
				acks[must(p.Publish(t.Context(), scope, payloads(c.Payloads...), c.Mode))] = true
			} else {
				acks[must(p.PublishFunc(t.Context(), scope, lengths(c.Payloads), writing(c.Payloads), c.Mode))] = true
			}
			want = append(want, c)
			if reconnects && rng.IntN(50) == 0 {
				r.limits, r.joinedOn = drawLimits(), false
				w.encoder = frameWriter{limits: r.limits}
				w.queue.setLimits(r.limits)
			}
		}
		for w.queue.places > 0 {
			r.writeNext(w)
		}
		if diff := cmp.Diff(want, r.calls); diff != "" {
			t.Fatalf("seed %d (-published +read):\n%.2000s", seed, diff)
		}
		type sums struct{ Acks, Batches, Budget, Queued int }
		got := sums{len(acks), int(w.queue.snapshot().accepted.batches), int(p.admission.held.Load()), w.queue.bytes}
		if diff := cmp.Diff(sums{Acks: len(want), Batches: len(want)}, got); diff != "" {
			t.Fatalf("seed %d (-want +got):\n%s", seed, diff)
		}
		calls, frames = calls+uint64(len(want)), frames+r.frames
	}
	if 10*frames > 9*calls {
		t.Errorf("%d calls took %d frames, so hardly any were joined", calls, frames)
	}
}

// While a write is in progress, a queue takes PublishQueueDepth batches, joined or not. Between two writes, the next one takes
// up to a burst more.
func TestJoiningLetsNoMoreMessagesWait(t *testing.T) {
	const depth = 64
	offered := wire.JoinLimits{Messages: 64, Bytes: 16000}
	for name, tt := range map[string]struct {
		limits  wire.JoinLimits
		payload int
		writing bool
		want    int
	}{
		"not joined":                        {wire.JoinLimits{}, 64, true, depth},
		"joined":                            {offered, 64, true, depth},
		"between two writes":                {offered, 64, false, 4 * depth},
		"a queue that is more than a burst": {offered, 256, false, depth},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, w := unconnected(t, depth, tt.limits)
			w.queue.next.gathering = !tt.writing
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			got := 0
			for ; ; got++ {
				if _, err := p.Publish(ctx, demo, [][]byte{make([]byte, tt.payload)}, AckNone); err != nil {
					break
				}
			}
			if diff := cmp.Diff([]int{tt.want, depth}, []int{got, w.queue.snapshot().highWater}); diff != "" {
				t.Errorf("%s: accepted messages, and the queue's high-water mark (-want +got):\n%s", name, diff)
			}
		})
	}
}

// A refusal is logged for those batches of a frame whose Ack nobody awaits.
func TestJoinedBatchesAreAwaitedOneByOne(t *testing.T) {
	p, _ := unconnected(t, 64, wire.JoinLimits{Messages: 64, Bytes: 16000})
	var acks []*Ack
	for range 5 {
		acks = append(acks, must(p.Publish(t.Context(), demo, payloads("x"), AckPerMessage)))
	}
	acks[1].Done()
	acks[1].Done()
	acks[3].Done()
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := acks[4].Wait(cancelled); !errors.Is(err, context.Canceled) {
		t.Fatalf("Wait returns %v", err)
	}
	if diff := cmp.Diff(uint64(3), acks[0].frame.unawaitedMessages()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// A publish that fails behind joined ones leaves their frame and the budget as they were.
func TestFailureBehindJoinedBatches(t *testing.T) {
	fill := func([][]byte) {}
	for name, tt := range map[string]struct {
		scope Scope
		size  int
		fill  func([][]byte)
	}{
		"a negative size": {demo, -1, fill},
		"another tenant":  {Scope{Tenant: "t2", Namespace: "default", Stream: "demo"}, 1, fill},
		"a bad name":      {Scope{Tenant: "t1", Namespace: "default", Stream: "\xff"}, 1, fill},
		"a panic in fill": {demo, 1, func([][]byte) { panic("in fill") }},
	} {
		r := wireReader{t: t, limits: wire.JoinLimits{Messages: 64, Bytes: 16000}}
		p, w := unconnected(t, 64, r.limits)
		want := slices.Repeat([]publishCall{{Stream: demo.Stream, Payloads: []string{"x"}}}, 3)
		for range want {
			must(p.Publish(t.Context(), demo, payloads("x"), AckNone))
		}
		func() {
			defer func() { _ = recover() }()
			if _, err := p.PublishFunc(t.Context(), tt.scope, []int{tt.size}, tt.fill, AckNone); err == nil {
				t.Errorf("%s is accepted", name)
			}
		}()
		r.writeNext(w)
		if diff := cmp.Diff(want, r.calls) + cmp.Diff(int64(0), p.admission.held.Load()); diff != "" {
			t.Errorf("%s: what is written, and the budget in use (-want +got):\n%s", name, diff)
		}
	}
}

func TestTheZeroAckNeverResolves(t *testing.T) {
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	var a Ack
	if err := a.Wait(cancelled); !errors.Is(err, context.Canceled) || a.Err() != nil || !a.At().IsZero() {
		t.Errorf("Wait returns %v, Err %v and At %v", err, a.Err(), a.At())
	}
}
