package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"felix/analysis/internal/report"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// reportOn writes the report of a command and returns its path and its text.
func reportOn(t *testing.T, args ...string) (path, text string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "report.html")
	var stdout, stderr bytes.Buffer
	if code := run(append([]string{"report", "--out", path}, args...), &stdout, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	if stdout.String() != path+"\n" {
		t.Errorf("stdout %q, want the path", &stdout)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if len(b) > report.MaxBytes {
		t.Errorf("%d bytes, want at most %d", len(b), report.MaxBytes)
	}
	return path, string(b)
}

var tags = regexp.MustCompile(`<[^>]*>`)

// The page begins with the result and says whether it may be believed.
func TestReport(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	writeCompared(t, root)
	id := func(day int) string { return comparedSession{day: day}.id() }
	// A session of latencydemo --against has arms, but no gate.
	gates, err := filepath.Glob(filepath.Join(root, "*", "ab.json"))
	if err != nil || len(gates) != 1 || os.Remove(gates[0]) != nil {
		t.Fatalf("gates %q, %v", gates, err)
	}
	for _, tt := range []struct {
		name     string
		sessions []string
		verdict  string // a regular expression
		has      []string
	}{
		{"one session", []string{id(1)}, `^At best, the median latency is \S+ µs with .*, and the delivered rate is \S+ MB/s with 4 KiB$`, []string{
			"The trials agree in all 4 cases.", "highest rate, ", "Every trial", "95 % interval ", "payload=4096 batch=1", "a0941600f3a1",
		}},
		{"two sessions", []string{id(1), id(2)}, `: delivered is \S+ % lower with .*, but p\d+ is \S+ % lower with `, []string{
			"a difference can come from the machine", "broker.log_capacity is 2048", "95 % interval",
		}},
		{"arms without a gate", []string{id(6)}, `^head is worse than base in \d of \d figures: delivered is \S+ % lower`, []string{"the trials of a pair ran close together"}},
		{"nothing valid", []string{id(8)}, `^No trial is valid$`, []string{"4 of 4 cases are uncertain: invalid trials"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, text := reportOn(t, append([]string{"--results", root}, tt.sessions...)...)
			_, rest, _ := strings.Cut(text, "<h1")
			_, rest, _ = strings.Cut(rest, ">")
			verdict, _, _ := strings.Cut(rest, "</h1>")
			if !regexp.MustCompile(tt.verdict).MatchString(verdict) {
				t.Errorf("verdict %q, want %s", verdict, tt.verdict)
			}
			text = tags.ReplaceAllString(text, "")
			for _, want := range tt.has {
				if !strings.Contains(text, want) {
					t.Errorf("the page does not say %q", want)
				}
			}
		})
	}
}

// The page of an A/B must say what the gate decided.
func TestReportHasTheVerdict(t *testing.T) {
	for want, worse := range map[string]float64{"PASS: no change found": 0, "FAIL: the median latency is 100 % higher": 1} {
		root := filepath.Join(t.TempDir(), "results")
		s := writePairs(t, root, worse, nil)
		if _, text := reportOn(t, "--results", root, s.SessionID); !strings.Contains(text, want) {
			t.Errorf("head slower by %v: the page does not say %q", worse, want)
		}
	}
}

// The newest session is the default, and its directory gets the page.
func TestReportOfTheNewest(t *testing.T) {
	root := filepath.Join(t.TempDir(), "results")
	writeCompared(t, root)
	var stdout, stderr bytes.Buffer
	if code := run([]string{"report", "--results", root}, &stdout, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	path := strings.TrimSpace(stdout.String())
	if !strings.Contains(path, "20261209") || filepath.Base(path) != "report.html" {
		t.Errorf("wrote %s", path)
	}
	if _, err := os.Stat(path); err != nil {
		t.Error(err)
	}
	for _, args := range [][]string{{"nope"}, {"--results", t.TempDir()}, {"--nope"}} {
		if code := run(append([]string{"report"}, args...), &stdout, &stderr); code != exitError {
			t.Errorf("%q: exit code %d, want %d", args, code, exitError)
		}
	}
}

// The report once looked for settings in the first 24 cells only, and then said that all were at their defaults.
func TestReportHasTheSettingsOfEveryCell(t *testing.T) {
	const cellCount = 25
	rng := rand.New(rand.NewPCG(1, 1))
	s := &store.Session{
		SessionID: sampleID(1, 1), Kind: store.SessionKindGrid, StartedAt: time.Date(2026, 11, 30, 9, 0, 0, 0, time.UTC),
		Grid: &store.SessionGrid{Name: "sizes"},
	}
	var records []*runrecord.Record
	for i := range cellCount {
		r := sample{
			workload: workload.Case{Payload: 100 + i}, session: s.SessionID, id: sampleID(1, i+2), trial: 1, order: i + 1,
			build: sampleBuild(sampleTree, false), speed: 1, messages: 100,
		}.record(rng)
		records = append(records, r)
		s.Grid.Cases = append(s.Grid.Cases, store.SessionCase{Name: fmt.Sprint("payload=", 100+i), Key: r.Case.Key})
	}
	records[cellCount-1].Config.Broker["log_capacity"] = runrecord.Setting{Value: 1 << 20, From: "flag"}
	if _, text := reportOn(t, writeSession(t, t.TempDir(), s, records)); !strings.Contains(text, "broker.log_capacity=1048576") {
		t.Error("the page does not name the setting of the last cell")
	}
}

// What all cases share stands once at the top, and each of the two values of the p99 says where it comes from.
func TestReportSaysWhatItsFiguresAre(t *testing.T) {
	s := comparedSession{
		day: 1, trials: 5, build: buildOf("a", false), speed: usual, cases: []workload.Case{{Payload: 256}, {Payload: 4096}},
		names: []string{"payload=256 batch=1 fanout=1", "payload=4096 batch=1 fanout=1"},
	}
	_, page := reportOn(t, s.write(t, t.TempDir()))
	for _, want := range []string{
		`class="measured">felix · batch=1 fanout=1`,
		`class="what">lowest median latency, payload=\d+<`,
		`>payload=256</button>`, `>payload=4096</button>`,
		`class="what">p99 latency[^<]*</p><p[^>]*>[^<]*</p><p class="interval">median of the trials, n=5`,
		`All trials pooled: 99 of 100 messages`,
	} {
		if !regexp.MustCompile(want).MatchString(page) {
			t.Errorf("nothing in the page matches %s", want)
		}
	}
}

func TestFaultAndBacklogBeginWithTheTimeLine(t *testing.T) {
	for name, c := range map[string]workload.Case{
		"fault":   {System: workload.SystemJetStream, Rate: 100, Fault: workload.Fault{At: time.Second, Run: "true"}},
		"backlog": {System: workload.SystemJetStream, Rate: 100, Backlog: 1e6},
	} {
		t.Run(name, func(t *testing.T) {
			s := comparedSession{day: 1, trials: 2, build: buildOf("a", false), speed: usual, cases: []workload.Case{c}, names: []string{"rate=100"}}
			s.edit = func(r *runrecord.Record, _, _ int) {
				r.Counts.Lost, r.Counts.Duplicate, r.Counts.Failed = 57, 3, map[string]int64{"timeout": 4}
				for i := range int64(40) { // too few messages for a p99
					r.Intervals = append(r.Intervals, runrecord.Interval{AtNs: (i + 1) * 1e8, Delivered: 10, DeliveredBytes: 2560, P50Ns: ptr(int64(1e5))})
				}
				from, to := int64(1e9), int64(2e9)
				if c.Backlog > 0 {
					r.Backlog = &runrecord.Backlog{PausedAtNs: &from, ResumedAtNs: &to, DrainBytesPerSec: ptr(250e6), CatchUpNs: ptr(int64(4e8))}
				} else {
					r.Fault = &runrecord.Fault{AtNs: from, EndedAtNs: &to, DeliveryStop: &runrecord.Stop{AtNs: from, Ns: 1.2e9}}
				}
			}
			dir := s.write(t, t.TempDir())
			_, page := reportOn(t, dir)
			if want := "; 114 lost, 6 doubled, 8 in doubt</h1>"; !strings.Contains(page, want) {
				t.Errorf("the headline does not end with %q", want)
			}
			if timeLine, chart := strings.Index(page, `id="time"`), strings.Index(page, "<figure"); timeLine < 0 || chart < timeLine {
				t.Errorf("the time line is at byte %d, the first chart at %d", timeLine, chart)
			}

			out := t.TempDir()
			files, pictures := drawn(t, out, "charts", "--session", dir, "--out", out)
			if !strings.HasPrefix(files, filepath.Join(out, "timeline.svg")) {
				t.Errorf("the time line is not the first chart:\n%s", files)
			}
			if text := textOf(pictures["timeline.svg"]); !strings.Contains(text, "Shaded, from 1.00 to 2.00 s") || strings.Contains(text, "p99") {
				t.Errorf("want the time line shaded from 1 to 2 s, and no p99 in its legend:\n%s", text)
			}
		})
	}
}

// The list of time lines offered each case twice, and did not say from which session.
func TestReportTellsTwoSessionsApart(t *testing.T) {
	t.Chdir(t.TempDir())
	for day, name := range []string{"before", "after"} {
		s := comparedSession{
			day: day + 1, trials: 5, build: buildOf("a", false), speed: usual,
			cases: []workload.Case{{Payload: 256}, {Payload: 4096}}, names: []string{"payload=256", "payload=4096"},
			edit: func(r *runrecord.Record, _, _ int) {
				r.Build.Commit, r.Build.PGO = nil, day == 0
				r.Intervals = []runrecord.Interval{{AtNs: 1e8, Delivered: 10, DeliveredBytes: 2560}, {AtNs: 2e8, Delivered: 20, DeliveredBytes: 5120}}
			},
		}
		if err := os.Rename(s.write(t, "results"), name); err != nil {
			t.Fatal(err)
		}
	}
	_, page := reportOn(t, "./before", "./after")
	for _, want := range []string{"payload=256 ./before</option>", "payload=256 ./after</option>", " with PGO, "} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
