//go:build unix

package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/session/builds"
	"felix/internal/testkit/racetest"
)

// stopped starts a comparison, waits until head hangs in its third pair, and ends matrix with a signal.
func (b *bench) stopped(sig syscall.Signal, args ...string) {
	b.t.Helper()
	cmd := exec.Command(executable(b.t), append([]string{"ab", "--cooldown", "0", "--sentinel", "0"}, args...)...)
	cmd.Env, cmd.Dir = append(slices.Clone(b.env), "FAKE_AB=head:wait"), b.dir
	var said bytes.Buffer
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	waitFor(b.t, filepath.Join(b.dir, "state", "pids"))
	if err := cmd.Process.Signal(sig); err != nil {
		b.t.Fatal(err)
	}
	_ = cmd.Wait() // the signal has ended it
	if sig == syscall.SIGINT && !strings.Contains(said.String(), "resume with: matrix ab --resume") {
		b.t.Errorf("it does not say how to go on:\n%s", said.String())
	}
}

// --resume continues a comparison that was interrupted or killed. Recorded trials do not run again, except those of an
// incomplete pair. The verdict counts every trial once.
func TestABResume(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		why string
		sig syscall.Signal
		// returns the flags that define the arms
		args func(b *bench) []string
		code int
		says string
	}{
		{"interrupted", syscall.SIGINT, func(b *bench) []string { return twoBinaries(b) }, 0, "PASS"},
		{"killed", syscall.SIGKILL, func(b *bench) []string { return twoBinaries(b) }, 0, "PASS"},
		{"three arms", syscall.SIGINT, func(b *bench) []string {
			return []string{"--bin", executable(b.t), "--arm", "a:", "--arm", "b:env.ARM=head", "--arm", "c:", "--looks", "10"}
		}, 0, "after 10 rounds of a, b, c (exit code 0)"},
		{"a canary", syscall.SIGINT, func(b *bench) []string { return []string{"--bin", executable(b.t), "--canary", "20%"} }, 1, "FAIL"},
		{"head's bench", syscall.SIGKILL, func(b *bench) []string { return b.twoBuilds()[:6] }, 0, "the latencydemo of head measured"},
	} {
		t.Run(tt.why, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			dir := filepath.Join(b.dir, "s")
			cells := oneCell
			if tt.why == "interrupted" || tt.why == "killed" || tt.why == "a canary" {
				cells = ""
			}
			args := append(tt.args(b), "--gate", b.gateFile(cells), "--session-dir", dir)
			if tt.why == "a canary" { // both arms are the same binary, so FAKE_AB cannot tell them apart
				b.stoppedCanary(args...)
			} else {
				b.stopped(tt.sig, args...)
			}
			before, _ := b.records(dir)
			if len(before) == 0 {
				t.Fatal("nothing was recorded")
			}
			b.env = append(b.env, "FAKE_AB=none")
			code, stdout, stderr := b.call("ab", "--resume", dir)
			if code != tt.code || !strings.Contains(stdout, tt.says) || !strings.Contains(stderr, "trials already") {
				t.Fatalf("exit code %d, want %d and %q:\n%s%s", code, tt.code, tt.says, stdout, stderr)
			}
			x, err := gate.ReadExperiment(dir)
			if err != nil {
				t.Fatal(err)
			}
			records, _ := b.records(dir)
			for i, r := range before {
				if records[i].RunID != r.RunID {
					t.Fatalf("record %d was changed", i)
				}
			}
			seen := map[string]int{}
			for _, r := range x.Counted(records) {
				if !r.Interrupted {
					seen[fmt.Sprint(*r.Pair, *r.Arm, r.Case.Batch)]++
				}
			}
			pairs := x.Spec.Looks[0] + 1
			if want := pairs * len(x.Arms) * len(x.Arms[0].Grid.Cells); len(seen) != want {
				t.Errorf("%d trials count, want %d", len(seen), want)
			}
			for at, n := range seen {
				if n != 1 {
					t.Errorf("%s counts %d times", at, n)
				}
			}
			// Everything is recorded now. Another resume runs nothing and gives the same verdict.
			again, stdout2, stderr := b.call("ab", "--resume", dir)
			after, _ := b.records(dir)
			if again != code || stdout2 != stdout || len(after) != len(records) {
				t.Errorf("once more: exit code %d, want %d; %d records, want %d\n%s\n%s%s", again, code, len(after), len(records), stdout, stdout2, stderr)
			}
		})
	}
}

