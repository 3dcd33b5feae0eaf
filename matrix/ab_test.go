//go:build unix

package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"felix/internal/judge/gate"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/matrix/internal/cmd"
)

// gateFile writes a gate's file for a latency case and a throughput case, and returns its path. more is added to the file.
func (b *bench) gateFile(more string) string {
	b.t.Helper()
	grid := "why: a test\nblocks:\n  - why: one\n    base: {payload: 256}\n  - why: two\n    base: {payload: 4096, batch: 64}\n"
	text := "grids: [pairs.yml]\nlooks: [8]\nsentinel_optional: true\n" + more
	if strings.Contains(more, noLooks) {
		text = strings.Replace(text, "looks: [8]\n", "", 1)
	}
	for name, text := range map[string]string{"pairs.yml": grid, "gate.yml": text} {
		if err := os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o644); err != nil {
			b.t.Fatal(err)
		}
	}
	return filepath.Join(b.dir, "gate.yml")
}

// oneCell leaves a gate only the latency case. Each trial costs a process, so tests that need no second cell add it.
const oneCell = "only: [batch=1]\n"

// noLooks lets a gate stop after any pair.
const noLooks = "looks: []\n"

// ab runs matrix ab or aa, without pauses between trials and without probes of the machine.
func (b *bench) ab(command string, args ...string) (code int, stdout, stderr string) {
	b.t.Helper()
	return b.call(append([]string{command, "--cooldown", "0", "--sentinel", "0"}, args...)...)
}

// call runs matrix and waits for its end.
func (b *bench) call(args ...string) (code int, stdout, stderr string) {
	b.t.Helper()
	cmd := exec.Command(executable(b.t), args...)
	cmd.Env, cmd.Dir = b.env, b.dir
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
		b.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out.String(), said.String()
}

// twoBinaries returns the flags for two binaries. They have the same content, but are two files.
func twoBinaries(b *bench) []string {
	other := filepath.Join(b.dir, "other")
	if err := os.Symlink(executable(b.t), other); err != nil && !os.IsExist(err) {
		b.t.Fatal(err)
	}
	return []string{"--base", executable(b.t), "--head", other}
}

// The exit code depends on what the trials of head do.
func TestABExitCodes(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		why, fake, more string
		code            int
		says            string // in the verdict
		pairs           int    // that ran, including the discarded one; 0 = do not check
	}{
		{"nothing differs", "none", "", 0, "after 8 pairs (exit code 0)", 9},
		{"throughput and latency are half as good", "head:slow", "", 1, "FAIL: the ", 9},
		{"and twice as good", "head:fast", oneCell, 0, "PASS", 9},
		{"head loses messages", "head:lose", "", 1, "FAIL: lost messages in 5 trials of head, 0 of base", 3},
		{"head crashes", "head:crash", "", 1, "last output: panic: it broke", 3},
		{"head crashes in every fifth start", "head:crash-often", oneCell, 1, "FAIL: crash in 5 trials of head, 0 of base", 25},
		{"head crashes, and its long trials go on", "head:restart", "", 1, "FAIL: client cut off in 5 trials of head, 0 of base", 3},
		{"head crashes once", "head:crash-once", oneCell + "on_inconclusive: pass\n", 3, "INCONCLUSIVE: crash in 1 trial of head, 0 of base", 41},
		{"base crashes once", "base:crash-once", oneCell, 0, "mended in head", 9},
		{"head is 16 times slower", "head:crawl", oneCell + noLooks, 1, "after 4 pairs (exit code 1)", 4},
		{"nothing differs, and no looks are set", "none", noLooks, 0, "after 6 pairs (exit code 0)", 6},
		{"both crash", "all:crash", "", 2, "dropped", 9},
		{"the arms ran on two machines", "head:elsewhere", "", 2, "different hosts", 2},
		{"head has no percentiles", "head:no-percentiles", oneCell, 2, "p50: only base measured it", 9},
		{"the bench differs", "head:bench base:", oneCell, 0, "do not record the version of the benchmark harness", 9},
		{"a margin below the noise", "none", oneCell + "fail_margin: 0.0001\npass_margin: 0.0002\n", 3, "INCONCLUSIVE", 9},
		{"which the gate may call a failure", "none", oneCell + "fail_margin: 0.0001\npass_margin: 0.0002\non_inconclusive: fail\n", 1, "INCONCLUSIVE", 9},
	} {
		t.Run(tt.why, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE_AB="+tt.fake)
			dir := filepath.Join(b.dir, "s")
			summary := filepath.Join(b.dir, "summary.md")
			code, stdout, stderr := b.ab("ab", append(twoBinaries(b), "--gate", b.gateFile(tt.more), "--session-dir", dir, "--markdown", summary)...)
			if text, err := os.ReadFile(summary); err != nil || !strings.HasPrefix(string(text), "### ") {
				t.Errorf("summary %.100q, %v", text, err)
			}
			if code != tt.code || !strings.Contains(stdout, tt.says) {
				t.Fatalf("exit code %d, want %d and %q:\n%s%s", code, tt.code, tt.says, stdout, stderr)
			}
			if code == 1 && strings.Contains(stdout, "may need") {
				t.Errorf("a failed gate wants more pairs:\n%s", stdout)
			}
			records, torn := b.records(dir)
			want := tt.pairs * 4
			if strings.HasPrefix(tt.more, oneCell) {
				want /= 2
			}
			if got := len(records); tt.pairs > 0 && got != want && got != want-2 || torn > 0 {
				t.Errorf("%d records and %d torn lines, want the %d of %d pairs\n%s", got, torn, want, tt.pairs, stderr)
			}
		})
	}
}

