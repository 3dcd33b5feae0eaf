package compare_test

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"felix/analysis/internal/compare"
	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	_ "felix/internal/testkit/hermetic"
)

func to[T any](v T) *T { return &v }

var runs int

// flood returns a valid throughput trial that delivered so many MB/s.
func flood(mbs float64, edits ...func(*runrecord.Record)) *runrecord.Record {
	c, err := workload.Case{Payload: 4096, Batch: 64}.Resolve()
	if err != nil {
		panic(err) // the case is the test's own
	}
	runs++
	r := &runrecord.Record{
		Schema: runrecord.Schema, RunID: fmt.Sprintf("run-%d", runs), SessionID: to("session"), Kind: "case",
		Case:  runrecord.Case{Key: c.Key(), Case: c},
		Build: runrecord.Build{Commit: to("c"), TreeDigest: to("t"), BinarySHA256: to("b"), BenchDigest: to("d"), Go: "go1.26", Optimized: true},
		Host:  runrecord.Host{Fingerprint: "host", Noise: &runrecord.Noise{Grade: "quiet"}},
		Valid: true, SizeGrade: "sized", Lossless: runrecord.LosslessYes,
	}
	r.Rates.DeliveredBytesPerSec = to(mbs * 1e6)
	for _, edit := range edits {
		edit(r)
	}
	return r
}

func floods(mbs []float64, edits ...func(*runrecord.Record)) []*runrecord.Record {
	var out []*runrecord.Record
	for i, v := range mbs {
		out = append(out, flood(v, append([]func(*runrecord.Record){func(r *runrecord.Record) { r.Trial = to(i + 1) }}, edits...)...))
	}
	return out
}

func side(label string, records ...[]*runrecord.Record) compare.Side {
	return compare.Side{Label: label, Cells: bycase.Group(slices.Concat(records...))}
}

// first compares the two sides and returns the row of the delivered rate.
func first(t *testing.T, base, head compare.Side) compare.Row {
	t.Helper()
	c, err := compare.Sessions(base, head)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(c.Rows, func(r compare.Row) bool { return r.Main })
	return c.Rows[i]
}

var (
	slowly = []float64{90, 91, 89, 92, 88, 90}
	fast   = []float64{100, 101, 99, 102, 98, 100}
)

func TestFindings(t *testing.T) {
	host := func(h string) func(*runrecord.Record) { return func(r *runrecord.Record) { r.Host.Fingerprint = h } }
	cpu := func(model string) func(*runrecord.Record) {
		return func(r *runrecord.Record) { r.Host.Facts = []byte(`{"cpu_model": "` + model + `"}`) }
	}
	for _, tt := range []struct {
		name       string
		base, head []*runrecord.Record
		want       contrast.Finding
		why        string
	}{
		{"slower", floods(fast), floods(slowly), contrast.Worse, ""},
		{"faster", floods(slowly), floods(fast), contrast.Better, ""},
		{"the same", floods(fast), floods(fast), contrast.Unclear, ""},
		{"all equal", floods([]float64{5, 5, 5, 5, 5}), floods([]float64{5, 5, 5, 5, 5}), contrast.Unclear, ""},
		{"few", floods(fast), floods(slowly[:4]), compare.Few, ""},
		{"one", floods(fast), floods(slowly[:1]), compare.Few, ""},
		{"other hosts", floods(fast), floods(slowly, host("other")), compare.NotJudged, "hosts differ"},
		{"other CPUs of one name", floods(fast, cpu("family 25 model 1")), floods(slowly, cpu("family 26 model 2")), compare.NotJudged, "hosts differ"},
		{"only one side knows its CPU", floods(fast), floods(slowly, cpu("family 26 model 2")), contrast.Worse, ""},
		{"a host not known", floods(fast), floods(slowly, host("")), compare.NotJudged, "a host is not known"},
		{"no host known", floods(fast, host("")), floods(slowly, host("")), compare.NotJudged, "a host is not known"},
		{"race", floods(fast), floods(slowly, func(r *runrecord.Record) { r.Build.Race = true }), compare.NotJudged, "built with race"},
		{"perturbed", floods(fast), floods(slowly, func(r *runrecord.Record) { r.Perturbed = []string{"qlog"} }), compare.NotJudged, "perturbed by instruments"},
		{"base at zero", floods([]float64{0, 0, 0, 0, 0}), floods(fast), compare.NoRatio, "the value of base is zero"},
		{"nothing valid in head", floods(fast), floods(slowly, func(r *runrecord.Record) { r.Valid = false }), compare.NoRatio, "no valid trial of head has a value"},
	} {
		r := first(t, side("base", tt.base), side("head", tt.head))
		if r.Finding != tt.want || r.Why != tt.why {
			t.Errorf("%s: %s (%q), want %s (%q); ratio %v %+v", tt.name, r.Finding, r.Why, tt.want, tt.why, r.Ratio, r.Cell)
		}
		if r.Finding != compare.NoRatio && (r.Finding == compare.NotJudged || r.Finding == compare.Few) != math.IsNaN(r.P()) {
			t.Errorf("%s: p = %v of a row that is %s", tt.name, r.P(), r.Finding)
		}
	}
}

