//go:build unix

package main

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/pprof/profile"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/show/doc"
	"felix/internal/testkit/racetest"
)

// fakeProfile writes a CPU profile with the given number of samples in each function.
func fakeProfile(file string, samples map[string]int64) error {
	return writeProfile(file, []*profile.ValueType{{Type: "samples", Unit: "count"}, {Type: "cpu", Unit: "nanoseconds"}}, 1e7, samples)
}

// fakeHeap writes a heap profile in which each function has allocated so many bytes, and none is in use.
func fakeHeap(file string, allocated map[string]int64) error {
	return writeProfile(file, []*profile.ValueType{{Type: "alloc_space", Unit: "bytes"}, {Type: "inuse_space", Unit: "bytes"}}, 0, allocated)
}

// writeProfile writes two values for each function, of which the second is a multiple of the first.
func writeProfile(file string, types []*profile.ValueType, multiple int64, values map[string]int64) error {
	p := &profile.Profile{SampleType: types}
	for name, n := range values {
		f := &profile.Function{ID: uint64(len(p.Function) + 1), Name: name, Filename: "felix/broker/stream.go"}
		l := &profile.Location{ID: f.ID, Line: []profile.Line{{Function: f, Line: 7}}}
		p.Function, p.Location = append(p.Function, f), append(p.Location, l)
		p.Sample = append(p.Sample, &profile.Sample{Location: []*profile.Location{l}, Value: []int64{max(0, n), multiple * max(0, n)}})
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	to, err := os.Create(file)
	if err != nil {
		return err
	}
	return errors.Join(p.Write(to), to.Close())
}

// A gate that fails must name the stage and the function. The trials with profiles must not count in the verdict, and a
// second call must not repeat them.
func TestABExplains(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:slow")
	dir, summary := filepath.Join(b.dir, "s"), filepath.Join(b.dir, "summary.md")
	profiled := func() (n int) {
		f, err := os.Open(filepath.Join(dir, store.ProfiledFile))
		if err != nil {
			return 0
		}
		defer f.Close()
		if err := store.Read(f, "profiled", func(*runrecord.Record) error { n++; return nil }, nil); err != nil {
			t.Fatal(err)
		}
		return n
	}
	args := append(twoBinaries(b), "--gate", b.gateFile(""), "--only", "batch=1", "--session-dir", dir)
	code, stdout, stderr := b.ab("ab", append(args, "--no-explain")...)
	if code != 1 || strings.Contains(stdout, "where ") || strings.Contains(stderr, "explains") || profiled() > 0 {
		t.Fatalf("exit code %d, %d profiled trials:\n%s%s", code, profiled(), stdout, stderr)
	}
	records, _ := b.records(dir)
	for range 2 {
		code, stdout, stderr = b.call("ab", "--resume", dir, "--markdown", summary, "-v")
		for _, want := range []string{"FAIL: the median latency is ", "\nwhere      broker ingress takes", "felix/broker.checksum (broker/stream.go:7) takes", "n=5 and 5 profiled trials"} {
			if code != 1 || !strings.Contains(stdout, want) {
				t.Errorf("exit code %d, want %q in:\n%s%s", code, want, stdout, stderr)
			}
		}
		if now, _ := b.records(dir); profiled() != 2*5 || len(now) != len(records) {
			t.Errorf("%d profiled trials and %d others, want %d and %d", profiled(), len(now), 2*5, len(records))
		}
	}
	if text, err := os.ReadFile(summary); err != nil || !strings.Contains(string(text), "<summary>Why</summary>") || !strings.Contains(string(text), "broker ingress takes") {
		t.Errorf("summary %s, %v", text, err)
	}
}

// A gate that fails after a few pairs once left its explanation too few to tell anything.
func TestExplanationGetsItsOwnPairs(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:slow")
	code, stdout, stderr := b.ab("ab", append(twoBinaries(b), "--gate", b.gateFile(oneCell+noLooks), "-v", "--explain")...)
	if code != 1 {
		t.Fatalf("exit code %d:\n%s%s", code, stdout, stderr)
	}
	wantMatch(t, unwrapped(stdout), `FAIL: the (?s:.*) after [45] pairs(?s:.*)compared .*n=12\s+pairs`)
}

// The verdict does not wait for its cause, and the two fit on a screen.
func TestCauseFollowsTheVerdict(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:slow")
	dir := filepath.Join(b.dir, "s")
	_, stdout, stderr := b.ab("ab", append(twoBinaries(b), "--gate", b.gateFile(oneCell), "--session", dir)...)
	if lines := strings.Count(stdout, "\n"); lines > doc.MaxLines {
		t.Errorf("%d lines:\n%s", lines, stdout)
	}
	wantMatch(t, stdout, `(?s)^FAIL: the median latency is .*\nlone messages +p50 .*\nto accept .*\n\ncause .*\n(next|try) `)
	wantMatch(t, stderr, `(?s)looking for the cause for at most 30s.*profiles of`)

	_, verbose, _ := b.call("ab", "--resume", dir, "-v")
	if details := regexp.MustCompile(`\n(switches|also|same|unclear) `); details.MatchString(stdout) || !details.MatchString(verbose) {
		t.Errorf("want %s only with -v:\n%s\n%s", details, stdout, verbose)
	}
}

func TestWhichVerdictsAreExplained(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	type result struct {
		Exit          int
		NamesFunction bool
	}
	for name, tt := range map[string]struct {
		fake, gate string
		flags      []string
		want       result
	}{
		"a gain":                    {"base:slow", "", nil, result{0, true}},
		"a loss within the margin":  {"head:slow", "fail_margin: 900%\n", nil, result{0, true}},
		"a gain, with --no-explain": {"base:slow", "", []string{"--no-explain"}, result{0, false}},
		"no change":                 {"none", "", nil, result{0, false}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE_AB="+tt.fake)
			code, stdout, stderr := b.ab("ab", slices.Concat(twoBinaries(b), []string{"--gate", b.gateFile(oneCell + tt.gate)}, tt.flags)...)
			if diff := cmp.Diff(tt.want, result{code, strings.Contains(stdout, "broker.checksum")}); diff != "" {
				t.Errorf("(-want +got):\n%s%s%s", diff, stdout, stderr)
			}
		})
	}
}

