//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/matrix/internal/cmd"
)

// A trial that hangs is killed at its timeout, together with the processes that it started.
func TestHangingTrialIsKilledWithItsGroup(t *testing.T) {
	t.Parallel()
	// The timeout must outlast the start of a process. On a busy machine the short one may not.
	var b *bench
	var code int
	var stderr string
	var hung, valid, other int
	for _, timeout := range []string{"300ms", "3s", "30s"} {
		b = newBench(t, "FAKE=64:hang")
		dir := filepath.Join(b.dir, "s")
		code, _, stderr = b.run("--grid", b.grid(1, 64, 128), "--session-dir", dir, "--bin", executable(t), "--timeout", timeout, "--retries", "1")
		records, _ := b.records(dir)
		hung, valid, other = 0, 0, 0
		for _, r := range records {
			switch {
			case r.Case.Payload == 128 && r.Valid:
				valid++
			case r.Case.Payload == 64 && r.Error != nil && strings.Contains(*r.Error, "killed at the timeout of "+timeout+" (SIGKILL)") && strings.Contains(*r.Error, "hanging"):
				hung++
			default:
				other++
			}
		}
		if other == 0 {
			break
		}
	}
	if code != cmd.ExitFailed || hung != 2 || valid != 1 || other != 0 {
		t.Errorf("exit code %d; %d attempts hung, %d are valid and %d are neither; want 1; 2, 1 and 0\n%s", code, hung, valid, other, stderr)
	}
	wantMatch(t, stderr, `2 of 2 trials recorded: 1 valid, 0 invalid, 1 failed, 0 noisy; 2 of 3 attempts failed \(66.7 %\)`)
	pids, err := os.ReadFile(filepath.Join(b.dir, "state", "pids"))
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range strings.Fields(string(pids)) {
		pid, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		if err := waitGone(pid); err != nil {
			t.Errorf("process %d of the hanging trial is left: %v", pid, err)
		}
	}
}

// waitGone waits until the process has ended. A zombie, which has ended but was not waited for, counts as ended. In a
// container without an init process, orphans stay zombies.
func waitGone(pid int) error {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	deadline := within(time.Minute)
	for {
		if syscall.Kill(pid, 0) != nil {
			return nil
		}
		stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
		if err == nil {
			if _, after, _ := strings.Cut(string(stat), ") "); strings.HasPrefix(after, "Z") {
				return nil
			}
		}
		select {
		case <-tick.C:
		case <-deadline:
			return os.ErrDeadlineExceeded
		}
	}
}

func TestFailedTrials(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		fake  string
		code  int
		want  []string // parts of the records' errors, in order; "" means a valid record
		files bool
	}{
		{"64:crash", 1, []string{"attempt 1 of 3: exit code 3: latencydemo printed no record\npanic: the trial broke", "attempt 2 of 3", "attempt 3 of 3"}, true},
		{"64:no-server", 1, []string{"attempt 1 of 3: exit code 2: --system nats: no nats-server\n"}, true},
		{"64:crash-once", 1, []string{"attempt 1 of 3: exit code 3", ""}, true},
		{"64:killed", 1, []string{"ended by SIGKILL", "attempt 2", "attempt 3"}, false},
		{"64:garbage", 1, []string{"exit code 0: the last line that latencydemo printed is not a record", "attempt 2", "attempt 3"}, true},
		{"64:other", 1, []string{"latencydemo recorded another case: payload=1 of another case", "attempt 2", "attempt 3"}, true},
	} {
		t.Run(tt.fake, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE="+tt.fake)
			dir := filepath.Join(b.dir, "s")
			code, stdout, stderr := b.run("--grid", b.grid(1, 64), "--session-dir", dir, "--bin", executable(t))
			if code != tt.code {
				t.Errorf("exit code %d, want %d\n%s", code, tt.code, stderr)
			}
			records, torn := b.records(dir)
			if len(records) != len(tt.want) || torn != 0 {
				t.Fatalf("%d records and %d torn lines, want %d and 0\n%s", len(records), torn, len(tt.want), stderr)
			}
			for i, want := range tt.want {
				r := records[i]
				if want == "" {
					if !r.Valid || r.Error != nil {
						t.Errorf("record %d: valid %v, error %v", i, r.Valid, r.Error)
					}
					continue
				}
				if r.Valid || r.Error == nil || !strings.Contains(*r.Error, want) || len(r.Reasons) == 0 || len(r.Build.Source) == 0 {
					t.Fatalf("record %d: valid %v, error %v, reasons %v; want %q", i, r.Valid, *r.Error, r.Reasons, want)
				}
				if *r.Trial != 1 || *r.Order != i+1 {
					t.Errorf("record %d: trial %d, order %d", i, *r.Trial, *r.Order)
				}
				if line, err := r.Encode(); err != nil || len(line) > runrecord.MaxBytes {
					t.Errorf("record %d: %d bytes, %v", i, len(line), err)
				}
				if !tt.files {
					continue
				}
				if len(r.Files) != 1 || r.Files[0].Name != "output.txt" {
					t.Fatalf("record %d: files %v", i, r.Files)
				}
				st, err := os.Stat(filepath.Join(dir, store.RunsDir, r.RunID, "output.txt"))
				if err != nil || st.Size() > 64<<10 || st.Size() != r.Files[0].Bytes {
					t.Errorf("record %d: output of %d bytes, %v", i, st.Size(), err)
				}
			}
			if !strings.Contains(stdout, "64") {
				t.Errorf("no table on stdout:\n%s", stdout)
			}
		})
	}
}

