package drive

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/small/optional"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// climbing returns a rate that rises from 25 to 77 units in the given time, as that of a JVM does.
func climbing(unit float64, over time.Duration) func(time.Duration) float64 {
	return func(at time.Duration) float64 { return unit * (25 + 52*min(1, float64(at)/float64(over))) }
}

func TestLengthOfTheWarmup(t *testing.T) {
	racetest.Heavy(t)
	const s, auto = time.Second, -1
	for _, tt := range []struct {
		name        string
		rate        func(time.Duration) float64
		sizes       runplan.Sizes
		least, most time.Duration
		warning     string
	}{
		{"a steady rate", steady(200e3), runplan.Sizes{Warmup: auto}, s / 2, s, ""},
		{"a time", steady(50e3), runplan.Sizes{Warmup: auto, WarmupTime: time.Minute}, 60 * s, 61 * s, ""},
		{"a slow system", steady(1e3), runplan.Sizes{Warmup: auto}, 5 * s, 6 * s, ""},
		{"a climb of 15 s", climbing(20e3, 15*s), runplan.Sizes{Warmup: auto}, 15 * s, 23 * s, ""},
		{"an endless climb", func(at time.Duration) float64 { return 200e3 + 100e3*at.Seconds() }, runplan.Sizes{Warmup: auto}, 30 * s, 31 * s, "never settled"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &pipe{rate: tt.rate}
			pubs := p.connect(t, workload.Case{Payload: 128, Batch: 4, Lead: 4096}, tt.sizes)
			_, err := pubs.Warmup(t.Context())
			took, warning := time.Since(p.began), strings.Join(pubs.warnings, "")
			if err != nil || took < tt.least || took > tt.most || !strings.Contains(warning, tt.warning) || warning != "" && tt.warning == "" {
				t.Errorf("%s: took %v, error %v, warning %q; want %v to %v, %q", tt.name, took, err, warning, tt.least, tt.most, tt.warning)
			}
		})
	}
}

func TestWarmupUsesWhatTheSessionHasLearned(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		name        string
		rate        func(time.Duration) float64
		learned     *time.Duration
		least, most time.Duration
		climb       time.Duration // that a first trial tells of, at least
	}{
		{"a first trial", steady(200e3), nil, 3 * s, 4 * s, 0},
		{"a first trial that climbs", climbing(20e3, 2*s), nil, 3 * s, 10 * s, 2 * s},
		{"a machine that speeds up a little", func(at time.Duration) float64 { return 200e3 + 20e3*min(at.Seconds(), 2) }, nil, 3 * s, 10 * s, 0},
		{"a level rate", steady(200e3), new(time.Duration), s / 2, s, 0},
		{"a climb that noise may hide", steady(200e3), new(5 * s), 5 * s, 6 * s, 0},
		{"a climb that is new", climbing(20e3, 2*s), new(time.Duration), 2 * s, 10 * s, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &pipe{rate: tt.rate}
			pubs := p.connect(t, workload.Case{Payload: 128, Batch: 4, Lead: 4096}, runplan.Sizes{Warmup: -1, Climb: tt.learned})
			pubs.plan.Case.System = workload.SystemNATS
			_, err := pubs.Warmup(t.Context())
			if took := time.Since(p.began); err != nil || took < tt.least || took > tt.most {
				t.Errorf("%s: took %v, error %v; want %v to %v", tt.name, took, err, tt.least, tt.most)
			}
			climb := time.Duration(optional.OrZero(pubs.climbNs))
			if told := pubs.climbNs != nil; told != (tt.learned == nil) || climb < tt.climb || climb > 0 && tt.climb == 0 {
				t.Errorf("%s: tells of a climb: %v, of %v; want at least %v", tt.name, told, climb, tt.climb)
			}
		})
	}
}

func TestSubjectsOfACrowdAreWarmedAtFullSpeed(t *testing.T) {
	const subjects, room = 3000, 900 * 128
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{rate: steady(100e6), delay: 10 * time.Millisecond}
		c := workload.Case{Payload: 128, Load: workload.LoadOpen, Rate: 1000}
		pubs := p.connect(t, c, runplan.Sizes{Warmup: -1, MaxBacklog: runplan.SafeBacklog{PerStream: room}})
		pubs.plan.Case.Subjects, pubs.plan.Case.IdleConns = subjects, 10
		for more := true; more; time.Sleep(2 * p.delay) { // in which the subscribers catch up
			done, err := pubs.Warmup(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			more = done.Continues
		}
		if took := time.Since(p.began); pubs.accepted() != subjects || took > time.Second || p.peak > room {
			t.Errorf("%d messages in %v with a backlog of %d B; want %d within a second and %d B", pubs.accepted(), took, p.peak, subjects, room)
		}
	})
}

