package drift_test

import (
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/measure/drift"
)

const (
	level     = runrecord.CourseLevel
	teeth     = runrecord.CourseSawtooth
	levelsOff = runrecord.CourseLevelsOff
	grows     = runrecord.CourseGrows
	undecided = runrecord.CourseUndecided
	notJudged = runrecord.CourseNotJudged
)

type courses = []runrecord.Course

// simulation is a family of runs. At least the given share of them must have one of the wanted courses.
type simulation struct {
	name  string
	draw  func(*rand.Rand) shape
	want  courses
	share float64
}

// simulate also holds the slopes to the truth: no run may rule out a growth that it has, and hardly any may prove one that it lacks.
func simulate(t *testing.T, sims []simulation, planted float64, trendOf func(shape) *runrecord.Trend) {
	racetest.Heavy(t)
	const runs, mostAccused, mostAcquitted = 100, 2, 2
	for _, sim := range sims {
		t.Run(sim.name, func(t *testing.T) {
			counts, wanted, acquitted := map[runrecord.Course]int{}, 0, 0
			for seed := range uint64(runs) {
				trend := trendOf(sim.draw(rand.New(rand.NewPCG(seed, 107))))
				counts[trend.Course]++
				if slices.Contains(sim.want, trend.Course) {
					wanted++
				}
				if trend.Slope.Most < planted/2 {
					acquitted++
				}
			}
			t.Log(counts)
			switch isPlanted := sim.want[0] == grows; {
			case float64(wanted) < sim.share*runs:
				t.Errorf("got %v, want %v in %.0f %%", counts, sim.want, 100*sim.share)
			case isPlanted && acquitted > mostAcquitted:
				t.Errorf("%d of %d runs rule out half of the growth", acquitted, runs)
			case !isPlanted && counts[grows] > mostAccused:
				t.Errorf("%d of %d sound runs are accused", counts[grows], runs)
			}
		})
	}
}

func TestShapesOfMemory(t *testing.T) {
	type source = *rand.Rand
	server := func(r source, shapes ...shape) shape { return sum(append(shapes, flat(500*mb), wander(r, 0.05*mb))...) }
	someTeeth := func(r source) shape { return sawtooth(between(r, 5, 100)*mb, between(r, 5, 60), r.Float64()) }
	exactTeeth := func(r source) shape { // whose troughs the samples meet
		return sawtooth(between(r, 5, 100)*mb, float64(5+r.IntN(56)), 0)
	}
	simulate(t, []simulation{
		{"flat", func(r source) shape { return server(r) }, courses{level}, 1},
		{"noisy", func(r source) shape { return server(r, wander(r, 2*mb)) }, courses{level, teeth, undecided}, 0.98},
		{"a sawtooth", func(r source) shape { return server(r, exactTeeth(r)) }, courses{teeth}, 0.98},
		{"a sawtooth between the samples", func(r source) shape { return server(r, someTeeth(r)) }, courses{teeth, undecided}, 0.98},
		{"rough teeth", func(r source) shape { return server(r, roughTeeth(r, 40*mb, between(r, 10, 80), 3*mb)) }, courses{teeth, undecided}, 0.98},
		{"long teeth", func(r source) shape { return server(r, sawtooth(50*mb, between(r, 80, 200), r.Float64())) }, courses{teeth, undecided}, 0.98},
		{"a cache that is full", func(r source) shape { return server(r, line(60*mb, 0, between(r, 30, 210))) }, courses{levelsOff}, 0.98},
		{"a cache that is just full", func(r source) shape { return server(r, line(60*mb, 0, between(r, 210, 270))) }, courses{levelsOff, undecided}, 0.98},
		{"a cache that fills ever more slowly", func(r source) shape { return server(r, fill(200*mb, between(r, 20, 250))) }, courses{levelsOff, undecided}, 0.98},
		{"a full cache beneath teeth", func(r source) shape { return server(r, line(30*mb, 0, between(r, 30, 150)), exactTeeth(r)) }, courses{teeth, levelsOff, undecided}, 0.98},
		{"one step", func(r source) shape { return server(r, during(30*mb, between(r, 0, 300), 300)) }, courses{level, levelsOff, undecided}, 1},
		{"a return", func(r source) shape {
			return server(r, during(50*mb, 40, between(r, 80, 140)), line(18*mb, 150, 300))
		}, courses{teeth, undecided}, 1},

		{"a leak", func(r source) shape { return server(r, leak(mb)) }, courses{grows}, 1},
		{"a leak beneath teeth", func(r source) shape { return server(r, leak(mb), exactTeeth(r)) }, courses{grows}, 0.95},
		{"a leak beneath rough teeth", func(r source) shape { return server(r, leak(mb), roughTeeth(r, 20*mb, between(r, 5, 40), 0.1*mb)) }, courses{grows}, 0.9},
		{"a leak in steps", func(r source) shape { return server(r, steps(mb, between(r, 5, 60), r.Float64())) }, courses{grows}, 0.9},
		{"a leak in long steps", func(r source) shape { return server(r, steps(mb, between(r, 60, 120), r.Float64())) }, courses{grows, undecided}, 0.95},
		{"a late leak", func(r source) shape { return server(r, line(mb, between(r, 60, 190), 300)) }, courses{grows}, 0.95},
		{"a very late leak", func(r source) shape { return server(r, line(mb, between(r, 190, 225), 300)) }, courses{grows, undecided}, 0.9},
		{"a leak after a cache", func(r source) shape { return server(r, leak(mb), line(60*mb, 0, between(r, 20, 150))) }, courses{grows}, 0.9},
	}, mb, func(memory shape) *runrecord.Trend {
		growth, _ := world{memory: memory, untimed: true}.judge()
		return &growth.Memory
	})
}

