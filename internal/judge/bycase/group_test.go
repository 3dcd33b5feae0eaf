package bycase_test

import (
	"bytes"
	"math"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"felix/internal/judge/bycase"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
)

func to[T any](v T) *T { return &v }

func only(t *testing.T, rs []*runrecord.Record) bycase.MeasuredCase {
	t.Helper()
	cs := bycase.Group(rs)
	if len(cs) != 1 {
		t.Fatalf("%d cells, want one", len(cs))
	}
	return cs[0]
}

func TestGroupThroughput(t *testing.T) {
	c := only(t, casetest.Floods(480, 490, 470, 500, 460))
	if !c.MainIsRate || c.N != 5 || c.Main.N != 5 || !c.Publishable || len(c.Marks) != 0 || len(c.Caveats) != 0 {
		t.Errorf("throughput %v, n %d, publishable %v, marks %v, caveats %v", c.MainIsRate, c.N, c.Publishable, c.Marks, c.Caveats)
	}
	want := bycase.Figure{Metric: runrecord.DeliveredBytesPerSec, N: 5, Median: 480e6, Low: 457_705_149, High: 502_294_851, Coverage: 0.95, Worst: 460e6, Spread: 496.0 / 464}
	c.Main.Low, c.Main.High = math.Round(c.Main.Low), math.Round(c.Main.High)
	if got := c.Main; math.Abs(got.Spread-want.Spread) > 1e-9 || math.Abs(got.Coverage-want.Coverage) > 1e-9 {
		t.Errorf("main %+v, want %+v", got, want)
	} else if got.Spread, got.Coverage = want.Spread, want.Coverage; got != want {
		t.Errorf("main %+v, want %+v", got, want)
	}
	// 1,500 ns x 4,096 of CPU time for 1,000 deliveries of 4,096 bytes are 1.5 s/GB.
	if c.CPUPerGB.Median != 1.5 || c.CPUPerGB.Metric != runrecord.CPUSecondsPerGB {
		t.Errorf("CPU %+v, want 1.5 s/GB", c.CPUPerGB)
	}
	if c.SlowModes.K != 0 || c.SlowModes.N != 5 || len(c.Trials) != 5 {
		t.Errorf("slow modes %+v of %d trials", c.SlowModes, len(c.Trials))
	}
}

func TestGroupLatency(t *testing.T) {
	var rs []*runrecord.Record
	for _, us := range []float64{180, 190, 170, 900, 185, 175} {
		rs = append(rs, casetest.Latency(workload.Case{Payload: 256}, us))
	}
	c := only(t, rs)
	if c.MainIsRate || c.Main.Metric != runrecord.P50 || c.Main.Median != 182_500 || c.Main.Worst != 900_000 || c.P99.Median != 730_000 {
		t.Errorf("main %+v, p99 %+v", c.Main, c.P99)
	}
	if c.SlowModes.K != 1 || !c.Trials[3].Slow || c.Trials[0].Slow {
		t.Errorf("slow modes %+v, want the trial of 900 us", c.SlowModes)
	}
	if c.Publishable || !slices.Equal(c.Marks, []bycase.Mark{bycase.MarkSpread}) {
		t.Errorf("marks %v, want the spread", c.Marks)
	}
}

