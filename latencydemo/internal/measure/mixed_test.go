package measure_test

import (
	"testing"

	"felix/latencydemo/internal/measure"
)

// Messages of several sizes must be counted with their real bytes: in the sender, the receiver, the rates, the
// intervals and the backlog. Earlier, the mean size was multiplied by the number of messages.
func TestMixedSizesAreCountedAsTheyAre(t *testing.T) {
	const small, large, mean = 100, 4000, 490 // 90 and 10 %
	s := newSender(t, 0, 1, mean)
	r, err := measure.NewReceiver(measure.ReceiverConfig{
		ID: "0.0", Tag: tag, Publishers: 1, OrderPromised: true, PayloadLen: mean,
		Fillers: []*measure.Filler{measure.NewFiller(1, small), measure.NewFiller(1, large)},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Mark()
	r.Mark(start)
	publish := func(size, n int, at int64) (measure.Batch, [][]byte) {
		batch := payloads(n, size)
		b := write(s, 0, batch, at, at)
		s.Published(b, at)
		return b, batch
	}
	at := start + ms
	_, first := publish(small, 3, at)
	r.RecordBatch(first, at+ms)
	_, second := publish(large, 2, at+interval)
	r.RecordBatch(second, at+interval+ms)
	refused, _ := publish(large, 4, at+interval)
	s.Refused(refused, "overloaded")
	unsent := write(s, 0, payloads(1, small), at+interval, at+interval)
	s.Unsent(unsent, "closed")

	if got := s.Progress(); got.Measured != 9 || got.Bytes != 3*small+6*large {
		t.Errorf("sender's progress %+v", got)
	}
	if got := r.Progress(); got.Measured != 5 || got.Bytes != 3*small+2*large {
		t.Errorf("receiver's progress %+v", got)
	}
	sent, received := cross(t, s.Result()), cross(t, r.Result())
	if sent.PublishedBytes != 3*small+2*large {
		t.Errorf("published %d bytes, want those of what was neither refused nor unsent, %d", sent.PublishedBytes, 3*small+2*large)
	}
	if received.DeliveredBytes != 3*small+2*large || received.Corrupt != 0 {
		t.Errorf("received %d bytes, %d corrupt", received.DeliveredBytes, received.Corrupt)
	}
	m, err := measure.Merge([]measure.SenderResult{sent}, []measure.ReceiverResult{received})
	if err != nil {
		t.Fatal(err)
	}
	if m.Rates.RunBytes != 3*small+2*large || m.DeliveredBytes != 3*small+2*large {
		t.Errorf("run of %d bytes, %d delivered", m.Rates.RunBytes, m.DeliveredBytes)
	}
	if len(m.Intervals) != 2 || m.Intervals[0].DeliveredBytes != 3*small || m.Intervals[1].DeliveredBytes != 2*large || m.Intervals[0].PublishedBytes != 3*small {
		t.Errorf("intervals %+v", m.Intervals)
	}
	// A message is corrupt if no message of the run has its length, or if its bytes do not fit its length.
	odd := payloads(1, 200)[0]
	copy(odd, first[0][:measure.StampLen])
	damaged := payloads(1, large)[0]
	copy(damaged, second[0][:measure.StampLen])
	fillerOf(damaged).Fill(damaged)
	damaged[large-1] ^= 1
	r.RecordBatch([][]byte{odd}, at)
	r.RecordBatch([][]byte{damaged}, at)
	if got := r.Result(); got.Corrupt != 2 {
		t.Errorf("%d corrupt, want 2", got.Corrupt)
	}
}
