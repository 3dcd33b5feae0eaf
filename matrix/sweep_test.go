//go:build unix

package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"felix/internal/judge/gate"
	"felix/internal/testkit/racetest"
)

// sweptRepo returns a repository with a commit for each speed, which is tagged with its speed and its number, and the flags that
// measure its server.
func sweptRepo(b *bench, speeds ...string) (r *repo, flags []string) {
	r = newRepo(b)
	for i, speed := range speeds {
		tag := speed + string(rune('0'+i))
		r.write("speed", speed+"\n")
		r.write("tag", tag)
		r.commit(tag)
	}
	return r, []string{"--repo", r.dir, "--build", "! grep broken speed && cp speed built", "--serve", "./server {port}",
		"--system", "nats", "--bin", executable(b.t), "--gate", b.gateFile(oneCell), "--no-explain"}
}

// says fails the test unless the text has all the parts, wherever its lines break. A part may name commits as {TAG}.
func (r *repo) says(text string, parts ...string) {
	r.b.t.Helper()
	for _, part := range parts {
		for _, tag := range strings.Fields(r.git("tag")) {
			if strings.Contains(part, "{"+tag+"}") {
				part = strings.ReplaceAll(part, "{"+tag+"}", r.git("rev-parse", tag)[:12])
			}
		}
		if !strings.Contains(strings.Join(strings.Fields(text), " "), part) {
			r.b.t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

func TestSweep(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, tt := range []struct {
		name, speeds string
		code         int
		says         []string
	}{
		{"a step", "usual usual slow slow", 1, []string{
			"FAIL: the median latency is ", "after 8 rounds of 4 commits", "a step at {slow2}, whose parent is {usual1}",
			"matrix bisect {usual1} {slow2} --repo", "{slow3} slow3 +",
		}},
		{"a commit that does not build", "usual broken slow slow", 1, []string{
			"rounds of 3 commits", "a step in the 2 commits from {usual0} to {slow2}", "skipped {broken1} broken1: commit",
		}},
		{"only the ends build", "usual broken slow", 1, []string{"cannot tell a step from a slope", "matrix bisect {usual0} {slow2}"}},
		{"trouble on the way", "usual crash slow usual", 0, []string{
			"PASS", "{crash1} against {usual0}: crash", "panic: it broke", "worse on the way, in {slow2}",
		}},
		{"the bench fails on the way", "usual bench-dies usual", 0, []string{"PASS", "pairs dropped", "bench-failed"}},
		{"the last loses messages", "usual usual lose", 1, []string{"FAIL: lost messages in 5 trials of head, 0 of base"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE_AB=none")
			r, flags := sweptRepo(b, strings.Fields(tt.speeds)...)
			dir := filepath.Join(t.TempDir(), "s")
			code, stdout, stderr := b.ab("sweep", append(flags, "usual0..", "--session-dir", dir)...)
			if code != tt.code {
				t.Fatalf("exit code %d, want %d:\n%s%s", code, tt.code, stdout, stderr)
			}
			r.says(stdout, tt.says...)
			for line := range strings.SplitSeq(stdout, "\n") {
				if utf8.RuneCountInString(line) > 100 {
					t.Errorf("too wide: %s", line)
				}
			}
			if again, text, stderr := b.call("sweep", "--resume", dir, "--no-explain"); again != code || text != stdout {
				t.Errorf("resumed: exit code %d, want %d and the same verdict:\n%s%s", again, code, text, stderr)
			}
			if code, _, stderr := b.call("ab", "--resume", dir); code != 2 || !strings.Contains(stderr, "run matrix sweep --resume") {
				t.Errorf("resumed by matrix ab: exit code %d:\n%s", code, stderr)
			}
		})
	}
}

func TestSweepChoosesCommits(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	r, flags := sweptRepo(b, "a", "a", "a", "a", "broken")
	r.git("checkout", "-q", "-b", "side", "a1")
	r.write("side", "")
	r.commit("aside")
	r.git("checkout", "-q", "main")
	r.git("merge", "-q", "-m", "merged", "side")
	r.write("speed", "a")
	r.commit("last")
	for _, tt := range []struct {
		args string
		code int
		says []string
	}{
		{"a0..last --dry-run", 0, []string{"commits 7 of 7", "5 {broken4} broken4 6", "(alpha 0.05, 2 tests)"}},
		{"a0.. --commits 3 --dry-run", 0, []string{"commits 3 of 7", "1 {a0} a0 4 {a3} a3 7 {last} last"}},
		{"aside..last --dry-run", 0, []string{"commits 3 of 3", "1 {aside} aside 2", "merged 3 {last} last"}},
		{"", 2, []string{"want one range", "hint: write it as"}},
		{"a0 last", 2, []string{"not 2 arguments"}},
		{"last", 2, []string{`"last" is no range`}},
		{"last..last", 2, []string{"the same commit", "hint:"}},
		{"a0..a1", 2, []string{"no commit between its ends", "hint: compare the two with matrix ab"}},
		{"last..a0", 2, []string{"a0 is older than last", "hint: write the older commit first: a0..last"}},
		{"a0...last", 2, []string{"three dots", "hint:"}},
		{"nowhere..last", 2, []string{"no such commit: nowhere", "hint:"}},
		{"aside..a3", 2, []string{"aside is not an ancestor of a3", "hint: begin at the last common commit, {a1}"}},
		{"a0..last --commits 2", 2, []string{"--commits 2: want 3 to 21"}},
		{"a0..last --budget 1ms", 2, []string{"budget 1ms may be too short"}},
		{"a0..broken4", 2, []string{"commit {broken4} does not build"}},
	} {
		code, stdout, stderr := b.ab("sweep", slices.Concat(flags, strings.Fields(tt.args))...)
		if code != tt.code {
			t.Errorf("%s: exit code %d, want %d:\n%s", tt.args, code, tt.code, stderr)
		}
		r.says(stdout+stderr, tt.says...)
	}
}

// Each commit of Felix is built, with the measuring code of the last.
func TestSweepOfFelix(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	r := newRepo(b)
	r.useFakeGo()
	for _, c := range [][2]string{{"first", "none"}, {"broken", ""}, {"harmless", "base:none"}, {"slow", "all:slow"}} {
		r.write(fakeBrokerFile, fakeProgram(c[1]))
		r.write("latencydemo/main.go", fakeBench+"// "+c[0]+"\n")
		r.commit(c[0])
	}
	dir := filepath.Join(t.TempDir(), "s")
	code, stdout, stderr := b.ab("sweep", "first..HEAD", "--gate", b.gateFile(oneCell), "--no-explain", "--session-dir", dir, "-v")
	if code != 1 {
		t.Fatalf("exit code %d, want 1:\n%s%s", code, stdout, stderr)
	}
	r.says(stdout, "a step at {slow}, whose parent is {harmless}", "skipped {broken}", "built with the benchmark harness of head")
	if x, err := gate.ReadExperiment(dir); err != nil || len(x.Arms) != 3 {
		t.Errorf("ab.json: %+v, %v; want three arms", x, err)
	}
}
