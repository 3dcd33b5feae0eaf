package transport

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"go.uber.org/goleak"
)

func TestMonitorBothEnds(t *testing.T) {
	server, client := NewMonitor(10*time.Millisecond), NewMonitor(-1)
	dialled, accepted := pair(t, Config{Monitor: server, Role: "broker"}, Config{Monitor: client, Role: "publisher"})
	bulk(t, dialled, accepted, 4<<20)
	server.Mark()
	client.Mark()
	bulk(t, dialled, accepted, 4<<20)
	if err := dialled.Close(CodeDone, "finished"); err != nil {
		t.Fatal(err)
	}
	<-accepted.done

	for _, tt := range []struct {
		name    string
		monitor *Monitor
		role    string
		reason  string
	}{
		{"broker", server, "broker", "finished"},
		{"publisher", client, "publisher", "finished"},
	} {
		lines := tt.monitor.Timelines()
		if len(lines) != 1 {
			t.Fatalf("%s: %d timelines, want 1", tt.name, len(lines))
		}
		line := lines[0]
		f := line.Final
		if !f.Closed || !strings.Contains(f.CloseReason, tt.reason) || f.Role != tt.role {
			t.Errorf("%s: final %+v", tt.name, f)
		}
		if f.BytesSent+f.BytesReceived < 8<<20 || f.MTUBytes == nil || f.CwndBytes == 0 || f.RTTMin == 0 {
			t.Errorf("%s: final %+v", tt.name, f)
		}
		if m := line.Marked; m == nil || m.Closed || m.BytesSent+m.BytesReceived < 4<<20 || m.BytesSent+m.BytesReceived >= f.BytesSent+f.BytesReceived {
			t.Errorf("%s: marked %+v", tt.name, m)
		}
		if line.Socket.SendBufferGranted == 0 {
			t.Errorf("%s: socket %+v", tt.name, line.Socket)
		}
		totals := tt.monitor.Totals()[tt.role]
		if totals.Conns != 1 || totals.Open != 0 || totals.BytesSent != f.BytesSent || totals.DatagramsSent != *f.DatagramsSent {
			t.Errorf("%s: totals %+v, final %+v", tt.name, totals, f)
		}
	}
	if n := len(client.Timelines()[0].Samples); n != 0 {
		t.Errorf("%d samples with an interval below 0, want none", n)
	}
	// The two ends can be matched by their addresses.
	a, b := server.Finals()[0].Final, client.Finals()[0].Final
	if a.Local != b.Remote || a.Remote != b.Local {
		t.Errorf("ends %s-%s and %s-%s do not join", a.Local, a.Remote, b.Local, b.Remote)
	}
}

func TestMonitorSamplesAtInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMonitor(0)
		net := newSimNetwork(t, 10*time.Millisecond)
		dialled, _ := net.pair(t, Config{}, Config{Monitor: m})
		pass(10*250*time.Millisecond + time.Millisecond)
		line := m.Timelines()[0]
		if len(line.Samples) != 10 || line.Interval != 250*time.Millisecond {
			t.Fatalf("%d samples at %v, want 10 at 250 ms", len(line.Samples), line.Interval)
		}
		for i, s := range line.Samples {
			if got := s.At.Sub(line.Samples[0].At); got != time.Duration(i)*250*time.Millisecond {
				t.Errorf("sample %d is %v after the first", i, got)
			}
			if s.ID != dialled.ID() || s.Remote == "" || s.RTTSmoothed < 20*time.Millisecond {
				t.Errorf("sample %d = %+v", i, s)
			}
		}
		if line.Final.Closed || line.Final.At.Before(line.Samples[9].At) {
			t.Errorf("final of an open connection = %+v", line.Final)
		}
	})
}

func TestManyConnectionsShareTheRoomForSamples(t *testing.T) {
	for conns, want := range map[int]int{1: 2048, 4: 2048, 10: 818, 100: 128, 10_000: 128} {
		if got := samplesForEach(conns); got != want {
			t.Errorf("%d connections have %d samples each, want %d", conns, got, want)
		}
	}
}

func TestTimelineIsBounded(t *testing.T) {
	// This takes hours of the bubble's time. At most 2,048 samples are kept, and the interval tells
	// the time between them.
	began := time.Now()
	tl := &timeline{interval: time.Second, began: began}
	at := began
	for range 10 * maxSamples {
		at = at.Add(tl.interval)
		tl.add(sample{offset: at.Sub(began)}, samplesForEach(1))
		if len(tl.samples) > maxSamples {
			t.Fatalf("%d samples", len(tl.samples))
		}
	}
	if tl.interval < 4*time.Second {
		t.Errorf("interval %v after %d samples", tl.interval, 10*maxSamples)
	}
	last := tl.samples[len(tl.samples)-1]
	if began.Add(last.offset) != at {
		t.Errorf("newest sample after %v, want %v", last.offset, at.Sub(began))
	}
	for i := 1; i < len(tl.samples); i++ {
		if gap := tl.samples[i].offset - tl.samples[i-1].offset; gap != tl.interval {
			t.Fatalf("samples %d and %d are %v apart, want %v", i-1, i, gap, tl.interval)
		}
	}
}

