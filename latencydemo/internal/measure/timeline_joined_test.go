package measure_test

import (
	"testing"

	"felix/latencydemo/internal/measure"
)

// At 500 messages a second, an interval has a p50 but no p99. That of 20 intervals together must show the slow stretch, and
// nothing may be said of an interval without deliveries.
func TestIntervalsAreJoinedForPercentiles(t *testing.T) {
	s := newSender(t, 0, 1, 100)
	s.Mark()
	r := newReceiver(t, "a", 0, 1, 100)
	for step := range int64(700) {
		at := start + step*10*ms
		b := payloads(5, 100)
		s.Published(write(s, 0, b, at, at), at)
		if frozen := step >= 300 && step < 340; frozen {
			r.RecordBatch(b, start+3400*ms)
		} else {
			r.RecordBatch(b, at+ms)
		}
	}
	m, err := measure.Merge([]measure.SenderResult{s.Result()}, []measure.ReceiverResult{r.Result()})
	if err != nil {
		t.Fatal(err)
	}
	for _, iv := range m.Intervals {
		switch p99 := iv.JoinedP99Ns; {
		case (p99 == nil) != (iv.Delivered == 0), iv.P50Ns != nil && iv.JoinedP50Ns != nil:
			t.Errorf("at %d ns: %+v", iv.AtNs, iv)
		case p99 == nil:
		case iv.AtNs > 2500*ms && iv.AtNs < 3600*ms && *p99 < 300*ms, (iv.AtNs < 1900*ms || iv.AtNs > 4300*ms) && *p99 > 2*ms:
			t.Errorf("at %d ns: p99 of %d ns", iv.AtNs, *p99)
		}
	}
}