// Who asks for one look wants a ratio with its interval, as for a map of two systems, however bad head is.
func TestABWithOneLookMeasuresAllPairs(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:crawl")
	dir := filepath.Join(b.dir, "s")
	code, stdout, stderr := b.ab("ab", append(twoBinaries(b), "--gate", b.gateFile(oneCell), "--looks", "9", "--session", dir)...)
	if code != 1 || !strings.Contains(stdout, "after 9 pairs (exit code 1)") {
		t.Errorf("exit code %d, want 1 after 9 pairs:\n%s%s", code, stdout, stderr)
	}
}

// A session records both arms of every pair exactly once, with the same seed. Each arm comes first in half of the pairs.
func TestABKeepsPairs(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	dir := filepath.Join(b.dir, "s")
	code, _, stderr := b.ab("ab", "--bin", executable(t), "--head-set", "env.ARM=head,broker.subscriber_queue_capacity=8",
		"--gate", b.gateFile(""), "--session-dir", dir, "--seed", "5", "--sentinel", "1ms")
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	s, err := store.ReadSession(dir)
	if err != nil || s.Kind != store.SessionKindAB || s.EndedAt == nil || *s.Seed != 5 {
		t.Fatalf("session %+v, %v", s, err)
	}
	x, err := gate.ReadExperiment(dir)
	if err != nil || len(x.Arms) != 2 || len(x.ArmFactors) != 1 || x.ArmFactors[0] != "broker.subscriber_queue_capacity" || x.Arms[1].Set[1] != "env.ARM=head" {
		t.Fatalf("experiment %+v, %v", x, err)
	}
	records, _ := b.records(dir)
	type place struct {
		pair    int
		payload int
		arm     string
	}
	trials := map[place]*runrecord.Record{}
	orders := map[int]bool{}
	for _, r := range records {
		at := place{*r.Pair, r.Case.Payload, *r.Arm}
		if r.SessionID == nil || *r.SessionID != s.SessionID || *r.Trial != *r.Pair+1 {
			t.Errorf("%v: session %v, trial %d", at, r.SessionID, *r.Trial)
		}
		if r.Speed == nil || r.Speed.Readings != 1000 {
			t.Errorf("%v: speed %+v, want 1000 readings in a second", at, r.Speed)
		}
		if trials[at] != nil || orders[*r.Order] {
			t.Errorf("%v, order %d: there twice", at, *r.Order)
		}
		trials[at], orders[*r.Order] = r, true
	}
	if len(trials) != 9*2*2 || !orders[1] || !orders[len(trials)] {
		t.Errorf("%d trials, want 36 in the orders 1 to 36", len(trials))
	}
	for _, payload := range []int{256, 4096} {
		baseFirst := 0
		for pair := range 9 {
			base, head := trials[place{pair, payload, "base"}], trials[place{pair, payload, "head"}]
			if base == nil || head == nil {
				t.Fatalf("payload %d pair %d is not complete", payload, pair)
			}
			if base.Case.Seed != head.Case.Seed || base.Case.Seed != uint64(pair+1) {
				t.Errorf("payload %d pair %d: seeds %d and %d", payload, pair, base.Case.Seed, head.Case.Seed)
			}
			if d := *base.Order - *head.Order; d != 1 && d != -1 {
				t.Errorf("payload %d pair %d: orders %d and %d are not back to back", payload, pair, *base.Order, *head.Order)
			}
			// Only trials that leave the machine idle between two messages can run at the same time.
			for _, r := range []*runrecord.Record{base, head} {
				if turns := r.Together != nil && *r.Together == 2; turns != r.Case.CanTakeTurns() {
					t.Errorf("payload %d pair %d: %v trials at the same time", payload, pair, r.Together)
				}
			}
			if head.Case.BrokerSet["subscriber_queue_capacity"] != "8" || len(base.Case.BrokerSet) > 0 {
				t.Errorf("payload %d pair %d: settings %v and %v", payload, pair, base.Case.BrokerSet, head.Case.BrokerSet)
			}
			if pair > 0 && *base.Order < *head.Order {
				baseFirst++
			}
		}
		if baseFirst != 4 {
			t.Errorf("payload %d: base came first in %d of 8 pairs, want 4", payload, baseFirst)
		}
	}
}

