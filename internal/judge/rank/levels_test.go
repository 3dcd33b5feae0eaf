package rank_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/ranks"
	"felix/internal/testkit/racetest"
)

func ofLevels(levels ...server) *gate.Experiment {
	x := experiment(levels...)
	x.Set = []string{"env.X=a,b"}
	return x
}

func acking(ack string) edit { return promising(workload.SystemRedis, ack, false) }

// lasting gives the trials a length, and their server a timer.
func lasting(window, period time.Duration) edit {
	return func(r *runrecord.Record) { r.Rates.WindowNs, r.Config.SyncPeriodNs = int64(window), int64(period) }
}

func TestAnswerForLevels(t *testing.T) {
	erratic := times(func(round int) float64 { return []float64{0.7, 1.6}[round%2] })
	saturated := func(r *runrecord.Record) {
		r.Case.Load, r.Rates.DeliveredBytesPerSec = workload.LoadSaturate, new(1e13/float64(*r.Latency.EndToEnd.P50Ns))
	}
	a, b := at("a", 200), at("b", 208)
	for _, tt := range []struct {
		rounds int
		levels []server
		want   string
	}{
		{10, []server{at("c", 1000, acking(runrecord.AckSynced)), at("a", 200, acking(runrecord.AckReceived)), b},
			"a and b are fastest, at about 205 us; c takes 5.0 times as long"},
		{10, []server{a, at("c", 260)}, "a is fastest, at about 201 us; c takes 30 % longer"},
		{10, []server{a, at("c", 400), at("d", 4000)}, "a is fastest, at about 201 us; c and d take 2.0 and 20 times as long"},
		{10, []server{a, at("c", 400), at("d", 600), at("e", 800)}, "a is fastest, at about 201 us; the other 3 take 2.0 to 4.0 times as long"},
		{10, []server{at("a", 100, saturated), at("c", 400, saturated)}, "a is fastest, at about 99.6 MB/s; c achieves 25 % of that"},
		{10, []server{a, b}, "a and b are within 10 % of each other, at about 205 us"},
		{10, []server{a, at("b", 200, erratic)}, "No setting is shown to be fastest: a and b are at 201 to 231 us"},
		{3, []server{a, at("c", 400)}, "Too few trials to name the best setting by median latency after 3 rounds"},
	} {
		if diff := cmp.Diff(tt.want, ranks.Headline(rank.Of(ofLevels(tt.levels...), play(tt.rounds, tt.levels...)))); diff != "" {
			t.Error(diff)
		}
	}
}

func TestPromisesAndTimersOfLevels(t *testing.T) {
	const s = time.Second
	synced := at("always", 1000, acking(runrecord.AckSynced), lasting(s, 0))
	timed := func(window, period time.Duration) server {
		return at("timed", 200, acking(runrecord.AckReceived), lasting(window, period))
	}
	promises := func(period string) []string {
		return []string{"timed promises that an acked message is in memory; it syncs every " + period, "always promises that an acked message is on the disk"}
	}
	const tooShort = ", and the trials are too short to show what that costs. Try --duration "
	for name, tt := range map[string]struct {
		levels  []server
		asLong  time.Duration
		reasons []string
	}{
		"one period":      {[]server{synced, timed(s, s)}, 3 * s, append(promises("1s"), "timed syncs every 1s"+tooShort+"3s")},
		"several periods": {[]server{synced, timed(3*s-time.Millisecond, s)}, 0, promises("1s")},
		"another level takes longer": {
			[]server{at("always", 1000, acking(runrecord.AckSynced), lasting(5*s, 0)), timed(s, s)}, 5 * s,
			append(promises("1s"), "timed syncs every 1s"+tooShort+"3s"),
		},
		"minutes":         {[]server{synced, timed(s, 2*time.Minute)}, 0, append(promises("2m"), "timed syncs every 2m"+tooShort+"6m")},
		"minutes for all": {[]server{at("b", 400, acking(runrecord.AckReceived), lasting(s, 2*time.Minute)), timed(s, 2*time.Minute)}, 0, nil},
	} {
		r := rank.Of(ofLevels(tt.levels...), play(8, tt.levels...))
		if diff := cmp.Diff(tt.reasons, ranks.Reasons(r)); diff != "" || r.TimeForTimers() != tt.asLong {
			t.Errorf("%s: trials of %v, want %v\n%s", name, r.TimeForTimers(), tt.asLong, diff)
		}
	}
}

