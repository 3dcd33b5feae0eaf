package drive

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/runplan"
)

// What one subscriber's queue holds was the lead of all streams together.
func TestEachStreamHasItsLead(t *testing.T) {
	const streams, capacity, delay = 8, 16 << 10, 20 * time.Millisecond
	c := workload.Case{Payload: 1024, Streams: streams, Publishers: streams}
	type outcome struct {
		FirstKeptUp, LastKeptUp, WithinQueues bool
		Code                                  finding.Code
	}
	for _, tt := range []struct {
		name     string
		from, to time.Duration // in which the first stream loses everything
		want     outcome
	}{
		{"sound", 0, 0, outcome{FirstKeptUp: true, LastKeptUp: true, WithinQueues: true}},
		{"one loses all that it has in flight", time.Second, 1100 * time.Millisecond, outcome{FirstKeptUp: true, LastKeptUp: true, WithinQueues: true}},
		{"one falls silent", time.Second, time.Hour, outcome{LastKeptUp: true, WithinQueues: true, Code: finding.CodeStalled}},
	} {
		var lost int64
		p := &pipe{rate: steady(1e9), delay: delay, capacity: capacity, lose: func(at time.Duration, stream int) bool {
			if stream != 0 || at < tt.from || at >= tt.to {
				return false
			}
			lost += int64(c.Payload)
			return true
		}}
		_, _, err := p.saturate(t, c, runplan.Sizes{Duration: 7 * time.Second})
		const probeBytes = 6 << 10
		enough := int64(0.8 * capacity * p.last.Seconds() / delay.Seconds())
		got := outcome{
			FirstKeptUp: p.delivered[0] > enough, LastKeptUp: p.delivered[streams-1] > enough,
			WithinQueues: lost <= capacity+probeBytes && p.peak <= streams*capacity,
		}
		if err != nil {
			got.Code = finding.CodeOf(err)
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

// A server that pays for each turn of each client is slow with a small lead, and its low rate kept the lead small.
func TestLeadOutgrowsTheTurnsOfManyClients(t *testing.T) {
	const perTurn, bytesPerSec = 200 * time.Microsecond, 100e6
	for _, streams := range []int{8, 80, 800} {
		limit := newLeadLimit(&workload.Case{Payload: 256, Batch: 1, Streams: streams}, 0)
		limit.observe(0, time.Microsecond, 256)
		var now, round time.Duration
		for ; now < 4*time.Second; now += round {
			round = perTurn*time.Duration(min(int64(streams), limit.bytes/256)) + time.Duration(float64(limit.bytes)/bytesPerSec*1e9)
			limit.observe(int64(now), round, limit.bytes)
		}
		if share := float64(limit.bytes) / round.Seconds() / bytesPerSec; share < 0.75 {
			t.Errorf("%d streams: %.2f of the server's rate", streams, share)
		}
	}
}

func TestLeadOfManyClientsFitsIntoAGivenRun(t *testing.T) {
	const ms = time.Millisecond
	want := map[time.Duration]time.Duration{0: 200 * ms, 3 * time.Second: 300 * ms, time.Minute: 800 * ms}
	got := map[time.Duration]time.Duration{}
	for duration := range want {
		limit := newLeadLimit(&workload.Case{Payload: 256, Batch: 1, Streams: 800}, 0)
		limit.fitInto(duration)
		got[duration] = limit.slack
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("slack by duration (-want +got):\n%s", diff)
	}
}