// --dry-run prints the plan and runs nothing.
func TestABPlan(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	code, stdout, _ := b.ab("ab", "--bin", executable(t), "--head-set", "env.ARM=head", "--dry-run", "--looks", "12,20,30")
	if code != 0 {
		t.Fatalf("exit code %d", code)
	}
	for _, want := range []string{
		`gate +presets/gate.yml: fails if head is significantly more than 5 % worse,\s+passes if significantly less than 10 % \(alpha 0.05, 87 tests\)`, `head +binary .* env.ARM=head`,
		`(?s)cases +5.*scouts +17.*several-cpus|cases +6.*several-cpus.*scouts +16`, // by the cores of the machine
		`ci-saturate fanout=10`, `pairs +up to 30 of every case`, `only after 12, 20 or 30 pairs`, `a pass takes at least 12 pairs(?s:.*)duration +about \d+m`,
	} {
		wantMatch(t, stdout, want)
	}
}

// A budget that will not do gets a warning. When a budget is used up, no other pair
// begins, and the recorded pairs are judged.
func TestABBudget(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	args := append(twoBinaries(b), "--gate", b.gateFile(oneCell), "--sentinel", "0", "--cooldown", "0", "--session-dir", filepath.Join(b.dir, "s"))
	code, _, stderr := b.ab("ab", append(args, "--budget", "1ms")...)
	if code != 2 || !strings.Contains(stderr, "may be too short") || strings.Contains(stderr, "warm-up pair of") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
	if err := os.RemoveAll(filepath.Join(b.dir, "s")); err != nil {
		t.Fatal(err)
	}

	// A resumed session accepts any budget, and this one is used up at once.
	b.stopped(syscall.SIGINT, args...)
	dir := filepath.Join(b.dir, "s")
	before, _ := b.records(dir)
	code, stdout, stderr := b.call("ab", "--resume", dir, "--budget", "1ns")
	if after, _ := b.records(dir); code != 3 || !strings.Contains(stdout, "resume     matrix ab --resume") || len(after) != len(before) {
		t.Errorf("exit code %d, want 3; %d records, want %d\n%s%s", code, len(after), len(before), stdout, stderr)
	}
	s, err := store.ReadSession(dir)
	if err != nil {
		t.Fatal(err)
	}
	wantMatch(t, s.Notes[len(s.Notes)-1], `^budget 1ns: stopping, because \S+ are used`)
}