func TestASettingThatTheLoadLeavesIdleIsNamed(t *testing.T) {
	levels := []server{at("8", 200), at("64", 200)}
	x, records := ofLevels(levels...), play(6, levels...)
	for i := range x.Arms {
		x.Arms[i].Set = []string{"broker.subscriber_queue_capacity=" + levels[i].name}
		x.Arms[i].Grid = &grid.Grid{Cells: []workload.PlannedCase{{Case: records[0].Case.Case}}}
	}
	want := []string{"broker.subscriber_queue_capacity could not matter as it does when queues fill: this case keeps them short"}
	if diff := cmp.Diff(want, ranks.Reasons(rank.Of(x, records))); diff != "" {
		t.Error(diff)
	}
}

// Servers of one system differ in their acks by a setting, which acts without acks too.
func TestNoAdviceThatOnlyHidesAWarning(t *testing.T) {
	servers := []server{at("a", 200, acking(runrecord.AckReceived)), at("b", 900, acking(runrecord.AckSynced))}
	got := ranks.Reasons(rank.Of(experiment(servers...), play(6, servers...)))
	if diff := cmp.Diff([]string{"unequal acks: received for a; synced for b"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestOnlyAClosedLoopShowsItsRate(t *testing.T) {
	for load, want := range map[workload.Load]bool{workload.LoadClosed: true, workload.LoadOpen: false} {
		loaded := func(r *runrecord.Record) { r.Case.Load, r.Rates.PublishedMsgsPerSec = load, new(4321.0) }
		levels := []server{at("a", 200, loaded), at("b", 400, loaded)}
		screen := ranks.Document(rank.Of(ofLevels(levels...), play(6, levels...))).Text(false)
		if strings.Contains(screen, "msg/s") != want || strings.Contains(screen, "4321") != want {
			t.Errorf("%s:\n%s", load, screen)
		}
	}
}

// A level that leaves early keeps its place, however the others fare and the machine drifts afterwards. One that is far from all
// others does leave.
func TestPlacedLevelsKeepTheirRanks(t *testing.T) {
	racetest.Heavy(t)
	placed := 0
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 1))
		later := math.Exp(3 * (random.Float64() - 0.5))
		noisy := func(spread float64) edit {
			return times(func(round int) float64 {
				return math.Exp(spread*random.NormFloat64()) * []float64{1, later}[min(1, round/9)]
			})
		}
		levels := []server{at("a", 1000, noisy(0.1)), at("b", 1000, noisy(0.1)), at("c", 1200+800*random.Float64(), noisy(0.02)), at("far", 20000, noisy(0.02))}
		x, all := ofLevels(levels...), play(rank.MaxRounds, levels...)
		var records []*runrecord.Record
		before := map[string][]string{} // the levels that each placed one was behind
		for round := 0; round <= rank.MaxRounds; round++ {
			for i := range x.Arms {
				if x.Arms[i].GetsTrials() {
					records = append(records, all[round*len(levels)+i])
				}
			}
			r := rank.Of(x, records)
			if r.Rounds != round {
				t.Fatalf("seed %d: %d rounds, want %d", seed, r.Rounds, round)
			}
			for _, s := range r.Servers {
				ahead := rank.NamesOf(r.Servers, func(other *rank.Server) bool { return other.Rank < s.Rank })
				slices.Sort(ahead)
				if slices.Contains(r.Placed(), s.Name) {
					before[s.Name], s.Arm.PlacedAfter = ahead, round
				} else if diff := cmp.Diff(before[s.Name], ahead); s.Arm.PlacedAfter > 0 && diff != "" {
					t.Fatalf("seed %d, round %d: %s has moved: %s\n%s", seed, round, s.Name, order(r), diff)
				}
			}
		}
		if far := x.Arms[3].PlacedAfter; far == 0 || far > rank.SureRounds(len(levels)) {
			t.Errorf("seed %d: the farthest level was placed after round %d", seed, far)
		}
		placed += len(before)
	}
	if placed < 60 {
		t.Errorf("only %d levels were placed", placed)
	}
}
