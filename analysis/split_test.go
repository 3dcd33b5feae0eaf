package main

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
)

// jobs stores the sessions of CI jobs that measure a NATS server. A session has a letter as its commit.
type jobs struct {
	t    *testing.T
	root string
	n    int
}

// trialsOf returns five trials of a case that take about us.
func trialsOf(payload int, us float64, edits ...func(*runrecord.Record)) (trials []*runrecord.Record) {
	for trial := 1; trial <= 5; trial++ {
		r := casetest.Latency(workload.Case{System: workload.SystemNATS, Payload: payload}, us*(1+0.002*float64(trial)), edits...)
		r.RunID, r.Trial = store.NewSessionID(), &trial
		trials = append(trials, r)
	}
	return trials
}

func onHost(name string) func(*runrecord.Record) {
	return func(r *runrecord.Record) { r.Host.Fingerprint = name }
}

// add stores a session that is newer than all before it.
func (j *jobs) add(label, letter string, cases ...[]*runrecord.Record) *store.Session {
	j.n++
	s := &store.Session{
		SessionID: store.NewSessionID(), Kind: store.SessionKindGrid, StartedAt: time.Date(2026, 3, 1, 0, j.n, 0, 0, time.UTC), Label: label,
		Server: &store.Revision{Commit: commitOf(letter)}, Build: cases[0][0].Build, Host: cases[0][0].Host,
		Grid: &store.SessionGrid{Name: "g", Digest: fmt.Sprint(j.n)}, Trials: new(5),
	}
	var records []*runrecord.Record
	for _, trials := range cases {
		s.Grid.Cases = append(s.Grid.Cases, store.SessionCase{Name: fmt.Sprint("payload=", trials[0].Case.Payload), Key: trials[0].Case.Key})
		for _, r := range trials {
			own := *r
			own.SessionID, records = &s.SessionID, append(records, &own)
		}
	}
	writeSession(j.t, j.root, s, records)
	return s
}

func (j *jobs) run(command string) (code int, stdout, stderr string) {
	var out, said strings.Builder
	code = run(append(strings.Fields(command), "--results", j.root), &out, &said)
	return code, out.String(), said.String()
}

// The oracle is the verdict on one session for each commit.
func TestSplittingASessionChangesNoVerdict(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	codes := map[int]int{}
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 136))
		whole, split := &jobs{t: t, root: t.TempDir()}, &jobs{t: t, root: t.TempDir()}
		payloads := []int{64, 128, 256, 512, 1024, 4096}[:2+rng.IntN(5)]
		for _, side := range []struct{ label, letter string }{{"before", "a"}, {"after", "b"}} {
			cases := drawCases(rng, payloads, side.label == "after")
			whole.add(side.label, side.letter, cases...)
			split.add(side.label, side.letter, trialsOf(cases[0][0].Case.Payload, 9000)) // an older measurement, which must not count
			rng.Shuffle(len(cases), func(i, k int) { cases[i], cases[k] = cases[k], cases[i] })
			for len(cases) > 0 {
				n := 1 + rng.IntN(max(1, len(cases)-1))
				split.add(side.label, side.letter, cases[:n]...)
				cases = cases[n:]
			}
		}
		names := []string{"before after", commitOf("a") + " " + commitOf("b")}[seed%2]
		want := verdictOf(whole, names)
		if diff := cmp.Diff(want, verdictOf(split, names)); diff != "" {
			t.Errorf("seed %d (-whole +split):\n%s", seed, diff)
		}
		codes[want.Code]++
	}
	if min(codes[0], codes[1], codes[3]) < 4 {
		t.Errorf("the draws have the exit codes %v, want at least 4 each of 0, 1 and 3", codes)
	}
}

