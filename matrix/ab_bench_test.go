//go:build unix

package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"felix/internal/judge/gate"
	"felix/internal/record/store"
	"felix/internal/session/builds"
	"felix/internal/testkit/racetest"
)

// twoBuilds returns the flags for two binaries with a brokerd beside each, and those for --bench head.
func (b *bench) twoBuilds() []string {
	b.t.Helper()
	var args []string
	for _, arm := range []string{"base", "head"} {
		dir := filepath.Join(b.dir, "builds", arm)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			b.t.Fatal(err)
		}
		for _, name := range []string{builds.BenchFile, builds.BrokerFile} {
			if err := os.Symlink(executable(b.t), filepath.Join(dir, name)); err != nil {
				b.t.Fatal(err)
			}
		}
		args = append(args, "--"+arm, filepath.Join(dir, builds.BenchFile))
	}
	return append(args, "--bench", "head", "--gate", b.gateFile(""), "--session-dir", filepath.Join(b.dir, "s"))
}

// state returns what the fake processes wrote to a file, or "" if there is no such file.
func (b *bench) state(name string) string {
	text, _ := os.ReadFile(filepath.Join(b.dir, "state", name)) // a missing file gives ""
	return string(text)
}

// brokersGone waits until the last broker of each arm has ended. If one does not end, or none was started, the test fails.
func (b *bench) brokersGone() {
	b.t.Helper()
	started := 0
	for _, arm := range []string{"base", "head"} {
		pid, err := strconv.Atoi(b.state("broker-pid-" + arm))
		if err != nil {
			continue
		}
		started++
		if err := waitGone(pid); err != nil {
			b.t.Errorf("broker %d of %s is left: %v", pid, arm, err)
		}
	}
	if started == 0 {
		b.t.Error("no broker was started")
	}
}

// With --bench head, one latencydemo measures the brokers of both arms. Both brokers get the same settings.
func TestABBenchHead(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:slow all:bench", "FELIX_KEEP_ALIVE_MS=9")
	code, stdout, stderr := b.ab("ab", append(b.twoBuilds(), "--base-set", "broker.log_capacity=9", "--head-set", "broker.log_capacity=9", "--no-explain")...)
	if code != 1 || !strings.Contains(stdout, "FAIL: the ") || !strings.Contains(stdout, "the latencydemo of head measured the broker of each arm") {
		t.Fatalf("exit code %d, want 1\n%s%s", code, stdout, stderr)
	}
	dir := filepath.Join(b.dir, "s")
	s, err := store.ReadSession(dir)
	if err != nil || s.Bench == nil || *s.Bench != "head" {
		t.Fatalf("session %+v, %v", s, err)
	}
	records, _ := b.records(dir)
	if len(records) != 9*4 {
		t.Errorf("%d records, want 36", len(records))
	}
	for _, r := range records {
		want := strings.Repeat(map[string]string{"base": "1", "head": "2"}[*r.Arm], 40)
		switch {
		case !r.Valid || r.Bench == nil || *r.Bench != "head" || r.BenchBuild == nil:
			t.Fatalf("%s: valid %v, bench %v, bench_build %v", *r.Arm, r.Valid, r.Bench, r.BenchBuild)
		case r.Build.Commit == nil || *r.Build.Commit != want || r.Build.BinarySHA256 == nil:
			t.Fatalf("%s: build %+v, want commit %s", *r.Arm, r.Build, want)
		case r.Build.BenchDigest == nil || *r.Build.BenchDigest != *r.BenchBuild.BenchDigest:
			t.Fatalf("%s: the bench is %v", *r.Arm, r.Build.BenchDigest)
		case !strings.Contains(r.Case.Key, "topology=external") || strings.Contains(r.Case.Key, "log_capacity"):
			t.Fatalf("case %s", r.Case.Key)
		}
	}
	base, head := b.state("broker-base.yml"), b.state("broker-head.yml")
	if want := "# The settings that latencydemo gives to a broker that it starts.\nkeep_alive_ms: 9\nlog_capacity: 9\nsubscriber_queue_policy: block\nstreams t1/default/latency\n"; base != want || head != want {
		t.Errorf("brokers were told\n%s\nand\n%s\nwant\n%s", base, head, want)
	}
	x, err := gate.ReadExperiment(dir)
	if err != nil || x.Bench != gate.BenchHead || x.Arms[0].Broker != "base/brokerd" || x.Arms[0].Binary != "head/latencydemo" || len(x.ArmFactors) > 0 {
		t.Errorf("experiment %+v, %v", x, err)
	}
	b.brokersGone()
	if left, _ := os.ReadDir(filepath.Join(dir, store.RunsDir)); len(left) > 0 {
		t.Errorf("left in runs: %v", left)
	}
}

