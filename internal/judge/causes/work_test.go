package causes

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/advice"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

func TestWhenWorkIsTheLimit(t *testing.T) {
	const milli = time.Millisecond
	for _, tt := range []struct {
		why, slow      string
		rate           float64
		members        []int64
		window, median time.Duration
		remedy         string // "" if the subscribers are not the limit
	}{
		{"the load is too much", "*:5ms", 1000, []int64{500, 500}, 2500 * milli, 700 * milli, "--group-size 8; or at most 1400 us a message"},
		{"they keep up", "*:5ms", 200, []int64{100, 100}, time.Second, milli, ""},
		{"the server carries a little less than the load", "*:5ms", 370, []int64{1850, 1850}, 10_600 * milli, 300 * milli, ""},
		{
			"a slow member gets an even share", "*:1ms,0.1:50ms", 100, []int64{50, 50}, 2500 * milli, 2 * milli,
			"a smaller prefetch or more keys, which spread the messages over the members",
		},
		{"a slow member takes what it can of a slow server", "*:1ms,0.1:50ms", 100, []int64{160, 40}, 2 * time.Second, 500 * milli, ""},
	} {
		var r runrecord.Record
		r.Case.Case = workload.Case{System: workload.SystemNATS, Rate: tt.rate, Publishers: 1, Streams: 1, Fanout: 1, GroupSize: len(tt.members)}
		if err := r.Case.Slow.Set(tt.slow); err != nil {
			t.Fatal(err)
		}
		r.Rates.WindowNs = int64(tt.window)
		r.Subscribers = []runrecord.Subscriber{{Members: tt.members, Delivered: tt.members[0] + tt.members[1], P50Ns: new(int64(tt.median))}}
		remedy := ""
		if w := WorkOf(&r); w.Limits() {
			remedy = w.Remedy().Text(advice.AsFlags)
		}
		if d := cmp.Diff(tt.remedy, remedy); d != "" {
			t.Errorf("%s: %s", tt.why, d)
		}
	}
}

func TestMembersWithoutAPartitionAddNoCapacity(t *testing.T) {
	const whole, half = "a group of 4 takes at most 800 msg/s", "a group with work for 2 of its 4 members takes at most 400 msg/s"
	for _, tt := range []struct {
		why              string
		partitions, keys int
		members          []int64
		want             string
	}{
		{"two partitions", 2, 0, []int64{1150, 0, 1150, 0}, half},
		{"two keys", 4, 2, []int64{1150, 0, 1150, 0}, half},
		{"a partition each", 4, 0, []int64{575, 575, 575, 575}, whole},
		{"the server starves two members", 4, 0, []int64{1150, 0, 1150, 0}, whole},
	} {
		c := workload.Case{Publishers: 1, Streams: 1, Fanout: 1, GroupSize: 4, Partitions: tt.partitions, Keys: tt.keys}
		if err := errors.Join(c.Slow.Set("*:5ms"), c.RateProfile.Set("30:10s,2000:1s")); err != nil {
			t.Fatal(err)
		}
		r := runrecord.Record{Promise: &runrecord.Promise{Order: runrecord.OrderPerPartition}}
		r.Case.Case, r.Rates.WindowNs = c.Restored(), int64(15*time.Second)
		r.Subscribers = []runrecord.Subscriber{{Members: tt.members, Delivered: 2300}}
		if d := cmp.Diff("at 5ms a message (--slow), "+tt.want, WorkOf(&r).InBurst().Evidence()); d != "" {
			t.Errorf("%s: %s", tt.why, d)
		}
	}
}
