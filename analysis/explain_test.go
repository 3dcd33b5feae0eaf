package main

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// explainedSession writes a session of matrix ab. In head a message takes extra us longer in the broker's ingress. The last
// four pairs are slow on the way to the broker.
func explainedSession(t *testing.T, name string, number int, extra float64, edits ...func(*runrecord.Record)) *store.Session {
	t.Helper()
	s := &store.Session{SessionID: sampleID(number, 0), Kind: store.SessionKindAB, StartedAt: time.Unix(int64(number), 0)}
	if err := store.WriteSession(filepath.Join("results", name), s); err != nil {
		t.Fatal(err)
	}
	x := gate.Experiment{Kind: gate.KindAB, Spec: verdict.Spec{Looks: []int{12}}, Arms: []gate.Arm{{Name: "base"}, {Name: "head"}}}
	if err := x.Write(s.Dir); err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(uint64(number), 1))
	for pair := range 13 {
		for i, arm := range []string{"base", "head"} {
			r := sample{session: s.SessionID, id: sampleID(number, 1+2*pair+i), trial: pair + 1, build: sampleBuild(sampleTree, false), speed: 1, messages: 1500}.record(rng)
			r.Arm, r.Pair, r.Env = &arm, &pair, map[string]string{"GOGC": "50"}
			stages := map[string]float64{"network in": 40 + 5*rng.Float64(), "broker ingress": 1 + rng.Float64()/10, "network out": 50 + 5*rng.Float64()}
			if arm == "head" {
				stages["broker ingress"] += extra
			}
			if pair > 8 {
				stages["network in"] *= 4
			}
			whole := 0.0
			for _, name := range []string{"network in", "broker ingress", "network out"} {
				whole += stages[name]
				r.Stages = append(r.Stages, runrecord.Stage{Name: name, N: 100, P50Ns: ptr(int64(1e3 * stages[name])), P99Ns: ptr(int64(3e3 * stages[name]))})
			}
			r.Latency.EndToEnd.P50Ns, r.Latency.EndToEnd.P99Ns = ptr(int64(1e3*whole)), ptr(int64(3e3*whole))
			for _, edit := range edits {
				edit(r)
			}
			if err := store.Append(s.RecordsPath(), r); err != nil {
				t.Fatal(err)
			}
		}
	}
	return s
}

func TestExplain(t *testing.T) {
	t.Chdir(t.TempDir())
	old, latest := explainedSession(t, "old", 1, 0), explainedSession(t, "new", 2, 20)
	if err := store.WriteSession(filepath.Join("results", "grid"), &store.Session{
		SessionID: sampleID(3, 0), Kind: store.SessionKindGrid, StartedAt: time.Unix(3, 0),
		Grid: &store.SessionGrid{Name: "g", Cases: []store.SessionCase{{Name: "one", Key: (&workload.Case{}).Key()}}},
	}); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		args string
		code int
		want string // in stdout, or in stderr if the exit code is 2
	}{
		{"", 0, "where      broker ingress takes 20 us longer"},
		{"results/new", 0, "p50 is 1"},
		{"results/new@head results/new@base", 0, "where      broker ingress takes 20 us shorter"},
		{"results/old", 0, "the same within 5 %"},
		{"results/old@head results/new@head", 0, "broker ingress takes 20"},
		{old.SessionID + "@base " + latest.SessionID + "@base", 0, "n=12 and 12\n           trials"},
		{sampleID(1, 1) + " " + sampleID(2, 2), 0, "n=1 and 1 trials"},
		{"--slow results/old", 0, "where      network in takes"},
		{"results/new", 0, "next       matrix ab --explain --resume results/new"},
		{"results/old@head results/new@head", 0, "--pprof cpu,block --trials 5 --session results/after\n             # with the build of results/new@head"},
		{"--slow results/old", 0, "analysis explain --slow results/profiled"},
		{"--slow results/old", 0, "next       env GOGC=50 latencydemo "},
		{"--format md", 0, "- **where** broker ingress"},
		{"--format json", 0, `"schema": "felix.explain/2"`},
		{"results/old results/new", 2, "has 2 different builds or arms"},
		{"results/grid", 2, "grid: no record could be read"},
		{"a b c", 2, "3 arguments are too many"},
		{"nowhere", 2, "no such session"},
		{"--format xml", 2, "want one of text, md, json"},
	} {
		var stdout, stderr bytes.Buffer
		code := run(append([]string{"explain"}, strings.Fields(tt.args)...), &stdout, &stderr)
		got := strings.ReplaceAll(stdout.String(), " \\\n             ", " ") // as a shell does; only Linux needs --awake off
		if tt.code != 0 {
			got = stderr.String()
		}
		if code != tt.code || !strings.Contains(got, tt.want) {
			t.Errorf("explain %s: exit code %d, want %d with %q in:\n%s%s", tt.args, code, tt.code, tt.want, stdout.String(), stderr.String())
		}
	}
}

