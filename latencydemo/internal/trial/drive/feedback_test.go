package drive

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure/stamped"
	"felix/latencydemo/internal/trial/role"
)

func feedbackOf(t *testing.T, c workload.Case) *feedback {
	t.Helper()
	c.Load = workload.LoadSaturate
	c, err := c.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	return newFeedback(&c, 0, 1)
}

func withStamp(stamps ...stamped.Stamp) (payloads [][]byte) {
	for _, s := range stamps {
		payloads = append(payloads, make([]byte, stamped.StampLen))
		s.Put(payloads[len(payloads)-1])
	}
	return payloads
}

func TestPositions(t *testing.T) {
	const warmup, measured = stamped.PhaseWarmup, stamped.PhaseMeasure
	of := func(publisher uint32, phase stamped.Phase, seq uint64) stamped.Stamp {
		return stamped.Stamp{Tag: 1, Publisher: publisher, Phase: phase, Seq: seq}
	}
	unordered := workload.Case{Sharding: workload.ShardingRR, PubConns: 2}
	for _, tt := range []struct {
		name   string
		c      workload.Case
		stamps []stamped.Stamp
		want   []role.Position
	}{
		{"a gap is passed", workload.Case{}, []stamped.Stamp{of(0, measured, 0), of(0, measured, 5)}, []role.Position{{Phase: measured, Messages: 6}}},
		{"a gap that may close is not", unordered, []stamped.Stamp{of(0, measured, 0), of(0, measured, 5)}, []role.Position{{Phase: measured, Messages: 2}}},
		{"late warm-up", workload.Case{}, []stamped.Stamp{of(0, measured, 0), of(0, warmup, 90)}, []role.Position{{Phase: measured, Messages: 1}}},
		{"a count starts anew", unordered, []stamped.Stamp{of(0, warmup, 0), of(0, measured, 0)}, []role.Position{{Phase: measured, Messages: 1}}},
		{"foreign messages", workload.Case{}, []stamped.Stamp{{Tag: 2, Phase: measured}, {Tag: 1, Stream: 1, Phase: measured}, of(3, measured, 0)}, nil},
		{
			"publishers of one stream", workload.Case{Publishers: 4, Streams: 2}, []stamped.Stamp{of(2, warmup, 7), of(0, warmup, 3)},
			[]role.Position{{Lane: 0, Phase: warmup, Messages: 4}, {Lane: 2, Phase: warmup, Messages: 8}},
		},
	} {
		f := feedbackOf(t, tt.c)
		f.newCursor(0).advance(withStamp(tt.stamps...))
		if got := f.appendChanges(nil); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

// The reports follow the time and not the messages, and the last message is reported too.
func TestFeedbackIsRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const messages, gap = 10_000, 10 * time.Microsecond
		f := feedbackOf(t, workload.Case{})
		c := f.newCursor(0)
		reports := make(chan uint64, messages)
		go f.run(t.Context(), func(p []role.Position) { reports <- p[0].Messages })
		for seq := range uint64(messages) {
			c.advance(withStamp(stamped.Stamp{Tag: 1, Phase: stamped.PhaseMeasure, Seq: seq}))
			time.Sleep(gap)
		}
		time.Sleep(2 * feedbackPause)
		n, last := len(reports), uint64(0)
		for range n {
			last = <-reports
		}
		if most := int(messages*gap/feedbackPause) + 2; n > most || last != messages {
			t.Errorf("%d reports, up to message %d; want at most %d, up to %d", n, last, most, messages)
		}
	})
}

func TestPassedCountSumsLanesAndPhases(t *testing.T) {
	p := newPassedCount(&workload.Case{Publishers: 3, Streams: 2})
	p.pass([]role.Position{{Lane: 0, Phase: stamped.PhaseWarmup, Messages: 10}, {Lane: 1, Phase: stamped.PhaseMeasure, Messages: 4}})
	p.pass([]role.Position{{Lane: 0, Phase: stamped.PhaseMeasure, Messages: 3}, {Lane: 1, Phase: stamped.PhaseMeasure, Messages: 6}})
	p.pass([]role.Position{{Lane: 2, Phase: stamped.PhaseMeasure, Messages: 100}})
	if diff := cmp.Diff([]int64{113, 6}, []int64{p.byStream[0].Load(), p.byStream[1].Load()}); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}