// Swapping the sides must give the reciprocal ratio and the opposite finding. The order of the trials must not matter.
func TestSwapped(t *testing.T) {
	there := first(t, side("base", floods(fast)), side("head", floods(slowly)))
	back := slices.Clone(slowly)
	slices.Reverse(back)
	again := first(t, side("base", floods(back)), side("head", floods(fast)))
	if math.Abs(there.Ratio*again.Ratio-1) > 1e-12 || math.Abs(there.Low*again.High-1) > 1e-12 || math.Abs(there.High*again.Low-1) > 1e-12 {
		t.Errorf("%v %+v and back %v %+v", there.Ratio, there.Cell, again.Ratio, again.Cell)
	}
	if there.Finding != contrast.Worse || again.Finding != contrast.Better || math.Abs(there.P()-again.P()) > 1e-12 {
		t.Errorf("%s p=%v and back %s p=%v", there.Finding, there.P(), again.Finding, again.P())
	}
}

// keyed changes a flood to a case with another payload.
func keyed(payload int) func(*runrecord.Record) {
	return func(r *runrecord.Record) {
		r.Case.Payload = payload
		r.Case.Key = r.Case.Case.Key()
	}
}

// Certain findings come first, sorted by the smallest difference in their interval. So a vague 35 %, which may be only
// 5 %, comes after a precise 20 %.
func TestOrder(t *testing.T) {
	scaled := func(by float64, xs []float64) []float64 {
		out := make([]float64, len(xs))
		for i, x := range xs {
			out[i] = x * by
		}
		return out
	}
	wild := []float64{64, 66, 57, 74, 65, 58, 76}
	base := side("base", floods(fast, keyed(100)), floods(fast, keyed(200)), floods(fast, keyed(300)), floods(fast, keyed(400)), floods(fast, keyed(500)))
	head := side("head", floods(fast, keyed(100)), floods(wild, keyed(200)), floods(scaled(0.8, fast), keyed(300)), floods([]float64{50}, keyed(400)), floods(scaled(2, fast), keyed(500)))
	c, err := compare.Sessions(base, head)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range c.Rows {
		if r.Main {
			got = append(got, r.Case+" "+string(r.Finding))
		}
	}
	want := "[payload=500 better payload=300 worse payload=200 worse payload=400 n too small payload=100 unclear]"
	if fmt.Sprint(got) != want {
		t.Errorf("order %v, want %s", got, want)
	}
	if !strings.Contains(c.Shared, "batch=64") || strings.Contains(c.Shared, "payload") {
		t.Errorf("shared %q", c.Shared)
	}
}

