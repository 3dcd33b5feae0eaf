package measure_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/measure/stamped"
)

// followed is a publisher and its subscriber, whose pieces go to a Course.
type followed struct {
	*measure.Course
	sender   *measure.Sender
	receiver *measure.Receiver
	message  [][]byte
}

const followedStart = int64(1000*time.Second + 37*time.Millisecond)

func newFollowed(t *testing.T) *followed {
	f := &followed{Course: measure.NewCourse(stamped.StampLen), message: [][]byte{make([]byte, stamped.StampLen)}}
	var err error
	if f.sender, err = measure.NewSender(measure.SenderConfig{Streams: 1}); err != nil {
		t.Fatal(err)
	}
	if f.receiver, err = measure.NewReceiver(measure.ReceiverConfig{ID: "0.0", Publishers: 1}); err != nil {
		t.Fatal(err)
	}
	f.sender.Mark()
	return f
}

// send publishes a message that was due latency before now, and delivers it now unless it is lost.
func (f *followed) send(now, latency int64, lost bool) {
	f.sender.Published(f.sender.Stamp(0, f.message, now-latency, now), now)
	if !lost {
		f.receiver.RecordBatch(f.message, now)
	}
}

func (f *followed) take(t *testing.T, now int64) {
	var pieces measure.Pieces
	f.sender.TakePiece(now, &pieces)
	f.receiver.TakePiece(now, &pieces)
	if err := f.Add(pieces); err != nil {
		t.Fatal(err)
	}
}

// Whenever the pieces are taken, and however late the first, they give the time series of the finished run.
func TestPiecesAddUpToTheRun(t *testing.T) {
	for seed := range uint64(20) {
		random, f, now := rand.New(rand.NewPCG(seed, 0)), newFollowed(t), followedStart
		firstTaken := random.IntN(2000)
		for i := range 3000 {
			if now += random.Int64N(int64(4 * time.Millisecond)); random.IntN(300) == 0 {
				now += random.Int64N(int64(3 * time.Second))
			}
			if i >= firstTaken && random.IntN(50) == 0 {
				f.take(t, now)
			}
			f.send(now, int64(random.ExpFloat64()*3e6), random.IntN(40) == 0)
		}
		end := measure.EndOfInterval(now + 1)
		f.take(t, end)
		f.Advance(followedStart, end)
		want, err := measure.Merge([]measure.SenderResult{f.sender.Result()}, []measure.ReceiverResult{f.receiver.Result()})
		recent, recentErr := f.Recent(now)
		if err != nil || recentErr != nil {
			t.Fatal(err, recentErr)
		}
		if diff := cmp.Diff(want.Intervals, recent.Intervals); diff != "" {
			t.Fatalf("seed %d (-finished +pieces):\n%s", seed, diff)
		}
		if diff := cmp.Diff(want.Series(1)[0], f.Between(0, end), cmpopts.IgnoreFields(measure.Interval{}, "AtNs", "BacklogBytes")); diff != "" {
			t.Errorf("seed %d, as one period (-finished +pieces):\n%s", seed, diff)
		}
		whole := f.Whole(now)
		figures := func(m *measure.Merged) []float64 {
			d := m.EndToEnd.Summary()
			return []float64{float64(*d.P50Ns), float64(*d.P99Ns), float64(*d.MaxNs)}
		}
		if diff := cmp.Diff(figures(&want), figures(&whole), cmpopts.EquateApprox(0.02, 0)); diff != "" || whole.Delivered != want.Delivered {
			t.Errorf("seed %d: %d of %d delivered, latencies (-finished +pieces):\n%s", seed, whole.Delivered, want.Delivered, diff)
		}
	}
}

// After a day, a course is as small as after minutes, and its recent time still has intervals of 100 ms.
func TestCourseOfADayStaysSmall(t *testing.T) {
	const period, periods, perPeriod = int64(30 * time.Second), 2880, 20
	f, now, earlyBytes := newFollowed(t), followedStart, 0
	for i := range periods {
		for range perPeriod {
			f.send(now+period/perPeriod/2, 300e3+int64(i)*100, false)
			now += period / perPeriod
		}
		f.take(t, now)
		f.Advance(followedStart, now)
		if f.Forget(now - 9*period); i == 20 {
			earlyBytes = f.DetailBytes()
		}
	}
	whole := f.Whole(now)
	recent, err := f.Recent(now)
	if err != nil {
		t.Fatal(err)
	}
	if n := len(whole.Intervals); n < 250 || n > 512 || whole.Delivered != periods*perPeriod {
		t.Errorf("%d deliveries in %d intervals", whole.Delivered, n)
	}
	if first, last := *whole.Intervals[1].P50Ns, *whole.Intervals[len(whole.Intervals)-1].P50Ns; first > 310e3 || last < 570e3 {
		t.Errorf("the median goes from %d to %d ns, want from 300 to 588 us", first, last)
	}
	if f.DetailBytes() > earlyBytes*11/10 || len(recent.Intervals) > 3000 || recent.IntervalNs() != int64(100*time.Millisecond) {
		t.Errorf("%d bytes of details, after ten minutes %d; %d recent intervals of %d ns",
			f.DetailBytes(), earlyBytes, len(recent.Intervals), recent.IntervalNs())
	}
}

// What waits for a subscriber takes the server's memory, and must not pass for a leak in a run that has not ended.
func TestUnfinishedRunKnowsItsBacklog(t *testing.T) {
	const each, messages, perReport = int64(50 * time.Millisecond), 3000, 600
	for name, delivers := range map[string]func(i int) int{
		"keeps up":       func(int) int { return 1 },
		"half as fast":   func(i int) int { return i % 2 },
		"never reads":    func(int) int { return 0 },
		"catches up too": func(i int) int { return 3 * (i / 1000 % 2) },
	} {
		t.Run(name, func(t *testing.T) {
			f, now := newFollowed(t), followedStart
			var waiting [][]byte
			want := map[int64]int64{} // by the end of each interval
			for i := range messages {
				message := [][]byte{make([]byte, stamped.StampLen)}
				f.sender.Published(f.sender.Stamp(0, message, now, now), now)
				waiting = append(waiting, message...)
				n := min(len(waiting), delivers(i))
				f.receiver.RecordBatch(waiting[:n], now)
				waiting = waiting[n:]
				want[measure.EndOfInterval(now)-followedStart] = int64(len(waiting) * stamped.StampLen)
				if now += each; i%perReport == perReport-1 {
					f.take(t, now)
					f.Advance(followedStart, now-int64(time.Second))
					f.Forget(now - int64(2*time.Second))
				}
			}
			var got, wanted []int64
			for _, in := range f.Whole(now).Intervals {
				got, wanted = append(got, in.BacklogBytes), append(wanted, want[in.AtNs])
			}
			if diff := cmp.Diff(wanted, got); diff != "" || len(got) < 256 {
				t.Errorf("%d intervals, backlog (-want +got):\n%s", len(got), diff)
			}
		})
	}
}

// A profile may begin with a long rest.
func TestCourseBeforeTheFirstPublishCountsFromItsStart(t *testing.T) {
	f, end := newFollowed(t), measure.EndOfInterval(followedStart+int64(30*time.Second))
	f.take(t, end)
	f.Advance(followedStart, end)
	whole := f.Whole(end)
	got := []int64{whole.Rates.WindowNs, whole.Intervals[len(whole.Intervals)-1].AtNs}
	if diff := cmp.Diff([]int64{end - followedStart, end - followedStart}, got); diff != "" {
		t.Errorf("the window and the last interval (-want +got):\n%s", diff)
	}
}