// TestGroupMarks checks that each flaw of a case has its own mark.
func TestGroupMarks(t *testing.T) {
	edit := func(edits ...func(*runrecord.Record)) []*runrecord.Record {
		rs := casetest.Floods(480, 490, 470, 500, 460)
		for _, e := range edits {
			e(rs[4])
		}
		return rs
	}
	all := func(e func(*runrecord.Record)) []*runrecord.Record {
		rs := casetest.Floods(480, 490, 470, 500, 460)
		for _, r := range rs {
			e(r)
		}
		return rs
	}
	for _, tt := range []struct {
		name    string
		records []*runrecord.Record
		n       int
		marks   []bycase.Mark
		caveats []bycase.Mark
	}{
		{"all well", edit(), 5, nil, nil},
		{"one trial", casetest.Floods(480), 1, []bycase.Mark{bycase.MarkFew}, nil},
		{"invalid", edit(casetest.Invalid("lost 5: …")), 4, []bycase.Mark{bycase.MarkFew, bycase.MarkInvalid}, nil},
		{"one more, and one invalid", append(casetest.Floods(480), edit(casetest.Invalid("lost"))...), 5, []bycase.Mark{bycase.MarkInvalid}, nil},
		{"failed", append(casetest.Floods(480), edit(casetest.Invalid("x"), func(r *runrecord.Record) { r.Error = to("killed") })...), 5, []bycase.Mark{bycase.MarkFailed}, nil},
		{"interrupted", append(casetest.Floods(480), edit(casetest.Invalid("x"), func(r *runrecord.Record) { r.Interrupted, r.Error = true, to("x") })...), 5, nil, []bycase.Mark{bycase.CaveatInterrupted}},
		{"noisy", edit(casetest.Noise("noisy")), 5, []bycase.Mark{bycase.MarkNoisy}, nil},
		{"contaminated", edit(casetest.Noise("contaminated")), 5, []bycase.Mark{bycase.MarkNoisy}, nil},
		{"noise not known", edit(func(r *runrecord.Record) { r.Host.Noise = nil }), 5, nil, []bycase.Mark{bycase.CaveatNoise}},
		{"spread", casetest.Floods(480, 490, 470, 500, 90, 100), 6, []bycase.Mark{bycase.MarkSpread}, nil},
		{"spread at the limit", casetest.Floods(150, 150, 150, 100, 100, 100), 6, []bycase.Mark{bycase.MarkSpread}, nil},
		{"zeros", casetest.Floods(0, 0, 0, 0, 0), 5, []bycase.Mark{bycase.MarkSpread}, nil},
		{"no rate", edit(func(r *runrecord.Record) { r.Rates = runrecord.Rates{} }), 5, []bycase.Mark{bycase.MarkMissing}, nil},
		{"allowed to be undersized", edit(func(r *runrecord.Record) { r.SizeGrade = "undersized" }), 5, []bycase.Mark{bycase.MarkUndersized}, nil},
		{"capped", edit(func(r *runrecord.Record) { r.SizeGrade = "capped" }), 5, nil, []bycase.Mark{"capped"}},
		{"perturbed", all(func(r *runrecord.Record) { r.Perturbed = []string{"pprof cpu"} }), 5, []bycase.Mark{bycase.MarkPerturbed}, nil},
		{"race", all(func(r *runrecord.Record) { r.Build.Race = true }), 5, []bycase.Mark{bycase.MarkBuild}, nil},
		{"dirty", all(func(r *runrecord.Record) { r.Build.Dirty = to(true) }), 5, nil, []bycase.Mark{bycase.CaveatDirty}},
		{"unknown tree", all(func(r *runrecord.Record) { r.Build = runrecord.Build{Optimized: true} }), 5, nil, []bycase.Mark{bycase.CaveatNoBuild}},
		{"only a clean commit", all(func(r *runrecord.Record) { r.Build.TreeDigest = nil }), 5, nil, nil},
		{"slow link", edit(func(r *runrecord.Record) { r.Warn(finding.CodeSlowLink.Warning("late")) }), 5, nil, []bycase.Mark{"link"}},
		{"not covered", edit(func(r *runrecord.Record) { r.Uncalibrated = true }), 5, nil, []bycase.Mark{bycase.CaveatRange}},
		{"another size", edit(func(r *runrecord.Record) { r.Case.Total = to(int64(10)) }), 5, nil, []bycase.Mark{bycase.CaveatSizes}},
		{"all invalid", all(casetest.Invalid("lost")), 0, []bycase.Mark{bycase.MarkFew, bycase.MarkInvalid}, nil},
	} {
		c := only(t, tt.records)
		if c.N != tt.n || !slices.Equal(c.Marks, tt.marks) || !slices.Equal(c.Caveats, tt.caveats) || c.Publishable != (len(tt.marks) == 0) {
			t.Errorf("%s: n %d, marks %v, caveats %v, publishable %v; want %d, %v, %v", tt.name, c.N, c.Marks, c.Caveats, c.Publishable, tt.n, tt.marks, tt.caveats)
		}
	}
}