// stoppedCanary interrupts a comparison with a canary. Its arms are the same binary, so both wait in their third pair.
func (b *bench) stoppedCanary(args ...string) {
	b.t.Helper()
	env := b.env
	b.env = append(slices.Clone(env), "ARM=head")
	defer func() { b.env = env }()
	b.stopped(syscall.SIGINT, args...)
}

func TestABResumeRefuses(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	dir := filepath.Join(b.dir, "s")
	args := append(twoBinaries(b), "--gate", b.gateFile(oneCell), "--session-dir", dir)
	if code, _, stderr := b.ab("ab", args...); code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	refuses := func(want string, args ...string) {
		t.Helper()
		code, stdout, stderr := b.call(args...)
		if code != 2 || stdout != "" || !strings.Contains(stderr, want) || !strings.Contains(stderr, "matrix: hint: ") {
			t.Errorf("%q: exit code %d, want 2 and %q:\n%s%s", args, code, want, stdout, stderr)
		}
	}
	refuses("--seed cannot be used with --resume", "ab", "--resume", dir, "--seed", "3")
	refuses("unexpected argument", "ab", "--resume", dir, "main")
	refuses("this is a session of matrix ab", "aa", "--resume", dir)
	refuses("--resume: ", "ab", "--resume", filepath.Join(b.dir, "nowhere"))
	env := b.env
	b.env = append(b.env, "GOGC=50")
	refuses(`an environment variable has changed since the session began: GOGC is "50" and was not set`, "ab", "--resume", dir)
	b.env = env
	replaceProgram(t, filepath.Join(dir, "head", builds.BenchFile))
	refuses("has changed since the session began: its SHA-256 is", "ab", "--resume", dir)
	// An older matrix did not write down the plan that --resume needs.
	x, err := gate.ReadExperiment(dir)
	if err != nil {
		t.Fatal(err)
	}
	x.Plan = nil
	if err := x.Write(dir); err != nil {
		t.Fatal(err)
	}
	refuses("an older version of matrix began this session", "ab", "--resume", dir)
}

