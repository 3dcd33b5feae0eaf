package measure_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

func TestReceiverSortsMessages(t *testing.T) {
	const payload = 64
	stamp := stamped.Stamp{Tag: tag, Publisher: 1, Stream: 2, Phase: stamped.PhaseMeasure, Intended: start, Sent: start}
	with := func(change func(*stamped.Stamp)) []byte {
		p := payloads(1, payload)[0]
		s := stamp
		change(&s)
		s.Put(p)
		fillerOf(p).Fill(p)
		return p
	}
	damaged := with(func(*stamped.Stamp) {})
	damaged[payload-1] ^= 1
	phaseless := with(func(s *stamped.Stamp) { s.Phase = 7 })

	r := newReceiver(t, "s", 2, 2, payload)
	for _, step := range []struct {
		what    string
		payload []byte
		count   func(*measure.ReceiverResult) *uint64
	}{
		{"the first", with(func(*stamped.Stamp) {}), func(r *measure.ReceiverResult) *uint64 { return &r.Delivered }},
		{"once more", with(func(*stamped.Stamp) {}), func(r *measure.ReceiverResult) *uint64 { return &r.Duplicate }},
		{"two further", with(func(s *stamped.Stamp) { s.Seq = 2 }), func(r *measure.ReceiverResult) *uint64 { return &r.Delivered }},
		{"another run's", with(func(s *stamped.Stamp) { s.Tag++ }), func(r *measure.ReceiverResult) *uint64 { return &r.Foreign }},
		{"another stream's", with(func(s *stamped.Stamp) { s.Stream++ }), func(r *measure.ReceiverResult) *uint64 { return &r.Foreign }},
		{"nobody's", with(func(s *stamped.Stamp) { s.Publisher = 2 }), func(r *measure.ReceiverResult) *uint64 { return &r.Foreign }},
		{"another run's, and short", with(func(s *stamped.Stamp) { s.Tag++ })[:40], func(r *measure.ReceiverResult) *uint64 { return &r.Foreign }},
		{"cut", with(func(s *stamped.Stamp) { s.Seq = 3 })[:payload-1], func(r *measure.ReceiverResult) *uint64 { return &r.Corrupt }},
		{"without a stamp", []byte("hello"), func(r *measure.ReceiverResult) *uint64 { return &r.Corrupt }},
		{"empty", nil, func(r *measure.ReceiverResult) *uint64 { return &r.Corrupt }},
		{"damaged", damaged, func(r *measure.ReceiverResult) *uint64 { return &r.Corrupt }},
		{"of no phase", phaseless, func(r *measure.ReceiverResult) *uint64 { return &r.Corrupt }},
		{"warm-up", with(func(s *stamped.Stamp) { s.Phase = stamped.PhaseWarmup }), func(r *measure.ReceiverResult) *uint64 { return &r.Warmup.Delivered }},
	} {
		want := r.Result()
		*step.count(&want)++
		r.RecordBatch([][]byte{step.payload}, start+ms)
		got := r.Result()
		for _, x := range []*measure.ReceiverResult{&got, &want} { // these fields follow from the counters
			x.DeliveredBytes, x.Publishers, x.Warmup.Publishers, x.Series = 0, nil, nil, nil
			x.EndToEnd, x.Network, x.LastAt = nil, nil, 0
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("%s: %s", step.what, d)
		}
	}
	res := r.Result()
	if d := cmp.Diff([]measure.Received{{Publisher: 1, Head: 3, Gaps: []measure.SeqRange{{First: 1, Last: 1}}, Duplicated: []measure.SeqRange{{First: 0, Last: 0}}}}, res.Publishers); d != "" {
		t.Error(d)
	}
	if res.EndToEnd.N() != 2 || res.Network.N() != 2 {
		t.Errorf("%d and %d latencies, want those of the 2 deliveries", res.EndToEnd.N(), res.Network.N())
	}
	if p := r.Progress(); p != (measure.Progress{Warmup: 1, WarmupLatencies: 1_000_000, Measured: 2, Bytes: 2 * payload, Passed: 3, Latency: 1e6}) {
		t.Errorf("Progress = %+v", p)
	}
}

// The stamp decides whether a message is measured. The mark decides only whether a warm-up message is late. A
// measured message may arrive before this process is marked, and a warm-up message after that.
func TestPhasesAreToldByStamps(t *testing.T) {
	s := newSender(t, 0, 1, 0)
	r := newReceiver(t, "s", 0, 1, 0)
	batch := payloads(3, 0)
	b := write(s, 0, batch, start, start)
	s.Published(b, start)
	r.RecordBatch(batch[:2], start+ms)
	s.Mark()
	measured := payloads(2, 0)
	m := write(s, 0, measured, start+3*ms, start+4*ms)
	if m.FirstSeq != 0 || m.Phase != stamped.PhaseMeasure {
		t.Errorf("first measured batch = %+v, want numbers from 0 in the measure phase", m)
	}
	s.Published(m, start+5*ms)
	r.RecordBatch(measured[:1], start+6*ms) // before the receiver's mark
	r.Mark(start + 7*ms)
	r.RecordBatch(batch[2:], start+8*ms) // late
	r.RecordBatch(measured[1:], start+9*ms)

	got := r.Result()
	if r.Progress().Warmup != 3 || got.LateWarmup != 1 || got.Delivered != 2 || got.LastAt != start+9*ms {
		t.Errorf("result = %+v", got)
	}
	sent := s.Result()
	if sent.Published != 2 || sent.FirstAt != start+4*ms || sent.LastAt != start+5*ms {
		t.Errorf("sender's result = %+v", sent)
	}
	if p := s.Progress(); p != (measure.Progress{Measured: 2, Bytes: 64}) {
		t.Errorf("sender's Progress = %+v", p)
	}
	e := make([]int64, 2)
	if s.AddExpected(stamped.PhaseWarmup, e); e[0] != 3 {
		t.Errorf("Expected(warmup) = %v", e)
	}
	if max := *sent.PublishDelay.Summary().MaxNs; max != ms {
		t.Errorf("PublishDelay max = %d, want sent - intended = %d", max, ms)
	}
	if max := *got.EndToEnd.Summary().MaxNs; max != 6*ms {
		t.Errorf("EndToEnd max = %d, want received - intended = %d", max, 6*ms)
	}
	if max := *got.Network.Summary().MaxNs; max != 5*ms {
		t.Errorf("Network max = %d, want received - sent = %d", max, 5*ms)
	}
}

// BenchmarkReceiver measures what recording costs. Watch the ns per message in a batch of 64: the bench may cost 5 %
// of a message.
func BenchmarkReceiver(b *testing.B) {
	for _, payload := range []int{0, 256, 4096} {
		b.Run(fmt.Sprint(payload), func(b *testing.B) {
			const batch = 64
			s, r := newSender(b, 0, 1, payload), newReceiver(b, "a", 0, 1, payload)
			s.Mark()
			buffers := payloads(batch, payload)
			now := start
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				write(s, 0, buffers, now, now)
				now += 50_000
				b.StartTimer()
				r.RecordBatch(buffers, now)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*batch), "ns/msg")
		})
	}
}