// TestGroupSetsApart checks which differences between trials separate them into two cases, and which don't.
func TestGroupSetsApart(t *testing.T) {
	for _, tt := range []struct {
		name string
		edit func(*runrecord.Record)
		want int
	}{
		{"nothing", func(*runrecord.Record) {}, 1},
		{"seed and trial", func(r *runrecord.Record) { r.Case.Seed, r.Trial = 99, to(99) }, 1},
		{"session", func(r *runrecord.Record) { r.SessionID = to("another") }, 1},
		{"key", func(r *runrecord.Record) { r.Case.Fanout = 2; r.Case.Key = r.Case.Case.Key() }, 2},
		{"kind", func(r *runrecord.Record) { r.Kind = "relay" }, 2},
		{"arm", func(r *runrecord.Record) { r.Arm = to("head") }, 2},
		{"tree: two dirty states of one commit", func(r *runrecord.Record) { r.Build.TreeDigest = to("other") }, 2},
		{"binary", func(r *runrecord.Record) { r.Build.BinarySHA256 = to("other") }, 2},
		{"commit", func(r *runrecord.Record) { r.Build.Commit = nil }, 2},
		{"Go", func(r *runrecord.Record) { r.Build.Go = "go1.27" }, 2},
		{"quic-go", func(r *runrecord.Record) { r.Build.QuicGo = to("v0.66.0") }, 2},
		{"race", func(r *runrecord.Record) { r.Build.Race = true }, 2},
		{"no optimisation", func(r *runrecord.Record) { r.Build.Optimized = false }, 2},
		{"coverage", func(r *runrecord.Record) { r.Build.Coverage = true }, 2},
		{"host", func(r *runrecord.Record) { r.Host.Fingerprint = "other" }, 2},
		{"lossless", func(r *runrecord.Record) { r.Lossless = runrecord.LosslessAlmost }, 2},
		{"perturbed", func(r *runrecord.Record) { r.Perturbed = []string{"qlog"} }, 2},
		{"environment", func(r *runrecord.Record) { r.Env = map[string]string{"GOGC": "50"} }, 2},
		{"send window", func(r *runrecord.Record) { r.Case.SendWindow /= 2 }, 2},
		{"configuration", func(r *runrecord.Record) {
			r.Config.Broker = map[string]runrecord.Setting{"log_capacity": {Value: 7}}
		}, 2},
	} {
		rs := casetest.Floods(480, 490)
		tt.edit(rs[1])
		cs := bycase.Group(rs)
		if len(cs) != tt.want {
			t.Errorf("%s: %d cells, want %d", tt.name, len(cs), tt.want)
			continue
		}
		if again := bycase.Group(rs); cs[0].ID == "" || again[0].ID != cs[0].ID || len(cs) == 2 && cs[0].ID == cs[1].ID {
			t.Errorf("%s: ids %q and %q: want one a cell, always the same", tt.name, cs[0].ID, cs[len(cs)-1].ID)
		}
	}
}

// TestGroupReadsWhatWasWritten checks that a record lands in the same case before and after it was written as JSON.
func TestGroupReadsWhatWasWritten(t *testing.T) {
	rs := casetest.Floods(480)
	rs[0].Config.Broker = map[string]runrecord.Setting{"a": {Value: 64 << 20, From: "default"}, "b": {Value: true}, "c": {Value: "x"}, "d": {Value: []string{"t/n/s"}}, "e": {Value: map[string]string{}}, "f": {Value: int64(1) << 40}}
	line, err := rs[0].Encode()
	if err != nil {
		t.Fatal(err)
	}
	r, err := runrecord.Parse(bytes.TrimSpace(line))
	if err != nil {
		t.Fatal(err)
	}
	r.RunID = "another"
	if cs := bycase.Group([]*runrecord.Record{rs[0], r}); len(cs) != 1 || cs[0].N != 2 {
		t.Errorf("%d cells, want one of two", len(cs))
	}
}