// matrix aa measures the noise floor of the machine. With --noise-floor, a gate uses this as its smallest margin.
func TestABNoiseFloor(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=all:jitter")
	aa := filepath.Join(b.dir, "aa")
	if code, stdout, stderr := b.ab("aa", "--base", executable(t), "--gate", b.gateFile(oneCell), "--session-dir", aa); code != 0 {
		t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
	}
	dir := filepath.Join(b.dir, "s")
	args := append(twoBinaries(b), "--gate", b.gateFile(oneCell), "--session-dir", dir)
	if code, _, stderr := b.ab("ab", append(args, "--noise-floor", aa)...); code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	x, err := gate.ReadExperiment(dir)
	if err != nil || !(x.Spec.NoiseFloor["p50_ns"] > 0) {
		t.Errorf("noise floor %v, %v", x.Spec.NoiseFloor, err)
	}
	for _, tt := range []struct{ why, text, more, want string }{
		{"not there", "", "", "no such file"},
		{"another key", "alpha: 1\n", "", "alpha"},
		{"empty", "# none\n", "", "noise_floor is missing"},
		{"below nothing", "noise_floor: {p50_ns: -1}\n", "", "want a standard deviation"},
		{"said twice", "noise_floor: {p50_ns: 0.1}\n", "noise_floor: {p50_ns: 0.1}\n", "already has a noise_floor"},
	} {
		file := filepath.Join(b.dir, "floor.yml")
		_ = os.Remove(file) // left by the row before
		if tt.text != "" {
			if err := os.WriteFile(file, []byte(tt.text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		args := append(twoBinaries(b), "--gate", b.gateFile(tt.more), "--noise-floor", file)
		if code, stdout, stderr := b.ab("ab", args...); code != 2 || stdout != "" || !strings.Contains(stderr, tt.want) {
			t.Errorf("%s: exit code %d, want 2 and %q\n%s%s", tt.why, code, tt.want, stdout, stderr)
		}
	}
}

// A canary slows head by a share of what base did in the discarded pair. If base's trial has no result, the experiment ends
// after that pair and does not measure the other cells first. --resume runs this pair again.
func TestABCanaryWithoutBase(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	seed := uint64(1) // becomes a seed with which base runs first in the discarded pairs of both cells
	first := func(seed uint64) string { return pairing.Orders([]string{pairing.Base, pairing.Head}, 1, seed)[0][0] }
	for first(seed) != pairing.Base || first(seed+1) != pairing.Base {
		seed++
	}
	for _, tt := range []struct {
		fake, says string
		records    int
	}{
		{"all:lose", "canary: the first trial of base has no", 2},
		{"all:interrupt", "resume with: matrix ab --resume", 1},
	} {
		b := newBench(t, "FAKE_AB="+tt.fake)
		dir := filepath.Join(b.dir, "s")
		code, _, stderr := b.ab("ab", "--bin", executable(t), "--canary", "20%", "--gate", b.gateFile(""), "--session-dir", dir, "--seed", fmt.Sprint(seed))
		if records, _ := b.records(dir); code != 2 || !strings.Contains(stderr, tt.says) || len(records) != tt.records {
			t.Errorf("%s: exit code %d, %d records; want 2, %d and %q:\n%s", tt.fake, code, len(records), tt.records, tt.says, stderr)
		}
		b.env = append(b.env, "FAKE_AB=none")
		if code, stdout, stderr := b.call("ab", "--resume", dir); code != 1 || !strings.Contains(stdout, "FAIL") {
			t.Errorf("%s, resumed: exit code %d, want 1\n%s%s", tt.fake, code, stdout, stderr)
		}
	}
}

// Each arm gets its own secret back, from the flag that the hint names.
func TestABResumeTakesSecretsAgain(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t)
	dir := filepath.Join(b.dir, "s")
	arms := []string{"--arm", "a:env.DB_PASS=s3cret-a", "--arm", "b:env.ARM=head,env.DB_PASS=s3cret-b", "--arm", "c:"}
	b.stopped(syscall.SIGINT, append(arms, "--bin", executable(t), "--gate", b.gateFile(oneCell), "--session-dir", dir)...)
	b.env = append(b.env, "FAKE_AB=all:tell-pass")
	code, _, stderr := b.call("ab", "--resume", dir, arms[0], arms[1])
	if want := "--arm 'a:env.DB_PASS=***1' --arm 'b:env.DB_PASS=***2'\n"; code != 2 || !strings.HasSuffix(stderr, want) {
		t.Errorf("with one of two secrets: exit code %d, want 2 and %q:\n%s", code, want, stderr)
	}
	code, stdout, stderr := b.call(append([]string{"ab", "--resume", dir}, arms...)...)
	if code != 0 || strings.Contains(stdout+stderr, "s3cret") {
		t.Errorf("exit code %d, want 0 and no secret:\n%s%s", code, stdout, stderr)
	}
	for name, want := range map[string]string{"pass-s3cret-a": "false", "pass-s3cret-b": "true", "pass-***": ""} {
		if got := b.state(name); got != want {
			t.Errorf("%s: is head: %q, want %q", name, got, want)
		}
	}
}
