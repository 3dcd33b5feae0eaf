//go:build unix

package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

// history makes ten commits, c1 to c10. From c7 on, everything is slow. The broken commits do not build.
func (r *repo) history(broken ...int) {
	r.b.t.Helper()
	for i := 1; i <= 10; i++ {
		does := "none"
		if i >= 7 {
			does = "all:slow"
		}
		text := fakeProgram(does)
		for _, n := range broken {
			if n == i {
				text = "package broker\n\nfunc Run() { broken }\n"
			}
		}
		r.write(fakeBrokerFile, text+fmt.Sprintf("\n// %d\n", i))
		r.commit(fmt.Sprintf("c%d", i))
	}
}

func TestBisect(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	t.Parallel()
	for _, tt := range []struct {
		name   string
		broken []int
		want   []string // commits in the answer, the oldest first
	}{
		{"every commit builds", nil, []string{"c7"}},
		{"a commit elsewhere does not build", []int{5}, []string{"c7"}},
		// The answer once began with c6, which splits the range best.
		{"the culprit and its neighbours do not build", []int{5, 6, 7}, []string{"c5", "c6", "c7", "c8"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE_AB=none")
			gateName := b.gateFile("only: [batch=64]\n")
			r := newRepo(b)
			r.useFakeGo()
			r.history(tt.broken...)
			calls := noteAnalysis(b)
			summary := filepath.Join(b.dir, "summary.md")
			code, stdout, stderr := b.ab("bisect", "c1", "c10", "--gate", gateName, "--markdown", summary)
			wantMatch(t, calls(), `^charts \S+/explanation\nreport \S+/explanation\n$`)
			answer, _, _ := strings.Cut(stdout, "\n\n")
			for i := 1; i <= 10; i++ {
				tag := fmt.Sprintf("c%d", i)
				wanted := strings.Contains(" "+strings.Join(tt.want, " ")+" ", " "+tag+" ")
				if named := strings.Contains(answer+"\n", r.git("rev-parse", "--short=12", tag)+" "+tag+"\n"); named != wanted {
					t.Errorf("the answer names %s: %v, want %v", tag, named, wanted)
				}
			}
			byPlace := func(a, b string) int {
				return strings.Index(answer+"\n", " "+a+"\n") - strings.Index(answer+"\n", " "+b+"\n")
			}
			if !slices.IsSortedFunc(tt.want, byPlace) {
				t.Errorf("the commits are out of order, want %v", tt.want)
			}
			if code != 0 || !strings.HasPrefix(answer, "FOUND: ") || t.Failed() {
				t.Errorf("exit code %d:\n%s%s", code, stdout, stderr)
			}
			for _, want := range []string{"broker ingress: time ", "felix/broker.checksum (broker/stream.go:7) takes"} {
				if !strings.Contains(stdout, want) {
					t.Errorf("no %q in the explanation:\n%s%s", want, stdout, stderr)
				}
			}
			if text, err := os.ReadFile(summary); err != nil || !strings.Contains(string(text), answer) || !strings.Contains(string(text), "### Why") {
				t.Errorf("summary %s, %v", text, err)
			}
		})
	}
}

func TestBisectRefuses(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	gateName := b.gateFile(oneCell)
	r := newRepo(b)
	r.useFakeGo()
	for i := range 2 {
		r.write(fakeBrokerFile, fakeProgram("none")+fmt.Sprintf("\n// %d\n", i))
		r.commit(fmt.Sprintf("c%d", i))
	}
	r.git("checkout", "-q", "-b", "side", "c0")
	r.write("other", "")
	r.commit("aside")
	for _, tt := range []struct {
		args []string
		code int
		want string
	}{
		{nil, 2, "want a good commit and a bad one"},
		{[]string{"c0", "c1", "aside"}, 2, "not 3 words"},
		{[]string{"c1", "c0"}, 2, "matrix bisect c0 c1"},
		{[]string{"c1", "aside"}, 2, "not an ancestor"},
		{[]string{"c0", "c0"}, 2, "same commit"},
		{[]string{"c0", "c1", "--looks", "8"}, 2, "unknown flag"},
		{[]string{"c0", "c1", "--timeout", "-1s"}, 2, "--timeout -1s: want more than 0"},
		{[]string{"c0", "c1", "--markdown", ""}, 2, "--markdown is empty"},
		{[]string{"--resume", "nowhere"}, 2, "bisect.json"},
		{[]string{"--resume", "nowhere", "--gate", gateName}, 2, "keeps its settings"},
		{[]string{"c0", "c1", "--gate", gateName}, 3, "NOTHING TO FIND"},
	} {
		code, stdout, stderr := b.ab("bisect", tt.args...)
		if code != tt.code || !strings.Contains(stdout+stderr, tt.want) {
			t.Errorf("matrix bisect %q: exit code %d, want %d and %q:\n%s%s", tt.args, code, tt.code, tt.want, stdout, stderr)
		}
	}
}

