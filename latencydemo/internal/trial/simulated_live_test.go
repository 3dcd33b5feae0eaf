package trial_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// listener hears what a long trial says, and has a directory for it.
type listener struct {
	dir   string
	mu    sync.Mutex
	lines []string
}

func listenTo(t *testing.T, s *runplan.Spec, every time.Duration) *listener {
	l := &listener{dir: filepath.Join(t.TempDir(), "run")}
	s.Live = &runplan.Live{Every: every, Dirs: func(string) []string { return []string{l.dir} }, Tell: func(line string) {
		if len(line) > 84 {
			t.Errorf("a line of %d columns: %s", len(line), line)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.lines = append(l.lines, strings.Join(strings.Fields(line), " "))
	}}
	return l
}

// matching returns the first group of each line that matches.
func (l *listener) matching(pattern string) (found []string) {
	for _, line := range l.lines {
		if match := regexp.MustCompile(pattern).FindStringSubmatch(line); match != nil {
			found = append(found, match[1])
		}
	}
	return found
}

const rowPattern = `^\d\d:\d\d:\d\d (\d+:\d\d .*)`

func (l *listener) stored(t *testing.T) *runrecord.Record {
	t.Helper()
	u, err := store.ReadUnfinished(l.dir)
	if u == nil {
		t.Fatalf("nothing is stored: %v; lines %q", err, l.lines)
	}
	return u.Record
}

// The second line has the pause, and the first has not. The episode is that of the finished run.
func TestLongRunTellsEachHalfMinute(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		s := meanwhile(lasting(61*time.Second+500*time.Millisecond, workload.Case{Payload: 256, Rate: 50}),
			func() { m.Pause(400*time.Millisecond, false) }, 40*time.Second)
		s.Args = []string{"--broker", "nats://me:hunter2@127.0.0.1"}
		l := listenTo(t, &s, runplan.ReportEvery)
		r := run(t, t.Context(), m.Host(s))

		rows := l.matching(rowPattern)
		if len(rows) != 2 || !regexp.MustCompile(`^0:30 50 50 199 us 199 us 199 us 0 - -$`).MatchString(rows[0]) ||
			!regexp.MustCompile(`^1:00 50 50 199 us \d+\.\d ms [34]\d\d\.\d ms 0 - -$`).MatchString(rows[1]) {
			t.Errorf("lines %q", l.lines)
		}
		soFar := l.stored(t)
		times := func(r *runrecord.Record) (all [][3]int64) {
			for _, e := range r.Episodes {
				all = append(all, [3]int64{e.AtNs, e.DurationNs, e.Messages})
			}
			return all
		}
		if diff := cmp.Diff(times(r), times(soFar)); diff != "" || len(l.matching(`^(episode at 40\.\d s)`)) != 1 {
			t.Errorf("lines %q, episodes (-finished +so far):\n%s", l.lines, diff)
		}
		if soFar.Valid || soFar.RunID != r.RunID || !soFar.TimeZero.Equal(r.TimeZero) || soFar.Counts.Delivered < 3000 {
			t.Errorf("valid %v, run %s of %s, %d delivered", soFar.Valid, soFar.RunID, r.RunID, soFar.Counts.Delivered)
		}
		if !within(0.02, float64(*soFar.Latency.EndToEnd.P50Ns), float64(delivery)) || strings.Contains(fmt.Sprint(soFar.Command, soFar.Rerun), "hunter2") {
			t.Errorf("median %d ns, command %q", *soFar.Latency.EndToEnd.P50Ns, soFar.Command)
		}
	})
}

func TestWhichRunsAreReported(t *testing.T) {
	const every = 2 * time.Second
	byCount := func(c workload.Case, total int64) runplan.Spec {
		s := small(c)
		s.Sizes.Total = total
		return s
	}
	brief := lasting(3*time.Second, workload.Case{Payload: 256, Rate: 50})
	brief.Sizes.Warmup = 0
	warming := lasting(time.Second, workload.Case{Payload: 256, Rate: 50})
	warming.Sizes.Warmup, warming.Sizes.WarmupTime = -1, 5*time.Second
	for name, tt := range map[string]struct {
		spec    runplan.Spec
		pattern string
		want    []string
	}{
		"short":          {brief, `(.*)`, nil},
		"by count":       {byCount(workload.Case{Payload: 256, Rate: 50}, 250), `:\d\d (0:0\d) `, []string{"0:02", "0:04"}},
		"fan-out":        {lasting(5*time.Second, workload.Case{Payload: 256, Rate: 10, Fanout: 3}), `0:04 (\d+ \d+) `, []string{"10 30"}},
		"replies":        {lasting(5*time.Second, workload.Case{Payload: 256, Rate: 50, Reply: true}), `0:04 (50 50 \d+) us`, []string{"50 50 397"}},
		"no subscribers": {lasting(5*time.Second, workload.Case{Payload: 256, Rate: 50, NoSubscribers: true}), `0:04 (\d+ \d+) `, []string{"50 50"}},
		"warm-up":        {warming, `warm-up, (0:0\d) after`, []string{"0:02", "0:04"}},
	} {
		t.Run(name, func(t *testing.T) {
			simulated(t, func(t *testing.T, m *trialtest.Machine) {
				l := listenTo(t, &tt.spec, every)
				run(t, t.Context(), m.Host(tt.spec))
				if diff := cmp.Diff(tt.want, l.matching(tt.pattern)); diff != "" {
					t.Errorf("lines %q:\n%s", l.lines, diff)
				}
			})
		})
	}
}

