package recorder

import (
	"math"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/measure"
)

// The time from the first to the last batch spans one interval less than there are batches.
func TestPublishRateHasNoFencepostError(t *testing.T) {
	for _, tt := range []struct {
		why       string
		c         workload.Case
		published int64
		took      time.Duration
		want      float64
	}{
		{"publishers share a schedule", workload.Case{Rate: 500, Publishers: 50}, 1000, 1998 * time.Millisecond, 500},
		{"the last batch is a short one", workload.Case{Rate: 5000, Batch: 700}, 10_000, 1960 * time.Millisecond, 5000},
		{"each waits for its acks", workload.Case{Publishers: 2}, 22, time.Second, 20},
		{"a flood", workload.Case{Batch: 10}, 1000, time.Second, 1000},
	} {
		raw := float64(tt.published) / tt.took.Seconds()
		m := &measure.Merged{Published: uint64(tt.published), Rates: runrecord.Rates{PublishedMsgsPerSec: &raw, PublishedBytesPerSec: &raw}}
		if got := *(&job{Plan: resolved(t, tt.c)}).publishRate(m).msgs; math.Abs(got-tt.want) > 1e-6 {
			t.Errorf("%s: %v messages/s, want %v", tt.why, got, tt.want)
		}
	}
}
