//go:build linux

package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/exit"
)

// started is a running latencydemo with its child processes. All of them hold the write end of one pipe as their stderr. So
// the end of this pipe means that no process is left.
type started struct {
	cmd  *exec.Cmd
	out  bytes.Buffer // its stdout, complete after Wait
	gone chan string  // gets their stderr when the last of them has ended

	interrupted chan struct{} // closed when stderr tells of the first Ctrl-C

	reader *os.File // read end of their stderr
}

// start starts latencydemo without the busy loops of --awake, whose low priority makes them slow to end on a busy machine.
func start(t *testing.T, args ...string) *started {
	t.Helper()
	return startWith(t, nil, args...)
}

// startWith is start with more environment variables.
func startWith(t *testing.T, env []string, args ...string) *started {
	t.Helper()
	return startAsGiven(t, env, slices.Concat(args, []string{"--awake", "off"})...)
}

// startAsGiven adds no flag to args.
func startAsGiven(t *testing.T, env []string, args ...string) *started {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	s := &started{cmd: exec.Command(exe, args...), gone: make(chan string, 1), interrupted: make(chan struct{}), reader: r}
	s.cmd.Env = commandEnv(t)
	s.cmd.Env = append(s.cmd.Env, env...)
	s.cmd.Stdout = &s.out
	s.cmd.Stderr = w
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a process group of its own, as a shell makes it, so that a signal can reach all
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = w.Close()
	go func() {
		var text strings.Builder
		interrupted := sync.OnceFunc(func() { close(s.interrupted) })
		for lines := bufio.NewScanner(r); lines.Scan(); {
			fmt.Fprintln(&text, lines.Text())
			if strings.Contains(lines.Text(), "interrupted: draining") {
				interrupted()
			}
		}
		s.gone <- text.String()
		_ = r.Close()
	}()
	t.Cleanup(func() { _ = syscall.Kill(-s.cmd.Process.Pid, syscall.SIGKILL) }) // if the test failed
	return s
}

// waitForRole waits until a process with the given role, such as broker or publisher, has started. It returns the process
// id of the runner that started it, and skips the runner whose id is not. It also waits until the role ignores SIGINT,
// because before that a signal to the whole group would end the role.
func (s *started) waitForRole(t *testing.T, role string, not int) (runner int) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	deadline := time.After(time.Minute)
	for {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("no %s process", role)
		case text := <-s.gone:
			t.Fatalf("ended: %s", text)
		}
		parent := parents()
		for pid, runner := range parent {
			if !playsRole(pid, role) || runner == not {
				continue
			}
			if ours := s.cmd.Process.Pid; (runner == ours || parent[runner] == ours) && ignoresInterrupt(pid) {
				return runner
			}
		}
	}
}

func playsRole(pid int, role string) bool {
	cmdline, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return err == nil && strings.HasSuffix(string(cmdline), "role\x00"+role+"\x00")
}

// ignoresInterrupt reports whether the process ignores SIGINT, according to /proc.
func ignoresInterrupt(pid int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return false
	}
	m := regexp.MustCompile(`(?m)^SigIgn:\s*([0-9a-f]+)$`).FindSubmatch(status)
	if m == nil {
		return false
	}
	mask, err := strconv.ParseUint(string(m[1]), 16, 64)
	return err == nil && mask&(1<<(syscall.SIGINT-1)) != 0
}

// parents returns the parent's id of every process, by its own id.
func parents() map[int]int {
	parent := map[int]int{}
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, f := range files {
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(f)))
		if err != nil {
			continue
		}
		stat, err := os.ReadFile(f)
		if err != nil {
			continue
		}
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(fields) < 2 {
			continue
		}
		if parent[pid], err = strconv.Atoi(fields[1]); err != nil {
			delete(parent, pid)
		}
	}
	return parent
}

// exitCode waits for the process and returns its exit code.
func (s *started) exitCode(t *testing.T) int {
	t.Helper()
	err := s.cmd.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return s.cmd.ProcessState.ExitCode()
}

func (s *started) waitUntilGone(t *testing.T) string {
	t.Helper()
	select {
	case text := <-s.gone:
		return text
	case <-time.After(time.Minute):
		t.Fatal("processes are left after a minute")
		return ""
	}
}