// If a broker fails during a trial, the trial fails, but matrix does not hang. A broker that cannot be measured at all is
// found before the first trial.
func TestABBenchHeadFails(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		why, fake, broker string
		args              []string
		code              int
		says              string // on stdout or stderr
		records           int    // -1: do not check
	}{
		{"a broker dies during the trial", "base:kill-broker", "", nil, 2, "died during the trial (ended by SIGKILL)", -1},
		{"a broker that no longer comes up", "none", "head:refuse-later", nil, 1, "last output: brokerd: address already in use", -1},
		{"a broker that never comes up", "none", "head:refuse", nil, 2, "head: brokerd does not start with the settings of latencydemo: its broker ended before it listened (exit code 2): no such port", 0},
		{"a key that base does not know", "none", "base:unknown=keep_alive_ms", nil, 2,
			"base: its brokerd lacks the setting keep_alive_ms, which the latencydemo of head uses\nmatrix: hint: choose a later commit, run this one without the setting (--allow-unknown keep_alive_ms)", 0},
		{"which it need not know", "none", "base:unknown=keep_alive_ms", []string{"--allow-unknown", "keep_alive_ms", "--only", "batch=1"}, 0, "the broker of base lacks the setting keep_alive_ms and ran without it", 18},
		{"no word may stand twice", "none", "", []string{"--bench", "mine"}, 2, `--bench "mine": want own or head`, 0},
		{"a topology that has no process of its own", "none", "", []string{"--base-set", "topology=inprocess", "--head-set", "topology=inprocess"}, 2, "has topology inprocess", 0},
	} {
		t.Run(tt.why, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE_AB="+tt.fake, "FAKE_BROKER="+tt.broker, "FELIX_KEEP_ALIVE_MS=9")
			code, stdout, stderr := b.ab("ab", append(b.twoBuilds(), tt.args...)...)
			if code != tt.code || !strings.Contains(stdout+stderr, tt.says) {
				var all []string
				if _, err := os.Stat(filepath.Join(b.dir, "s", store.RecordsFile)); err == nil {
					records, _ := b.records(filepath.Join(b.dir, "s"))
					for _, r := range records {
						if r.Error != nil {
							all = append(all, *r.Error)
						}
					}
				}
				if code != tt.code || !strings.Contains(strings.Join(all, "\n"), tt.says) {
					t.Fatalf("exit code %d, want %d and %q:\n%s%s%q", code, tt.code, tt.says, stdout, stderr, all)
				}
			}
			_, err := os.Stat(filepath.Join(b.dir, "s"))
			switch {
			case tt.records == 0 && err == nil:
				t.Errorf("a session is left behind:\n%s", stderr)
			case tt.records > 0:
				if records, _ := b.records(filepath.Join(b.dir, "s")); len(records) != tt.records {
					t.Errorf("%d records, want %d", len(records), tt.records)
				}
			}
			if b.state("broker-pid-base")+b.state("broker-pid-head") != "" {
				b.brokersGone()
			}
		})
	}
	// --bench head refuses probes, because they have no broker. It also refuses cells that differ only in settings of the
	// broker: to latencydemo they would look the same.
	for text, want := range map[string]string{
		"{why: one, base: {probe: relay, batch: 64}}":                                             "is a probe without a broker",
		"{why: one, base: {payload: 256}, factors: {broker.subscriber_queue_capacity: [8, 512]}}": "differ only in settings of the broker",
	} {
		b := newBench(t, "FAKE_AB=none")
		args := b.twoBuilds()
		if err := os.WriteFile(filepath.Join(b.dir, "pairs.yml"), []byte("why: a test\nblocks: ["+text+"]\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		if code, _, stderr := b.ab("ab", args...); code != 2 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d, want 2 and %q\n%s", text, code, want, stderr)
		}
	}
	// A latencydemo without a brokerd beside it is refused.
	b := newBench(t, "FAKE_AB=none")
	args := b.twoBuilds()
	if err := os.Remove(filepath.Join(b.dir, "builds", "base", builds.BrokerFile)); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := b.ab("ab", args...); code != 2 || !strings.Contains(stderr, "base: --bench head needs a brokerd, but there is none beside") {
		t.Errorf("exit code %d\n%s", code, stderr)
	}
}

// The broker must end when matrix ends, by Ctrl-C or by a kill. After Ctrl-C the trial drains first.
func TestABBenchHeadEndsItsBroker(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		why  string
		sig  syscall.Signal
		code int
	}{{"Ctrl-C", syscall.SIGINT, 3}, {"a kill", syscall.SIGKILL, -1}} {
		if _, err := os.Stat("/proc/self/stat"); err != nil && tt.sig == syscall.SIGKILL {
			continue // only Linux can end a process together with its parent
		}
		b := newBench(t, "FAKE_AB=head:wait")
		cmd := exec.Command(executable(t), append([]string{"ab", "--cooldown", "0", "--sentinel", "0"}, b.twoBuilds()...)...)
		cmd.Env, cmd.Dir = b.env, b.dir
		var said bytes.Buffer
		cmd.Stderr = &said
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		waitFor(t, filepath.Join(b.dir, "state", "pids")) // a trial waits for Ctrl-C
		if err := cmd.Process.Signal(tt.sig); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait() // the exit code says how it ended
		if code := cmd.ProcessState.ExitCode(); code != tt.code {
			t.Errorf("%s: exit code %d, want %d\n%s", tt.why, code, tt.code, said.String())
		}
		b.brokersGone()
	}
}
