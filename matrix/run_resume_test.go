//go:build unix

package main

import (
	"bufio"
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"felix/internal/record/store"
	"felix/internal/session/builds"
	"felix/internal/testkit/racetest"
	"felix/matrix/internal/cmd"
)

// A latencydemo with another protocol is refused with the way out, unless only its brokerd is needed.
func TestAnotherProtocol(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t)
	run := []string{"run", "--session-dir", filepath.Join(b.dir, "run")}
	b.want(0, "1 valid", append(run, "--grid", b.grid(1, 64), "--bin", executable(t))...)
	env, two := slices.Clip(b.env), slices.Clip(slices.Delete(b.twoBuilds(), 4, 6))
	const refusal = `its latencydemo has protocol 2, and this release drives only 1\n`
	for _, tt := range []struct {
		fake string
		args []string
		code int
		says string
	}{
		{"all", []string{"run", "--grid", "quick", "--bin", executable(t)}, 2, refusal + ".*hint: .*one release"},
		{"all", append(run, "--resume", "--trials", "2"), 2, refusal + ".*hint: start a new session"},
		{"base", slices.Concat([]string{"ab", "--bench", "own"}, two), 2, "base: " + refusal + ".*hint: .*--bench head"},
		{"head", slices.Concat([]string{"ab", "--bench", "head"}, two), 2, "head: " + refusal},
		{"base", slices.Concat([]string{"ab", "--bench", "head", "--dry-run"}, two), 0, "the latencydemo of head measures the brokerd"},
		{"base", slices.Concat([]string{"ab", "--dry-run"}, two), 0, "the latencydemo of head measures the brokerd"},
		{"base", slices.Concat([]string{"ab"}, two), 3, "base: " + refusal + "(?s:.*)the latencydemo of head measures the brokerd"},
	} {
		b.env = append(env, "FAKE_AB="+tt.fake+":other-protocol")
		b.want(tt.code, tt.says, tt.args...)
	}
}

// This test kills matrix at random moments and resumes it. No trial may be recorded twice or be missing. Half a line in the
// records must not count.
func TestKilledAtRandomMoments(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	payloads := []int{64, 80, 96, 112, 128, 144, 160, 176}
	const trials, kills = 12, 12
	b := newBench(t, "FAKE=all:hold,90") // matrix cannot finish before it is killed
	dir := filepath.Join(b.dir, "s")
	random := rand.New(rand.NewPCG(7, 7))
	args := []string{"--grid", b.grid(trials, payloads...), "--session-dir", dir, "--bin", executable(t)}
	torn := 0
	records := filepath.Join(dir, store.RecordsFile)
	for n := range kills {
		cmd := b.command(args...)
		var said bytes.Buffer
		cmd.Stderr = &said
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() { ended <- cmd.Wait() }()
		if n == 0 { // only a session that exists can be resumed
			waitFor(t, records)
		}
		// Wait until up to 5 more trials have begun, and then for a part of a trial.
		for want := min(90, b.begun()+random.IntN(6)); b.begun() < want; {
			select {
			case <-within(time.Millisecond):
			case err := <-ended:
				t.Fatalf("kill %d: matrix ended before: %v\n%s", n, err, said.String())
			}
		}
		<-within(time.Duration(random.IntN(20_000)) * time.Microsecond)
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; err == nil {
			t.Fatalf("kill %d: matrix ended by itself", n)
		}
		args = []string{"--session-dir", dir, "--resume"}
		if n%4 != 3 {
			continue
		}
		// Add half a record without a newline, as a power cut during a write would leave it.
		text, err := os.ReadFile(records)
		if err != nil {
			t.Fatal(err)
		}
		if text[len(text)-1] != '\n' {
			continue // no record followed the last half, and two halves in one line would count as one
		}
		line := text[:bytes.IndexByte(text, '\n')]
		f, err := os.OpenFile(records, os.O_APPEND|os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.Write(line[:random.IntN(len(line)-1)+1]); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		torn++
	}
	before, _ := b.records(dir)
	b.env = append(b.env, "FAKE=")
	code, _, stderr := b.run(args...)
	if code != cmd.ExitOK {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
	after, skipped := b.records(dir)
	once(t, after, trials, payloads...)
	if skipped != torn {
		t.Errorf("%d lines are no records, want the %d that were planted", skipped, torn)
	}
	for i, r := range after {
		if *r.Order != i+1 {
			t.Errorf("record %d has order %d", i, *r.Order)
			break
		}
	}
	wantMatch(t, stderr, `recorded   `+strconv.Itoa(len(before))+` trials already; the rest takes about`)
	t.Logf("%d of %d trials were recorded in the %d sittings that were killed", len(before), trials*len(payloads), kills)

	if code, _, stderr := b.run(args...); code != cmd.ExitOK || !strings.Contains(stderr, "96 of 96 trials recorded") {
		t.Errorf("a resume of what is complete: exit code %d\n%s", code, stderr)
	}
	if again, _ := b.records(dir); len(again) != len(after) {
		t.Errorf("a resume of what is complete made %d records of %d", len(again), len(after))
	}
}

// begun returns how many trials with the behaviour hold have begun.
func (b *bench) begun() int { return len(b.state("begun")) }

// start starts matrix in a process group of its own, as a shell does. said gets its stderr.
func (b *bench) start(args ...string) (cmd *exec.Cmd, said *bytes.Buffer) {
	b.t.Helper()
	cmd = b.command(args...)
	said = &bytes.Buffer{}
	cmd.Stderr = said
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _ = cmd.Process.Kill() }) // if the test failed
	return cmd, said
}

