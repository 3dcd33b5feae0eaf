//go:build unix

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/testkit/racetest"
)

// This test compares three arms: before a fix, with the fix, and with the fix reverted. Only the arm with ARM=head in its
// environment behaves differently.
func TestABArms(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	arms := func(first, second, third string) []string {
		return []string{"--arm", first, "--arm", second, "--arm", third}
	}
	fixed := arms("before:", "fix:env.ARM=head", "reverted")
	systems := arms("a:system=nats", "b:system=redis", "c:system=jetstream")
	for _, tt := range []struct {
		why, fake string
		args      []string
		code      int
		says      []string // on stdout, or of an error on stderr
	}{
		{"a fix that helps", "head:fast", fixed, 0, []string{
			"PASS: fix against before: the ", "10 rounds of before, fix, reverted", "better", "before -> fix", "fix -> reverted", "before -> reverted", "within ", "worse",
		}},
		{"a fix that hurts", "head:slow", fixed, 1, []string{"FAIL: fix against before: the median latency is "}},
		{"other sizes, but no difference", "none", arms("before:", "short:total=500", "traced:trace_every=1"), 0, []string{"PASS", "before -> short", "short -> traced"}},
		{"the first is the one to beat", "head:fast", arms("fix:env.ARM=head", "before:", "reverted:"), 1, []string{"FAIL: before against fix: the median latency is "}},
		{"an arm that loses messages", "head:lose", arms("before:", "reverted:", "fix:env.ARM=head"), 1, []string{"FAIL: lost messages in 5 trials of other arms, 0 of before", "fix against before: lost"}},
		{"an arm that crashes", "head:crash", fixed, 1, []string{"fix against before: crash", "panic: it broke"}},
		{"unequal promises", "none", systems, 2, []string{"unequal guarantees: a guarantees: ack received", "c guarantees: ack stored", "add --unequal"}},
		{"unequal promises on purpose", "none", append(slices.Clone(systems), "--unequal"), 0, []string{
			"rounds of a, b, c", ", between UNEQUAL guarantees", "- a guarantees: ack received, slow readers: disconnected; c guarantees: ack stored",
		}},
		{"two arms", "head:slow", fixed[:4], 1, []string{"FAIL: fix against before: the median latency is "}},
		{"one arm", "none", fixed[:2], 2, []string{"--arm is given once: want two or more"}},
		{"a name twice", "none", arms("a:", "b:env.ARM=head", "a:"), 2, []string{"--arm a is given twice"}},
		{"no name", "none", arms(":env.ARM=head", "b:", "c:"), 2, []string{"want NAME:k=v"}},
		{"the same thrice", "none", arms("a:", "b:", "c:"), 2, []string{"all arms are the same"}},
		{"with a base", "none", append(slices.Clone(fixed), "--base", "BIN"), 2, []string{"--arm cannot be used with --base"}},
		{"a setting without a value", "none", arms("a:", "b:payload", "c:"), 2, []string{`--arm b "payload": want k=v`}},
		{"looks that cannot reject", "none", append(slices.Clone(fixed), "--looks", "8"), 2, []string{"too few pairs to find a regression: the last look needs 9"}},
	} {
		t.Run(tt.why, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE_AB="+tt.fake)
			summary := filepath.Join(b.dir, "summary.md")
			cells := oneCell
			if tt.why == "a fix that helps" || slices.Contains(tt.args, "--looks") {
				cells = ""
			}
			args := []string{"--gate", b.gateFile(cells), "--session-dir", filepath.Join(b.dir, "s"), "--markdown", summary}
			for _, a := range tt.args {
				if a == "BIN" {
					a = executable(t)
				}
				args = append(args, a)
			}
			if !slices.Contains(tt.args, "--looks") {
				args = append(args, "--looks", "10")
			}
			if !slices.Contains(tt.args, "--base") {
				args = append(args, "--bin", executable(t))
			}
			code, stdout, stderr := b.ab("ab", args...)
			text := stdout
			if stdout == "" {
				text = stderr
			}
			for _, want := range tt.says {
				if code != tt.code || !strings.Contains(unwrapped(text), want) {
					t.Fatalf("exit code %d, want %d and %q:\n%s%s", code, tt.code, want, stdout, stderr)
				}
			}
			if stdout == "" || tt.why == "two arms" { // which are stored as base and head
				return
			}
			if md, err := os.ReadFile(summary); err != nil || !strings.HasPrefix(string(md), "### ") {
				t.Errorf("summary %.100q, %v", md, err)
			}
			kept, err := os.ReadFile(filepath.Join(b.dir, "s", "verdict.json"))
			var v verdict.ArmsVerdict
			if err == nil {
				err = json.Unmarshal(kept, &v)
			}
			if err != nil || v.ExitCode() != code || len(v.Arms) != 3 {
				t.Errorf("verdict.json: %v, exit code %d, want %d; arms %q", err, v.ExitCode(), code, v.Arms)
			}
			x, err := gate.ReadExperiment(filepath.Join(b.dir, "s"))
			if err != nil || len(x.Arms) != 3 {
				t.Errorf("experiment %+v, %v", x, err)
			}
		})
	}
}

// In each round every arm runs once, back to back. On average, all arms have the same place in a round.
func TestABArmsAreBalanced(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	dir := filepath.Join(b.dir, "s")
	code, stdout, stderr := b.ab("ab", "--arm", "a:", "--arm", "b:env.ARM=head", "--arm", "c:payload=512", "--bin", executable(t), "--gate", b.gateFile(""), "--looks", "10",
		"--session-dir", dir, "--only", "batch=1")
	if code != 0 {
		t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
	}
	records, _ := b.records(dir)
	if len(records) != 11*3 {
		t.Fatalf("%d records, want 33", len(records))
	}
	sum := map[string]int{}
	for i, r := range records {
		if *r.Pair != i/3 || *r.Order != i+1 {
			t.Errorf("record %d: round %d, order %d", i, *r.Pair, *r.Order)
		}
		if *r.Pair > 0 {
			sum[*r.Arm] += i%3 + 1
		}
	}
	for arm, n := range sum {
		if n != 20 {
			t.Errorf("%s: places add up to %d, want 20: 2 on average", arm, n)
		}
	}
}
