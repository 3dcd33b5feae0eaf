//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
)

// newSettlingBench returns a bench with the real analysis, and fake trials that are slow if their program lies in a directory head.
// So only pairs can show that.
func newSettlingBench(t *testing.T, fake string) *bench {
	racetest.Heavy(t)
	t.Parallel()
	return newBench(t, "FAKE_AB="+fake, "PATH="+racetest.Commands(t)+":"+os.Getenv("PATH"))
}

// plainSession measures too few trials for any finding.
func (b *bench) plainSession(name string, args ...string) {
	b.t.Helper()
	b.want(0, "valid", slices.Concat([]string{"run", "--bin", executable(b.t), "--cooldown", "0", "--label", name, "--session", "results/" + name}, args)...)
}

func (b *bench) wantComparison(pattern string, args ...string) {
	b.t.Helper()
	compare := exec.Command(racetest.Command(b.t, "analysis"), append([]string{"compare", "-v"}, args...)...)
	compare.Dir = b.dir
	out, err := compare.Output()
	if err != nil {
		b.t.Fatalf("compare %q: %v\n%s", args, err, out)
	}
	wantMatch(b.t, string(out), pattern)
}

func TestABSettlesSessions(t *testing.T) {
	b := newSettlingBench(t, "head:slow")
	grid, plainEnv := b.grid(1, 64, 128), b.env
	b.plainSession("old", "--grid", grid)
	b.env = append(slices.Clone(plainEnv), "GOGC=77")
	b.plainSession("new", "--grid", grid)
	b.want(2, "GOGC is set, but session results/old ran without it", "ab", "old", "new")
	b.env = plainEnv
	b.wantComparison(`next +matrix ab results/old results/new\n`, "old", "new")
	for args, says := range map[string]string{
		"ab old":                  "the other side is not",
		"ab old results/old":      "the same session",
		"ab old new --grid quick": "--grid cannot be used with two sessions",
		"ab old new --build make": "no server to build",
		"ab old new --repo .":     "not built from commits",
	} {
		b.want(2, says, strings.Fields(args)...)
	}

	b.env = append(slices.Clone(plainEnv), "FAKE_AB=head:slow head:interrupt-later")
	b.want(3, `before 1 of the 2 unclear cases had a pair(?s:.*)env.GOGC=77`, "ab", "old", "new")
	b.env = plainEnv
	if err := os.Rename(filepath.Join(b.dir, "results"), filepath.Join(b.dir, "moved")); err != nil {
		t.Fatal(err)
	}
	interrupted, _ := filepath.Glob(filepath.Join(b.dir, "moved", "*-ab-*"))
	if len(interrupted) != 1 {
		t.Fatalf("sessions of matrix ab: %q, want one", interrupted)
	}
	records, _ := b.records(interrupted[0])
	// Base may have been interrupted too, or have ended its trial of that pair, which then no longer counts.
	records = slices.DeleteFunc(records, func(r *runrecord.Record) bool { return *r.Pair == 2 && !r.Interrupted })
	b.want(1, fmt.Sprintf(`^FAIL(?s:.*)recorded +%d trials already`, len(records)), "ab", "moved/old", "moved/new")
	b.wantComparison(`^new is worse than old in 4 of 4 figures(?s:.*)10 pairs +worse`, "moved/old", "moved/new")
	b.wantComparison(`^old is better than new in 4 of 4 figures`, "moved/new", "moved/old")
	b.want(1, `^new is worse than old.*\n.*nothing was measured`, "ab", "moved/old", "moved/new")
}

func TestABSettlesSessionsOfAServer(t *testing.T) {
	b := newSettlingBench(t, "none")
	r := newRepo(b)
	served := []string{"--grid", b.grid(1, 64), "--system", "nats", "--build", "cp speed built", "--serve", "./server {port}", "--serve-dir", r.dir}
	r.write("go.mod", "module broker\n") // or matrix would look for analysis in it
	r.write(".gitignore", "built\nresults\nstate\ntmp\n")
	for _, speed := range []string{"usual", "slow"} {
		r.write("speed", speed+"\n")
		r.commit(speed)
		b.plainSession(speed, served...)
	}
	r.write("speed", "fast\n")
	b.plainSession("dirty", served...)
	b.want(2, "measured uncommitted changes", "ab", "results/usual", "results/dirty")
	b.want(1, `^FAIL: the median latency is (?s:.*) after 6 pairs`, "ab", "results/usual", "results/slow")
	b.wantComparison(`^slow is worse than usual.*\n.*a newer session has uncommitted changes.*\n.*come from the pairs`, "HEAD~1", "HEAD")
}

func TestABRefusesSessionsThatItCannotRepeat(t *testing.T) {
	b := newSettlingBench(t, "none")
	grid := b.grid(1, 64)
	for _, name := range []string{"a", "b"} {
		b.plainSession("running-"+name, "--grid", grid, "--broker", "nats://127.0.0.1:1") // the fake connects to nothing
		b.plainSession("felix-"+name, "--grid", grid)
	}
	replaceProgram(t, filepath.Join(b.dir, "results/felix-a/latencydemo"))
	b.want(2, "cannot be in both states at once", "ab", "running-a", "running-b")
	b.want(2, "needs a new build of commit abab.*its latencydemo is gone", "ab", "felix-a", "felix-b")
	b.want(2, "matrix rank", "ab", "felix-b", "running-b")
	b.want(0, "^PASS", "ab", "running-a", "running-b", "--base-target", "nats://127.0.0.1:1", "--head-target", "nats://127.0.0.1:2")
}