// Cells of one case are paired by their settings. Cells without exactly one partner are missing, on either side.
func TestMatch(t *testing.T) {
	set := func(v int) func(*runrecord.Record) {
		return func(r *runrecord.Record) { r.Config.Broker = map[string]runrecord.Setting{"log_capacity": {Value: v}} }
	}
	c, err := compare.Sessions(side("base", floods(fast, set(1)), floods(fast, set(2))), side("head", floods(slowly, set(2)), floods(slowly, set(3))))
	if err != nil {
		t.Fatal(err)
	}
	if n := len(c.Rows); n != 2 || len(c.Missing) != 2 || c.Missing[0].Why != "not with these settings or instruments in head" {
		t.Errorf("%d rows, missing %+v", n, c.Missing)
	}
	// That head has the case must be known even after its only cell has found a partner.
	c, err = compare.Sessions(side("base", floods(fast, set(1)), floods(fast, set(2))), side("head", floods(slowly, set(1))))
	if err != nil || len(c.Missing) != 1 || c.Missing[0].Why != "not with these settings or instruments in head" {
		t.Errorf("missing %+v, %v", c.Missing, err)
	}
	// If each side has one cell of a case, the two are compared even if their settings differ. Comparing settings is a
	// purpose of the command.
	c, err = compare.Sessions(side("base", floods(fast, set(1))), side("head", floods(slowly, set(2))))
	if err != nil || len(c.Missing) != 0 || fmt.Sprint(c.Differences) != "[effective settings differ: broker.log_capacity 1 -> 2]" {
		t.Errorf("missing %+v, differences %v, %v", c.Missing, c.Differences, err)
	}
	if _, err = compare.Sessions(side("base", floods(fast, keyed(100))), side("head", floods(fast, keyed(200)))); err == nil {
		t.Error("no error of sides without a common cell")
	}
}

// A new slow mode must be found although the medians agree. With fewer than 8 trials on a side, slow trials are counted
// but not tested.
func TestModes(t *testing.T) {
	steady := []float64{100, 101, 99, 102, 98, 100, 101, 99}
	moody := []float64{100, 101, 30, 102, 29, 100, 31, 30}
	r := first(t, side("base", floods(steady)), side("head", floods(moody)))
	if r.Base.Slow != 0 || r.Head.Slow != 4 || r.Head.SlowOf != 8 || !(r.SlowP < 0.05) {
		t.Errorf("slow %d/%d, %d/%d, p = %v", r.Base.Slow, r.Base.SlowOf, r.Head.Slow, r.Head.SlowOf, r.SlowP)
	}
	slower := []float64{60, 61, 59, 62, 58, 60, 61, 59} // all trials are slower, so this is not a slow mode
	if r = first(t, side("base", floods(steady)), side("head", floods(slower))); r.Head.Slow != 0 || r.Finding != contrast.Worse {
		t.Errorf("slow %d/%d, %s; want 0 and worse", r.Head.Slow, r.Head.SlowOf, r.Finding)
	}
	r = first(t, side("base", floods(steady[:5])), side("head", floods(moody[:5])))
	if r.Head.Slow != 2 || !math.IsNaN(r.SlowP) {
		t.Errorf("slow %d of 5, p = %v, want 2 and none", r.Head.Slow, r.SlowP)
	}
}

// A trial that crashed before it reported its settings must count in the cell of its case, unless several cells are
// possible.
func TestFold(t *testing.T) {
	crashed := flood(0, func(r *runrecord.Record) {
		r.Valid, r.Error, r.Build, r.Rates = false, to("killed"), runrecord.Build{}, runrecord.Rates{}
	})
	list := compare.MergeCrashedTrials(side("", floods(fast), []*runrecord.Record{crashed}).Cells)
	if len(list) != 1 || list[0].Failed != 1 || list[0].N != 6 || list[0].Publishable || !slices.Contains(list[0].Marks, bycase.MarkFailed) || list[0].Reasons["killed"] != 1 {
		t.Errorf("folded to %+v", list)
	}
	other := floods(fast, func(r *runrecord.Record) { r.Build.TreeDigest = to("other") })
	if list := compare.MergeCrashedTrials(side("", floods(fast), other, []*runrecord.Record{crashed}).Cells); len(list) != 3 {
		t.Errorf("%d cells, want the crash in one of its own", len(list))
	}
	if states := compare.States(side("", floods(fast), []*runrecord.Record{crashed}).Cells); len(states) != 1 {
		t.Errorf("states %v: a crash has none", states)
	}
}

