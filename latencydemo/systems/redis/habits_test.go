package redis_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/systems/internal/systemtest"
)

func TestHabitsOfSoundServers(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const moment = 3 * time.Millisecond
	systemtest.Cross(t, workload.SystemRedis,
		systemtest.Habit{
			Name:  "hosted, without CONFIG, CLIENT, HELLO and a version",
			Start: awkward{lacks: []string{"config", "client", "hello"}, nameless: true}.start,
			Want: func(t *testing.T, r *runrecord.Record) {
				systemtest.WantSettings(t, r, map[string]string{"output_buffer": "32mb 8mb 60, assumed: default"})
				if r.Versions.Server != nil {
					t.Errorf("the version is %q, which the server has not told", *r.Versions.Server)
				}
			},
		},
		systemtest.Habit{
			Name:  "a password without users",
			Start: awkward{lacks: []string{"hello"}, password: "open-sesame"}.start,
			Spec:  func(_ *testing.T, s *runplan.Spec) { s.Login.Token = "open-sesame" },
		},
		systemtest.Habit{
			Name:  "rights only to publish and subscribe below the stream",
			Start: awkward{forbids: []string{"ping", "info", "config"}, channels: "bench.x*"}.start,
			Spec:  func(_ *testing.T, s *runplan.Spec) { systemtest.WithStream("bench.x")(s) },
		},
		systemtest.Habit{Name: "replies in segments", Start: awkward{splits: true}.start},
		systemtest.Habit{Name: "acks after the deliveries", Start: awkward{acksIn: moment, greetsIn: 10 * moment}.start},
		systemtest.Habit{Name: "a cluster that counts no receivers", Start: awkward{clustered: true, deliverIn: moment}.start},
		systemtest.Habit{Name: "late subscriptions behind one address", Start: awkward{effectIn: 20 * moment}.start},
	)
}

// The crossing proves nothing unless it can fail.
func TestCrossingCatchesABrokenServer(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	doubles := awkward{tamper: func(m message) []message { return []message{m, m} }}
	failures := systemtest.Failures(t, workload.SystemRedis, systemtest.Habit{Name: "doubles", Start: doubles.start})
	want := []string{ // a check may repeat its message, and publishers alone get none
		"churn", "closed loop", "connect rate", "harmless fault", "idle connections", "ramp", "rate", "replies", "saturating",
		"several subscribers", "stall", "steps", "subjects",
	}
	if got := slices.Sorted(maps.Keys(failures)); !slices.Equal(got, want) {
		t.Errorf("these runs failed: %q, want %q", got, want)
	}
	for run, err := range failures {
		if !strings.HasPrefix(err.Error(), finding.CodeDoubled.String()) {
			t.Errorf("%s: %v", run, err)
		}
	}
}

func TestWrongChannelIsMisaddressed(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	renaming := func(part string) func(*testing.T) string {
		return awkward{tamper: func(m message) []message {
			return []message{{strings.Replace(m.channel, part, "other", 1), m.payload}}
		}}.start
	}
	for failing, broken := range map[string]systemtest.Habit{
		"check": {Name: "all", Start: renaming("latency")},
		"churn": {
			Name: "only of the churn", Start: renaming("churn"),
			Skips: func(c *workload.Case) bool { return c.Churn == 0 },
			Spec:  func(_ *testing.T, s *runplan.Spec) { s.Sizes.IdleTimeout = time.Second },
		},
	} {
		failures := systemtest.Failures(t, workload.SystemRedis, broken)
		if failures[failing] == nil {
			t.Errorf("%s: the run %q has passed", broken.Name, failing)
		}
		for run, err := range failures {
			blamed := strings.Contains(err.Error(), "foreign, blamed on the server") || run == "check"
			if !blamed || !strings.Contains(err.Error(), "misaddressed") {
				t.Errorf("%s, %s: %v", broken.Name, run, err)
			}
		}
	}
}

func TestTricklingServer(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	t.Parallel()
	systemtest.CrossTrickling(t, workload.SystemRedis, systemtest.Bottlenecked(awkward{}.start))
}
