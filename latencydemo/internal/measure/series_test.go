package measure

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/internal/measure/stamped"
)

func TestBinsAreWithinTwoPercent(t *testing.T) {
	last := -1
	for _, v := range []int64{0, 1, 31, 32, 63, 64, 65, 100, 1000, 12_345, 1 << 20, 987_654_321, 1<<42 - 1} {
		bin := binOf(v)
		if bin < last {
			t.Errorf("binOf(%d) = %d, below that of a smaller value, %d", v, bin, last)
		}
		last = bin
		if off := float64(binValue(bin)-v) / float64(max(v, 1)); off > 0.016 || off < -0.016 {
			t.Errorf("%d comes back as %d", v, binValue(bin))
		}
	}
	for bin := range binCount {
		if got := binOf(binValue(bin)); got != bin {
			t.Fatalf("binOf(binValue(%d)) = %d", bin, got)
		}
	}
	if binOf(-1) != 0 || binOf(1<<62) != binCount-1 {
		t.Error("out of range values are not clamped")
	}
}

func newReceiverSeries() *receiverSeries { return &receiverSeries{maxBytes: maxSeriesBytes} }
func newSenderSeries() *senderSeries     { return &senderSeries{maxBytes: maxSeriesBytes} }

// After an hour, a series put all further messages into its last interval. Rates over time, backlog and percentiles of a
// longer run were wrong, and nothing said so.
func TestRunOfDays(t *testing.T) {
	const (
		second = int64(time.Second)
		day    = 86_400 * second
		begin  = 12_345*second + 678
		size   = 100
		lag    = 5 * second
	)
	// One message a second for two days, then two a second for a day, each delivered 5 s later.
	sent, received := newSenderSeries(), newReceiverSeries()
	var messages uint64
	for at := begin; at < begin+3*day; at += second {
		perSecond, latency := int64(1), int64(1000)
		if at >= begin+2*day {
			perSecond, latency = 2, 8000
		}
		for range perSecond {
			sent.record(at, 0, 1, size)
			received.record(at+lag, latency, 0, size)
			messages++
		}
	}
	sent.flush()
	if n := len(sent.packed) + len(received.result()); n > 1<<20 {
		t.Errorf("three days take %d bytes, want less than 1 MiB", n)
	}
	m, err := Merge(
		[]SenderResult{{PayloadLen: size, Series: sent.packed, FirstAt: begin, LastAt: begin + 3*day - second}},
		[]ReceiverResult{{PayloadLen: size, Series: received.result(), LastAt: begin + 3*day - second + lag}})
	if err != nil {
		t.Fatal(err)
	}

	const length = 51_200 * int64(time.Millisecond)
	if got, want := len(m.Intervals), int(3*day/length); got < want || got > want+2 {
		t.Fatalf("%d intervals, want %d of 51.2 s", got, want)
	}
	var published, delivered uint64
	for i, interval := range m.Intervals {
		published += interval.Published
		delivered += interval.Delivered
		atChange := interval.AtNs > 2*day && interval.AtNs < 2*day+length+lag
		if i < 2 || i >= len(m.Intervals)-2 || atChange {
			continue
		}
		perSecond, latency := uint64(1), int64(1000)
		if interval.AtNs > 2*day {
			perSecond, latency = 2, 8000
		}
		plausible := func(n uint64) bool { return n == 51*perSecond || n == 52*perSecond }
		if interval.AtNs-m.Intervals[i-1].AtNs != length || !plausible(interval.Published) || !plausible(interval.Delivered) ||
			interval.BacklogBytes != int64(5*perSecond*size) || *interval.P50Ns != binValue(binOf(latency)) {
			t.Fatalf("interval %d: %+v, want %d messages a second with a median of %d ns", i, interval, perSecond, latency)
		}
	}
	if published != messages || delivered != messages {
		t.Errorf("%d published and %d delivered, want %d", published, delivered, messages)
	}
	// The last half has half a day at 100 B/s, and a day at 200 B/s.
	if got := *m.Rates.LastHalfBytesPerSec; math.Abs(got-500.0/3) > 0.1 {
		t.Errorf("last half: %.1f B/s, want 166.7", got)
	}
}

func TestSeriesIsBounded(t *testing.T) {
	s := newSenderSeries()
	for at := int64(0); at/intervalNs < maxIntervalNumber; at = s.end { // a message in every interval, for 146 years
		s.record(at, 0, 1, 100)
	}
	s.flush()
	intervals, err := parseSenderSeries(s.packed)
	if err != nil {
		t.Fatal(err)
	}
	if got := intervals[fineIntervals-1].number; got != fineIntervals-1 {
		t.Errorf("the last interval of the first hour has the number %d, want intervals of 100 ms", got)
	}
}

func TestSeriesRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 5))
	s := newReceiverSeries()
	p := newSenderSeries()
	type cell struct {
		got     uint64
		bytes   uint64
		skipped int64
		sent    [5]uint64
	}
	want := map[int64]*cell{}
	at := int64(1 << 50)
	for range 5000 {
		at += r.Int64N(intervalNs*9/10) * r.Int64N(3)
		c := want[at/intervalNs]
		if c == nil {
			c = &cell{}
			want[at/intervalNs] = c
		}
		if r.IntN(2) == 0 {
			skipped, bytes := r.Int64N(50), r.Uint64N(5000)
			s.record(at, r.Int64N(1e9), skipped, bytes)
			c.bytes += bytes
			c.got++
			c.skipped = skipped
		} else {
			stream := uint32(r.IntN(5))
			p.record(at, stream, 3, 3*uint64(stream+1))
			c.sent[stream] += 3
		}
	}
	s.flush()
	p.flush()
	got, err := parseReceiverSeries(s.packed)
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range got {
		w := want[g.number]
		bins := latencyBins{}
		bins.add(g.packedBins)
		binned := bins.sampleCount()
		if w == nil || g.messages != w.got || g.bytes != w.bytes || g.missing != w.skipped || binned != w.got {
			t.Fatalf("interval %d: got %+v, want %+v", g.number, g, w)
		}
		w.got = 0
	}
	sent, err := parseSenderSeries(p.packed)
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range sent {
		for _, c := range g.byStream {
			if want[g.number].sent[c.stream] != c.messages || c.bytes != c.messages*uint64(c.stream+1) {
				t.Fatalf("interval %d: stream %d has %d", g.number, c.stream, c.messages)
			}
			want[g.number].sent[c.stream] = 0
		}
	}
	for at, w := range want {
		if w.got != 0 || w.sent != [5]uint64{} {
			t.Errorf("interval %d is lost: %+v", at, w)
		}
	}
}

func FuzzParseSeries(f *testing.F) {
	s := newReceiverSeries()
	p := newSenderSeries()
	for i := range int64(40) {
		s.record(i*intervalNs*7/10, i*i, i%5, uint64(i))
		p.record(i*intervalNs*7/10, uint32(i%3), 2, 9)
	}
	s.flush()
	p.flush()
	f.Add(s.packed)
	f.Add(p.packed)
	f.Add(joinedTo(firstCoarseDoubling, s.packed))
	f.Add([]byte{0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		// No input may cause a panic, neither here nor in Merge.
		shape := stamped.PayloadLen(0)
		sender := SenderResult{PayloadLen: shape, Series: b}
		receiver := ReceiverResult{PayloadLen: shape, Series: b}
		_, _ = Merge([]SenderResult{sender}, nil)
		m, _ := Merge(nil, []ReceiverResult{receiver})
		for _, arrivals := range m.Subscribers() {
			for i := range arrivals {
				for peak := range arrivals[i].Peaks() {
					peak.Above(minPeak)
				}
			}
		}
	})
}

// Counts and latencies add up exactly however often a series is joined, and it stays within its memory.
func TestJoinedSeriesLosesNothing(t *testing.T) {
	const begin, length, size = 77*intervalNs + 5, int64(20 * time.Minute), 100
	for name, tt := range map[string]struct {
		latency      func(*rand.Rand) int64
		wantUnlisted bool
	}{
		"short latencies": {func(r *rand.Rand) int64 { return 1e5 + r.Int64N(4e6) }, false},
		"all are peaks":   {func(r *rand.Rand) int64 { return 3e7 + r.Int64N(1e9) }, true},
	} {
		random := rand.New(rand.NewPCG(3, 4))
		s, sent := &receiverSeries{maxBytes: minSeriesBytes}, &senderSeries{maxBytes: minSeriesBytes / 4}
		type sums struct {
			Published, Messages, Bytes uint64
			Bins                       latencyBins
			Unlisted                   bool
		}
		want, got := sums{Unlisted: tt.wantUnlisted}, sums{}
		for at := int64(begin); at < begin+length; at += random.Int64N(2e7) {
			latency := tt.latency(random)
			sent.record(at, 0, 1, size)
			if s.record(at, latency, 0, size); latency > s.slowest.LatencyNs {
				s.slowest = Message{DueNs: at - latency, LatencyNs: latency}
			}
			want.Published, want.Messages, want.Bytes = want.Published+1, want.Messages+1, want.Bytes+size
			want.Bins[binOf(latency)]++
		}
		sent.flush()
		series := s.result()
		if len(series) > minSeriesBytes*5/4 || len(sent.packed) > minSeriesBytes/4 {
			t.Errorf("%s: the series take %d and %d bytes", name, len(series), len(sent.packed))
		}
		m, err := Merge([]SenderResult{{PayloadLen: size, Series: sent.packed, Doublings: sent.doublings}}, []ReceiverResult{{PayloadLen: size, Series: series}})
		if err != nil {
			t.Fatal(err)
		}
		for i, in := range m.Intervals {
			got.Published, got.Messages, got.Bytes = got.Published+in.Published, got.Messages+in.Delivered, got.Bytes+in.DeliveredBytes
			got.Bins.add(m.timeline.latencies[i])
		}
		for _, arrivals := range m.Subscribers() {
			got.Unlisted = slices.ContainsFunc(arrivals, func(a Arrivals) bool { return a.UnlistedWaitNs > 0 })
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
