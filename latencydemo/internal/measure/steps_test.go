package measure

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
)

func TestLagsAfterBursts(t *testing.T) {
	const ms = int64(time.Millisecond)
	steps := workload.RateProfile{{Rate: 9, Length: time.Second}, {Rate: 1, Length: 3 * time.Second}} // bursts end at 1 s, 5 s and so on
	for name, tt := range map[string]struct{ waits, want []Lag }{
		"late, but not at the end of a burst": {waits: []Lag{{100, 900}, {2000, 2500}}},
		"one late message after the other":    {[]Lag{{900, 1500}, {1400, 1700}, {1695, 1704}, {2000, 2500}}, []Lag{{900, 1700}}},
		"a straggler among quick ones":        {[]Lag{{1100, 1101}, {1200, 1300}, {1400, 1500}, {950, 1600}}, []Lag{{950, 1600}}},
		"lumps that leave nothing behind":     {[]Lag{{950, 1050}, {1048, 1150}, {1148, 1250}}, []Lag{{950, 1050}}},
		"through the next burst":              {[]Lag{{900, 1500}, {4900, 5100}, {1000, 6000}, {8990, 9100}}, []Lag{{900, 6000}, {8990, 9100}}},
	} {
		r, err := NewReceiver(ReceiverConfig{Publishers: 1})
		if err != nil {
			t.Fatal(err)
		}
		r.recordInStep(0, 0, 1, false)
		r.FollowProfile(Profile{Steps: steps, EndAt: 12_000 * ms})
		for _, w := range tt.waits {
			r.delivered++
			r.recordInStep(w.From*ms, w.To*ms, 1, true)
		}
		var got []Lag
		for _, l := range r.stepsResult().Lags {
			got = append(got, Lag{l.From / ms, l.To / ms})
		}
		if d := cmp.Diff(tt.want, got); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}

func TestADayOfLateMessagesKeepsOneLagABurst(t *testing.T) {
	const cycle, day = 4 * time.Second, 24 * time.Hour
	r, err := NewReceiver(ReceiverConfig{Publishers: 1})
	if err != nil {
		t.Fatal(err)
	}
	r.recordInStep(0, 0, 1, false)
	r.FollowProfile(Profile{Steps: workload.RateProfile{{Rate: 9, Length: cycle / 4}, {Length: cycle * 3 / 4}}, EndAt: int64(day)})
	for due := 180 * time.Millisecond; due < day; due += 200 * time.Millisecond {
		r.recordInStep(int64(due), int64(due+50*time.Millisecond), 1, true)
	}
	if got, want := len(r.steps.Load().lags), int(day/cycle)+1; got != want {
		t.Errorf("%d lags, want %d", got, want)
	}
}