// levels returns a session whose cells differ in their number of publishers. Rates holds the rate of each trial, by
// publishers.
func levels(rates map[int][]float64, edits ...func(*runrecord.Record)) compare.Side {
	var all []*runrecord.Record
	for _, p := range []int{1, 2, 4} {
		all = append(all, floods(rates[p], append([]func(*runrecord.Record){func(r *runrecord.Record) {
			r.Case.Publishers = p
			r.Case.Key = r.Case.Case.Key()
		}}, edits...)...)...)
	}
	return side("", all)
}

// A drift that affects all trials of a block must cancel out in pairs.
func TestByPairs(t *testing.T) {
	var one, two []float64
	for i := range 8 {
		drift := 100 * math.Pow(1.3, float64(i))
		one, two = append(one, drift), append(two, drift*(0.95+0.001*float64(i)))
	}
	s := levels(map[int][]float64{1: one, 2: two})
	c, _, err := compare.Levels(s, "publishers", "")
	if err != nil {
		t.Fatal(err)
	}
	r := c[0].Rows[0]
	if r.Pairs != 8 || r.DroppedPairs != 0 || r.Finding != contrast.Worse || math.Abs(r.Ratio-0.9535) > 0.0005 {
		t.Errorf("%d pairs, %d dropped, %s, ratio %v", r.Pairs, r.DroppedPairs, r.Finding, r.Ratio)
	}
	// An invalid trial must remove its pair, on either side.
	for i := range s.Cells {
		s.Cells[i].Trials[i].Valid = false
	}
	c, _, err = compare.Levels(s, "publishers", "")
	if r := c[0].Rows[0]; err != nil || r.Pairs != 6 || r.DroppedPairs != 2 {
		t.Errorf("%d pairs, %d dropped, %v; want 6 and 2", r.Pairs, r.DroppedPairs, err)
	}
	// Without trial numbers there are no pairs.
	s = levels(map[int][]float64{1: one, 2: two}, func(r *runrecord.Record) { r.Trial = nil })
	c, _, err = compare.Levels(s, "publishers", "")
	if r := c[0].Rows[0]; err != nil || r.Pairs != 0 || r.Finding != compare.NoRatio || r.Why != "no trial is in a pair" {
		t.Errorf("%d pairs, %s, %s, %v", r.Pairs, r.Finding, r.Why, err)
	}
}