func (b *bench) pids() []int {
	b.t.Helper()
	text, err := os.ReadFile(filepath.Join(b.dir, "state", "pids"))
	if err != nil {
		b.t.Fatal(err)
	}
	var pids []int
	for _, f := range strings.Fields(string(text)) {
		pid, err := strconv.Atoi(f)
		if err != nil {
			b.t.Fatal(err)
		}
		pids = append(pids, pid)
	}
	return pids
}

func wantCode(t *testing.T, cmd *exec.Cmd, said *bytes.Buffer, code int) {
	t.Helper()
	err := cmd.Wait()
	var exit *exec.ExitError
	if cmd.ProcessState.ExitCode() != code || err != nil && !errors.As(err, &exit) {
		t.Errorf("%v, want exit code %d\n%s", err, code, said)
	}
}

// At the first Ctrl-C, the running trial drains and is recorded. --resume runs this trial again and keeps both records.
//
// A closed terminal and the command timeout must have the same effect. A closed terminal sends SIGHUP, which once killed
// matrix and the trial. timeout sends SIGTERM to matrix and then to the whole group, which was once taken for a second
// Ctrl-C.
func TestCtrlCRecordsTheTrialInFlight(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for name, interrupt := range map[string]func(pid int) error{
		"Ctrl-C":          func(pid int) error { return syscall.Kill(-pid, syscall.SIGINT) },
		"closed terminal": func(pid int) error { return syscall.Kill(-pid, syscall.SIGHUP) },
		"timeout": func(pid int) error {
			return errors.Join(syscall.Kill(pid, syscall.SIGTERM), syscall.Kill(-pid, syscall.SIGTERM))
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "closed terminal" {
				racetest.NeedHangups(t)
			}
			recordsTheTrialInFlight(t, interrupt)
		})
	}
}

