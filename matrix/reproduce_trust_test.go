//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/judge/claim"
	"felix/internal/plan/workload"
)

// changedClaim writes a claim of this project with a change, and returns the file.
func changedClaim(t *testing.T, change func(*claim.Claim)) string {
	t.Helper()
	c, err := claim.Read("../results/reference/gso.json")
	if err != nil {
		t.Fatal(err)
	}
	c.Host.Facts = []byte(`{"cores":1}`)
	change(c)
	file := filepath.Join(t.TempDir(), "claim.json")
	if err := c.Write(file); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestReproduceAsksBeforeItRunsAnything(t *testing.T) {
	t.Parallel()
	file := changedClaim(t, func(c *claim.Claim) {
		c.Base.Case = workload.Case{Rate: 100, Fault: workload.Fault{At: time.Second, Run: "COMMAND"}}
		c.Head.Env = map[string]string{"GOGC": "50"}
	})
	text, err := os.ReadFile(file)
	if err == nil { // a stranger's claim may spell its command out
		err = os.WriteFile(file, []byte(strings.Replace(string(text), "COMMAND", "echo hi", 1)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]int{"": 2, "--dry-run": 0} {
		b := newBench(t, "FAKE_AB=none")
		dir := filepath.Join(b.dir, "s")
		code, _, stderr := b.call(append([]string{"reproduce", file, "--build", executable(t), "--session-dir", dir}, strings.Fields(args)...)...)
		if _, err := os.Stat(dir); code != want || err == nil || strings.Contains(stderr, "--trust") != (want == 2) {
			t.Errorf("%q: exit code %d, want %d and no session:\n%s", args, code, want, stderr)
		}
		wantMatch(t, stderr, `would +set the variable "GOGC=50"\nwould +run the command "echo hi"\n`)
	}
}

// A command that the user gives needs no trust. One that is only the name of a program comes from the claim, and does.
func TestReproduceTrustsTheUsersCommand(t *testing.T) {
	t.Parallel()
	for command, wantDemand := range map[string]bool{"echo hi": false, "./restart": true} {
		file := changedClaim(t, func(c *claim.Claim) {
			c.Base.Case = workload.Case{Rate: 100, Fault: workload.Fault{At: time.Second, Run: command}}
		})
		b := newBench(t, "FAKE_AB=none")
		code, _, stderr := b.call("reproduce", file, "--build", executable(t), "--dry-run", "--fault", "at=1s,run="+command)
		if code != 0 || strings.Contains(stderr, "run the command") != wantDemand {
			t.Errorf("%s: exit code %d, want 0, and a demand: %v\n%s", command, code, wantDemand, stderr)
		}
	}
}

func TestReproduceWithTrust(t *testing.T) {
	t.Parallel()
	file := changedClaim(t, func(c *claim.Claim) { c.Head.Env = map[string]string{"FAKE_AB": "all:refuse"} })
	b := newBench(t, "FAKE_AB=none")
	code, stdout, stderr := b.call("reproduce", file, "--build", executable(t), "--trust")
	if code != 3 || !strings.Contains(unwrapped(stdout), "unknown key; another") {
		t.Errorf("exit code %d, want 3 and the effect of the variable:\n%s%s", code, stdout, stderr)
	}
}

// twoCommits makes a claim compare two builds.
func twoCommits(base, head string) func(*claim.Claim) {
	return func(c *claim.Claim) {
		c.Base.Build.BinarySHA256, c.Base.Build.Commit, c.Base.Build.Dirty = new("1"), &base, new(false)
		c.Head.Build.BinarySHA256, c.Head.Build.Commit, c.Head.Build.Dirty = new("2"), &head, new(false)
	}
}

// The commit of a claim was taken for the path of a latencydemo, and run, even with --dry-run.
func TestReproduceRunsNoCommitAsAProgram(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	program := filepath.Join(b.dir, "program")
	if err := os.WriteFile(program, []byte("#!/bin/sh\n: >\"$0.ran\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := b.call("reproduce", changedClaim(t, twoCommits(program, program)), "--trust")
	if _, err := os.Stat(program + ".ran"); err == nil || code != 3 {
		t.Errorf("exit code %d, want 3; the program ran: %t\n%s%s", code, err == nil, stdout, stderr)
	}
}

func TestReproduceAsksBeforeItBuildsAForeignCommit(t *testing.T) {
	t.Parallel()
	own, foreign := changedClaim(t, twoCommits("c1", "c2")), changedClaim(t, twoCommits("c1", "c10"))
	b := newBench(t)
	r := newRepo(b)
	r.history()
	r.git("checkout", "-q", "c5")
	if code, _, stderr := b.call("reproduce", own, "--dry-run"); code != 0 || !strings.Contains(stderr, "(c2)") || strings.Contains(stderr, "would") {
		t.Errorf("two commits of the history: exit code %d:\n%s", code, stderr)
	}
	if code, _, stderr := b.call("reproduce", foreign); code != 2 || !strings.Contains(stderr, "(c10), which is not in the history") {
		t.Errorf("a commit beyond HEAD: exit code %d:\n%s", code, stderr)
	}
}
