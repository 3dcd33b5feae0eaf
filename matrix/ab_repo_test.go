//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
)

// matrix ab --repo must build both commits of another repository, let one latencydemo measure both servers, and judge them
// like our own commits.
func TestABJudgesAnotherRepository(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	r := newRepo(b)
	for _, speed := range []string{"usual", "slow", "broken"} {
		r.write("speed", speed+"\n")
		r.commit(speed)
	}
	r.write("speed", "usual\n")
	r.write("page", "changed")
	r.commit("page")

	bench := executable(t)
	dir := filepath.Join(t.TempDir(), "s")
	flags := []string{"--repo", r.dir, "--build", "! grep broken speed && cp speed built", "--serve", "./server {port}", "--system", "nats", "--bin", bench, "--gate", b.gateFile(oneCell)}
	for _, tt := range []struct {
		code int
		want string
		args []string
	}{
		{1, "FAIL: the median latency is ", []string{"usual", "slow", "--session-dir", dir}},
		{0, "PASS", []string{"usual", "page"}},
		{2, "head: commit", []string{"usual", "broken"}},
		{125, "head: commit", []string{"usual", "broken", "--bisect-exit"}},
		{2, "no such commit: nowhere", []string{"usual", "nowhere"}},
		{2, "--repo needs a commit as BASE", []string{"--head", "usual"}},
		{2, "--arm cannot be used with --repo", []string{"usual", "slow", "--arm", "a:"}},
	} {
		code, stdout, stderr := b.ab("ab", append(flags, tt.args...)...)
		if code != tt.code || !strings.Contains(stdout+stderr, tt.want) {
			t.Errorf("%q: exit code %d, want %d and %q:\n%s%s", tt.args, code, tt.code, tt.want, stdout, stderr)
		}
	}
	x, err := gate.ReadExperiment(dir)
	if err != nil {
		t.Fatal(err)
	}
	if a := x.Arms[1]; a.Build.Commit == nil || !strings.Contains(a.From, *a.Build.Commit) || a.BenchBuild == nil || a.Serve != "./server {port}" {
		t.Errorf("arm %+v: want the commit of the server, and the build of latencydemo apart", a)
	}
	records, _ := b.records(dir)
	for _, rec := range records {
		if rec.BenchBuild == nil || rec.Case.System.String() != "nats" || rec.Case.SystemSet["tls"] != "off" {
			t.Fatalf("record %+v of %s: want a server of NATS without TLS", rec.BenchBuild, rec.Case.Key)
		}
	}
	code, stdout, stderr := b.call("ab", "--resume", dir)
	if code != 1 {
		t.Errorf("resumed: exit code %d, want 1 again:\n%s", code, stderr)
	}
	_, err = os.Stat(filepath.Join(dir, store.ProfiledFile))
	if err != nil || !strings.Contains(stdout, "\nwhere      the server's CPU time") || !strings.Contains(stdout, "broker.checksum") {
		t.Errorf("want the server's CPU time, and the function from its profiles (%v):\n%s", err, stdout)
	}
	if code, _, stderr := b.ab("ab", "--serve", "x", "one", "two"); code != 2 || !strings.Contains(stderr, "--serve needs --repo") {
		t.Errorf("--serve alone: exit code %d:\n%s", code, stderr)
	}
}

// Without a head, the working tree was left out in silence, so uncommitted work of any cost passed.
func TestABJudgesTheWorkingTreeOfAnotherRepository(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := newBench(t, "FAKE_AB=none")
	r := newRepo(b)
	r.write("speed", "usual\n")
	r.commit("usual")
	r.write("page", "new")
	r.commit("page")
	r.write("speed", "slow\n")
	flags := []string{
		"--repo", r.dir, "--build", "cp speed built", "--serve", "./server {port}", "--system", "nats", "--bin", executable(t),
		"--gate", b.gateFile(oneCell), "--no-explain",
	}
	const leftOut = "without the uncommitted changes in 1 file"
	type answer struct {
		Code    int
		LeftOut bool
	}
	for sides, want := range map[string]answer{
		"main": {Code: 1}, "usual...": {Code: 1}, "usual...HEAD": {LeftOut: true}, "usual main": {LeftOut: true}, "page usual": {},
	} {
		code, stdout, stderr := b.ab("ab", append(flags, strings.Fields(sides)...)...)
		if diff := cmp.Diff(want, answer{code, strings.Contains(stdout, leftOut)}); diff != "" {
			t.Errorf("%s (-want +got):\n%s%s%s", sides, diff, stdout, stderr)
		}
	}
}