// A JVM that has just started was measured after half a second, and showed ten times its latency.
func TestWarmupOfAColdServer(t *testing.T) {
	const s, cold, auto = time.Second, 4 * time.Second, -1
	slow, saturate := workload.Case{Load: workload.LoadOpen, Rate: 250}, workload.Case{Lead: 4096}
	for _, tt := range []struct {
		name     string
		c        workload.Case
		sizes    runplan.Sizes
		took     time.Duration // to within a second
		messages int64         // at least
		warns    bool
	}{
		{"a low rate is raised", slow, runplan.Sizes{Warmup: auto}, cold + 2*s, 5000 * 4, false},
		{"a saturating load", saturate, runplan.Sizes{Warmup: auto}, cold, 5000 * 4, false},
		{"a short time", saturate, runplan.Sizes{Warmup: auto, WarmupTime: s}, s, 1, true},
		{"few messages", saturate, runplan.Sizes{Warmup: 100}, 0, 100, true},
		{"none", saturate, runplan.Sizes{}, 0, 0, true},
		{"time enough, but few calls", slow, runplan.Sizes{WarmupTime: cold}, cold - s/2, 999, true},
		{"enough", workload.Case{Load: workload.LoadOpen, Rate: 5000}, runplan.Sizes{WarmupTime: cold}, cold - s/2, 1, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := &pipe{rate: steady(1e6)}
			tt.c.Payload, tt.sizes.ColdTime = 128, cold
			pubs := p.connect(t, tt.c, tt.sizes)
			_, err := pubs.Warmup(t.Context())
			took, warned := time.Since(p.began), strings.Contains(strings.Join(pubs.warnings, ""), "has just started")
			if err != nil || took < tt.took || took > tt.took+s || pubs.accepted() < tt.messages || warned != tt.warns {
				t.Errorf("%s: %d messages in %v, error %v, warnings %q", tt.name, pubs.accepted(), took, err, pubs.warnings)
			}
			time.Sleep(s)
		})
	}
}

// noisyWarmup returns the length of the warm-up at a rate that wanders by 10 %, with a memory of 100 ms.
func noisyWarmup(seed uint64, c workload.Case, rate func(time.Duration) float64) time.Duration {
	random := rand.New(rand.NewPCG(seed, 0))
	w := autoWarmup{followsRate: true, minTime: c.WarmupWatchTime()}
	memory := math.Exp(-float64(role.PollEvery) / float64(100*time.Millisecond))
	noise, messages := random.NormFloat64(), 0.0
	for at := role.PollEvery; ; at += role.PollEvery {
		noise = memory*noise + math.Sqrt(1-memory*memory)*random.NormFloat64()
		messages += rate(at) * (1 + 0.1*noise) * role.PollEvery.Seconds()
		if w.over(at, int64(messages)) {
			return at
		}
	}
}

func TestNoiseHardlyLengthensTheWarmup(t *testing.T) {
	const runs = 500
	var sum, longest time.Duration
	for seed := range uint64(runs) {
		took := noisyWarmup(seed, workload.Case{}, steady(1e5))
		sum, longest = sum+took, max(longest, took)
	}
	if sum/runs > 650*time.Millisecond || longest > 5*time.Second {
		t.Errorf("mean %v, longest %v; want little more than %v", sum/runs, longest, workload.MinWarmupTime)
	}
}

func TestNoiseRarelyHidesAClimb(t *testing.T) {
	const runs = 200
	followed := 0
	for seed := range uint64(runs) {
		c := workload.Case{System: workload.SystemNATS, Load: workload.LoadSaturate}
		if noisyWarmup(seed, c, climbing(1e4, 15*time.Second)) >= 14*time.Second {
			followed++
		}
	}
	if followed < runs*8/10 {
		t.Errorf("%d of %d warm-ups lasted for the climb, want 80 %%", followed, runs)
	}
}