// The cause of more allocations was "the server allocates more memory", and nothing took the heap profiles that it asked for.
func TestAllocationsGetHeapProfiles(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=all:allocate head:waste")
	code, stdout, stderr := b.ab("ab", append(twoBinaries(b), "--gate", b.gateFile(oneCell+"memory: true\n"))...)
	if code != 1 {
		t.Fatalf("exit code %d:\n%s%s", code, stdout, stderr)
	}
	wantMatch(t, stdout, `^FAIL: (?s:.*)\ncause +the server allocates more in broker\.clone \(broker/stream\.go:7\)`)
	wantMatch(t, stdout, `\nnext +go tool pprof -alloc_space -peek .*\n.*/runs/`)
}

func TestInterruptedExplanationPrintsTheVerdict(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:slow head:hang-in-profile")
	cmd := exec.Command(executable(t), append([]string{"ab", "--cooldown", "0", "--sentinel", "0", "--gate", b.gateFile(oneCell)}, twoBinaries(b)...)...)
	var stdout, stderr bytes.Buffer
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = b.env, b.dir, &stdout, &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	waitFor(t, filepath.Join(b.dir, "state", "pids"))
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	wantCode(t, cmd, &stderr, 1)
	wantMatch(t, stdout.String(), `^FAIL: the median latency is `)
}

// The profiled trial of head waits until it is interrupted, and nobody but the explanation does that.
func TestExplanationEndsByItself(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:slow head:hang-in-profile")
	b.want(1, `^FAIL: the median latency is (?s:.*)\nwhere +broker ingress`,
		append([]string{"ab", "--cooldown", "0", "--no-report", "--timeout", "1h", "--gate", b.gateFile(oneCell)}, twoBinaries(b)...)...)
}

// Both sides are equal, so only the limit tells which case matters.
func TestABExplainsTheCaseThatBreaksALimit(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, payload := range []string{"payload=64", "payload=128"} {
		b := newBench(t, "FAKE_AB=none")
		gate := b.gateFile("limits: ['p50 < 100us at " + payload + "']\n")
		args := append([]string{"ab", "--cooldown", "0", "--no-report", "--gate", gate, "--grid", b.grid(1, 64, 128)}, twoBinaries(b)...)
		b.want(1, `^FAIL: head breaks the limit (?s:.*)\nlimit +base breaks p50 < 100us(?s:.*)\ncompared +head with base: `+payload, append(args, "-v")...)
	}
}