func TestCtrlCDrainsAndRecords(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "record.jsonl")
	s := start(t, "--topology", "split", "--warmup", "0", "--duration", "60s", "--json", file)
	s.waitForRole(t, "publisher", 0)
	if err := syscall.Kill(-s.cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := s.exitCode(t); code != exit.Invalid {
		t.Errorf("exit code %d, want %d", code, exit.Invalid)
	}
	if text := s.waitUntilGone(t); !strings.Contains(text, "interrupted: draining") {
		t.Errorf("stderr: %s", text)
	}
	records := recordsIn(t, file)
	if len(records) != 1 {
		t.Fatalf("%d records, want 1", len(records))
	}
	if r := records[0]; !r.Interrupted || r.Valid || r.Counts.Unaccounted != 0 {
		t.Errorf("interrupted %v, valid %v, unaccounted %d, reasons %v", r.Interrupted, r.Valid, r.Counts.Unaccounted, r.Reasons)
	}
}

func recordsIn(t *testing.T, file string) []*runrecord.Record {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var records []*runrecord.Record
	err = store.Read(f, file, func(r *runrecord.Record) error { records = append(records, r); return nil },
		func(e *store.SyntaxError) { t.Error(e) })
	if err != nil {
		t.Fatal(err)
	}
	return records
}

// Ctrl-C during --repeat lets the running trial drain, and no other trial starts. A terminal sends the signal to the whole
// group, a supervisor only to the parent.
func TestCtrlCEndsTheSequence(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		name  string
		who   func(pid int) int
		flags []string
	}{
		{"the whole group", func(pid int) int { return -pid }, nil},
		{"the parent alone", func(pid int) int { return pid }, nil},
		{"same process", func(pid int) int { return -pid }, []string{"--same-process"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join(t.TempDir(), "records.jsonl")
			s := start(t, append(tt.flags, "--repeat", "3", "--topology", "split", "--warmup", "0", "--duration", "60s", "--json", file)...)
			s.waitForRole(t, "publisher", 0)
			if err := syscall.Kill(tt.who(s.cmd.Process.Pid), syscall.SIGINT); err != nil {
				t.Fatal(err)
			}
			if code := s.exitCode(t); code != exit.Invalid {
				t.Errorf("exit code %d, want %d", code, exit.Invalid)
			}
			if text := s.waitUntilGone(t); strings.Count(text, "interrupted: draining") != 1 {
				t.Errorf("stderr: %s", text)
			}
			for _, want := range []string{"trial 1 .* INTERRUPTED", "ended early after 1 of 3 trials", "INVALID     the only trial is not valid"} {
				if !regexp.MustCompile(want).Match(s.out.Bytes()) {
					t.Errorf("stdout lacks %q:\n%s", want, s.out.Bytes())
				}
			}
			if records := recordsIn(t, file); len(records) != 1 || !records[0].Interrupted || *records[0].Trial != 1 {
				t.Errorf("%d records, want the interrupted one", len(records))
			}
		})
	}
}

// If the process of a trial dies, the trial counts as failed and the next one runs.
func TestSequenceOutlivesARunner(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "records.jsonl")
	s := start(t, "--repeat", "2", "--topology", "split", "--warmup", "0", "--duration", "60s", "--json", file)
	first := s.waitForRole(t, "publisher", 0)
	if err := syscall.Kill(first, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.waitForRole(t, "publisher", first)
	if err := syscall.Kill(s.cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := s.exitCode(t); code != exit.Invalid {
		t.Errorf("exit code %d, want %d", code, exit.Invalid)
	}
	s.waitUntilGone(t)
	if !regexp.MustCompile("trial 1 +FAILED: .*ended by SIGKILL: latencydemo printed no record").Match(s.out.Bytes()) || !strings.Contains(s.out.String(), "none of 2 trials is valid") {
		t.Errorf("stdout:\n%s", s.out.Bytes())
	}
	if records := recordsIn(t, file); len(records) != 2 || *records[0].Trial != 1 || records[0].Error == nil || records[0].Valid || *records[1].Trial != 2 {
		t.Errorf("%d records, want one of the failure and that of trial 2", len(records))
	}
}

// If latencydemo is killed, the processes that it started must end by themselves.
func TestKilledRunnerLeavesNothingBehind(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := start(t, "--topology", "split", "--duration", "60s")
	s.waitForRole(t, "publisher", 0)
	if err := s.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = s.cmd.Wait() // killed
	s.waitUntilGone(t)
}

// If the parent process of --repeat is killed, all others must end by themselves.
func TestKilledSequenceLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	s := start(t, "--repeat", "2", "--topology", "split", "--duration", "60s")
	s.waitForRole(t, "publisher", 0)
	if err := s.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = s.cmd.Wait() // killed
	s.waitUntilGone(t)
}