// The warm-up of a small run sent all that the server took in half a second, which were gigabytes.
func TestWarmupOfASmallRunIsSmall(t *testing.T) {
	const total = 70
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{rate: steady(1e9)}
		pubs := p.connect(t, workload.Case{Payload: 1 << 20, Load: workload.LoadOpen, Rate: 400}, runplan.Sizes{Warmup: -1, Total: total})
		if _, err := pubs.Warmup(t.Context()); err != nil || pubs.accepted() != total {
			t.Errorf("%d messages, error %v; want %d", pubs.accepted(), err, total)
		}
		time.Sleep(time.Second)
	})
}

// Otherwise the slower side of a pair would fill more of the server's log while it measures, and seem to allocate more.
func TestTrialsThatWaitForEachOtherFillTheLog(t *testing.T) {
	got := map[bool]int64{}
	for _, lingers := range []bool{false, true} {
		s := publishers{plan: &runplan.Plan{}}
		s.plan.Case = workload.Case{Load: workload.LoadClosed, Publishers: 1, Streams: 1, Fanout: 10}
		s.plan.Traits.LogCapacity, s.plan.Sizes.Turn = 1024, runplan.Turn{Of: 2, Lingers: lingers}
		got[lingers] = s.newAutoWarmup().minMessages
	}
	if diff := cmp.Diff(map[bool]int64{false: 500, true: 1024}, got); diff != "" {
		t.Errorf("messages of the warm-up, by whether the trial lingers (-want +got):\n%s", diff)
	}
}

func TestOnlyABusyPathWithinTheMachineWarmsUpSooner(t *testing.T) {
	for name, tt := range map[string]struct {
		c    workload.Case
		turn runplan.Turn
		want time.Duration
	}{
		"a closed loop":     {c: workload.Case{Load: workload.LoadClosed}, want: workload.BusyWarmupTime},
		"a flood":           {c: workload.Case{Load: workload.LoadFlood, Batch: 64}, want: workload.BusyWarmupTime},
		"a saturating load": {c: workload.Case{Load: workload.LoadSaturate}, want: workload.MinWarmupTime},
		"a fixed rate":      {c: workload.Case{Load: workload.LoadOpen}, want: workload.MinWarmupTime},
		"a running server":  {c: workload.Case{Load: workload.LoadClosed, Topology: workload.TopologyExternal}, want: workload.MinWarmupTime},
		"in turns":          {c: workload.Case{Load: workload.LoadClosed}, turn: runplan.Turn{Of: 2}, want: workload.BusyWarmupTime},
	} {
		s := publishers{plan: &runplan.Plan{}}
		tt.c.Publishers, tt.c.Streams = 1, 1
		s.plan.Case, s.plan.Sizes.Turn = tt.c, tt.turn
		w, at := s.newAutoWarmup(), time.Millisecond
		for !w.over(at, int64(at)) {
			at += time.Millisecond
		}
		if at != tt.want {
			t.Errorf("%s: over after %v, want %v", name, at, tt.want)
		}
	}
}

// On a busy machine the warm-up ended before Felix's log was full, which could triple the allocated bytes of a trial.
func TestWarmupFillsTheLogs(t *testing.T) {
	for name, tt := range map[string]struct {
		c           workload.Case
		total, want int64
	}{
		"a closed loop":       {workload.Case{}, 1000, 1024},
		"two streams":         {workload.Case{Streams: 2}, 0, 2048},
		"ten subscribers":     {workload.Case{Fanout: 10}, 0, 1024},
		"too many deliveries": {workload.Case{Streams: 8, Fanout: 10}, 0, 500},
		"too many streams":    {workload.Case{Streams: 100}, 0, 500},
		"a tiny run":          {workload.Case{}, 100, 100},
		"a fixed rate":        {workload.Case{Rate: 100}, 0, 500},
	} {
		c, err := tt.c.Resolve()
		if err != nil {
			t.Fatal(err)
		}
		s := publishers{plan: &runplan.Plan{Traits: runplan.Traits{LogCapacity: 1024}}}
		s.plan.Case, s.plan.Sizes.Total = c, tt.total
		if got := s.newAutoWarmup().minMessages; got != tt.want {
			t.Errorf("%s: at least %d messages, want %d", name, got, tt.want)
		}
	}
}