func recordsTheTrialInFlight(t *testing.T, interrupt func(pid int) error) {
	t.Helper()
	b := newBench(t, "FAKE=96:drain")
	dir := filepath.Join(b.dir, "s")
	found, said := b.start("--grid", b.grid(1, 64, 96, 128), "--session-dir", dir, "--bin", executable(t), "--order", "listed")
	waitFor(t, filepath.Join(b.dir, "state", "pids"))
	if err := interrupt(found.Process.Pid); err != nil {
		t.Fatal(err)
	}
	wantCode(t, found, said, cmd.ExitFailed)
	wantMatch(t, said.String(), `interrupted: stopping after the running trial`)
	wantMatch(t, said.String(), `resume with: matrix run --resume \S+/s\n`)
	records, _ := b.records(dir)
	if len(records) != 2 || !records[0].Valid || !records[1].Interrupted || records[1].Case.Payload != 96 {
		t.Fatalf("records: %d\n%s", len(records), said)
	}
	b.env = append(b.env, "FAKE=")
	if code, _, stderr := b.run("--resume", "--session-dir", dir); code != cmd.ExitOK {
		t.Errorf("resume: exit code %d\n%s", code, stderr)
	}
	records, _ = b.records(dir)
	if len(records) != 4 {
		t.Fatalf("%d records, want 4", len(records))
	}
	once(t, append(records[:1:1], records[2:]...), 1, 64, 96, 128)
}

// The second Ctrl-C ends matrix at once. It kills the running trial, which leaves no record.
func TestCtrlCTwiceQuits(t *testing.T) {
	t.Parallel()
	b := newBench(t, "FAKE=96:hang")
	dir := filepath.Join(b.dir, "s")
	found := b.command("--grid", b.grid(1, 64, 96), "--session-dir", dir, "--bin", executable(t), "--order", "listed")
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	found.Stderr = w
	if err := found.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = found.Process.Kill() }) // if the test failed
	_ = w.Close()
	waitFor(t, filepath.Join(b.dir, "state", "pids"))
	if err := found.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	var said bytes.Buffer
	for lines := bufio.NewScanner(r); lines.Scan(); {
		said.WriteString(lines.Text() + "\n")
		if strings.Contains(lines.Text(), "press Ctrl-C again to stop at once") {
			<-within(300 * time.Millisecond) // signals within 250 ms count as one request
			if err := found.Process.Signal(os.Interrupt); err != nil {
				t.Fatal(err)
			}
		}
	}
	wantCode(t, found, &said, cmd.ExitFailed)
	for _, pid := range b.pids() {
		if err := waitGone(pid); err != nil {
			t.Errorf("process %d is left: %v", pid, err)
		}
	}
	if records, _ := b.records(dir); len(records) != 1 {
		t.Errorf("%d records, want 1\n%s", len(records), &said)
	}
	wantMatch(t, said.String(), `resume with: `)
}

// If matrix is killed, its trial must end too. Otherwise it would run beside the trials of the resumed matrix.
func TestKilledMatrixLeavesNoTrial(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		t.Skip("only Linux ties a child to its parent")
	}
	b := newBench(t, "FAKE=64:drain")
	cmd, _ := b.start("--grid", b.grid(1, 64), "--session-dir", filepath.Join(b.dir, "s"), "--bin", executable(t))
	waitFor(t, filepath.Join(b.dir, "state", "pids"))
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // killed
	for _, pid := range b.pids() {
		if err := waitGone(pid); err != nil {
			t.Errorf("process %d is left: %v", pid, err)
		}
	}
}

