package link

import (
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/machine/alarm"
)

// arrival is a datagram that has arrived, as a test sees it.
type arrival struct {
	data string
	at   time.Duration // since the start
}

// carry runs a delay queue with simulated, exact time. put gives datagrams to the queue. carry returns what arrives within
// an hour.
func carry(t *testing.T, path Path, put func(put func(data string), l *delayQueue)) (got []arrival, c Counts) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		path, err := path.withDefaults()
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		l := startDelayQueue(newModel(path, 1, 0), alarm.New(), 0, func(train []datagram) int {
			for _, d := range train {
				got = append(got, arrival{string(d.data), time.Since(began)})
			}
			return len(train)
		})
		put(func(data string) { l.admit([]byte(data), 0, 0, nil) }, l)
		time.Sleep(time.Hour)
		synctest.Wait()
		c = l.stats()
		l.close()
	})
	if c.Received+c.Duplicated != c.Forwarded+c.Dropped()+c.Held || c.Held != 0 || int(c.Forwarded) != len(got) {
		t.Errorf("%d arrived, and the counts do not add up: %+v", len(got), c)
	}
	return got, c
}

func TestDelayIsExact(t *testing.T) {
	got, _ := carry(t, Path{Delay: 5 * time.Millisecond}, func(put func(string), _ *delayQueue) {
		put("a")
		time.Sleep(time.Millisecond)
		put("b")
	})
	if want := []arrival{{"a", 5 * time.Millisecond}, {"b", 6 * time.Millisecond}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A path with a rate of 1,000 bytes a second must send 100 bytes in 100 ms, one datagram after the other.
func TestRateAndItsQueue(t *testing.T) {
	data := strings.Repeat("x", 100)
	got, c := carry(t, Path{Rate: 1000, Queue: 300, Delay: time.Millisecond}, func(put func(string), _ *delayQueue) {
		for range 5 {
			put(data)
		}
		time.Sleep(time.Second)
		put(data)
	})
	var at []time.Duration
	for _, a := range got {
		at = append(at, a.at/time.Millisecond)
	}
	if want := []time.Duration{101, 201, 301, 1101}; !slices.Equal(at, want) || c.QueueFull != 2 || c.MaxQueue != 300 {
		t.Errorf("arrived after %d ms, want %d; %d found the queue full, want 2; highest queue %d bytes, want 300", at, want, c.QueueFull, c.MaxQueue)
	}
}

func TestJitterKeepsTheOrder(t *testing.T) {
	const n = 1000
	got, c := carry(t, Path{Delay: 10 * time.Millisecond, Jitter: 5 * time.Millisecond}, func(put func(string), _ *delayQueue) {
		for i := range n {
			put(string(rune(i + 1000)))
			time.Sleep(time.Millisecond)
		}
	})
	different := map[time.Duration]bool{}
	for i, a := range got {
		late := a.at - time.Duration(i)*time.Millisecond
		different[late] = true
		if late < 5*time.Millisecond || late > 15*time.Millisecond {
			t.Errorf("datagram %d took %v, want 5 to 15 ms", i, late)
		}
	}
	if len(got) != n || c.Reordered != 0 || len(different) < n/2 {
		t.Errorf("%d of %d arrived, %d reordered, %d different delays", len(got), n, c.Reordered, len(different))
	}
}

// With many datagrams a second, all of them once took about 15 ms here, and hardly one took less.
func TestJitterUnderLoad(t *testing.T) {
	m := newModel(Path{Delay: 10 * time.Millisecond, Jitter: 5 * time.Millisecond}, 1, 0)
	var c Counts
	var sum, shortest, longest time.Duration
	const n = 800_000
	for i := range n {
		at := time.Unix(0, int64(i)*12_500) // 80,000 datagrams a second
		arrives, _ := m.decide(at, 1, &c)
		late := arrives.Sub(at)
		sum += late
		longest = max(longest, late)
		if shortest == 0 || late < shortest {
			shortest = late
		}
	}
	if mean := sum / n; mean < 9700*time.Microsecond || mean > 10300*time.Microsecond || shortest > 6*time.Millisecond || longest < 14*time.Millisecond {
		t.Errorf("%v on average, %v to %v; want 10 ms, nearly 5 to 15 ms", mean, shortest, longest)
	}
}

func TestReorderAndDuplicate(t *testing.T) {
	const n = 10_000
	got, c := carry(t, Path{Reorder: 0.1, Duplicate: 0.05}, func(put func(string), _ *delayQueue) {
		for range n {
			put("x")
			time.Sleep(400 * time.Microsecond) // reorderBy is 1 ms, so two overtake
		}
	})
	if !near(c.Reordered, 0.1*n*0.99) || !near(c.Duplicated, 0.05*n) || len(got) != n+int(c.Duplicated) {
		t.Errorf("%d of %d reordered, want 10 %%; %d duplicated, want 5 %%; %d arrived", c.Reordered, n, c.Duplicated, len(got))
	}
}

// near accepts a count that chance can explain: up to five standard deviations from want.
func near(got uint64, want float64) bool { return math.Abs(float64(got)-want) <= 5*math.Sqrt(want) }

func TestLossAloneAndInBursts(t *testing.T) {
	const n = 100_000
	for _, burst := range []float64{0, 1, 8} {
		m := newModel(Path{Loss: 0.05, Burst: burst}, 1, 0)
		var c Counts
		runs, losing := 0, false
		for range n {
			_, copies := m.decide(time.Time{}, 1, &c)
			if copies == 0 && !losing {
				runs++
			}
			losing = copies == 0
		}
		mean, want := float64(c.Lost)/float64(runs), max(burst, 1/0.95) // even independent losses are sometimes next to each other
		if c.Lost < n*4/100 || c.Lost > n*6/100 || mean < 0.85*want || mean > 1.15*want {
			t.Errorf("burst %v: %d of %d lost, want 5 %%; %.2f in a row, want %.2f", burst, c.Lost, n, mean, want)
		}
	}
}

func TestChangesWhileItRuns(t *testing.T) {
	got, c := carry(t, Path{}, func(put func(string), l *delayQueue) {
		put("before")
		l.changeModel(func(m *model) { m.path.MaxDatagram = 5 })
		put("larger")
		put("small")
		l.changeModel(func(m *model) { m.cutUntil = time.Now().Add(3 * time.Second) })
		time.Sleep(3*time.Second - 1)
		put("cut")
		time.Sleep(time.Nanosecond)
		put("after")
	})
	want := []arrival{{"before", 0}, {"small", 0}, {"after", 3 * time.Second}}
	if !slices.Equal(got, want) || c.TooLarge != 1 || c.Cut != 1 {
		t.Errorf("got %v, want %v; counts %+v", got, want, c)
	}
}

func TestHeldBytesAreBounded(t *testing.T) {
	_, c := carry(t, Path{Delay: time.Minute}, func(put func(string), l *delayQueue) {
		l.heldLimit = 400
		for range 7 {
			put(strings.Repeat("x", 100))
		}
	})
	if c.QueueFull != 3 {
		t.Errorf("%d dropped, want the 3 beyond the bound", c.QueueFull)
	}
}

func TestPathsThatCannotBe(t *testing.T) {
	for want, p := range map[string]Path{
		"loss 1.5": {Loss: 1.5}, "duplicate NaN": {Duplicate: math.NaN()}, "reorder -1": {Reorder: -1},
		"delay": {Delay: -1}, "jitter": {Delay: 1, Jitter: 2}, "rate": {Rate: -1}, "a rate too": {Queue: 9},
		"at least 1": {Loss: 0.1, Burst: 0.5}, "a loss rate above 0": {Burst: 3}, "longer bursts": {Loss: 0.9, Burst: 2},
		"largest datagram": {MaxDatagram: -1}, "more than 24h": {Rate: 1, Queue: 1 << 40},
	} {
		if _, err := p.withDefaults(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want an error with %q", p, err, want)
		}
	}
}

// QUIC answers a silence with two probes, and then waits twice as long. A burst that counted only datagrams would last for minutes.
func TestBurstDoesNotOutlastAPause(t *testing.T) {
	m := newModel(Path{Loss: 0.05, Burst: 10}, 1, downDirection)
	now := time.Unix(0, 0)
	lostTwice := func() bool {
		_, first := m.decide(now, 1200, &Counts{})
		_, second := m.decide(now, 1200, &Counts{})
		return first+second == 0
	}
	for sent := range 100_000 {
		began := now
		for wait := 25 * time.Millisecond; lostTwice(); wait *= 2 {
			if now = now.Add(wait); now.Sub(began) > 10*time.Second {
				t.Fatalf("the burst at pair %d still lasts after %v", sent, now.Sub(began))
			}
		}
	}
}
