package main

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
)

// writePairs writes a session with 8 pairs of one latency case, plus the discarded pair. Head is worse by the given
// share. Change can edit a record, or return false to remove it.
func writePairs(t *testing.T, root string, worse float64, change func(r *runrecord.Record) bool) *store.Session {
	t.Helper()
	s := &store.Session{SessionID: store.NewSessionID(), Kind: store.SessionKindAB, StartedAt: time.Now()}
	if err := store.WriteSession(filepath.Join(root, "pairs"), s); err != nil {
		t.Fatal(err)
	}
	x := gate.Experiment{Kind: gate.KindAB, Arms: []gate.Arm{{Name: "base"}, {Name: "head", Set: []string{"env.A=1"}}}, Spec: verdict.Spec{Looks: []int{8}}}
	if err := x.Write(s.Dir); err != nil {
		t.Fatal(err)
	}
	c, err := workload.Case{Payload: 256}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	for pair := range 9 {
		for i, arm := range []string{"base", "head"} {
			f := 1 + float64(pair*(i+1)%3)*0.001
			if i == 1 {
				f *= 1 + worse
			}
			p50, p99 := int64(200e3*f), int64(900e3*f)
			r := &runrecord.Record{
				Schema: runrecord.Schema, RunID: fmt.Sprintf("%d-%s", pair, arm), SessionID: &s.SessionID, Arm: &arm, Pair: &pair, Kind: "case", Valid: true,
				Case: runrecord.Case{Key: c.Key(), Case: c}, Build: runrecord.Build{Optimized: true, Go: "go1.26"}, Host: runrecord.Host{Fingerprint: "h"},
			}
			r.Latency.Kind = c.LatencyKind()
			r.Latency.EndToEnd = &runrecord.Distribution{N: 5000, P50Ns: &p50, P99Ns: &p99}
			if change != nil && !change(r) {
				continue
			}
			if err := store.Append(s.RecordsPath(), r); err != nil {
				t.Fatal(err)
			}
		}
	}
	return s
}