func TestGroupIgnoresARunReadTwice(t *testing.T) {
	g := bycase.NewGrouper()
	r := casetest.Record(casetest.Flood, 480)
	g.Add(r)
	id := g.Add(r)
	if cs := g.Cases(); cs[0].N != 1 || id != "" {
		t.Errorf("n %d, second id %q; want 1 and none", cs[0].N, id)
	}
	none := casetest.Record(casetest.Flood, 480, func(r *runrecord.Record) { r.RunID = "" })
	g.Add(none)
	g.Add(none)
	if cs := g.Cases(); cs[0].N != 3 {
		t.Errorf("records without an id: n %d, want 3: they cannot be told apart", cs[0].N)
	}
}

// TestGroupRepeatsOfNoisyTrials checks that a noisy trial no longer counts once it was repeated on a quiet machine. Its
// figure must not influence that.
func TestGroupRepeatsOfNoisyTrials(t *testing.T) {
	trial := func(n int) func(*runrecord.Record) { return func(r *runrecord.Record) { r.Trial = &n } }
	rs := []*runrecord.Record{
		casetest.Record(casetest.Flood, 480, trial(1)), casetest.Record(casetest.Flood, 300, trial(2), casetest.Noise("noisy")), casetest.Record(casetest.Flood, 470, trial(3)),
		casetest.Record(casetest.Flood, 310, trial(2), casetest.Noise("contaminated")), casetest.Record(casetest.Flood, 490, trial(2)), // repeats
		casetest.Record(casetest.Flood, 305, trial(4), casetest.Noise("noisy")), casetest.Record(casetest.Flood, 306, trial(4), casetest.Noise("noisy")), // never quiet
		casetest.Record(casetest.Flood, 307, trial(5), casetest.Noise("noisy")), casetest.Record(casetest.Flood, 500, trial(5), casetest.Invalid("lost")), // quiet, but invalid
		casetest.Record(casetest.Flood, 308, trial(1), casetest.Noise("noisy"), func(r *runrecord.Record) { r.SessionID = to("another") }),
	}
	c := only(t, rs)
	if c.N != 7 || c.Superseded != 2 || c.Noisy != 4 || c.Invalid != 1 || !c.Trials[1].Superseded || !c.Trials[3].Superseded {
		t.Errorf("n %d, superseded %d, noisy %d, invalid %d; want 7, 2, 4, 1", c.N, c.Superseded, c.Noisy, c.Invalid)
	}
	if c.Main.N != 7 || c.Main.Worst != 305e6 {
		t.Errorf("main %+v: want the repeated trials out of it", c.Main)
	}
}

func TestGroupReasons(t *testing.T) {
	rs := []*runrecord.Record{
		casetest.Record(casetest.Flood, 1, casetest.Invalid("undersized: 12.0 MB published"), casetest.Invalid("lost 5 of 9")),
		casetest.Record(casetest.Flood, 1, casetest.Invalid("undersized: 13.0 MB published"), casetest.Invalid("undersized: again")),
		casetest.Record(casetest.Flood, 1, func(r *runrecord.Record) { r.Valid, r.Error = false, to("timeout: 30 s\npanic") }),
		casetest.Record(casetest.Flood, 1, func(r *runrecord.Record) { r.Valid = false }),
		casetest.Record(casetest.Flood, 1, casetest.Invalid("by hand"), func(r *runrecord.Record) { r.Interrupted = true }),
	}
	want := map[string]int{"undersized": 2, "lost 5 of 9": 1, "timeout": 1, "no reason given": 1}
	if got := only(t, rs).Reasons; !reflect.DeepEqual(got, want) {
		t.Errorf("reasons %v, want %v", got, want)
	}
}