// --against goes on if the process of a trial dies. Ctrl-C lets the running trial drain, records it and starts no other.
func TestCtrlCEndsTheContest(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	dir := t.TempDir()
	s := start(t, "--against", "relay", "--pairs", "3", "--payload", "4096", "--batch", "64", "--topology", "split", "--warmup", "0", "--duration", "60s", "--session", dir)
	runner := 0
	for range 2 { // pair 0
		runner = s.waitForRole(t, "publisher", runner)
		if err := syscall.Kill(runner, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
	}
	s.waitForRole(t, "publisher", runner)
	if err := syscall.Kill(-s.cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := s.exitCode(t); code != exit.Invalid {
		t.Errorf("exit code %d, want %d", code, exit.Invalid)
	}
	if text := s.waitUntilGone(t); strings.Count(text, "interrupted: draining") != 1 {
		t.Errorf("stderr: %s", text)
	}
	for _, want := range []string{"(?s)warm-up .*FAILED: .*warm-up .*FAILED: ", "pair 1 .* INTERRUPTED", "ended early after 0 of 3 pairs", "INVALID     no pair is complete"} {
		if !regexp.MustCompile(want).Match(s.out.Bytes()) {
			t.Errorf("stdout lacks %q:\n%s", want, s.out.Bytes())
		}
	}
	records := recordsIn(t, filepath.Join(dir, store.RecordsFile))
	if len(records) != 1 || !records[0].Interrupted || *records[0].Pair != 1 {
		t.Errorf("%d records, want the interrupted one of pair 1", len(records))
	}
}

// Every interrupted run must leave a record. The command timeout signals its child and then the whole group: the second
// signal was once taken for a second Ctrl-C. A closed terminal sends SIGHUP, which once killed all processes.
func TestEveryInterruptedRunIsRecorded(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		name  string
		sig   syscall.Signal
		flags []string
	}{
		{"timeout", syscall.SIGTERM, nil},
		{"timeout of a sequence", syscall.SIGTERM, []string{"--repeat", "2"}},
		{"closed terminal", syscall.SIGHUP, nil},
		{"closed terminal of a sequence", syscall.SIGHUP, []string{"--repeat", "2"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if tt.sig == syscall.SIGHUP {
				racetest.NeedHangups(t)
			}
			file := filepath.Join(t.TempDir(), "record.jsonl")
			s := start(t, append(tt.flags, "--topology", "split", "--warmup", "0", "--duration", "60s", "--json", file)...)
			s.waitForRole(t, "publisher", 0)
			for _, who := range []int{s.cmd.Process.Pid, -s.cmd.Process.Pid} {
				if err := syscall.Kill(who, tt.sig); err != nil {
					t.Fatal(err)
				}
			}
			if code := s.exitCode(t); code != exit.Invalid {
				t.Errorf("exit code %d, want %d", code, exit.Invalid)
			}
			if text := s.waitUntilGone(t); strings.Count(text, "interrupted: draining") != 1 {
				t.Errorf("stderr: %s", text)
			}
			records := recordsIn(t, file)
			if len(records) != 1 {
				t.Fatalf("%d records, want 1", len(records))
			}
			r := records[0]
			// On a busy machine, a process may answer too late. No process may end too early.
			if !r.Interrupted || r.Counts.Unaccounted != 0 || strings.Contains(strings.Join(r.Reasons, "; "), "process ended") {
				t.Errorf("interrupted %v, unaccounted %d, reasons %q", r.Interrupted, r.Counts.Unaccounted, r.Reasons)
			}
		})
	}
}

// A second Ctrl-C ends a long drain at once.
func TestSecondCtrlCQuitsAtOnce(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "record.jsonl")
	s := start(t, "--warmup", "0", "--duration", "60s", "--idle-timeout", "60s", "--topology", "split", "--json", file)
	s.waitForRole(t, "publisher", 0) // which starts when the broker is ready
	var broker int
	for pid, parent := range parents() {
		if parent == s.cmd.Process.Pid && playsRole(pid, "broker") {
			broker = pid
		}
	}
	if broker == 0 {
		t.Fatal("no broker process")
	}
	if err := syscall.Kill(broker, syscall.SIGSTOP); err != nil { // the drain waits for the stopped broker
		t.Fatal(err)
	}
	for range 2 {
		if err := s.cmd.Process.Signal(os.Interrupt); err != nil {
			t.Fatal(err)
		}
		select {
		case <-s.interrupted:
		case <-time.After(time.Minute):
			t.Fatal("no answer to Ctrl-C")
		}
		<-time.After(300 * time.Millisecond) // signals within 250 ms count as one request
	}
	if code := s.exitCode(t); code != exit.Invalid {
		t.Errorf("exit code %d, want %d", code, exit.Invalid)
	}
	// The kernel continues an orphaned process group, so the broker may be gone already.
	if err := syscall.Kill(broker, syscall.SIGCONT); err != nil && !errors.Is(err, syscall.ESRCH) {
		t.Error(err)
	}
	if text := s.waitUntilGone(t); strings.Count(text, "interrupted: draining") != 1 {
		t.Errorf("stderr: %s", text)
	}
	if _, err := os.Stat(file); err == nil && len(recordsIn(t, file)) > 0 {
		t.Error("the run was recorded: it was not ended at once")
	}
}