// Profiles of two sessions must be used, like those of an A/B. A function that only has a new name is no new cost.
func TestExplainNamesFunctionsOfSessions(t *testing.T) {
	t.Chdir(t.TempDir())
	for i, function := range []string{"felix/broker.before", "felix/broker.after"} {
		s := explainedSession(t, []string{"old", "new"}[i], i+1, float64(20*i))
		for run := 1; run <= 26; run++ {
			dir := s.RunDir(sampleID(i+1, run))
			if err := os.MkdirAll(dir, 0o755); err != nil {
				t.Fatal(err)
			}
			writeCPU(t, filepath.Join(dir, "broker.cpu.pprof"), function, 100)
		}
	}
	var out bytes.Buffer
	run([]string{"explain", "--format", "md", "results/old@head", "results/new@head"}, &out, &out)
	for _, want := range []string{"moved from felix/broker.before", "go tool pprof -peek"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %q in:\n%s", want, &out)
		}
	}
}

// A session of a grid with a question is explained by the answer.
func TestExplainAnswersAGrid(t *testing.T) {
	t.Chdir(t.TempDir())
	g, err := grid.Parse("g.yml", []byte(`
why: a test
blocks:
  - why: Does the rate depend on the publishers?
    base: {payload: 4096, batch: 64}
    factors: {publishers: [1, 2]}
    answers: {rises: one publisher is the limit}
`))
	if err != nil {
		t.Fatal(err)
	}
	s := &store.Session{SessionID: sampleID(1, 0), Kind: store.SessionKindGrid, StartedAt: time.Unix(1, 0), Grid: &store.SessionGrid{Name: "g"}}
	for _, c := range g.Cells {
		s.Grid.Cases = append(s.Grid.Cases, store.SessionCase{Name: c.Name, Key: c.Key()})
	}
	if err := store.WriteSession(filepath.Join("results", "g"), s); err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(g)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(s.Dir, store.GridFile), text, 0o644); err != nil {
		t.Fatal(err)
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for trial := range 6 {
		for i, c := range g.Cells {
			r := sample{
				workload: c.Case, session: s.SessionID, id: sampleID(1, 1+2*trial+i), trial: trial + 1,
				build: sampleBuild(sampleTree, false), speed: 1, messages: 1500,
			}.record(rng)
			r.Rates.DeliveredBytesPerSec = ptr(float64(100+50*i+trial) * 1e6)
			if err := store.Append(s.RecordsPath(), r); err != nil {
				t.Fatal(err)
			}
		}
	}
	const want = "rises by 49 % from publishers=1 (102.5 MB/s) to publishers=2 (152.5 MB/s) (n=6), so one publisher is the limit"
	for format, says := range map[string]string{"text": "Does the rate depend on the publishers?\n", "md": "| 2 | 152.5 MB/s [150.0, 155.0] | 6 |", "json": `"trend": "rises"`} {
		var stdout, stderr bytes.Buffer
		code := run([]string{"explain", "results/g", "--format", format}, &stdout, &stderr)
		unwrapped := strings.Join(strings.Fields(stdout.String()), " ")
		if code != 0 || !strings.Contains(unwrapped, want) || !strings.Contains(stdout.String(), says) {
			t.Errorf("%s: exit code %d, want 0 with %q and %q:\n%s%s", format, code, want, says, stdout.String(), stderr.String())
		}
	}
}

// The report of a failure began with the waiver, and had the cause in its last line.
func TestFailureBeginsWithTheAnswer(t *testing.T) {
	t.Chdir(t.TempDir())
	s := explainedSession(t, "new", 2, 20)
	if err := os.WriteFile(filepath.Join(s.Dir, gate.ExplanationFile), []byte("{}"), 0o644); err != nil {
		t.Fatal(err)
	}
	for command, want := range map[string]string{
		"gate":                  `^FAIL[^\n]*\ncause +the stage broker ingress .*\nnext .*\nwhere .*interval.* p50 .*\nto accept [^\n]*--accept[^\n]*\n$`,
		"gate --format md":      `^### FAIL.*\*cause\*.*\*\*to accept.*<summary>Why</summary>`,
		"gate --format comment": `^### FAIL[^\n]*\n\n- \*\*cause\*\* the stage broker ingress .*to accept[^\n]*\n\n<details><summary>Chart</summary>[^<]*</details>\n$`,
		"gate --format github":  `^::error [^\n]*%0Acause `,
		"report --out -":        `<h1 class="bad">[^<]*</h1>\s*<dl><dt>cause</dt>.*<dt>to accept</dt>.*<summary>Why</summary>.*<section id="parts">`,
	} {
		var stdout, stderr bytes.Buffer
		run(append(strings.Fields(command), s.Dir), &stdout, &stderr)
		if !regexp.MustCompile("(?s)" + want).Match(stdout.Bytes()) {
			t.Errorf("%s: want %s in:\n%.3000s%s", command, want, &stdout, &stderr)
		}
	}
}

func TestPageOfAGainBeginsWithTheCause(t *testing.T) {
	t.Chdir(t.TempDir())
	exchange := func(r *runrecord.Record) { r.Arm = new(map[string]string{"base": "head", "head": "base"}[*r.Arm]) }
	_, page := reportOn(t, explainedSession(t, "new", 2, 60, exchange).Dir)
	const want = `<h1 class="good">[^<]* lower</h1>\s*<dl><dt>cause</dt><dd>the stage broker ingress takes less time`
	if _, body, _ := strings.Cut(page, "<header>"); !regexp.MustCompile(want).MatchString(body) {
		t.Errorf("want %s in:\n%.2000s", want, body)
	}
}