func TestShapesOfLatency(t *testing.T) {
	type source = *rand.Rand
	server := func(r source, shapes ...shape) shape { return sum(append(shapes, flat(200*us), wander(r, 15*us))...) }
	simulate(t, []simulation{
		{"flat", func(r source) shape { return server(r) }, courses{level}, 0.9},
		{"noisy", func(r source) shape { return server(r, flat(200*us), wander(r, 80*us)) }, courses{level, levelsOff, undecided}, 0.98},
		{"one step", func(r source) shape { return server(r, during(300*us, between(r, 0, 300), 300)) }, courses{level, levelsOff, undecided}, 0.98},
		{"a return", func(r source) shape { return server(r, during(150*us, 30, 80), line(60*us, 150, 300)) }, courses{level, undecided}, 0.98},
		{"aging", func(r source) shape { return server(r, leak(30*us)) }, courses{grows}, 0.95},
		{"aging and a stall", func(r source) shape {
			from := between(r, 0, 290)
			return server(r, leak(30*us), during(1e5*us, from, from+5))
		}, courses{grows}, 0.9},
		{"late aging", func(r source) shape { return server(r, line(100*us, between(r, 100, 220), 300)) }, courses{grows}, 0.95},
	}, 30*us, func(p50 shape) *runrecord.Trend {
		growth, _ := world{p50: p50, unseen: true}.judge()
		return growth.Latency
	})
}

