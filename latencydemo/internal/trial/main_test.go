package trial_test

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/calm"
	_ "felix/internal/testkit/hermetic"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/child"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
)

// The test binary also plays the roles of the trials that it runs, because os.Executable returns the test binary
// here.
func TestMain(m *testing.M) {
	if code, isRole := child.Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr); isRole {
		os.Exit(code)
	}
	racetest.EndAtOnce()
	goleak.VerifyTestMain(m)
}

// apart runs the test in a process of its own, beside other tests. A trial changes its whole process, and tests look for
// its children, so two trials cannot share a process. apart returns true once that process has run the test, and false
// inside that process. The test is a heavy one; the quick tests of this package are simulated.
func apart(t *testing.T) (done bool) {
	t.Helper()
	racetest.Heavy(t)
	const env = "TRIAL_TEST_APART"
	if os.Getenv(env) != "" {
		return false
	}
	t.Parallel()
	var pattern []string
	for name := range strings.SplitSeq(t.Name(), "/") {
		pattern = append(pattern, "^"+regexp.QuoteMeta(name)+"$")
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=9m",
		"-test.run="+strings.Join(pattern, "/"), fmt.Sprint("-test.short=", testing.Short()))
	cmd.Env = append(os.Environ(), env+"=1")
	out, err := cmd.CombinedOutput()
	switch {
	case err != nil:
		t.Errorf("%v\n%s", err, out)
	case bytes.Contains(out, []byte("--- SKIP: "+t.Name()+" ")):
		if why := regexp.MustCompile(`=== ATTR +\S+ ` + racetest.SkipAttr + ` (\w+)`).FindSubmatch(out); why != nil {
			t.Attr(racetest.SkipAttr, string(why[1]))
		}
		t.Skipf("%s", out)
	case !bytes.Contains(out, []byte("--- PASS: "+t.Name()+" ")):
		t.Errorf("the test did not run:\n%s", out)
	}
	return true
}

// smallTotal is the number of messages of a small trial.
const smallTotal = 640

// small returns a trial that takes a moment. It may be undersized, because the size rule is for real measurements.
// Its idle timeout is long, because a process on a busy machine may get no processor for seconds.
func small(c workload.Case) runplan.Spec {
	return runplan.Spec{
		Case:   c,
		Sizes:  runplan.Sizes{Total: smallTotal, Warmup: 32, AllowUndersized: true, Seed: 7, IdleTimeout: 20 * time.Second},
		Stderr: os.Stderr,
	}
}

func resolve(t *testing.T, s runplan.Spec) *runplan.Plan {
	t.Helper()
	p, err := target.Resolve(s)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func run(t *testing.T, ctx context.Context, s runplan.Spec) *runrecord.Record {
	t.Helper()
	out, err := trial.Run(ctx, resolve(t, s))
	if err != nil {
		t.Fatal(err)
	}
	line, err := out.Record.Encode()
	if err != nil {
		t.Fatal(err)
	}
	rec, err := runrecord.Parse(bytes.TrimSpace(line)) // parsed as a reader would do it
	if err != nil {
		t.Fatal(err)
	}
	return rec
}

func mustBeValid(t *testing.T, r *runrecord.Record) {
	t.Helper()
	if bad := calm.Reasons(r); len(bad) > 0 {
		t.Fatalf("invalid: %v (warnings %v)", bad, r.Warnings)
	}
	if r.Counts.Delivered != r.Counts.Expected || r.Counts.Unaccounted != 0 || r.Counts.Expected == 0 {
		t.Errorf("delivered %d of %d, %d unaccounted", r.Counts.Delivered, r.Counts.Expected, r.Counts.Unaccounted)
	}
}

// children returns the ids of this process's children whose command line contains the words.
func children(t *testing.T, words ...string) []int {
	t.Helper()
	var pids []int
	dirs, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil || len(dirs) == 0 {
		t.Skip("no /proc: cannot find child processes on this system")
	}
	for _, file := range dirs {
		stat, err := os.ReadFile(file)
		if err != nil {
			continue // ended meanwhile
		}
		after := string(stat[bytes.LastIndexByte(stat, ')')+1:])
		f := strings.Fields(after)
		if len(f) < 2 || f[1] != strconv.Itoa(os.Getpid()) || f[0] == "Z" {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if err != nil {
			continue
		}
		cmdline, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if err != nil {
			continue
		}
		if args := strings.Split(strings.TrimRight(string(cmdline), "\x00"), "\x00"); len(args) > len(words) && strings.Join(args[1:], " ") == strings.Join(words, " ") {
			pids = append(pids, pid)
		}
	}
	return pids
}

func kill(t *testing.T, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Errorf("kill %d: %v", pid, err)
	}
}

func mustURL(t *testing.T, s string) *url.URL {
	t.Helper()
	u, err := url.Parse(s)
	if err != nil {
		t.Fatal(err)
	}
	return u
}