// Nobody knows beforehand how long a server takes for a number of messages. The lines then begin late, but leave nothing out.
func TestRunThatTurnsOutLongIsReported(t *testing.T) {
	simulated(t, func(t *testing.T, _ *trialtest.Machine) {
		s := small(workload.Case{Payload: 256, Load: workload.LoadClosed, Inflight: 1})
		s.Sizes.Total, s.Simulated = 350, &runplan.SimulatedBroker{Delays: []time.Duration{20 * time.Millisecond}}
		s = trialtest.NewMachine(t).Host(s)
		l := listenTo(t, &s, 2*time.Second)
		run(t, t.Context(), s)
		if diff := cmp.Diff([]string{"0:02", "0:04", "0:06"}, l.matching(`:\d\d (0:0\d) 5\d 5\d `)); diff != "" {
			t.Errorf("lines %q:\n%s", l.lines, diff)
		}
	})
}

// What waits in a server that stands still is missing, although nothing has overtaken it. A stall across two reports is one episode.
func TestStallIsMissingUntilItEnds(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		s := meanwhile(lasting(17*time.Second, workload.Case{Payload: 256, Rate: 50}), func() { m.Pause(3*time.Second, false) }, 6*time.Second)
		l := listenTo(t, &s, 4*time.Second)
		run(t, t.Context(), m.Host(s))
		missing := l.matching(`:\d\d 0:\d\d .* (\d+) - -$`)
		if len(missing) != 4 || missing[0] != "0" || len(missing[1]) != 2 || missing[2] != "0" || len(l.matching(`^(episode) at`)) != 1 {
			t.Errorf("lines %q", l.lines)
		}
	})
}

func TestManyEpisodesTakeFewLines(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		var times []time.Duration
		for i := range 12 {
			times = append(times, time.Duration(i+1)*time.Second)
		}
		s := meanwhile(lasting(21*time.Second, workload.Case{Payload: 256, Rate: 50}), func() { m.Pause(80*time.Millisecond, false) }, times...)
		l := listenTo(t, &s, 10*time.Second)
		r := run(t, t.Context(), m.Host(s))
		if soFar := l.stored(t).EpisodeCount(); soFar != r.EpisodeCount() || soFar != len(times) || len(l.matching(`^(episode) at`)) != 6 {
			t.Errorf("%d episodes so far and %d at the end, want %d; lines %q", soFar, r.EpisodeCount(), len(times), l.lines)
		}
	})
}

func TestRunOutlastsADiskThatFails(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		s := lasting(9*time.Second, workload.Case{Payload: 256, Rate: 50})
		l := listenTo(t, &s, 2*time.Second)
		if err := os.WriteFile(l.dir, nil, 0o600); err != nil { // in the place of the directory
			t.Fatal(err)
		}
		mustBeFlawless(t, run(t, t.Context(), m.Host(meanwhile(s, func() { _ = os.Remove(l.dir) }, 7*time.Second))))
		if diff := cmp.Diff([]string{"cannot be stored", "is stored again"}, l.matching(`(cannot be stored|is stored again)`)); diff != "" {
			t.Errorf("lines %q:\n%s", l.lines, diff)
		}
		if ns := l.stored(t).Rates.WindowNs; ns < int64(8*time.Second) {
			t.Errorf("%d ns are stored", ns)
		}
	})
}

// The cycle of a profile that has only begun is not compared with whole ones, whose median is that of another step.
func TestUnfinishedRunIsJudgedByWholeCycles(t *testing.T) {
	simulated(t, func(t *testing.T, m *trialtest.Machine) {
		var c workload.Case
		if err := c.RateProfile.Set("20:5s,0:15s"); err != nil {
			t.Fatal(err)
		}
		c.Payload = 256
		s := lasting(10*time.Minute, c)
		l := listenTo(t, &s, 13*time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 70*time.Second)
		defer cancel()
		for name, r := range map[string]*runrecord.Record{"interrupted": run(t, ctx, m.Host(s)), "unfinished": l.stored(t)} {
			if got, want := time.Duration(r.Growth.Latency.Ns), 40*time.Second; got != want {
				t.Errorf("%s: the latency is compared over %v, want %v from the first cycle to the third", name, got, want)
			}
		}
	})
}
