package capacity

import (
	"testing"

	"felix/internal/runrecord"
)

// A full queue also fills those before it, so the last full one limits the capacity.
func TestQueueThatLimitsTheCapacity(t *testing.T) {
	r := &runrecord.Record{Rates: runrecord.Rates{WindowNs: 1e9}, Checkpoints: []runrecord.Checkpoint{
		{Number: 4, Name: "publish queue", BlockedNs: new(int64(9e8))},
		{Number: 5, Name: "subscriber queue", BlockedNs: new(int64(2e8))},
		{Number: 6, Name: "writer queue", BlockedNs: new(int64(1e6))},
	}}
	if text, number := new(promise).causeOf(r); text != "the subscriber queue (5) fills" || number != 5 {
		t.Errorf("got %q, %d; want the subscriber queue", text, number)
	}
}