// The level with the best median is named the best only if pairs show that it beats its neighbours and the reference.
// Otherwise a random peak could win.
func TestBest(t *testing.T) {
	up := func(by float64) []float64 {
		var out []float64
		for i := range 8 {
			out = append(out, by*(100+float64(i*i%7)))
		}
		return out
	}
	peak := up(1)
	peak[2], peak[5], peak[6], peak[7] = 130, 131, 132, 90
	for _, tt := range []struct {
		name  string
		rates map[int][]float64
		want  string
	}{
		{"clear", map[int][]float64{1: up(1), 2: up(1.1), 4: up(1.2)}, "best publishers of batch=64 fanout=1 load=flood acks=none payload=4096: 4, by delivered; significantly better than 2 and 1"},
		{"a peak", map[int][]float64{1: up(1), 2: peak, 4: up(1)}, "no best publishers of X: 2 has the best median delivered, but is not significantly better than 1 (n=8 pairs)"},
		{"five pairs", map[int][]float64{1: up(1)[:5], 2: up(9)[:5]}, "significantly better than 1"},
		{"four pairs", map[int][]float64{1: up(1)[:4], 2: up(9)[:4]}, "but the trials are too few to tell it from 1 (n=4 pairs, 5 needed)"},
		{"not told from its neighbour", map[int][]float64{1: up(1), 2: up(1.1), 4: up(1.1)}, "but is not significantly better than"},
	} {
		s := levels(tt.rates)
		_, best, err := compare.Levels(s, "publishers", "")
		if err != nil || len(best) != 1 {
			t.Fatalf("%s: %q, %v", tt.name, best, err)
		}
		got := cmp.Or(best[0].TooFew, best[0].Text)
		_, end, _ := strings.Cut(tt.want, ": ")
		if end == "" {
			end = tt.want
		}
		if !strings.HasSuffix(got, end) && !strings.Contains(got, end) || strings.HasPrefix(got, "no best") == (tt.name == "clear" || tt.name == "five pairs") {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

// All formats must contain the same rows, even if there is nothing to compare.
func TestWriters(t *testing.T) {
	for name, head := range map[string][]*runrecord.Record{
		"slower": floods(slowly), "one trial": floods(slowly[:1]), "all invalid": floods(slowly, func(r *runrecord.Record) { r.Valid = false }),
		"five decades": floods([]float64{1e-2, 1e-1, 1, 10, 100, 1000}), "zero": floods([]float64{0, 0, 0, 0, 0}),
	} {
		c, err := compare.Sessions(side("base", floods(fast)), side("head", head))
		if err != nil {
			t.Fatal(err)
		}
		r := &compare.Report{Comparisons: []*compare.Comparison{c}}
		var text, md, csv, doc strings.Builder
		for _, err := range []error{r.WriteText(&text), r.WriteMarkdown(&md), r.WriteCSV(&csv), r.WriteJSON(&doc)} {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		for _, line := range strings.Split(text.String(), "\n") {
			if n := len([]rune(line)); n > 100 {
				t.Errorf("%s: a line of %d columns: %s", name, n, line)
			}
		}
		if n := strings.Count(csv.String(), "\n"); n != 1+len(c.Rows) {
			t.Errorf("%s: %d lines of CSV for %d rows", name, n, len(c.Rows))
		}
		for format, got := range map[string]string{"text": text.String(), "md": md.String(), "csv": csv.String(), "json": doc.String()} {
			if strings.Contains(got, "NaN") || strings.Contains(got, "Inf") {
				t.Errorf("%s: %s has NaN or Inf:\n%s", name, format, got)
			}
		}
	}
}

// Arms that differ in settings must be compared in pairs, although the settings change the case keys and the
// environment.
func TestByArmOfSettings(t *testing.T) {
	arm := func(name string, capacity string) func(*runrecord.Record) {
		return func(r *runrecord.Record) {
			r.Arm, r.Env = &name, map[string]string{"GOGC": capacity}
			r.Case.BrokerSet = map[string]string{"log_capacity": capacity}
			r.Case.Key = r.Case.Case.Key()
		}
	}
	var all []*runrecord.Record
	for _, payload := range []int{1000, 2000} {
		for i := range 7 {
			for _, a := range []struct {
				name, capacity string
				rate           float64
			}{{"base", "1", 100}, {"head", "2", 90}} {
				r := flood(a.rate*float64(1+i), func(r *runrecord.Record) { r.Case.Payload, r.Pair = payload, &i }, arm(a.name, a.capacity))
				all = append(all, r)
			}
		}
	}
	c, _, err := compare.Levels(side("", all), "arm", "")
	if err != nil {
		t.Fatal(err)
	}
	if len(c) != 1 || len(c[0].Missing) != 0 || len(c[0].Rows) != 4 || c[0].Rows[0].Pairs != 7 || c[0].Rows[0].Finding != contrast.Worse {
		t.Errorf("%d comparisons, missing %v, rows %+v", len(c), c[0].Missing, c[0].Rows)
	}
	if d := strings.Join(c[0].Differences, "; "); !strings.Contains(d, "variables differ: GOGC 1 -> 2") {
		t.Errorf("differences %q", d)
	}
}

// A variable has both of its names, whether a grid or the user's shell has set it.
func TestByVariable(t *testing.T) {
	for _, ofGrid := range []bool{false, true} {
		var all []*runrecord.Record
		for _, level := range []string{"100", "10"} {
			all = append(all, flood(100, func(r *runrecord.Record) {
				if r.Env = map[string]string{"GOGC": level}; ofGrid {
					r.Case.Key += " env.GOGC=" + level
				}
			}))
		}
		for _, factor := range []string{"GOGC", "env.GOGC"} {
			if c, _, err := compare.Levels(side("", all), factor, ""); err != nil || len(c) != 1 || len(c[0].Rows) == 0 {
				t.Errorf("by %s, of a grid %t: comparisons %+v, error %v; want one with rows", factor, ofGrid, c, err)
			}
		}
	}
}

// The package had its own list of the sections of settings, which lacked those of other systems. So it claimed that such a
// setting "does not vary in this session".
func TestBySettingOfAnotherSystem(t *testing.T) {
	qos := func(level string) func(*runrecord.Record) {
		return func(r *runrecord.Record) {
			r.Case.SystemSet = map[string]string{"qos": level}
			r.Case.Key = r.Case.Case.Key()
		}
	}
	c, _, err := compare.Levels(side("", floods(fast, qos("0")), floods(slowly, qos("1"))), "system.qos", "")
	if err != nil {
		t.Fatal(err)
	}
	if got := c[0].Rows[0].Finding; got != contrast.Worse {
		t.Errorf("finding %q, want worse", got)
	}
}

func TestAgainstTakesEverySpellingOfALevel(t *testing.T) {
	for _, tt := range []struct {
		factor    string
		set       func(c *workload.Case, n int)
		spellings []string
	}{
		{"lead", func(c *workload.Case, n int) { c.Lead = workload.Lead(n << 20) }, []string{"4MiB", "4194304"}},
		{"backlog", func(c *workload.Case, n int) { c.Backlog = workload.Backlog(n << 20) }, []string{"4MiB", "4194304"}},
		{"rate", func(c *workload.Case, n int) { c.Rate = float64(n) * 250_000 }, []string{"1e+06", "1000000"}},
		{"payload", func(c *workload.Case, n int) { c.Payload = n << 10 }, []string{"4096", "4KiB"}},
		{"group_size", func(c *workload.Case, n int) { c.GroupSize = 4 - n }, []string{"1"}},
		{"partitions", func(c *workload.Case, n int) { c.Partitions = 4 - n }, []string{"1"}},
		{"keys", func(c *workload.Case, n int) { c.Keys = 4 - n }, []string{"0"}},
		{"payload_pool", func(c *workload.Case, n int) { c.PayloadPool = 4 - n }, []string{"0"}},
	} {
		at := func(n int) []*runrecord.Record {
			return floods(fast, func(r *runrecord.Record) {
				tt.set(&r.Case.Case, n)
				r.Case.Key = r.Case.Case.Key()
			})
		}
		s := side("", at(2), at(4))
		for _, level := range tt.spellings {
			c, _, err := compare.Levels(s, tt.factor, level)
			if err != nil || len(c) != 1 || c[0].Base.Label != tt.factor+"="+tt.spellings[0] {
				t.Errorf("--by %s --against %s: %v, %+v", tt.factor, level, err, c)
			}
		}
		if _, _, err := compare.Levels(s, tt.factor, "77"); err == nil {
			t.Errorf("--by %s --against 77 is taken", tt.factor)
		}
	}
}

func TestNamesOfSessions(t *testing.T) {
	commit := func(id string) *store.Revision { return &store.Revision{Commit: id, Subject: "Mend " + id} }
	for _, tt := range []struct {
		base, head store.Session
		want       []string
	}{
		{store.Session{Label: "v1", Server: commit("aaa")}, store.Session{Server: commit("bbb")},
			[]string{"bbb is worse than v1 in ", "\nbase       v1, server aaa (Mend aaa), ", "\nhead       server bbb (Mend bbb), "}},
		{store.Session{Server: commit("aaa")}, store.Session{Server: commit("aaa")}, []string{"new is worse than old"}},
		// The server of an A/B session is that of its last arm, which need not be this side.
		{store.Session{Kind: store.SessionKindAB, Server: commit("aaa")}, store.Session{}, []string{"new is worse than old"}},
	} {
		base, head := side("old", floods(fast)), side("new", floods(slowly))
		base.Session, head.Session = &tt.base, &tt.head
		c, err := compare.Sessions(base, head)
		if err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		if err := (&compare.Report{Comparisons: []*compare.Comparison{c}, Verbose: true}).WriteText(&text); err != nil {
			t.Fatal(err)
		}
		for _, want := range tt.want {
			if !strings.Contains(text.String(), want) {
				t.Errorf("want %q in:\n%s", want, &text)
			}
		}
	}
}