func TestMonitorForgetsTheOldest(t *testing.T) {
	m := NewMonitor(-1)
	const extra = 10
	for i := range maxEndedTimelines + extra {
		tl := &timeline{seq: uint64(i + 1), began: time.Now()}
		for range 100 {
			tl.add(sample{}, samplesForEach(1))
		}
		m.close(tl, ConnStats{ID: "c", Role: "publisher", Closed: true, PacketsSent: 1}, SocketInfo{})
	}
	lines := m.Timelines()
	if len(lines) != maxEndedTimelines || m.Forgotten() != extra {
		t.Errorf("%d timelines, %d forgotten, want %d and %d", len(lines), m.Forgotten(), maxEndedTimelines, extra)
	}
	samples := 0
	for _, line := range lines {
		samples += len(line.Samples)
	}
	if samples > maxEndedSamples || len(lines[0].Samples) != 0 || len(lines[len(lines)-1].Samples) != 100 {
		t.Errorf("%d samples in all, %d of the oldest, %d of the newest", samples, len(lines[0].Samples), len(lines[len(lines)-1].Samples))
	}
	if got := m.Totals()["publisher"]; got.Conns != maxEndedTimelines+extra || got.PacketsSent != maxEndedTimelines+extra {
		t.Errorf("totals %+v, want all %d connections", got, maxEndedTimelines+extra)
	}
}

// The garbage of samples counted as the cost of messages, so a broker seemed to allocate more on a busy machine.
func TestSamplesMakeNoGarbage(t *testing.T) {
	m := NewMonitor(time.Hour)
	_, accepted := pair(t, Config{Monitor: m}, Config{})
	if allocs := testing.AllocsPerRun(10*maxSamples, func() { accepted.sample() }); allocs > 0 {
		t.Errorf("%v allocations for each sample, want none", allocs)
	}
	roomNow := func() int {
		m.mu.Lock()
		defer m.mu.Unlock()
		return cap(accepted.timeline.samples)
	}
	room := roomNow()
	for range roomForSamples {
		m.add(accepted)
	}
	if grown := roomNow(); grown != room {
		t.Errorf("the room for samples grew from %d to %d", room, grown)
	}
}

func TestGoroutinesEndWithTheConnection(t *testing.T) {
	// This loop once hung in about one of six runs with -race. It accepted connections in the
	// background and closed the client's end at once. quic-go never returns a connection if the
	// client closed it before the server had completed the handshake. So each connection is now
	// accepted before it is closed.
	id := newIdentity(t)
	l := listen(t, id, Config{Monitor: NewMonitor(time.Millisecond)})
	before := goleak.IgnoreCurrent()
	for range 5 {
		dialled, accepted := pairOn(t, l, id, Config{Monitor: NewMonitor(time.Millisecond)})
		closeConn(t, dialled)
		select {
		case <-accepted.done:
		case <-time.After(time.Minute):
			t.Fatal("the accepted connection's goroutine did not end")
		}
	}
	goleak.VerifyNone(t, before)
}

// With a second connection from the same socket, the listener can no longer count by connection. The
// totals keep what was counted before, because they are exported as counters.
func TestTotalsNeverDecrease(t *testing.T) {
	id, monitor := newIdentity(t), NewMonitor(-1)
	l := listen(t, id, Config{Monitor: monitor, Role: "broker"})
	cfg := Config{Shared: new(SharedSocket)}
	a, acceptedA := pairOn(t, l, id, cfg)
	bulk(t, a, acceptedA, 1<<20)
	before := monitor.Totals()["broker"]
	pairOn(t, l, id, cfg)
	if after := monitor.Totals()["broker"]; before.SendCalls == 0 || after.SendCalls < before.SendCalls || after.DatagramsSent < before.DatagramsSent {
		t.Errorf("%d send calls and %d datagrams, then %d and %d", before.SendCalls, before.DatagramsSent, after.SendCalls, after.DatagramsSent)
	}
}

func TestIdleConnectionOfACrowdIsSampledRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMonitor(0)
		for range crowdOfConns {
			m.live[&timeline{}] = struct{}{}
		}
		dialled, accepted := newSimNetwork(t, time.Millisecond).pair(t, Config{}, Config{Monitor: m})
		pausesOver := func(d time.Duration) (pauses []time.Duration) {
			pass(d)
			m.mu.Lock()
			defer m.mu.Unlock()
			samples := dialled.timeline.samples
			for i := 1; i < len(samples); i++ {
				pauses = append(pauses, samples[i].offset-samples[i-1].offset)
			}
			return pauses
		}
		idle := pausesOver(time.Minute)
		bulk(t, dialled, accepted, 64<<10)
		woken := pausesOver(5 * time.Second)[len(idle):]
		if diff := cmp.Diff([]time.Duration{4 * time.Second, defaultSampleInterval}, []time.Duration{slices.Max(idle), slices.Min(woken)}); diff != "" {
			t.Errorf("the pauses while idle, and after traffic (-want +got):\n%s", diff)
		}
	})
}
