//go:build unix

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
)

// The throughput case passes at the first look. The latency case is as slow as its limit, and so stays undecided.
func TestABRetiresCells(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	gateName, dir := b.gateFile("retire: true\nmemory: true\nlimits: [p50 < 200us]\n"), filepath.Join(b.dir, "s")
	code, stdout, stderr := b.ab("ab", "--bin", executable(t), "--head-set", "env.ARM=head", "--gate", gateName,
		"--looks", "8,11", "--seed", "5", "--session-dir", dir)
	if code != 3 || strings.Count(stderr, "decided: ") != 1 || !strings.Contains(stdout, "p50 < 200us") {
		t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
	}
	wantTrials := func() {
		t.Helper()
		records, _ := b.records(dir)
		trials := map[int]int{}
		for _, r := range records {
			trials[r.Case.Payload]++
		}
		if trials[256] != 2*12 || trials[4096] != 2*9 {
			t.Errorf("trials by payload: %v, want 24 of the latency case and 18 of the retired one", trials)
		}
	}
	wantTrials()

	// A session that ended two pairs early goes on without the retired case, to the same verdict.
	name := filepath.Join(dir, store.RecordsFile)
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.SplitAfter(string(text), "\n")
	if err := os.WriteFile(name, []byte(strings.Join(lines[:38], "")), 0o644); err != nil {
		t.Fatal(err)
	}
	noise := regexp.MustCompile(`(?m)^note .* other programs used the machine\n`) // of the real machine
	stdout = noise.ReplaceAllString(stdout, "")
	if code, again, stderr := b.call("ab", "--resume", dir); code != 3 || noise.ReplaceAllString(again, "") != stdout {
		t.Errorf("resumed: exit code %d\n%s%s\nwant\n%s", code, again, stderr, stdout)
	}
	wantTrials()
}
