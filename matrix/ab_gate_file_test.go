//go:build unix

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/testkit/racetest"
)

// A file that only set on_inconclusive had to name grids, and so lost most of the gate without a word.
func TestPlanOfAGateFile(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	file := filepath.Join(b.dir, "mine.yml")
	if err := os.WriteFile(file, []byte("on_inconclusive: fail\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	plan := func(pattern string, more ...string) string {
		return b.want(0, pattern, append(append([]string{"ab", "--dry-run", "--seed", "1"}, twoBinaries(b)...), more...)...)
	}
	got := strings.ReplaceAll(plan("scout=tail", "--gate", file), file, "presets/gate.yml")
	if diff := cmp.Diff(plan("scout=tail"), got); diff != "" {
		t.Errorf("(-default +file):\n%s", diff)
	}
	plan("omits +the default gate's check of memory, crowded case, scouts", "--gate", b.gateFile(oneCell))
}

func TestPrintedWaiverAcceptsTheFailure(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:slow")
	args := append(strings.Fields("ab --cooldown 0 --sentinel 0 --no-report --no-explain"), twoBinaries(b)...)
	const batches = "only: [batch=64]\n"
	const line = `(?s)\nto accept +(waivers: .*?\}\])\n`
	printed := b.want(1, line, append(args, "-v", "--gate", b.gateFile(batches))...)
	waivers := regexp.MustCompile(line).FindStringSubmatch(printed)
	if waivers == nil {
		t.FailNow()
	}
	b.want(0, `^PASS: .*which a waiver allows\n(?s:.*) waived up to `, append(args, "--gate", b.gateFile(batches+waivers[1]))...)
}

// Base hangs in both trials of the crowded case, so fitting it takes two timeouts, which the budget did not count.
func TestBudgetCountsFitting(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=base:hang-in-churn")
	grid := "why: a test\nblocks:\n  - why: churn\n    base: {payload: 256, batch: 1, rate: 100, churn: 10}\n"
	if err := os.WriteFile(filepath.Join(b.dir, "churn.yml"), []byte(grid), 0o644); err != nil {
		t.Fatal(err)
	}
	gate := b.gateFile(oneCell + "cost_grids: [churn.yml]\n")
	_, _, stderr := b.ab("ab", append(twoBinaries(b), "--gate", gate, "-v", "--no-report", "--timeout", "2s", "--budget", "4s")...)
	if !strings.Contains(stderr, "budget 4s: stopping") || strings.Contains(stderr, "pair 1 ") {
		t.Errorf("want no pair after the one that warms up:\n%s", stderr)
	}
}

// Each of these once ended with an error after its first pair.
func TestPlanKnowsWhatTheTrialsWillLack(t *testing.T) {
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	limited := b.file("limited.yml", "limits: [p99 < 5ms]\n")
	for _, tt := range []struct {
		flags string
		code  int
		says  string
	}{
		{"--rate 50", 0, "not judged: p99 needs 1000 samples, and a trial has 500"},
		{"--rate 10 --duration 1s", 2, "p50 needs 20 samples(?s:.*)use --duration 3s"},
		{"--rate 500 --duration 1s --gate " + limited, 2, "p99 needs 1000 samples"},
		{"--system jetstream --backlog 1MB", 2, "leave --canary out"},
	} {
		b.want(tt.code, tt.says, append(strings.Fields("ab --dry-run --canary 20% "+tt.flags), "--bin", executable(t))...)
	}
}