// Ctrl-C lets the running trial drain. Then the recorded pairs are judged. Here there is only one.
func TestABInterrupted(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:wait")
	dir := filepath.Join(b.dir, "s")
	args := append([]string{"ab", "--cooldown", "0", "--sentinel", "0", "--gate", b.gateFile(""), "--session-dir", dir}, twoBinaries(b)...)
	cmd := exec.Command(executable(t), args...)
	cmd.Env, cmd.Dir = b.env, b.dir
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	waitFor(t, filepath.Join(b.dir, "state", "pids"))
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // the exit code says how it ended
	s, err := store.ReadSession(dir)
	if code := cmd.ProcessState.ExitCode(); code != 3 || err != nil || s.EndedAt == nil || !strings.Contains(out.String(), "too few pairs  1  undecided") {
		t.Errorf("exit code %d, session %+v, %v\n%s%s", code, s, err, out.String(), said.String())
	}
	records, _ := b.records(dir)
	var interrupted []string
	for _, r := range records {
		if r.Interrupted && (*r.Arm != "base" || *r.Pair != 2) { // base runs beside head, and may have ended or not
			interrupted = append(interrupted, fmt.Sprintf("%s of pair %d", *r.Arm, *r.Pair))
		}
	}
	if !slices.Equal(interrupted, []string{"head of pair 2"}) {
		t.Errorf("interrupted: %q, want head of pair 2", interrupted)
	}
}

func TestAA(t *testing.T) {
	t.Parallel()
	b := newBench(t, "FAKE_AB=all:jitter")
	dir := filepath.Join(b.dir, "s")
	summary := filepath.Join(b.dir, "summary.md")
	code, stdout, stderr := b.ab("aa", "--base", executable(t), "--gate", b.gateFile(oneCell), "--session-dir", dir, "--pairs", "16",
		"--markdown", summary)
	if code != 0 {
		t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
	}
	if text, err := os.ReadFile(summary); err != nil || !strings.Contains(string(text), "A/A: PASS") { // the flag was once ignored
		t.Errorf("--markdown wrote %q, %v", text, err)
	}
	for _, want := range []string{`A/A: PASS: 0 of 2 gates raised a false alarm`, `fail rate +between 0.0 % and \d+`, `p50 +[01]\.\d % .*\] +16\n`} {
		wantMatch(t, stdout, want)
	}
	// A gate's file can contain the noise floor that matrix aa has written.
	text, err := os.ReadFile(filepath.Join(dir, gate.NoiseFloorFile))
	if err != nil {
		t.Fatal(err)
	}
	g, err := gate.ParseFile("g.yml", append([]byte("grids: [fast]\n"), text...), time.Now())
	if err != nil || !(g.Spec.NoiseFloor.At("any", runrecord.P50) > 0) {
		t.Errorf("noise floor %v, %v", g, err)
	}
}

func TestCanaryFails(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	dir := filepath.Join(b.dir, "s")
	code, stdout, stderr := b.ab("aa", "--canary", "20%", "--base", executable(t), "--gate", b.gateFile(""), "--session-dir", dir)
	if code != 1 || !strings.Contains(stdout, "- head was slowed by 20 %") {
		t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
	}
	wantMatch(t, stdout, `\nlone messages +p50 .* FAIL\n`)
	wantMatch(t, stdout, `\nbatches of 4 KiB +delivered .* FAIL\n`)
}