// drawCases returns the trials of some cases. Head may be slower, have lost its trials, or lack a case.
func drawCases(rng *rand.Rand, payloads []int, isHead bool) (cases [][]*runrecord.Record) {
	for i, payload := range payloads {
		us, edits := 100+float64(payload)/10, []func(*runrecord.Record){func(r *runrecord.Record) {
			*r.Latency.EndToEnd.P50Ns = int64(float64(*r.Latency.EndToEnd.P50Ns) * math.Exp(0.02*rng.NormFloat64()))
		}}
		switch fate := rng.IntN(24); {
		case !isHead:
		case fate < 1:
			us *= 4
		case fate == 1:
			us *= 1.2
		case fate < 4:
			edits = append(edits, casetest.Invalid("a test"))
		case fate < 6 && i > 0:
			continue
		}
		cases = append(cases, trialsOf(payload, us, edits...))
	}
	return cases
}

// fullVerdict has what the commands say of two sides, without the names of the sessions.
type fullVerdict struct {
	Code        int
	Headline    string
	Comparisons []struct {
		Conclusion            string
		Rows, Pooled, Missing json.RawMessage
	}
	Table, Benchstat string
}

func verdictOf(j *jobs, names string) (v fullVerdict) {
	var text string
	v.Code, text, _ = j.run("compare --fail-on 10% " + names)
	v.Headline, _, _ = strings.Cut(text, "\n")
	if _, text, said := j.run("compare --format json " + names); json.Unmarshal([]byte(text), &v) != nil || len(v.Comparisons) != 1 {
		j.t.Fatalf("no comparison: %s%s", text, said)
	}
	head := strings.Fields(names)[1]
	_, text, _ = j.run("table --format md " + head)
	v.Table = strings.Join(regexp.MustCompile(`(?m)^\| *\d+ .*\d \[.*$`).FindAllString(text, -1), "\n")
	_, v.Benchstat, _ = j.run("export --bench - " + head)
	return v
}

