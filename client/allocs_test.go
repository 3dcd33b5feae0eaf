//go:build !race

// With -race, sync.Pool drops some of its items at random, so the counts would be wrong.

package client

import (
	"slices"
	"testing"
	"time"

	"felix/internal/felix/wire"
)

// The only allocation of a publish is its share of a group of eight Acks, which the caller may
// keep.
func TestPublishDoesNotAllocate(t *testing.T) {
	p, w := unconnected(t, 1, wire.JoinLimits{})
	payloads := make([][]byte, 64)
	for i := range payloads {
		payloads[i] = make([]byte, 4096)
	}
	sizes := slices.Repeat([]int{4096}, 64)
	fill := func(payloads [][]byte) { payloads[63][4095] = 1 }
	inPlace := func(mode wire.AckMode) (*Ack, error) { return p.PublishFunc(t.Context(), demo, sizes, fill, mode) }
	copied := func(mode wire.AckMode) (*Ack, error) { return p.Publish(t.Context(), demo, payloads, mode) }
	for _, tt := range []struct {
		name    string
		publish func(wire.AckMode) (*Ack, error)
		mode    wire.AckMode
	}{
		{"Publish", copied, wire.AckNone}, {"Publish", copied, wire.AckPerBatch},
		{"PublishFunc", inPlace, wire.AckNone}, {"PublishFunc", inPlace, wire.AckPerBatch},
	} {
		step := func() {
			a, err := tt.publish(tt.mode)
			if err != nil {
				t.Fatal(err)
			}
			w.group = w.queue.take(w.group)
			putBuffer(a.frame.buf)
			p.admission.release(a.frame.budgetBytes)
			a.frame.resolve(nil, time.Now())
			if err := a.Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		// AllocsPerRun counts whole allocations, so each run publishes eight times and allocates
		// one group.
		allocs := testing.AllocsPerRun(200, func() {
			for range slabFrames {
				step()
			}
		})
		if allocs > 1 {
			t.Errorf("%s, %s: %.0f allocations for %d batches, want 1", tt.name, tt.mode, allocs, slabFrames)
		}
	}
}