// An invalid trial counts as measured, so it is not tried again. The exit code is 1.
func TestInvalidTrialIsAResult(t *testing.T) {
	t.Parallel()
	b := newBench(t, "FAKE=64:invalid")
	dir := filepath.Join(b.dir, "s")
	code, _, stderr := b.run("--grid", b.grid(2, 64, 128), "--session-dir", dir, "--bin", executable(t))
	if code != cmd.ExitFailed {
		t.Errorf("exit code %d, want %d", code, cmd.ExitFailed)
	}
	if records, _ := b.records(dir); len(records) != 4 {
		t.Errorf("%d records, want 4", len(records))
	}
	wantMatch(t, stderr, `trial 1 of payload=64: INVALID: unaccounted: 3 deliveries`)
	wantMatch(t, stderr, `2 valid, 2 invalid, 0 failed, 0 noisy\n`)
}

func TestRepeatNoisy(t *testing.T) {
	t.Parallel()
	b := newBench(t, "FAKE=64:noisy-first")
	dir := filepath.Join(b.dir, "s")
	args := []string{"--grid", b.grid(3, 64, 128), "--session-dir", dir, "--bin", executable(t), "--repeat-noisy", "2"}
	code, _, stderr := b.run(args...)
	if code != cmd.ExitOK {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
	records, _ := b.records(dir)
	var grades []string
	for _, r := range records {
		if r.Case.Payload == 64 {
			grades = append(grades, strconv.Itoa(*r.Trial)+r.Host.Noise.Grade)
		}
	}
	got := strings.Join(grades, " ")
	if got != "1noisy 2noisy 3quiet 1quiet 2quiet" && got != "1noisy 2noisy 3quiet 2quiet 1quiet" {
		t.Errorf("trials of the noisy cell: %s", got)
	}
	wantMatch(t, stderr, `repeating noisy trials until they are quiet, each at most 2 times`)
	s, err := store.ReadSession(dir)
	if err != nil || len(s.Notes) != 1 || !strings.HasPrefix(s.Notes[0], "repeating noisy trials") {
		t.Errorf("notes %q, %v", s.Notes, err)
	}
	if s.Build.Go != "go1.26" || !s.Build.PGO || s.Build.Commit == nil || s.Build.QuicGo == nil || *s.Build.QuicGo != "v0" {
		t.Errorf("the session's build is %+v, which is not what the binary said of itself", s.Build)
	}
}

// Each trial of this session is slower than the one before. In listed order, the last cells look slower than the first
// ones. In random order, all cells are affected about equally.
func TestDriftIsSpreadOverTheCells(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	payloads := []int{64, 80, 96, 112, 128, 144, 160, 176}
	means := func(trials int, order ...string) (lowest, highest float64) {
		b := newBench(t, "FAKE=all:drift")
		dir := filepath.Join(b.dir, "s")
		code, _, stderr := b.run(append([]string{"--grid", b.grid(trials, payloads...), "--session-dir", dir, "--bin", executable(t)}, order...)...)
		if code != cmd.ExitOK {
			t.Fatalf("exit code %d\n%s", code, stderr)
		}
		records, _ := b.records(dir)
		once(t, records, trials, payloads...)
		sums := map[int]float64{}
		for i, r := range records {
			if want := int64(1000 + 10*(i+1)); *r.Latency.EndToEnd.P50Ns != want {
				t.Fatalf("record %d: %d ns, want the planted %d", i, *r.Latency.EndToEnd.P50Ns, want)
			}
			if trial := i/len(payloads) + 1; *r.Trial != trial {
				t.Errorf("record %d: trial %d, want %d: blocks come one after the other", i, *r.Trial, trial)
			}
			sums[r.Case.Payload] += float64(*r.Latency.EndToEnd.P50Ns) / float64(trials)
		}
		lowest, highest = sums[payloads[0]], sums[payloads[0]]
		for _, p := range payloads {
			lowest, highest = min(lowest, sums[p]), max(highest, sums[p])
		}
		return lowest, highest
	}
	// Each trial takes 10 ns longer than the one before, 960 ns in all. In listed order, the first and the last cell of a
	// block are always 7 trials apart, which makes 70 ns. In random order, the mean position of a cell has a standard
	// deviation of 2.3 / sqrt(12) trials, which makes 6.6 ns.
	if low, high := means(2, "--order", "listed"); high-low != 70 {
		t.Errorf("listed: cells are %v ns apart, want 70", high-low)
	}
	if low, high := means(12, "--seed", "1"); high-low > 35 {
		t.Errorf("random: cells are %v ns apart, of a drift of 960", high-low)
	}
}

// The budget depends on how long trials really take, not on the estimate.
func TestBudgetIsKeptOnTheWay(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE=64:slow")
	dir := filepath.Join(b.dir, "s")
	code, _, stderr := b.run("--grid", b.grid(4, 64), "--session-dir", dir, "--bin", executable(t), "--budget", "4s")
	if code != cmd.ExitOK {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
	if records, _ := b.records(dir); len(records) == 0 || len(records) > 2 {
		t.Errorf("%d records in 4 s, want 1 or 2 of 1.5 s", len(records))
	}
	wantMatch(t, stderr, `matrix: budget 4s: stopping, because \S+ are used and one more trial of every case takes about (1\.[5-9]|[2-9]\.\d|\d\d+)s\n`)
	wantMatch(t, stderr, `resume with: `)
	s, err := store.ReadSession(dir)
	if err != nil || !strings.Contains(strings.Join(s.Notes, " "), "budget 4s") {
		t.Errorf("notes %q, %v", s.Notes, err)
	}
}

// matrix waits for a quiet machine, but no longer than the limit. Then the trial runs anyway.
func TestWaitQuiet(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	if _, err := os.Stat("/proc/stat"); err != nil {
		t.Skip("only Linux tells what else the machine does")
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for n := 0; ; n++ {
			select {
			case <-stop:
				return
			default:
			}
		}
	}()
	b := newBench(t)
	code, _, stderr := b.run("--grid", b.grid(1, 64), "--session-dir", filepath.Join(b.dir, "s"), "--bin", executable(t), "--wait-quiet", "2s")
	close(stop)
	<-stopped
	if code != cmd.ExitOK {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
	wantMatch(t, stderr, `waiting up to 2s for a quiet machine: (noisy|contaminated) \(other programs use \d+ % of the CPU, the hypervisor takes \d+ %\)`)
	wantMatch(t, stderr, `still (noisy|contaminated) .* after 2s: the trial runs anyway`)
}

// The table marks trials that the session's calibration does not cover. A resumed session keeps its calibration.
func TestRunCalibrate(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	dir := filepath.Join(b.dir, "s")
	for _, tt := range []struct {
		args       []string
		calibrates bool
	}{
		{[]string{"--grid", b.grid(1, 64), "--bin", executable(t)}, true},
		{[]string{"--resume", "--trials", "2"}, false},
	} {
		code, stdout, stderr := b.run(append(tt.args, "--session-dir", dir, "--calibrate")...)
		if code != cmd.ExitOK || strings.Contains(stderr, "calibrating") != tt.calibrates {
			t.Errorf("%q: exit code %d, want 0, and a calibration: %v\n%s", tt.args, code, tt.calibrates, stderr)
		}
		wantMatch(t, stdout, `range: latency too low or rate too high`)
	}
}

// What makes the figures doubtful once stayed in the records: matrix ab --calibrate marked nothing, and nobody saw the warnings
// about a link.
func TestDoubtsReachTheUser(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=all:link")
	_, stdout, stderr := b.ab("ab", "--gate", b.gateFile(""), "--bin", executable(t), "--head-set", "env.ARM=head", "--calibrate")
	wantMatch(t, stdout, `\d+ trials had a latency too low or a rate too high`)
	wantMatch(t, stdout, `\d+ trials overloaded the emulated link`)
	_, table, stderrOfGrid := b.run("--grid", b.grid(1, 64), "--bin", executable(t))
	wantMatch(t, table, `link: the emulated link was overloaded`)
	for _, said := range []string{stderr, stderrOfGrid} {
		if n := strings.Count(said, "the window is too small"); n != 1 {
			t.Errorf("the warning of the plans was printed %d times, want once:\n%s", n, said)
		}
	}
}

// With --launch, a command starts every trial, and gives the token to all machines. --resume starts the rest in the same way.
func TestRunLaunch(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t)
	launcher, log := filepath.Join(b.dir, "launcher"), filepath.Join(b.dir, "log")
	if err := os.WriteFile(launcher, []byte("echo \"$LATENCYDEMO_TOKEN\" >>"+log+"\nexec \"$@\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(b.dir, "s")
	grid := b.grid(1, 64, 96)
	if code, _, stderr := b.run("--grid", grid, "--session-dir", dir, "--bin", executable(t), "--launch", "sh "+launcher); code != cmd.ExitOK {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	if code, _, stderr := b.run("--resume", "--session-dir", dir, "--trials", "2", "--launch", "sh "+launcher); code != cmd.ExitOK {
		t.Fatalf("resumed: exit code %d\n%s", code, stderr)
	}
	records, _ := b.records(dir)
	once(t, records, 2, 64, 96)
	for _, r := range records {
		if r.Case.Topology != workload.TopologyCluster {
			t.Errorf("%s did not run on several machines", r.Case.Key)
		}
	}
	tokens, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	launched := strings.Fields(string(tokens))
	if len(launched) != 4 || len(launched[0]) < 16 || launched[0] != launched[1] {
		t.Errorf("the command started trials with the tokens %q, want 4, and one token for a session", launched)
	}
	s, err := store.ReadSession(dir)
	if err != nil || len(s.Launch) != 2 {
		t.Errorf("session: launch %v, %v", s, err)
	}
	if code, _, stderr := b.run("--grid", grid, "--session-dir", dir+"2", "--bin", executable(t), "--launch", "sh "+launcher, "--wait-quiet", "1s"); code != cmd.ExitUsage {
		t.Errorf("--wait-quiet: exit code %d\n%s", code, stderr)
	}
}

// session.json does not hold the secret of --launch, so --resume needs the flag again.
func TestRunLaunchWithSecret(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t)
	dir := filepath.Join(b.dir, "s")
	const launch = "env DB_PASS=s3cret"
	for _, tt := range []struct {
		code int
		want string
		args []string
	}{
		{0, "1 of 1 trials recorded", []string{"--grid", b.grid(1, 64), "--bin", executable(t), "--launch", launch}},
		{2, "--launch 'env ***d63e6b3cc583'", []string{"--resume", "--trials", "2"}},
		{0, "2 of 2 trials recorded", []string{"--resume", "--trials", "2", "--launch", launch}},
	} {
		code, stdout, stderr := b.run(append(tt.args, "--session-dir", dir)...)
		stored, err := os.ReadFile(filepath.Join(dir, store.SessionFile))
		if all := stdout + stderr + string(stored); err != nil || code != tt.code || !strings.Contains(stderr, tt.want) || strings.Contains(all, "s3cret") {
			t.Errorf("%q: exit code %d, want %d, %q and no secret; %v:\n%s", tt.args, code, tt.code, tt.want, err, all)
		}
	}
}