func TestANameStandsForAllItsCases(t *testing.T) {
	t.Parallel()
	const judge = "compare before after --fail-on 10%"
	splitInTwo := func(j *jobs) {
		j.add("before", "a", trialsOf(256, 100))
		j.add("before", "a", trialsOf(4096, 200))
		j.add("after", "b", trialsOf(256, 400))
		j.add("after", "b", trialsOf(4096, 200))
	}
	for _, tt := range []struct {
		name    string
		measure func(j *jobs)
		command string
		code    int
		want    string // a pattern for stdout and stderr as one line
	}{
		{"a regression in the older job", splitInTwo, judge, 1, `^REGRESSION: p50 is`},
		{"table", splitInTwo, "table after", 0, `2 cases of 10 valid trials`},
		{"aggregate", splitInTwo, "aggregate after --cells -", 0, `2 cases`},
		{"explain", splitInTwo, "explain before after", 0, `payload=256`},
		{"explain of one side", splitInTwo, "explain after", 0, `has its cases in the sessions`},
		{"page", splitInTwo, "report before after --out -", 0, `<h1[^>]*>[^<]* higher with lone messages, 256 B`},
		{"page of one side", splitInTwo, "report after", 0, `report-joined-\w{8}\.html`},
		{"charts", splitInTwo, "charts after --run median", 0, `charts-joined-\w{8}/index.md`},
		{"claim", splitInTwo, "claim after --only payload=256", 0, `"session": "[^"]*T000300Z`},
		{"levels of different sessions make no pairs", splitInTwo, "compare after --by payload", 0, `levels ran in different sessions`},
		{"export of all", splitInTwo, "export all --bench -", 0, `payload=256/label=before .*payload=256/label=after .*needs 6 valid trials`},
		{"table of all", splitInTwo, "table all", 0, `a0941600f .*b0941600f .*4 cases of 20 valid trials`},
		{"jobs on unlike machines", func(j *jobs) {
			for _, side := range []string{"before", "after"} {
				j.add(side, side[:1], trialsOf(64, 100))
				j.add(side, side[:1], trialsOf(128, 100, onHost(side)), trialsOf(256, 100, onHost(side)), trialsOf(512, 100, onHost(side)))
			}
		}, judge, 3, `not judged \(hosts differ\): payload=128; payload=256; payload=512 `},
		{"an older measurement on the like machine", func(j *jobs) {
			j.add("before", "a", trialsOf(256, 100), trialsOf(4096, 200))
			j.add("after", "b", trialsOf(256, 400))
			j.add("after", "b", trialsOf(256, 100, onHost("other")))
			j.add("after", "b", trialsOf(4096, 200))
		}, judge, 1, `^REGRESSION`},
		{"the like machine has measured an earlier commit of the label", func(j *jobs) {
			j.add("before", "a", trialsOf(256, 100))
			j.add("after", "b", trialsOf(256, 100))
			j.add("after", "c", trialsOf(256, 400, onHost("other")))
		}, judge, 3, `hosts differ`},
		{"a label of two commits", func(j *jobs) {
			j.add("before", "a", trialsOf(256, 100), trialsOf(4096, 200))
			j.add("after", "b", trialsOf(256, 100))
			j.add("after", "c", trialsOf(4096, 200))
		}, judge, 0, `- after has cases of different commits: b0941600f and c0941600f`},
		{"a case in sessions of another kind", func(j *jobs) {
			for _, side := range []string{"before", "after"} {
				j.add(side, side[:1], trialsOf(256, 100), trialsOf(512, 100))
				s := j.add(side, side[:1], trialsOf(4096, 200))
				s.Kind, s.Grid = store.SessionKindSingle, nil
				if err := store.WriteSession(s.Dir, s); err != nil {
					j.t.Fatal(err)
				}
			}
		}, judge, 3, `cannot judge 1 case that both sides have.* not judged \(measured in sessions of another kind.*payload=4096`},
		{"JSON names the cases too", func(j *jobs) {
			j.add("before", "a", trialsOf(256, 100), trialsOf(512, 100))
			j.add("after", "b", trialsOf(256, 100))
			j.add("after", "b", trialsOf(512, 100, onHost("other")))
		}, judge + " --format json", 3, `"unjudged": \[ "not judged \(hosts differ\): payload=512" \]`},
		{"a history with a regression in the older job", func(j *jobs) {
			for night := range 14 {
				us := []float64{100, 400}[night/9] + float64(night%3)
				j.add("", fmt.Sprintf("%x", night), trialsOf(256, us))
				j.add("", fmt.Sprintf("%x", night), trialsOf(4096, 200+float64(night%3)))
			}
		}, "history --fail-on 10%", 1, `regression: 256 B messages`},
	} {
		j := &jobs{t: t, root: t.TempDir()}
		tt.measure(j)
		code, stdout, stderr := j.run(tt.command)
		if got := strings.Join(strings.Fields(stdout+stderr), " "); code != tt.code || !regexp.MustCompile(tt.want).MatchString(got) {
			t.Errorf("%s: exit code %d, want %d and %s:\n%.2000s%s", tt.name, code, tt.code, tt.want, stdout, stderr)
		}
	}
}

// Each of two commits is measured beside one base, in two jobs.
func TestSessionsBesideABaseAreJoined(t *testing.T) {
	t.Chdir(t.TempDir())
	for i, ratio := range []float64{1, 1, 4, 1} {
		night{base: 15, ratio: ratio, edit: func(r *runrecord.Record) { r.Case.Key += fmt.Sprint(" payload=", 256<<(i%2)) }}.write(t, i+1)
	}
	dirs, _ := filepath.Glob("results/*")
	for i, dir := range dirs {
		s, err := store.ReadSession(dir)
		if err == nil {
			s.Label = []string{"before", "after"}[i/2]
			err = store.WriteSession(dir, s)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := printed(t, 1, "compare", "before", "after", "--fail-on", "10%"); !strings.Contains(got, "ratios to the common base") {
		t.Errorf("want a comparison through the base:\n%s", got)
	}
}
