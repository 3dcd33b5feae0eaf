package pause

import (
	"cmp"
	"runtime"
	"slices"
	"testing"
	"time"
)

const milli = int64(time.Millisecond)

func TestCauseOfADelay(t *testing.T) {
	for _, tt := range []struct {
		name              string
		late, ran, waited int64 // in ms
		want              Cause
	}{
		{"frozen", 50, 3, 2, Stopped},
		{"both processors at work", 50, 100, 0, Busy},
		{"at work, with more threads than CPUs", 50, 100, 60, Busy},
		{"briefly at work", 3, 8, 0, Busy},
		{"another process has the CPUs", 50, 5, 48, Waiting},
		{"the work before the delay does not explain it", 3, 8, 3, Waiting},
	} {
		if got := causeOf(time.Duration(tt.late*milli), time.Duration(tt.ran*milli), time.Duration(tt.waited*milli), 2); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestSuccessiveBusyWakeupsAreOneDelay(t *testing.T) {
	var d Delays
	d.add(0, 10*milli, Busy)
	d.add(15*milli, 25*milli, Busy)
	d.add(35*milli, 40*milli, Busy) // after one on time
	d.add(45*milli, 50*milli, Waiting)
	want := []Delay{NewDelay(0, 25*milli, Busy), NewDelay(35*milli, 40*milli, Busy), NewDelay(45*milli, 50*milli, Waiting)}
	want[0].Wakeups = 2
	if !slices.Equal(d.Listed, want) {
		t.Errorf("%+v, want %+v", d.Listed, want)
	}
}

func TestHoursOfDelaysAreBoundedAndAddUp(t *testing.T) {
	const n = 100_000
	var d Delays
	d.add(0, 80*milli, Stopped)
	for i := int64(1); i <= n; i++ {
		d.add(i*100*milli, (i*100+3+i%2)*milli, []Cause{Busy, Waiting}[i%2])
	}
	var count, total int64
	for _, x := range slices.Concat(d.Listed, d.Summed) {
		count, total = count+x.Count, total+x.TotalNs
	}
	if len(d.Listed) > maxListed || len(d.Summed) != 2 || count != n+1 || total != (80+n/2*7)*milli {
		t.Errorf("%d listed and %d sums hold %d delays of %d ns", len(d.Listed), len(d.Summed), count, total)
	}
	if d.Listed[0].Cause != Stopped || !slices.IsSortedFunc(d.Listed, func(a, b Delay) int { return cmp.Compare(a.From, b.From) }) {
		t.Errorf("the list begins with %+v, want it in order, with the longest delay", d.Listed[0])
	}
}

func TestWatchPlacesALateWakeup(t *testing.T) {
	var now int64
	w := newDelayWatch(func() int64 { return now })
	for _, at := range []int64{5, 11, 16, 71, 76} {
		now = at * milli
		w.wake()
	}
	if d := w.Stop(); d.Wakeups != 5 || len(d.Listed) != 1 || d.Listed[0].From != 21*milli || d.Listed[0].To != 71*milli {
		t.Errorf("%+v, want one delay from 21 to 71 ms", d)
	}
}

func TestLullMovesOnlyAWakeupThatIsNearlyDue(t *testing.T) {
	var now time.Duration
	w := newDelayWatch(func() int64 { return int64(now) })
	var taken []int
	for _, lullsInUs := range [][]int{{100, 4400, 4600, 4800}, {9400}, {30_000}} {
		w.wake()
		for _, us := range lullsInUs {
			if now = time.Duration(us) * time.Microsecond; w.takesLull() {
				taken = append(taken, us)
			}
		}
	}
	w.wake()
	if want := []int{4600, 9400}; !slices.Equal(taken, want) {
		t.Errorf("took the lulls at %d us, want %d", taken, want)
	}
	if d := w.Stop().Listed; len(d) != 1 || d[0].From != 14_400_000 || d[0].To != 30*milli {
		t.Errorf("%+v, want one delay from 14.4 to 30 ms", d)
	}
}

func TestTicksComeWithTheNearestWakeup(t *testing.T) {
	var now int64
	w := newDelayWatch(func() int64 { return now * milli })
	defer w.Stop()
	ticks, stop := w.Tick(20 * time.Millisecond)
	var got []int64
	for _, now = range []int64{5, 14, 19, 24, 36, 41, 90, 95, 200} {
		if now == 200 {
			stop()
		}
		if w.wake(); len(ticks) > 0 {
			<-ticks
			got = append(got, now)
		}
	}
	if want := []int64{19, 41, 90}; !slices.Equal(got, want) {
		t.Errorf("ticks at %d ms, want %d", got, want)
	}
}

func TestWatchNamesTheCollector(t *testing.T) {
	w := newDelayWatch(func() int64 { return 0 })
	w.seen.add(0, 10*milli, Busy)
	runtime.GC()
	w.noteCollection()
	if got := w.Stop().Listed[0].Cause; got != Collecting {
		t.Errorf("cause %s, want %s", got, Collecting)
	}
}

func BenchmarkDelayWakeup(b *testing.B) {
	w := newDelayWatch(func() int64 { return 0 })
	defer w.Stop()
	b.ReportAllocs()
	for b.Loop() {
		w.wake()
	}
}