func TestWhatIsSubtractedFromMemory(t *testing.T) {
	stream := func(kept int64) drift.Store {
		return drift.Store{Retention: driver.Retention{Kept: kept, LeastBytes: 266, MostBytes: 290}}
	}
	const storing = 500 * 60 * 270 // bytes a minute
	queues := drift.Store{Retention: driver.DefaultRetention(&workload.Case{Payload: 256}, false)}
	unknown := drift.Store{Retention: driver.DefaultRetention(&workload.Case{Payload: 256}, true)}
	collected := drift.Store{Retention: driver.Retention{Kept: 50_000, LeastBytes: 368, MostBytes: 1100, Garbage: true}}
	var waves workload.RateProfile
	if err := waves.Set("100:30s,2000:10s"); err != nil {
		t.Fatal(err)
	}
	wave := func(s float64) float64 { return during(80*mb, 30, 40)(math.Mod(s, 40)) }
	type result struct {
		Course            runrecord.Course
		Doubt             runrecord.Doubt
		StoredMB, FilesMB float64
	}
	for name, tt := range map[string]struct {
		world
		rise shape
		want result
	}{
		"a group that never acks a capped stream": {
			world{Case: workload.Case{Rate: 10_000}, seconds: 35, store: stream(10_000)}, leak(60 * mb), result{grows, "", 0, 0},
		},
		"a stream":                      {world{store: stream(driver.AllMessages)}, leak(storing), result{level, "", 40, 0}},
		"a stream that reaches its cap": {world{store: stream(50_000)}, line(storing, 0, 100), result{level, "", 13, 0}},
		"a leak beside a stream":        {world{store: stream(driver.AllMessages)}, leak(storing + 2*mb), result{grows, "", 43, 0}},
		"a leak beside a full stream":   {world{store: stream(50_000)}, sum(line(storing, 0, 100), leak(mb)), result{grows, "", 14, 0}},
		"a store of unknown size":       {world{store: unknown}, leak(10 * mb), result{undecided, runrecord.DoubtStore, 50, 0}},
		"garbage of a full store":       {world{store: collected}, leak(10 * mb), result{undecided, runrecord.DoubtStore, 50, 0}},
		"a store in files":              {world{files: leak(10 * mb)}, flat(0), result{level, "", 0, 50}},
		"a leak beside files":           {world{files: leak(10 * mb)}, leak(mb), result{grows, "", 0, 50}},
		"queues that are read":          {world{store: queues}, leak(mb), result{grows, "", 0, 0}},
		"queues that a pause has filled": {
			world{store: queues, unread: during(10_000, 100, 105)}, leak(mb), result{grows, "", 0, 0},
		},
		"a slow subscriber's backlog": {
			world{Case: workload.Case{Slow: levels.Slows{{}}}, store: queues, unread: leak(10_000)}, leak(4 * mb), result{undecided, runrecord.DoubtStore, 20, 0},
		},
		"a slow subscriber that keeps up": {world{Case: workload.Case{Slow: levels.Slows{{}}}, store: queues}, leak(mb), result{grows, "", 0, 0}},
		"a heap that fills":               {world{store: drift.Store{HeapBytes: 1 << 30}}, leak(30 * mb), result{undecided, runrecord.DoubtHeap, 0, 0}},
		"a leak beyond a heap":            {world{store: drift.Store{HeapBytes: 64 << 20}}, leak(100 * mb), result{grows, "", 0, 0}},
		"a small leak in a short run":     {world{seconds: 60}, leak(3 * mb), result{undecided, runrecord.DoubtShort, 0, 0}},
		"a slow leak in a night":          {world{seconds: 8 * 3600, step: 20}, leak(0.05 * mb), result{grows, "", 0, 0}},
		"a server elsewhere":              {world{reported: true, step: 60}, leak(2 * mb), result{grows, "", 0, 0}},
		"a hidden server":                 {world{unseen: true}, leak(mb), result{notJudged, runrecord.DoubtUnseen, 0, 0}},
		"one that hides near the end":     {world{seconds: 60, hidden: during(1, 46, 60)}, flat(0), result{notJudged, runrecord.DoubtUnseen, 0, 0}},
		"one that is back too late":       {world{seconds: 60, hidden: during(1, 46, 59)}, line(340*mb, 46, 60), result{notJudged, runrecord.DoubtUnseen, 0, 0}},
		"one that is back in time":        {world{seconds: 60, hidden: during(1, 20, 30)}, flat(0), result{level, "", 0, 0}},
		"one that leaks and then hides":   {world{hidden: during(1, 280, 300)}, leak(9 * mb), result{grows, runrecord.DoubtUnseen, 0, 0}},
		"a ramp":                          {world{Case: workload.Case{Ramp: workload.Ramp(time.Minute)}}, leak(mb), result{notJudged, runrecord.DoubtPlanned, 0, 0}},
		"waves":                           {world{Case: workload.Case{RateProfile: waves}}, wave, result{level, "", 0, 0}},
		"a leak beneath waves":            {world{Case: workload.Case{RateProfile: waves}}, sum(wave, leak(mb)), result{grows, "", 0, 0}},
		"three waves":                     {world{Case: workload.Case{RateProfile: waves}, seconds: 120}, wave, result{notJudged, runrecord.DoubtFewCycles, 0, 0}},
	} {
		tt.memory = sum(flat(40*mb), tt.rise)
		g, drifts := tt.judge()
		got := result{g.Memory.Course, g.Memory.Doubt, math.Round(float64(g.StoredBytes) / mb), math.Round(float64(g.FileBytes) / mb)}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if named := len(drifts) == 1 && drifts[0].Of == runrecord.DriftServerMemory && drifts[0].Reported == tt.reported; named != (got.Course == grows) {
			t.Errorf("%s: the course is %s, but the drifts are %+v", name, got.Course, drifts)
		}
		if len(drifts) > 0 && drifts[0].From < g.Memory.From-mb {
			t.Errorf("%s: the drift begins at %g, below the RSS", name, drifts[0].From)
		}
		if stated := g.Memory.From > 0 && g.Memory.To > 0 && g.Memory.Ns > 0; stated == tt.unseen {
			t.Errorf("%s: start and end are %+v", name, g.Memory)
		}
	}
}

