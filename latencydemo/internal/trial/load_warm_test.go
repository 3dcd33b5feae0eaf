package trial

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// opening is a window that is used up, and grows by a packet in each round trip until a given time.
type opening struct {
	began time.Time
	until time.Duration
}

func (o opening) windows() []role.Window {
	const rtt, first, perSec = 20 * time.Millisecond, 300e3, 70e3
	if o.until == 0 {
		return nil
	}
	now := time.Since(o.began).Seconds()
	grown := min(now, o.until.Seconds())
	sent := (first*now + perSec*grown*(now-grown/2)) / rtt.Seconds()
	return []role.Window{{At: time.Now(), Bytes: int64(first + perSec*grown), RTTMin: rtt, Sent: int64(sent)}}
}

type warmPublishers struct {
	role.PublisherSide
	opening
}

func (p warmPublishers) Progress() role.Progress {
	return role.Progress{Warm: true, Windows: p.windows()}
}

type openingBroker struct {
	role.BrokerSide
	opening
	asked int
}

func (b *openingBroker) Windows(context.Context) ([]role.Window, error) {
	b.asked++
	return b.windows(), nil
}

func TestWarmupWaitsForTheWindowsOfBothHops(t *testing.T) {
	const s = time.Second
	type outcome struct {
		Took       time.Duration
		AskedAgain bool
		Warnings   []string
	}
	for _, tt := range []struct {
		name              string
		publisher, broker time.Duration // for which its window grows; 0 = the path is short
		want              outcome
	}{
		{"short paths", 0, 0, outcome{0, false, nil}},
		{"the publisher's window", 4 * s, s, outcome{5 * s, true, nil}},
		{"the broker's window", s, 7 * s, outcome{8 * s, true, nil}},
		{"only the subscribers are far", 0, 7 * s, outcome{8 * s, true, nil}},
		{"a window that does not settle", s, time.Hour, outcome{30 * s, true, []string{"warm-up: after 30s, the broker's congestion window " +
			"limited the rate and had not settled (2358 to 2400 kB in 600ms): give it more time with --warmup, as 2m"}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			broker := &openingBroker{opening: opening{began, tt.broker}}
			x := &load{clients: &clients{plan: &runplan.Plan{}, log: newJournal()}}
			x.sides = &sides{pubs: warmPublishers{opening: opening{began, tt.publisher}}, broker: broker}
			x.plan.Sizes.WatchWindows = true
			for watch := x.watchWarmth(); !watch.over(t.Context(), nil); {
				time.Sleep(role.PollEvery)
			}
			got := outcome{Took: time.Since(began).Round(s), AskedAgain: broker.asked > 1}
			for _, f := range x.log.Findings {
				got.Warnings = append(got.Warnings, f.Text)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("%s (-want +got):\n%s", tt.name, diff)
			}
		})
	}
}