// If the arms cannot be judged, the exit code is 2. One line says why, and a hint says what to do.
func TestABCannotJudge(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		why  string
		fake string
		args []string
		want string
	}{
		{"nothing to compare", "", nil, "nothing to compare"},
		{"an unknown flag", "", []string{"--bse", "main"}, "unknown flag"},
		{"the arms are the same", "", []string{"--base", "BIN", "--head", "BIN"}, "base and head are the same"},
		{"head alone", "", []string{"--head", "BIN"}, "--head needs --base"},
		{"a commit outside a checkout", "", []string{"--base", "main"}, "comparing commits of Felix Bench needs its checkout"},
		{"a file that cannot be executed", "", []string{"--base", "gate.yml"}, "not an executable file"},
		{"an unknown setting", "", []string{"--bin", "BIN", "--head-set", "broker.subscriber_queue_capcity=8"}, "subscriber_queue_capcity"},
		{"a setting without a value", "", []string{"--bin", "BIN", "--head-set", "payload"}, "want k=v"},
		{"a setting twice", "", []string{"--bin", "BIN", "--head-set", "env.A=1,env.A=2"}, "set twice"},
		{"a gate that cannot fail", "", []string{"--base", "BIN", "--head", "OTHER", "--looks", "3"}, "too few pairs to find a regression: the last look needs 7"},
		{"looks out of order", "", []string{"--base", "BIN", "--head", "OTHER", "--looks", "20,12"}, "want increasing numbers of pairs"},
		{"a case without a gated metric", "", []string{"--base", "BIN", "--head", "OTHER", "--gate", "ungated.yml"}, "none of its metrics can be judged"},
		{"a gate's typo", "", []string{"--base", "BIN", "--head", "OTHER", "--gate", "typo.yml"}, `typo.yml: line 2: unknown key "loks" of a gate (nearest: looks)`},
		{"no gate", "", []string{"--base", "BIN", "--head", "OTHER", "--gate", "none.yml"}, "no such file"},
		{"an unknown metric", "", []string{"--base", "BIN", "--head", "OTHER", "--gate", "metric.yml"}, "unknown metric"},
		{"head refuses a cell", "head:refuse", []string{"--base", "BIN", "--head", "OTHER"}, "head: case"},
		{"base refuses a cell", "base:refuse", []string{"--base", "BIN", "--head", "OTHER"}, "base: case"},
		{"three words", "", []string{"BIN", "OTHER", "more"}, `unexpected argument "more"`},
		{"a metric that no trial has", "all:no-percentiles", []string{"--base", "BIN", "--head", "OTHER"}, "no valid trial has a value of p50_ns"},
		{"a canary of nothing", "", []string{"--canary", "0"}, "want a share"},
		{"a canary of a comparison", "", []string{"--canary", "20%", "--base", "main"}, "--canary compares one binary with itself"},
		{"a canary without a median", "all:no-percentiles", []string{"--canary", "20%", "--bin", "BIN"}, "has no median"},
	} {
		t.Run(tt.why, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE_AB=none "+tt.fake, "GIT_CEILING_DIRECTORIES=/")
			two := twoBinaries(b)
			args := []string{"--gate", b.gateFile("")}
			for name, text := range map[string]string{
				"typo.yml": "grids: [fast]\nloks: [3]\n", "metric.yml": "grids: [fast]\nmetrics: [speed]\n",
				"ungated.yml": "grids: [ungated-grid.yml]\n", "ungated-grid.yml": "why: w\nblocks: [{why: w, base: {batch: 64, payload: 256}}]\n",
			} {
				if name == "ungated-grid.yml" {
					text = "why: w\nblocks: [{why: w, base: {load: flood, acks: none, payload: 0}}]\n"
				}
				if err := os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			for _, a := range tt.args {
				switch a {
				case "BIN":
					a = two[1]
				case "OTHER":
					a = two[3]
				}
				args = append(args, a)
			}
			code, stdout, stderr := b.ab("ab", args...)
			lines := strings.Split(strings.TrimSpace(stderr), "\n")
			if code != 2 || stdout != "" || !strings.Contains(lines[max(0, len(lines)-2)], tt.want) || !strings.HasPrefix(lines[len(lines)-1], "matrix: hint: ") {
				t.Errorf("exit code %d, want 2 with %q and a hint:\n%s%s", code, tt.want, stdout, stderr)
			}
			if dirs, _ := filepath.Glob(filepath.Join(b.dir, "results", "*")); len(dirs) > 0 && tt.fake != "all:no-percentiles" {
				t.Errorf("left behind: %q", dirs)
			}
		})
	}
}