func TestDriftsOfSpeed(t *testing.T) {
	const latency, rate, cpu = runrecord.DriftLatency, runrecord.DriftRate, runrecord.DriftServerCPU
	closed := workload.Case{Load: workload.LoadSaturate}
	aging := sum(flat(200*us), leak(30*us))
	lateLoad := sum(flat(0.1), line(0.0126, 2100, 2400))
	var waves workload.RateProfile
	if err := waves.Set("100:200s,500:50s,2000:50s"); err != nil {
		t.Fatal(err)
	}
	var slow workload.Case
	if err := slow.Slow.Set("0:600/s"); err != nil {
		t.Fatal(err)
	}
	type slopes = map[runrecord.DriftOf]float64
	for name, tt := range map[string]struct {
		world
		want slopes
	}{
		"too short":          {world{seconds: 15, p50: leak(1e4 * us)}, nil},
		"aging":              {world{p50: aging, cpu: sum(flat(0.1), leak(0.015))}, slopes{latency: 30 * us, cpu: 0.015}},
		"a falling rate":     {world{Case: closed, delivered: sum(flat(4000), leak(-400))}, slopes{rate: -400}},
		"a late load":        {world{seconds: 2400, step: 4, cpu: lateLoad}, slopes{cpu: 0.0126}},
		"as twice before":    {world{seconds: 2400, step: 4, cpu: sum(lateLoad, during(0.06, 400, 600), during(0.06, 1200, 1400))}, nil},
		"as others end":      {world{seconds: 2400, step: 4, cpu: lateLoad, others: sum(flat(1.5), line(-0.3, 2100, 2400))}, nil},
		"as others begin":    {world{p50: aging, others: leak(0.4)}, nil},
		"a rate beside them": {world{Case: closed, delivered: sum(flat(4000), leak(-400)), others: leak(0.4)}, nil},
		"a slowing machine":  {world{p50: aging, speed: sum(flat(1), leak(-0.08))}, nil},
		"others that come and go": {
			world{p50: aging, others: sawtooth(2, 17, 0), speed: sum(flat(1), leak(-0.005))}, slopes{latency: 30 * us},
		},
		"a slow subscriber that keeps up": {world{Case: slow, p50: aging}, slopes{latency: 30 * us}},
		"one that falls behind":           {world{Case: slow, p50: aging, unread: leak(1000)}, nil},
		"one long wave":                   {world{Case: workload.Case{RateProfile: waves}, p50: aging}, nil},
	} {
		_, drifts := tt.judge()
		var got slopes
		for _, d := range drifts {
			if got == nil {
				got = slopes{}
			}
			got[d.Of] = d.PerMinute
		}
		if diff := cmp.Diff(tt.want, got, cmp.Comparer(func(a, b float64) bool { return math.Abs(a-b) <= 0.05*math.Abs(a+b) })); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// A rise that is too small for a drift must still be able to break a limit.
func TestSmallRiseOfLatencyIsProved(t *testing.T) {
	g, drifts := world{p50: sum(flat(1000*us), leak(20*us))}.judge()
	if s := g.Latency.Slope; len(drifts) > 0 || s.Least < 15*us || s.Most > 25*us {
		t.Errorf("got %+v and %+v, want about 20 us a minute and no drift", s, drifts)
	}
}

func TestRealCurves(t *testing.T) {
	text, err := os.ReadFile("testdata/memory.txt")
	if err != nil {
		t.Fatal(err)
	}
	felix := drift.Store{Retention: driver.Retention{Kept: 1024, MostBytes: 1068, Garbage: true}, Earlier: 500, StatisticsPerSec: 9200, StatisticsTime: time.Hour}
	stores := map[string]drift.Store{
		"felix": felix, "felix-in-waves": felix, "leak-in-felix": felix, "leak-in-felix-in-waves": felix,
		"jetstream": {Retention: driver.Retention{Kept: 27413, MostBytes: 1224}},
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		fields := strings.Fields(line)
		name, want, kilobytes := fields[0], runrecord.Course(fields[1]), fields[2:]
		const step = 3
		memory := func(s float64) float64 {
			n, err := strconv.ParseFloat(kilobytes[int(s/step)], 64)
			if err != nil {
				t.Fatal(err)
			}
			return n * 1e3
		}
		after := func(n int) *runrecord.Growth {
			g, _ := world{Case: workload.Case{Rate: 300}, seconds: float64(step * n), step: step, memory: memory, store: stores[name]}.judge()
			return g
		}
		if g := after(len(kilobytes)); g.Memory.Course != want {
			t.Errorf("%s: got %+v with %+v, want %s", name, g.Memory, g.Memory.Slope, want)
		}
		for n := 9; n < len(kilobytes) && want != grows; n++ {
			if after(n).Memory.Course == grows {
				t.Errorf("%s is accused if the run ends after %d s", name, step*n)
			}
		}
	}
}