// A commit on a branch from before the good one lacks what the good one made faster. It must not be blamed for that.
func TestBisectLeavesOlderBranchesOut(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	gateName := b.gateFile(oneCell)
	r := newRepo(b)
	commit := func(name, does, note string) {
		r.write(fakeBrokerFile, fakeProgram(does))
		r.write(note, name)
		r.commit(name)
	}
	commit("old", "all:slow", "note")
	r.git("checkout", "-q", "-b", "side")
	for _, name := range []string{"s1", "s2", "s3"} {
		r.write("other", name)
		r.commit(name)
	}
	r.git("checkout", "-q", "old")
	commit("good", "none", "note")
	r.git("merge", "-q", "--no-edit", "side")
	commit("culprit", "all:slow", "note")
	code, stdout, stderr := b.ab("bisect", "good", "culprit", "--gate", gateName, "--no-explain")
	if answer, _, _ := strings.Cut(stdout, "\n"); code != 0 || !strings.HasPrefix(answer, "FOUND: ") || !strings.HasSuffix(answer, " culprit") {
		t.Errorf("exit code %d:\n%s%s", code, stdout, stderr)
	}
}

// A full disk says nothing about a commit. The search must stop, and not leave the commit out.
func TestBisectStopsAtAFullDisk(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	gateName := b.gateFile(oneCell)
	r := newRepo(b)
	r.useFakeGo()
	for i, text := range []string{fakeProgram("none"), "package broker\n\nfunc Run() { \"no space left on device\" }\n", fakeProgram("all:slow")} {
		r.write(fakeBrokerFile, text)
		r.commit(fmt.Sprintf("c%d", i))
	}
	code, stdout, stderr := b.ab("bisect", "c0", "c2", "--gate", gateName)
	if code != 2 || !strings.Contains(stderr, "the disk is full") || strings.Contains(stdout, "FOUND") {
		t.Errorf("exit code %d, want 2:\n%s%s", code, stdout, stderr)
	}
}

// A bisection that the user interrupts goes on where it was.
func TestBisectResumes(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	gateName := b.gateFile(oneCell)
	r := newRepo(b)
	r.useFakeGo()
	r.history()
	dir := filepath.Join(t.TempDir(), "s")
	cmd := exec.Command(executable(t), "bisect", "c1", "--cooldown", "0", "--sentinel", "0", "--gate", gateName, "--session-dir", dir)
	cmd.Env, cmd.Dir = b.env, b.dir
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		fmt.Fprintln(&said, lines.Text())
		if strings.Contains(lines.Text(), "commits left; next") {
			_ = cmd.Process.Signal(os.Interrupt)
		}
	}
	_ = cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != 3 || !strings.Contains(said.String(), "resume with: matrix bisect --resume "+dir) {
		t.Fatalf("exit code %d, want 3:\n%s", code, said.String())
	}
	code, stdout, again := b.ab("bisect", "--resume", dir, "--no-explain")
	if code != 0 || !strings.Contains(stdout, " c7\n") || strings.Contains(stdout, "where ") || strings.Count(said.String()+again, "found: ") != 1 {
		t.Errorf("exit code %d:\n%s%s", code, stdout, again)
	}
}
