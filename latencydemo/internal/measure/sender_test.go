package measure_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

func TestSenderExcludesWhatFailed(t *testing.T) {
	s := newSender(t, 3, 2, 0)
	s.Mark()
	buffers := payloads(4, 0)
	batches := make([]measure.Batch, 5)
	for i := range batches {
		batches[i] = write(s, 1, buffers, start, start)
		if i != 4 {
			s.Published(batches[i], start+ms)
		}
	}
	s.Unsent(batches[4], "connection closed")
	s.Acked(batches[0], start+2*ms)
	s.Refused(batches[1], "overloaded")
	s.Failed(batches[2], "ack timeout")
	s.Failed(batches[3], "connection closed")
	got := cross(t, s.Result())
	want := measure.SentStream{
		Stream: 1, Offered: 20, Refused: 4, Failed: 12,
		Excluded: []measure.SeqRange{{First: 4, Last: 19}}, InDoubt: []measure.SeqRange{{First: 8, Last: 19}},
		Unsent: []measure.SeqRange{{First: 16, Last: 19}},
	}
	if d := cmp.Diff([]measure.SentStream{want}, got.Streams); d != "" {
		t.Error(d)
	}
	if got.Offered != 20 || got.Published != 4 {
		t.Errorf("offered %d published %d, want 20 and 4", got.Offered, got.Published)
	}
	if d := cmp.Diff(map[string]uint64{"overloaded": 4}, got.Refused); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(map[string]uint64{"ack timeout": 4, "connection closed": 8}, got.Failed); d != "" {
		t.Error(d)
	}
	if got.AckRTT.N() != 1 || *got.AckRTT.Summary().MaxNs != 2*ms {
		t.Errorf("AckRTT = %+v, want one sample of 2 ms", got.AckRTT.Summary())
	}
}

func TestCausesAreBounded(t *testing.T) {
	s := newSender(t, 0, 1, 0)
	s.Mark()
	buffers := payloads(1, 0)
	const n = 500
	for i := range n {
		s.Failed(write(s, 0, buffers, start, start), fmt.Sprint("cause ", i))
	}
	got := s.Result()
	var sum uint64
	for _, c := range got.Failed {
		sum += c
	}
	if len(got.Failed) > 65 || sum != n {
		t.Errorf("%d causes of %d failures, want at most 65 of %d", len(got.Failed), sum, n)
	}
}

func TestOutOfRangeCallsAreHarmless(t *testing.T) {
	s := newSender(t, 0, 1, 0)
	if b := write(s, 9, payloads(1, 0), start, start); b != (measure.Batch{}) {
		t.Errorf("Stamp of an unknown stream = %+v, want nothing", b)
	}
	s.Published(measure.Batch{}, start)
	s.Acked(measure.Batch{}, start)
	s.Refused(measure.Batch{Phase: stamped.PhaseMeasure, Stream: 9, Count: 1}, "x")
	s.Failed(measure.Batch{Phase: 9, Count: 1}, "x")
	if r := s.Result(); r.Offered != 0 || r.Published != 0 || len(r.Failed)+len(r.Refused) != 0 {
		t.Errorf("result = %+v, want nothing", r)
	}
}

func BenchmarkSender(b *testing.B) {
	const batch = 64
	s := newSender(b, 0, 1, 256)
	s.Mark()
	buffers := payloads(batch, 256)
	now := start
	b.ReportAllocs()
	for b.Loop() {
		x := write(s, 0, buffers, now, now)
		now += 50_000
		s.Published(x, now)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*batch), "ns/msg")
}