// In "latencydemo ... 2>&1 | tee log", Ctrl-C ends tee at once. The run must still drain and leave a record. Once, its next
// line on stderr ended it.
func TestInterruptedRunOutlivesItsReader(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "record.jsonl")
	s := start(t, "--topology", "split", "--warmup", "0", "--duration", "60s", "--json", file)
	s.waitForRole(t, "publisher", 0)
	_ = s.reader.Close() // nobody reads stderr any more
	if err := syscall.Kill(-s.cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := s.exitCode(t); code != exit.Invalid {
		t.Errorf("exit code %d, want %d", code, exit.Invalid)
	}
	if records := recordsIn(t, file); len(records) != 1 || !records[0].Interrupted {
		t.Errorf("%d records, want the interrupted one", len(records))
	}
}

// A second Ctrl-C must end --against even while it waits for somebody to read its stdout.
func TestSecondCtrlCQuitsAWriter(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	_ = w.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
	for err == nil {
		_, err = w.Write(make([]byte, 4096)) // until the pipe is full
	}
	if err := syscall.SetNonblock(int(w.Fd()), false); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(exe, "--against", "echo", "--pairs", "1", "--total", "10", "--awake", "off")
	cmd.Env = commandEnv(t)
	cmd.Stdout = w
	said, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = w.Close()
	kill := time.AfterFunc(2*time.Minute, func() { _ = cmd.Process.Kill() })
	defer kill.Stop()
	waitUntilWriting(t, cmd.Process.Pid)
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(said).ReadString('\n'); !strings.Contains(line, "interrupted: draining") {
		t.Errorf("stderr: %q, %v", line, err)
	}
	<-time.After(300 * time.Millisecond) // signals within 250 ms count as one request
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // ProcessState says how it ended
	if code := cmd.ProcessState.ExitCode(); code != exit.Invalid {
		t.Errorf("%v, want exit code %d", cmd.ProcessState, exit.Invalid)
	}
}

// waitUntilWriting waits until a thread of the process is in a write to stdout.
func waitUntilWriting(t *testing.T, pid int) {
	t.Helper()
	call := fmt.Sprintf("%d 0x1 ", syscall.SYS_WRITE)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); <-tick.C {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/syscall", pid))
		for _, file := range threads {
			if text, err := os.ReadFile(file); err == nil && strings.HasPrefix(string(text), call) {
				return
			}
		}
	}
	t.Fatal("it does not write")
}
