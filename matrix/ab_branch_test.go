//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
)

// withBranches returns the repository of a server whose main has got faster since the branch docs has left it. The branch loss is
// slower than the main that it has left.
func withBranches(t *testing.T) (*bench, *repo) {
	b := newBench(t, "FAKE_AB=none")
	gate := b.gateFile(oneCell)
	r := newRepo(b)
	b.env = append(b.env, "GATE="+gate)
	r.write("bench.yml", "system: nats\nbuild: cp speed built\nserve: ./server {port}\n")
	change := func(tag, file, text string, checkout ...string) {
		if len(checkout) > 0 {
			r.git(append([]string{"checkout", "-q"}, checkout...)...)
		}
		r.write(file, text)
		r.commit(tag)
	}
	change("first", "speed", "slow")
	change("page", "README", "words", "-b", "docs")
	change("faster", "speed", "usual", "main")
	change("slower", "speed", "slow", "-b", "loss")
	change("more", "NEWS", "words", "main")
	return b, r
}

// script runs shell text in b.dir, where matrix ab measures one case with the fake latencydemo.
func (b *bench) script(text string) (code int, output string) {
	const fake = `matrix() { "$FAKE_MATRIX" "$@" --bin "$FAKE_MATRIX" --gate "$GATE" --cooldown 0 --sentinel 0 --no-explain; }` + "\n"
	cmd := exec.Command("sh", "-ec", fake+text)
	cmd.Dir, cmd.Env = b.dir, append(b.env, "FAKE_MATRIX="+executable(b.t))
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		b.t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

func TestABOfABranchThatLacksCommits(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b, r := withBranches(t)
	r.git("checkout", "-q", "docs")
	type result struct{ Code, Mentions, Waivers int }
	for sides, want := range map[string]result{
		"main HEAD":            {1, 2, 0}, // in the plan and in the verdict
		"main...HEAD":          {0, 0, 0},
		"main...loss":          {1, 0, 1},
		"main... --dry-run":    {0, 0, 0},
		"main...HEAD loss":     {2, 0, 0},
		"nowhere...HEAD":       {2, 0, 0},
		"first HEAD --dry-run": {0, 0, 0},
	} {
		code, out := b.script("matrix ab --target bench.yml " + sides)
		got := result{code, strings.Count(out, "head lacks 2 commits of base"), strings.Count(out, "to accept ")}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s%s", sides, diff, out)
		}
	}
}

func TestGateInAShallowDetachedClone(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b, r := withBranches(t)
	b.env = append(b.env, "PATH="+racetest.Commands(t)+":"+os.Getenv("PATH"))
	clone := func(branch string) {
		b.dir = t.TempDir()
		r.git("clone", "-q", "--depth=1", "--no-tags", "--branch", branch, "file://"+r.dir, b.dir)
		r.git("-C", b.dir, "checkout", "-q", "--detach")
	}
	for _, sides := range []string{"main HEAD", "main...HEAD", "first HEAD", "HEAD~1 HEAD"} {
		clone("loss")
		plan := "matrix ab --target bench.yml --dry-run " + sides
		_, out := b.script(plan)
		hint := regexp.MustCompile(`hint: .*: (git .*)`).FindStringSubmatch(out)
		if hint == nil {
			t.Fatalf("%s: no command in the hint:\n%s", sides, out)
		}
		if code, out := b.script(hint[1] + "\n" + plan); code != 0 {
			t.Errorf("%s, after %s: exit code %d:\n%s", sides, hint[1], code, out)
		}
	}

	page, err := os.ReadFile("../docs/reference/ci.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := string(regexp.MustCompile("(?s)## Other CI services.*?```sh\n(.*?)```").FindSubmatch(page)[1])
	for branch, want := range map[string]int{"docs": 0, "loss": 1, "main": 0} {
		clone(branch)
		code, out := b.script(recipe)
		junit, _ := os.ReadFile(filepath.Join(b.dir, "gate.xml"))
		if code != want || !strings.Contains(string(junit), "<testcase") || strings.Contains(string(junit), "<failure") != (want == 1) {
			t.Errorf("%s: exit code %d, want %d:\n%s\n%s", branch, code, want, out, junit)
		}
	}
}

func TestRunEndsWithAComparison(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t)
	var ids []string
	for _, step := range []struct {
		payloads []int
		earlier  int // -1 for none
	}{{[]int{64, 128}, -1}, {[]int{256}, -1}, {[]int{64, 128}, 0}, {[]int{128}, 2}} {
		_, _, stderr := b.run("--grid", b.grid(1, step.payloads...), "--bin", executable(t))
		id := regexp.MustCompile(`session (\S+) in `).FindStringSubmatch(stderr)
		if id == nil {
			t.Fatalf("no session:\n%s", stderr)
		}
		ids = append(ids, store.ShortID(id[1]))
		want := ""
		if step.earlier >= 0 {
			want = "analysis compare " + ids[step.earlier] + " " + ids[len(ids)-1] + "\n"
		}
		if _, got, _ := strings.Cut(stderr, "\ncompare    "); got != want {
			t.Errorf("payloads %v: want the end %q:\n%s", step.payloads, want, stderr)
		}
	}
}

// TestRecipeForSeveralJobs follows the manual. Each job has a clone of its own, and the last one has only their sessions.
func TestRecipeForSeveralJobs(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b, r := withBranches(t)
	page, err := os.ReadFile("../docs/reference/ci.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile("(?s)## A grid in several jobs.*?```sh\n(.*?)```.*?```sh\n(.*?)```").FindStringSubmatch(string(page))
	const shortened = `matrix() { "$FAKE_MATRIX" "$@" --bin "$FAKE_MATRIX" --cooldown 0 --only batch=1 --only fanout=1; }` + "\n"
	const commits = `BASE=$(git -C "$ORIGIN" rev-parse faster) HEAD=$(git -C "$ORIGIN" rev-parse slower)` + "\n"
	last := t.TempDir()
	b.env = append(b.env, "PATH="+racetest.Commands(t)+":"+os.Getenv("PATH"), "ORIGIN="+r.dir, "LAST="+last)
	for _, payload := range []string{"256", "4096"} {
		b.dir = t.TempDir()
		r.git("clone", "-q", r.dir, b.dir)
		if code, out := b.script(shortened + commits + "PAYLOAD=" + payload + "\n" + recipe[1] + `cp -R results "$LAST"`); code != 0 {
			t.Fatalf("the job for %s B: exit code %d:\n%s", payload, code, out)
		}
	}
	b.dir = last
	code, out := b.script(commits + recipe[2])
	report, _ := os.ReadFile(filepath.Join(last, "report.html"))
	if code != 1 || !strings.Contains(string(report), "payload=256") || !strings.Contains(string(report), "payload=4096") {
		t.Errorf("exit code %d, want 1 and a report with both payloads:\n%s", code, out)
	}
}
