package trial_test

import (
	"strings"
	"testing"
	"time"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// A subscriber that reads 1 MB/s can follow 1,000 messages of 1,000 bytes a second. A ramp must find that, and end by itself.
// Other programs can make the messages late sooner. Then the ramp may be a little too low, or else must be invalid.
func TestRampFindsTheCapacity(t *testing.T) {
	s := small(labCase(t, workload.Case{Payload: 1000, Rate: 300, Ramp: workload.Ramp(time.Second), Acks: workload.AcksNone}, map[string]string{"slow": "*:1MB"}))
	s.Sizes.Total = 0
	r := run(t, t.Context(), s)
	if blamesBusyMachine(r) {
		t.Skipf("the ramp rightly has no result on this machine: %s", r.Reasons)
	}
	accounted(t, r)
	if got := runrecord.CapacityMsgsPerSec.Value(r); !(got > 700 && got < 1500) {
		t.Errorf("capacity %v, reasons %q, want about 1000", got, r.Reasons)
	}
	if r.Rates.OfferedMsgsPerSec != nil || r.Latency.Kind != workload.KindQueueingDelay {
		t.Errorf("kind %s, one offered rate: %v; but the rate rose until the queues were full", r.Latency.Kind, r.Rates.OfferedMsgsPerSec != nil)
	}
}

// Without a limit there is no capacity, and the run must say so.
func TestRampWithoutALimit(t *testing.T) {
	s := small(workload.Case{Payload: 100, Rate: 500, Ramp: workload.Ramp(10 * time.Second), Acks: workload.AcksNone})
	s.Sizes.Total, s.Sizes.Duration = 0, time.Second
	r := run(t, t.Context(), s)
	followed := r.Rates.CapacityMsgsPerSec == nil && strings.Contains(strings.Join(r.Reasons, " "), "the system followed until the end")
	if r.Valid || !followed && !blamesBusyMachine(r) {
		t.Errorf("valid %v, capacity %v, reasons %q", r.Valid, runrecord.CapacityMsgsPerSec.Value(r), r.Reasons)
	}
}

// blamesBusyMachine reports whether other programs took much of the machine, and the ramp is invalid for being late too soon.
func blamesBusyMachine(r *runrecord.Record) bool {
	reasons := strings.Join(r.Reasons, " ")
	lateTooSoon := strings.Contains(reasons, "busy machine") || strings.Contains(reasons, "late from the start")
	return lateTooSoon && r.Host.Noise != nil && r.Host.Noise.Grade == "contaminated"
}
