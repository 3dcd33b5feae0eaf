package control

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/measure"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// playOutages has a second for each letter. In m messages flow, in h only to one of the two subscribers, and in a dot to none. o has
// a single message. The others are like a dot: x cuts a subscriber off, b brings it back, at c a library's connection breaks, at t a
// timeout expires, and in z the subscribers' process is stopped. p and X have messages. At p a publisher finds its connection ended, and has a
// new one at once. X is otherwise like x. P has a single message after 0.2 s, and is like p from 0.6 s on,
// when a timeout ends the connection.
func playOutages(c workload.Case, seconds string) *OutageWatch {
	const start = int64(time.Hour)
	c.Fanout = 2
	w := NewOutageWatch(&runplan.Plan{Spec: runplan.Spec{Case: c, Sizes: runplan.Sizes{IdleTimeout: 5 * time.Second}}}, start)
	f, pulse, now := Flow{Subscribers: make([]role.SubscriberProgress, 2)}, &measure.Pulse{}, start
	pulse.Beat(start)
	for _, event := range seconds {
		switch event {
		case 'x', 'X':
			f.Subs.Count, f.Subs.Away, f.Subs.LostAt = f.Subs.Count+1, 1, now
		case 'b':
			f.Subs.Away, f.Subs.BackAt = 0, now
		case 'p':
			f.Pubs.Count, f.Pubs.LostAt, f.Pubs.BackAt = f.Pubs.Count+1, now, now
		case 'c':
			f.Pubs.BrokeAt = now
		case 't':
			f.Pubs.TimedOutAt, f.Pubs.Timeout = now, "ack_timeout"
		}
		for poll := range time.Second / role.PollEvery {
			now += int64(role.PollEvery)
			const strayAt, backAt = 200 * time.Millisecond, 600 * time.Millisecond
			elapsed := time.Duration(now-start-int64(role.PollEvery)) % time.Second
			if event == 'P' && elapsed == backAt {
				f.Pubs.Count, f.Pubs.TimedOutAt, f.Pubs.LostAt, f.Pubs.BackAt = f.Pubs.Count+1, now, now, now
			}
			if strings.ContainsRune("mhpX", event) || event == 'o' && poll == 0 || event == 'P' && (elapsed == strayAt || elapsed >= backAt) {
				pulse.Beat(now)
				first := &f.Subscribers[0]
				if first.Measured, first.Passed = first.Measured+1, first.Passed+1; event != 'h' {
					f.Subscribers[1] = *first
				}
			}
			if f.Beats, f.ReportedAt[0] = pulse.Beats(), now; event != 'z' {
				f.ReportedAt[1] = now
			}
			w.Update(now, f)
		}
	}
	w.End(now)
	return w
}

func TestWhereOutagesBeginAndEnd(t *testing.T) {
	for seconds, want := range map[string][][2]int{
		"mm....mm":                           nil,
		"mm......mm":                         {{2, 8}},
		"......mm":                           {{0, 6}},
		"mm......mm......mm......mm":         {{2, 8}, {10, 16}, {18, 24}},
		"mmzzzzzzzzmm":                       nil,
		"mmx.bm":                             {{2, 5}},
		"mm...x.bm":                          {{2, 8}}, // the connection was silent before
		"mmxb....m":                          {{2, 8}}, // the server accepts clients before it delivers
		"mmxbo..m":                           {{2, 7}}, // an old message divides nothing
		"mm......Pm":                         {{2, 9}}, // nor does it end an outage before the publisher is back
		"mmxbmmxbm":                          {{2, 4}, {6, 8}},
		"mmxbmm..mm":                         {{2, 4}},
		"mmXhhhbm":                           {{2, 7}},
		"mmxbhhhm":                           {{2, 7}}, // one subscriber has not noticed
		"mmxbmpmpm":                          {{2, 4}}, // publishers notice with their next messages
		"mmpm":                               {{2, 2}},
		"mm..pm":                             {{2, 4}},
		"mmc.mm":                             {{2, 4}},
		"mmx.b":                              {{2, 4}},
		"mmxb....":                           {{2, -1}},
		"mm" + strings.Repeat("h", 25) + "m": nil,
		"mm" + strings.Repeat("h", 35) + "m": {{2, 37}},
	} {
		w := playOutages(workload.Case{}, seconds)
		second := func(at int64) int { return max(-1, int(time.Duration(at-w.start).Round(time.Second).Seconds())) }
		var got [][2]int
		for _, o := range w.All {
			got = append(got, [2]int{second(o.From), second(o.To)})
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", seconds, diff)
		}
	}
}

func TestWhichTimeoutHasEndedAnOutage(t *testing.T) {
	for seconds, want := range map[string]string{
		"mmx..bm":        "",
		"mm......m":      "", // the old connections have gone on
		"mmxb......tm":   "ack_timeout",
		"mmxt......bm":   "",
		"mmtmmmmmxbm":    "",
		"mm......pm":     "--idle-timeout 5s",
		"mm..........pm": "",
	} {
		got := ""
		if o := playOutages(workload.Case{}, seconds).All[0]; o.EndedByTimeout {
			got = o.Timeout
		}
		if got != want {
			t.Errorf("%s: got the timeout %q, want %q", seconds, got, want)
		}
	}
}

// The others take the messages of a member that is away.
func TestMemberOfAGroupLeavesNoGap(t *testing.T) {
	w := playOutages(workload.Case{GroupSize: 2}, "mmXmmmmm")
	if w.Current() == nil {
		t.Fatal("the outage is over before the member is back")
	}
	w.Update(w.polledAt, Flow{Subs: role.Cuts{Count: 1, LostAt: w.All[0].From, BackAt: w.polledAt}, Beats: measure.Beats{LastAt: w.polledAt + int64(time.Second)}})
	if len(w.All) != 1 || w.Current() != nil || w.All[0].Ns > int64(role.PollEvery) {
		t.Errorf("outages %+v, want one without a gap", w.All)
	}
}
