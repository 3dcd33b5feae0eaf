package measure_test

import (
	"math"
	"testing"

	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

// flow simulates a run with one publisher and one or more subscribers, in steps of 10 ms. In step i, publish(i)
// messages are sent, and deliver[k](i) of the messages sent so far arrive at subscriber k.
type flow struct {
	steps   int
	publish func(step int) int
	deliver []func(step int) int
	payload int
	offset  int64 // of the first step, ns
}

func (f flow) play(t *testing.T) ([]measure.SenderResult, []measure.ReceiverResult) {
	t.Helper()
	s := newSender(t, 0, 1, f.payload)
	s.Mark()
	var receivers []*measure.Receiver
	for k := range f.deliver {
		receivers = append(receivers, newReceiver(t, string(rune('a'+k)), 0, 1, f.payload))
	}
	var sent [][]byte
	done := make([]int, len(receivers))
	for i := range f.steps {
		at := start + f.offset + int64(i)*10*ms
		if n := f.publish(i); n > 0 {
			b := payloads(n, f.payload)
			s.Published(write(s, 0, b, at, at), at)
			sent = append(sent, b...)
		}
		for k, r := range receivers {
			n := min(f.deliver[k](i), len(sent)-done[k])
			r.RecordBatch(sent[done[k]:done[k]+n], at)
			done[k] += n
		}
	}
	var rr []measure.ReceiverResult
	for _, r := range receivers {
		rr = append(rr, cross(t, r.Result()))
	}
	return []measure.SenderResult{cross(t, s.Result())}, rr
}

func constant(n int) func(int) int { return func(int) int { return n } }

func near(t *testing.T, what string, got *float64, want float64) {
	t.Helper()
	if got == nil {
		t.Errorf("%s = null, want %v", what, want)
	} else if math.Abs(*got-want) > 0.02*want {
		t.Errorf("%s = %v, want %v", what, *got, want)
	}
}

// In a flow that keeps up, all rates must agree, wherever in an interval the run begins.
func TestSteadyFlow(t *testing.T) {
	for _, offset := range []int64{0, 37 * ms, 99 * ms} {
		f := flow{steps: 300, publish: constant(10), deliver: []func(int) int{constant(10), constant(10)}, payload: 100, offset: offset}
		m, err := measure.Merge(f.play(t))
		if err != nil {
			t.Fatal(err)
		}
		near(t, "published msgs/s", m.Rates.PublishedMsgsPerSec, 1000)
		near(t, "delivered msgs/s", m.Rates.DeliveredMsgsPerSec, 2000)
		near(t, "headline", m.Rates.DeliveredBytesPerSec, 200_000)
		near(t, "steady", m.Rates.SteadyBytesPerSec, 200_000)
		near(t, "last half", m.Rates.LastHalfBytesPerSec, 200_000)
		if *m.Rates.DrainShare != 0 || m.Rates.PeakBacklogBytes != 0 || m.Rates.RunBytes != 300_000 {
			t.Errorf("drain %v, backlog %d, run bytes %d, want 0, 0, 300000", *m.Rates.DrainShare, m.Rates.PeakBacklogBytes, m.Rates.RunBytes)
		}
		if change, found := m.Flow().Unsteady(measure.SteadyTolerance); found {
			t.Errorf("offset %d: unsteady: %+v", offset, change)
		}
		for _, iv := range m.Intervals {
			if iv.AtNs <= 0 {
				t.Errorf("interval ends at %d, before the window begins", iv.AtNs)
			}
		}
	}
}

// A run that fits into the buffers must not look fast. Its publisher finishes at once, and the measured rate is only
// that of the drain.
func TestAbsorbedFlow(t *testing.T) {
	f := flow{
		steps: 200, payload: 100,
		publish: func(i int) int {
			if i < 50 {
				return 40
			}
			return 0
		},
		deliver: []func(int) int{constant(40), constant(10)},
	}
	m, err := measure.Merge(f.play(t))
	if err != nil {
		t.Fatal(err)
	}
	// When the publisher stopped, the slowest subscriber had received 500 of 2,000 messages.
	if got := m.Rates.PeakBacklogBytes; got != 150_000 {
		t.Errorf("peak backlog = %d, want 150000", got)
	}
	near(t, "drain share", m.Rates.DrainShare, 0.75)
	if m.Rates.SteadyBytesPerSec != nil {
		t.Errorf("steady = %v, but the backlog never stopped growing", *m.Rates.SteadyBytesPerSec)
	}
	near(t, "last half", m.Rates.LastHalfBytesPerSec, 100_000)
}

// The backlog grows for a second. Then the path slows the publisher down. The steady rate must cover only the time
// after that.
func TestBacklogThatFillsUp(t *testing.T) {
	f := flow{
		steps: 500, payload: 100,
		publish: func(i int) int {
			switch {
			case i < 100:
				return 60
			case i < 400:
				return 20
			}
			return 0
		},
		deliver: []func(int) int{func(i int) int {
			if i < 50 {
				return 0 // the path starts late
			}
			return 20 + 8*(i/450)*20
		}},
	}
	m, err := measure.Merge(f.play(t))
	if err != nil {
		t.Fatal(err)
	}
	near(t, "steady", m.Rates.SteadyBytesPerSec, 200_000)
	if got := m.Rates.PeakBacklogBytes; got != 500_000 {
		t.Errorf("peak backlog = %d, want 500000", got)
	}
}

// Messages that never arrive must not count as backlog. Otherwise every run that drops messages would count as
// absorbed by buffers. Messages that are only late do count.
func TestLostMessagesAreNoBacklog(t *testing.T) {
	for _, tt := range []struct {
		name string
		late bool // the skipped half arrives at the end
		want int64
	}{
		{"lost", false, 0},
		{"late", true, 1000 * 100},
	} {
		s := newSender(t, 0, 1, 100)
		s.Mark()
		r := newReceiver(t, "a", 0, 1, 100)
		var held [][]byte
		at := start
		for range 200 {
			b := payloads(10, 100)
			s.Published(write(s, 0, b, at, at), at)
			r.RecordBatch(b[5:], at)
			held = append(held, b[:5]...)
			at += 10 * ms
		}
		if tt.late {
			r.RecordBatch(held, at)
		}
		m, err := measure.Merge([]measure.SenderResult{s.Result()}, []measure.ReceiverResult{r.Result()})
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Rates.PeakBacklogBytes; got != tt.want {
			t.Errorf("%s: peak backlog = %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestSeriesJoinsNeighbours(t *testing.T) {
	f := flow{steps: 1000, publish: constant(30), deliver: []func(int) int{constant(30)}, payload: 32}
	m, err := measure.Merge(f.play(t))
	if err != nil {
		t.Fatal(err)
	}
	if len(m.Intervals) != 100 {
		t.Fatalf("%d intervals, want 100", len(m.Intervals))
	}
	if m.Intervals[0].P50Ns == nil || m.Intervals[0].P99Ns != nil {
		t.Error("300 deliveries an interval: want p50, and no p99")
	}
	for _, limit := range []int{1, 3, 7, 99, 100, 1000, 0} {
		joined := m.Series(limit)
		if len(joined) > max(limit, 1) {
			t.Errorf("Series(%d) has %d intervals", limit, len(joined))
		}
		var published, delivered uint64
		for _, iv := range joined {
			published += iv.Published
			delivered += iv.Delivered
		}
		if published != 30_000 || delivered != 30_000 {
			t.Errorf("Series(%d) holds %d and %d messages, want 30000", limit, published, delivered)
		}
		if last := joined[len(joined)-1]; last.AtNs != m.Intervals[99].AtNs {
			t.Errorf("Series(%d) ends at %d, want %d", limit, last.AtNs, m.Intervals[99].AtNs)
		}
	}
	if iv := m.Series(10)[0]; iv.P99Ns == nil {
		t.Error("3,000 deliveries in a joined interval: want p99")
	}
}

func TestMergeOfNothing(t *testing.T) {
	m, err := measure.Merge(nil, nil)
	if err != nil || len(m.Intervals) != 0 || m.Rates.DeliveredBytesPerSec != nil || m.Rates.DrainShare != nil || m.EndToEnd.N() != 0 {
		t.Errorf("Merge() = %+v, %v", m, err)
	}
	// All messages of this publisher got lost.
	f := flow{steps: 50, publish: constant(1), deliver: []func(int) int{constant(0)}, payload: 32}
	m, err = measure.Merge(f.play(t))
	if err != nil || m.Rates.DeliveredBytesPerSec != nil || m.Rates.SteadyBytesPerSec != nil || m.Published != 50 {
		t.Errorf("nothing delivered: %+v, %v", m.Rates, err)
	}
	if m.Rates.PeakBacklogBytes != 50*32 {
		t.Errorf("nothing delivered: backlog %d, want %d", m.Rates.PeakBacklogBytes, 50*32)
	}
}

func TestMergeRefusesStrangers(t *testing.T) {
	a, b := newSender(t, 0, 1, 100).Result(), newReceiver(t, "a", 0, 1, 200).Result()
	if _, err := measure.Merge([]measure.SenderResult{a}, []measure.ReceiverResult{b}); err == nil {
		t.Error("payloads of 100 and 200 bytes merge")
	}
	b = newReceiver(t, "a", 0, 1, 100).Result()
	b.Series = []byte{1}
	if _, err := measure.Merge(nil, []measure.ReceiverResult{b}); err == nil {
		t.Error("a broken series merges")
	}
}

// Messages of several sizes must be counted with their real bytes: in the sender, the receiver, the rates, the
// intervals and the backlog. Earlier, the mean size was multiplied by the number of messages.
func TestMixedSizesAreCountedAsTheyAre(t *testing.T) {
	const small, large, mean = 100, 4000, 490 // 90 and 10 %
	s := newSender(t, 0, 1, mean)
	r, err := measure.NewReceiver(measure.ReceiverConfig{
		ID: "0.0", Tag: tag, Publishers: 1, OrderPromised: true, PayloadLen: mean,
		Fillers: []*stamped.Filler{stamped.NewFiller(1, small), stamped.NewFiller(1, large)},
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
	copy(odd, first[0][:stamped.StampLen])
	damaged := payloads(1, large)[0]
	copy(damaged, second[0][:stamped.StampLen])
	fillerOf(damaged).Fill(damaged)
	damaged[large-1] ^= 1
	r.RecordBatch([][]byte{odd}, at)
	r.RecordBatch([][]byte{damaged}, at)
	if got := r.Result(); got.Corrupt != 2 {
		t.Errorf("%d corrupt, want 2", got.Corrupt)
	}
}