// --resume must refuse everything that would mix results which cannot be compared.
func TestResumeRefuses(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	dir := filepath.Join(b.dir, "s")
	grid := b.grid(1, 64, 96)
	if code, _, stderr := b.run("--grid", grid, "--session-dir", dir, "--bin", executable(t), "--seed", "5"); code != cmd.ExitOK {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	other := filepath.Join(b.dir, "other.yml")
	if err := os.WriteFile(other, []byte("why: x\nblocks:\n  - base: {batch: 1}\n    factors: {payload: [64, 97]}\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	elsewhere := filepath.Join(b.dir, "elsewhere")
	for _, tt := range []struct {
		name, want string
		env        string
		args       []string
	}{
		{"another session in the directory", `the directory already holds session`, "", []string{"--grid", grid, "--session-dir", dir}},
		{"another grid", `measures another grid: tiny \(\w+\), not other`, "", []string{"--grid", other, "--session-dir", dir, "--resume"}},
		{"fewer cells", `measures another grid`, "", []string{"--grid", grid, "--only", "payload=64", "--session-dir", dir, "--resume"}},
		{"another order", `has order random`, "", []string{"--session-dir", dir, "--resume", "--order", "listed"}},
		{"another seed", `has seed 5`, "", []string{"--session-dir", dir, "--resume", "--seed", "6"}},
		{"another binary", `--bin cannot be used with --resume`, "", []string{"--session-dir", dir, "--resume", "--bin", executable(t)}},
		{"other settings", `FELIX_LOG_CAPACITY is "9" and was not set`, "FELIX_LOG_CAPACITY=9", []string{"--session-dir", dir, "--resume"}},
		{"no session", `session.json: no such file`, "", []string{"--session-dir", elsewhere, "--resume"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := *b
			if tt.env != "" {
				c.env = append(c.env[:len(c.env):len(c.env)], tt.env)
			}
			code, stdout, stderr := c.run(tt.args...)
			if code != cmd.ExitUsage || stdout != "" {
				t.Errorf("exit code %d, want %d\n%s", code, cmd.ExitUsage, stdout)
			}
			wantMatch(t, stderr, tt.want)
			wantMatch(t, stderr, `\nmatrix: hint: .`)
		})
	}
	if _, err := os.Stat(elsewhere); err == nil {
		t.Error("a refused resume made a directory")
	}
	records, _ := b.records(dir)
	once(t, records, 1, 64, 96)

	f, err := os.OpenFile(filepath.Join(dir, builds.BenchFile), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = f.WriteString("x")
	_ = f.Close()
	code, _, stderr := b.run("--session-dir", dir, "--resume")
	if code != cmd.ExitUsage {
		t.Errorf("a changed binary: exit code %d", code)
	}
	wantMatch(t, stderr, `latencydemo has changed since the session began: its SHA-256 is`)
}

// Two matrices cannot use the same directory at once, even if one of them resumes. In different directories, the second one
// waits until the first has ended.
func TestTwoAtOnce(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE=64:drain")
	dir := filepath.Join(b.dir, "s")
	found, said := b.start("--grid", b.grid(1, 64), "--session-dir", dir, "--bin", executable(t))
	waitFor(t, filepath.Join(b.dir, "state", "pids"))
	code, _, stderr := b.run("--session-dir", dir, "--resume")
	if code != cmd.ExitUsage {
		t.Errorf("into one directory: exit code %d\n%s", code, stderr)
	}
	wantMatch(t, stderr, `another matrix is using it`)
	code, _, stderr = b.run("--grid", filepath.Join(b.dir, "tiny.yml"), "--session-dir", filepath.Join(b.dir, "s2"), "--bin", executable(t), "--no-wait")
	if code != cmd.ExitUsage {
		t.Errorf("--no-wait: exit code %d\n%s", code, stderr)
	}
	wantMatch(t, stderr, `another measurement is running \(pid `+strconv.Itoa(found.Process.Pid))

	if _, err := os.Stat(filepath.Join(b.dir, "s2")); err == nil {
		t.Error("what was refused left a directory")
	}

	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	second := b.command("--grid", filepath.Join(b.dir, "tiny.yml"), "--session-dir", filepath.Join(b.dir, "s3"), "--bin", executable(t))
	second.Env = append(second.Env, "FAKE=")
	second.Stderr = w
	if err := second.Start(); err != nil {
		t.Fatal(err)
	}
	_ = w.Close()
	lines := bufio.NewScanner(r)
	if !lines.Scan() || !strings.Contains(lines.Text(), "waiting for another measurement to end (pid "+strconv.Itoa(found.Process.Pid)) {
		t.Errorf("the second one says: %s", lines.Text())
	}
	if err := found.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	wantCode(t, found, said, cmd.ExitFailed)
	for lines.Scan() {
	}
	if err := second.Wait(); err != nil {
		t.Errorf("the second one, in its turn: %v", err)
	}
}

// A full disk stops matrix between two trials, or when a record does not fit. The earlier records stay readable. When there
// is space again, --resume continues.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	disk := filepath.Join(b.dir, "disk")
	if err := os.Mkdir(disk, 0o755); err != nil {
		t.Fatal(err)
	}
	st, err := os.Stat(executable(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := mountTmpfs(disk, st.Size()+16<<20); err != nil {
		t.Skipf("cannot mount a small tmpfs here: %v", err)
	}
	t.Cleanup(func() {
		if err := unmount(disk); err != nil {
			t.Errorf("unmount: %v", err)
		}
	})
	dir := filepath.Join(disk, "s")
	b.env = append(b.env, "FAKE=96:fill")
	code, _, stderr := b.run("--grid", b.grid(2, 64, 96, 128), "--session-dir", dir, "--bin", executable(t), "--order", "listed")
	if code != cmd.ExitFailed {
		t.Errorf("exit code %d, want %d\n%s", code, cmd.ExitFailed, stderr)
	}
	wantMatch(t, stderr, `matrix: \S+/s: the disk is full: `)
	wantMatch(t, stderr, `hint: all records are safe; free some space, then resume with: matrix run --resume`)
	records, _ := b.records(dir)
	once(t, records, 1, 64)

	// While the disk is full, no trial begins.
	code, _, stderr = b.run("--resume", "--session-dir", dir)
	if code != cmd.ExitFailed {
		t.Errorf("still full: exit code %d\n%s", code, stderr)
	}
	wantMatch(t, stderr, `the disk is full`)

	large, err := filepath.Glob(filepath.Join(dir, "runs", "*", "large"))
	if err != nil || len(large) == 0 {
		t.Fatalf("no large file: %v", err)
	}
	for _, name := range large {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	b.env = append(b.env, "FAKE=")
	code, _, stderr = b.run("--resume", "--session-dir", dir)
	if code != cmd.ExitOK {
		t.Errorf("with space again: exit code %d\n%s", code, stderr)
	}
	records, _ = b.records(dir)
	once(t, records, 2, 64, 96, 128)
}

// The error must say only once that the disk is full. It used to say so twice: where the record was written, and where the
// session ended.
func TestFullDiskIsSaidOnce(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("no /dev/full here")
	}
	b := newBench(t)
	dir := filepath.Join(b.dir, "s")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/dev/full", filepath.Join(dir, store.RecordsFile)); err != nil {
		t.Fatal(err)
	}
	code, _, stderr := b.run("--grid", b.grid(1, 64), "--session-dir", dir, "--bin", executable(t))
	if code != cmd.ExitFailed || strings.Count(stderr, "the disk is full") != 1 || !strings.Contains(stderr, "free some space, then resume with") {
		t.Errorf("exit code %d, want %d and the disk said to be full once:\n%s", code, cmd.ExitFailed, stderr)
	}
}

// A plain --resume forgot the limits, and so turned exit code 3 into 0.
func TestResumeKeepsTheLimits(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for _, tt := range []struct {
		args  []string
		code  int
		limit string
	}{
		{[]string{"--grid", b.grid(1, 64), "--bin", executable(t), "--limit", "p50 < 1h", "--limit", "p50 < 1us"}, 3, "p50 < 1us"},
		{[]string{"--resume", "--trials", "2"}, 3, "p50 < 1us"},
		{[]string{"--resume", "--limit", "p50 < 1s"}, 0, "p50 < 1s"},
		{[]string{"--resume"}, 0, "p50 < 1s"},
	} {
		code, stdout, stderr := b.run(append(tt.args, "--session", filepath.Join(b.dir, "s"))...)
		if code != tt.code || !strings.Contains(stdout, tt.limit) {
			t.Fatalf("%q: exit code %d, want %d and %q:\n%s%s", tt.args, code, tt.code, tt.limit, stdout, stderr)
		}
	}
}