// An arm can be a commit. matrix builds it in a temporary clone, which it removes afterwards.
func TestABBuildsCommits(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:slow")
	gateName := b.gateFile(oneCell)
	r := newRepo(b)
	write, git, commit := r.write, r.git, r.commit
	program := fakeProgram("")
	write(fakeBrokerFile, program)
	commit("first")
	dir := filepath.Join(t.TempDir(), "s")
	says := func(code int, want string, args ...string) {
		t.Helper()
		got, stdout, stderr := b.ab("ab", append(args, "--gate", gateName)...)
		if got != code || !strings.Contains(stdout+stderr, want) {
			t.Errorf("matrix ab %q: exit code %d, want %d and %q:\n%s%s", args, got, code, want, stdout, stderr)
		}
	}
	says(2, "only its first one", "--base", "HEAD~1")
	write(fakeBrokerFile, "package broker\n\nfunc Run() { broken }\n")
	commit("broken")
	write(fakeBrokerFile, "// changed\n"+program)
	commit("second")
	write("README.md", "a page")
	commit("third")
	says(2, "base does not build", "--base", "broken")
	says(2, "no such commit", "--base", "nowhere")
	says(128, "no such commit", "--base", "nowhere", "--bisect-exit")
	says(128, "unknown flag", "--bisect-exit", "--basis", "main")
	says(2, "has no brokerd, which --bench head needs", "--base", "first", "--head", "second", "--bench", "head")
	where := filepath.Join(b.dir, "where")
	says(1, "FAIL: the ", "first", "second", "--session-dir", dir, "--session-file", where)
	if text, err := os.ReadFile(where); string(text) != dir+"\n" {
		t.Errorf("the session file has %q, %v; want %s", text, err, dir)
	}
	calls := installAnalysis(b)
	says(0, "the binaries of base and head are equal", "second", "third")
	if calls() != "" {
		t.Errorf("a session without records was drawn: %s", calls())
	}
	says(0, "- base is the same commit as head", "--base", "HEAD")
	if list := git("worktree", "list"); strings.Contains(list, "\n") {
		t.Errorf("worktrees are left: %s", list)
	}
	x, err := gate.ReadExperiment(dir)
	if err != nil || !strings.Contains(x.Arms[0].From, "(first)") || x.Arms[0].Binary != "base/latencydemo" {
		t.Errorf("experiment %+v, %v", x, err)
	}
	shallow := filepath.Join(t.TempDir(), "shallow")
	git("clone", "-q", "--depth", "1", "file://"+r.dir, shallow)
	b.dir = shallow
	says(2, "shallow clone", "--base", "first")
}

// The gate must fail if head follows only half of the rate.
func TestABJudgesCapacity(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:slow")
	code, stdout, stderr := b.ab("ab", "--gate", b.gateFile(""), "--grid", "ci-capacity", "--only", "fanout=1",
		"--bin", executable(t), "--head-set", "env.ARM=head", "--no-explain")
	if code != cmd.ExitFailed {
		t.Fatalf("exit code %d, want %d:\n%s%s", code, cmd.ExitFailed, stdout, stderr)
	}
	wantMatch(t, stdout, `capacity is [45]\d\.\d % lower`)
}