// This covers every exit code of analysis gate. A session that cannot be judged must never give 0.
func TestGateExitCodes(t *testing.T) {
	headOnly := func(do func(r *runrecord.Record)) func(r *runrecord.Record) bool {
		return func(r *runrecord.Record) bool {
			if *r.Arm == "head" {
				do(r)
			}
			return true
		}
	}
	for _, tt := range []struct {
		why    string
		worse  float64
		change func(r *runrecord.Record) bool
		args   []string
		code   int
		want   string
	}{
		{"the same", 0, nil, nil, 0, "PASS"},
		{"half as fast", 1, nil, nil, 1, "FAIL: the median latency is 100 % higher"},
		{"half as fast, for git bisect", 1, nil, []string{"--bisect-exit"}, 1, "FAIL"},
		{"twice as fast", -0.5, nil, nil, 0, "PASS"},
		{"between the margins", 0.05, nil, []string{"--gate", "wide.yml"}, 3, "INCONCLUSIVE"},
		{"and for git bisect", 0.05, nil, []string{"--gate", "wide.yml", "--bisect-exit"}, 125, "INCONCLUSIVE"},
		{"loses messages", 0, headOnly(func(r *runrecord.Record) { r.Valid, r.Reasons = false, []string{"shortfall: 3"} }), nil, 1, "9 trials of head, 0 of base"},
		{"no records", 0, func(*runrecord.Record) bool { return false }, nil, 2, "no records"},
		{"one arm", 0, func(r *runrecord.Record) bool { return *r.Arm == "base" }, nil, 2, "only in base"},
		{"too few pairs", 0, func(r *runrecord.Record) bool { return *r.Pair < 5 }, []string{"-v"}, 3, "n=4: a pass needs 6 pairs"},
		{"no common metric", 0, headOnly(func(r *runrecord.Record) { r.Latency.EndToEnd = nil }), nil, 2, "p50: only base measured it"},
		{"a renamed cell", 0, headOnly(func(r *runrecord.Record) { r.Case.Key += " new=1" }), nil, 2, "different cases"},
		{"two CPUs of one name", 0, func(r *runrecord.Record) bool {
			r.Host.Facts = []byte(`{"cpu_model": "` + *r.Arm + `"}`)
			return true
		}, nil, 2, "different hosts"},
		{"two hosts", 0, headOnly(func(r *runrecord.Record) { r.Host.Fingerprint = "i" }), nil, 2, "different hosts"},
		{"a -race build", 0, headOnly(func(r *runrecord.Record) { r.Build.Race = true }), nil, 2, "race (8 trials)"},
		{"a build by a profile", 0, headOnly(func(r *runrecord.Record) { r.Build.PGO = true }), nil, 0, "compiled with PGO"},
		{"a record of another session", 0, headOnly(func(r *runrecord.Record) { r.SessionID = ptr("other") }), nil, 2, "records of other sessions left out"},
		{"a gate that cannot fail", 0, nil, []string{"--gate", "short.yml"}, 2, "too few pairs to find a regression"},
		{"no such gate", 0, nil, []string{"--gate", "none.yml"}, 2, "none.yml"},
		{"no such session", 0, nil, []string{"nope"}, 2, "no such session"},
		{"two sessions", 0, nil, []string{"a", "b"}, 2, "want one"},
		{"no such session, for git bisect", 0, nil, []string{"nope", "--bisect-exit"}, 128, "no such session"},
		{"no such gate, for git bisect", 0, nil, []string{"--gate", "none.yml", "--bisect-exit"}, 128, "none.yml"},
		{"no session yet, for git bisect", 0, nil, []string{"--results", ".", "--bisect-exit"}, 125, "no session"},
		{"no such directory, for git bisect", 0, nil, []string{"--results", "typo", "--bisect-exit"}, 128, "typo: no such file"},
		{"two sessions, for git bisect", 0, nil, []string{"a", "b", "--bisect-exit"}, 128, "want one"},
		{"no such flag, for git bisect", 0, nil, []string{"--bisect-exit", "--nope"}, 128, "unknown flag"},
	} {
		t.Run(tt.why, func(t *testing.T) {
			dir := t.TempDir()
			t.Chdir(dir)
			for name, text := range map[string]string{
				"wide.yml":  "grids: [fast]\nlooks: [8]\nfail_margin: 0.0499\npass_margin: 0.0501\n",
				"short.yml": "grids: [fast]\nlooks: [3]\n",
			} {
				if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			writePairs(t, "results", tt.worse, tt.change)
			var stdout, stderr bytes.Buffer
			code := run(append([]string{"gate"}, tt.args...), &stdout, &stderr)
			if code != tt.code || !strings.Contains(stdout.String()+stderr.String(), tt.want) {
				t.Errorf("exit code %d, want %d and %q:\n%s%s", code, tt.code, tt.want, stdout.String(), stderr.String())
			}
		})
	}
}

// A records file that is empty or has no valid record means that nothing was measured. It must never pass.
func TestGateOfEmptyFiles(t *testing.T) {
	for why, text := range map[string]string{"empty": "", "blank lines": "\n\n", "torn": `{"schema":"felix.ru`, "newer": `{"schema":"felix.run/2"}` + "\n"} {
		dir := t.TempDir()
		s := writePairs(t, dir, 0, nil)
		if err := os.WriteFile(s.RecordsPath(), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var stdout, stderr bytes.Buffer
		if code := run([]string{"gate", s.Dir}, &stdout, &stderr); code != 2 || !strings.Contains(stdout.String(), "no records: nothing was measured") {
			t.Errorf("%s: exit code %d, want 2:\n%s%s", why, code, stdout.String(), stderr.String())
		}
	}
}

func TestGateNeedsPairs(t *testing.T) {
	t.Chdir(t.TempDir())
	var stdout, stderr bytes.Buffer
	if code := run([]string{"gate"}, &stdout, &stderr); code != 2 || !strings.Contains(stderr.String(), "no session of matrix ab in results") {
		t.Errorf("exit code %d: %s", code, stderr.String())
	}
	if code := run([]string{"gate", "--bisect-exit"}, &stdout, &stderr); code != bisectSkip {
		t.Errorf("before the first session: exit code %d, want %d", code, bisectSkip)
	}
	s := writePairs(t, "results", 0, nil)
	if err := os.Remove(filepath.Join(s.Dir, store.ExperimentFile)); err != nil {
		t.Fatal(err)
	}
	if code := run([]string{"gate", s.Dir}, &stdout, &stderr); code != 2 || !strings.Contains(stderr.String(), "is not a session of matrix ab") {
		t.Errorf("exit code %d: %s", code, stderr.String())
	}
}

// A torn line must be reported and left out. All formats must give the same verdict as the text.
func TestGateFormats(t *testing.T) {
	t.Chdir(t.TempDir())
	s := writePairs(t, "results", 1, nil)
	f, err := os.OpenFile(s.RecordsPath(), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString(`{"schema":"felix.ru`); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	outputs := map[string]string{}
	for _, format := range []string{"text", "md", "json", "junit", "github"} {
		var stdout, stderr bytes.Buffer
		if code := run([]string{"gate", "--format", format}, &stdout, &stderr); code != 1 || !strings.Contains(stderr.String(), "skipped: ") {
			t.Errorf("%s: exit code %d: %s", format, code, stderr.String())
		}
		outputs[format] = stdout.String()
	}
	var v verdict.Verdict
	if err := json.Unmarshal([]byte(outputs["json"]), &v); err != nil || v.Outcome != verdict.Fail || len(v.Metrics) != 2 {
		t.Errorf("json: %+v, %v", v, err)
	}
	var suite junitSuite
	if err := xml.Unmarshal([]byte(outputs["junit"]), &suite); err != nil || suite.Failures != 3 || suite.Tests != 3 || suite.Cases[1].Name != "p50_ns" || suite.Cases[1].Failure == nil {
		t.Errorf("junit: %+v, %v\n%s", suite, err, outputs["junit"])
	}
	lines := strings.Split(strings.TrimSpace(outputs["github"]), "\n")
	if len(lines) != 1 || !strings.HasPrefix(lines[0], "::error title=felix gate%3A FAIL%3A the median latency is 100 %25 higher") ||
		strings.Count(lines[0], "FAIL%0A") != 2 || strings.Contains(lines[0], "% ") {
		t.Errorf("github: %q", lines)
	}
	if !strings.Contains(outputs["md"], "| load | figure |") || !strings.HasPrefix(outputs["md"], "### FAIL") {
		t.Errorf("md:\n%s", outputs["md"])
	}
}

// Judging a session of three arms again must give matrix's verdict, in every format. Here the fix is worse than before,
// and the reverted fix is as before. A superseded trial must not count.
func TestGateOfArms(t *testing.T) {
	t.Chdir(t.TempDir())
	s := &store.Session{SessionID: store.NewSessionID(), Kind: store.SessionKindAB, StartedAt: time.Now()}
	if err := store.WriteSession(filepath.Join("results", "arms"), s); err != nil {
		t.Fatal(err)
	}
	names := []string{"before", "fix", "reverted"}
	x := gate.Experiment{Kind: gate.KindAB, Spec: verdict.Spec{Looks: []int{10}}, Superseded: []string{"torn"}}
	for _, name := range names {
		x.Arms = append(x.Arms, gate.Arm{Name: name})
	}
	if err := x.Write(s.Dir); err != nil {
		t.Fatal(err)
	}
	c, err := workload.Case{Payload: 256}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	add := func(id, arm string, pair int, worse float64) {
		p50, p99 := int64(200e3*worse), int64(900e3*worse)
		r := &runrecord.Record{
			Schema: runrecord.Schema, RunID: id, SessionID: &s.SessionID, Arm: &arm, Pair: &pair, Kind: "case", Valid: true,
			Case: runrecord.Case{Key: c.Key(), Case: c}, Build: runrecord.Build{Optimized: true, Go: "go1.26"}, Host: runrecord.Host{Fingerprint: "h"},
		}
		r.Latency.Kind = c.LatencyKind()
		r.Latency.EndToEnd = &runrecord.Distribution{N: 5000, P50Ns: &p50, P99Ns: &p99}
		if err := store.Append(s.RecordsPath(), r); err != nil {
			t.Fatal(err)
		}
	}
	add("torn", "fix", 3, 9)
	for pair := range 11 {
		for i, arm := range names {
			worse := 1 + 0.001*float64((pair+i)%3)
			if arm == "fix" {
				worse *= 1.5
			}
			add(fmt.Sprint(pair, arm), arm, pair, worse)
		}
	}
	outputs := map[string]string{}
	for _, format := range []string{"text", "md", "json", "junit", "github"} {
		var stdout, stderr bytes.Buffer
		if code := run([]string{"gate", "--format", format}, &stdout, &stderr); code != 1 {
			t.Errorf("%s: exit code %d, want 1: %s%s", format, code, stdout.String(), stderr.String())
		}
		outputs[format] = stdout.String()
	}
	for _, want := range []string{
		"FAIL: fix against before: the median latency is 50.1 % higher", "10 rounds of before, fix, reverted", "before -> fix", "before -> reverted", "within 1 %", "better",
	} {
		if !strings.Contains(outputs["text"], want) || !strings.Contains(outputs["md"], want) {
			t.Errorf("no %q in\n%s\n%s", want, outputs["text"], outputs["md"])
		}
	}
	var v verdict.ArmsVerdict
	if err := json.Unmarshal([]byte(outputs["json"]), &v); err != nil || v.Outcome != verdict.Fail || len(v.Comparisons) != 3 {
		t.Errorf("json: %v\n%s", err, outputs["json"])
	}
	var suite junitSuite
	if err := xml.Unmarshal([]byte(outputs["junit"]), &suite); err != nil || suite.Tests != 1+3*2 || suite.Failures != 3 || suite.Cases[1].Class != "fix against before: "+c.Key() {
		t.Errorf("junit: %+v, %v", suite, err)
	}
	if !strings.HasPrefix(outputs["github"], "::error title=felix gate%3A FAIL%3A fix against before") {
		t.Errorf("github: %s", outputs["github"])
	}
}