// A trial that was cut short has counted nothing, which must not read as "0 lost".
func TestTrialCutShortCountsNoLosses(t *testing.T) {
	cut := casetest.Record(casetest.Flood, 1, func(r *runrecord.Record) {
		r.Valid, r.Interrupted, r.Counts.Published, r.Counts.ExpectedUnknown = false, true, 100, true
	})
	if c := only(t, []*runrecord.Record{cut}); c.Trials[0].CouldLose || c.LostText() != "-" {
		t.Errorf("CouldLose %v, lost %q; want false and -", c.Trials[0].CouldLose, c.LostText())
	}
	if c := only(t, []*runrecord.Record{cut, casetest.Record(casetest.Flood, 1)}); c.LostText() != "0" {
		t.Errorf("beside a whole trial: lost %q, want 0", c.LostText())
	}
}

func TestGroupPayload0(t *testing.T) {
	c := only(t, []*runrecord.Record{casetest.Record(workload.Case{Batch: 64}, 32)})
	if c.Main.Metric != runrecord.DeliveredMsgsPerSec || c.Main.Median != 1e6 || !math.IsNaN(c.CPUPerGB.Median) || c.CPUPerGB.N != 0 {
		t.Errorf("main %+v, CPU %+v: want messages, and no bytes", c.Main, c.CPUPerGB)
	}
}

func TestGroupMissingFigures(t *testing.T) {
	rs := casetest.Floods(480, 490)
	rs[1].Rates, rs[1].Latency, rs[1].Processes = runrecord.Rates{}, runrecord.Latency{}, []runrecord.Process{{UserNs: to(int64(1))}}
	c := only(t, rs)
	for name, f := range map[string]bycase.Figure{"main": c.Main, "p50": c.P50, "p99": c.P99, "rate": c.Rate, "cpu": c.CPUPerGB} {
		if f.N != 1 || math.IsNaN(f.Median) {
			t.Errorf("%s: %+v, want the one trial that has it", name, f)
		}
	}
}

// TestGrouperGoesOn checks that records can be added after a call of Cases.
func TestGrouperGoesOn(t *testing.T) {
	g := bycase.NewGrouper()
	if cs := g.Cases(); len(cs) != 0 {
		t.Errorf("%d cells of nothing", len(cs))
	}
	g.Add(casetest.Record(casetest.Flood, 480))
	before := g.Cases()
	g.Add(casetest.Record(casetest.Flood, 490))
	if after := g.Cases(); before[0].N != 1 || after[0].N != 2 || len(before[0].Trials) != 1 {
		t.Errorf("n %d then %d, want 1 then 2", before[0].N, after[0].N)
	}
}

func TestCasesInOrderOfAppearance(t *testing.T) {
	a, b := workload.Case{Payload: 4096, Batch: 64}, workload.Case{Payload: 256, Batch: 64}
	cs := bycase.Group([]*runrecord.Record{casetest.Record(a, 1), casetest.Record(b, 1), casetest.Record(a, 1)})
	if len(cs) != 2 || cs[0].Case.Payload != 4096 || cs[0].N != 2 {
		t.Errorf("%d cells", len(cs))
	}
}

// TestGrouperKeepsNumbers checks that the grouper keeps only a few numbers per trial in memory, not the record.
func TestGrouperKeepsNumbers(t *testing.T) {
	racetest.Heavy(t)
	const trials = 20_000
	g := bycase.NewGrouper()
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for range trials {
		r := casetest.Record(casetest.Flood, 480)
		r.Command = []string{string(make([]byte, 8<<10))}
		g.Add(r)
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	if per := (after.HeapAlloc - before.HeapAlloc) / trials; per > 1000 {
		t.Errorf("%d bytes a trial, want at most 1000 for its metrics and its counts of anomalies", per)
	}
	runtime.KeepAlive(g)
}
