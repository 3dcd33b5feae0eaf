//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
	"felix/matrix/internal/cmd"
)

// fakeAnalysis notes its arguments in $FAKE_STATE/analysis. It fails if $ANALYSIS_FAILS is set.
const fakeAnalysis = `#!/bin/sh
echo "$*" >>"$FAKE_STATE/analysis"
test -z "$ANALYSIS_FAILS" || { echo 'analysis: nothing to draw' >&2; exit 2; }
echo "the answer of $1"
`

// installAnalysis puts fakeAnalysis on the PATH of b, and calls noteAnalysis.
func installAnalysis(b *bench) (calls func() string) {
	b.t.Helper()
	bin := b.t.TempDir()
	// A shell writes the script. If this process did, a parallel fork could hold it open, and running it would fail.
	write := exec.Command("sh", "-c", "cat >analysis && chmod +x analysis")
	write.Dir, write.Stdin = bin, strings.NewReader(fakeAnalysis)
	if out, err := write.CombinedOutput(); err != nil {
		b.t.Fatalf("%v: %s", err, out)
	}
	b.env = append(b.env, "PATH="+bin+":"+os.Getenv("PATH"))
	return noteAnalysis(b)
}

// noteAnalysis turns the report on, and returns a function that lists the calls of a fake analysis.
func noteAnalysis(b *bench) (calls func() string) {
	state := b.t.TempDir()
	b.env = append(b.env, cmd.NoReportEnv+"=", "FAKE_STATE="+state)
	return func() string {
		text, _ := os.ReadFile(filepath.Join(state, "analysis")) // missing if there was no call
		calls := slices.Collect(strings.Lines(string(text)))
		slices.Sort(calls[max(0, len(calls)-2):]) // the charts and the report are made at the same time
		return strings.Join(calls, "")
	}
}

func TestRunEndsWithReport(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	const drawn = "charts ./latest\nreport ./latest\n"
	const paths = "\ncharts     latest/charts/index.md\nreport     latest/report.html\n"
	for _, tt := range []struct {
		why, env, flag       string
		calls, answer, talks string // stdout ends with answer, and stderr with talks
	}{
		{why: "all is well", calls: drawn, talks: paths},
		{why: "a grid with questions", flag: "--explain", calls: "explain ./latest\n" + drawn,
			answer: "\n\nthe answer of explain\n", talks: paths},
		{why: "nothing can be drawn", env: "ANALYSIS_FAILS=1", calls: drawn,
			talks: "matrix: no charts: analysis: nothing to draw\nmatrix: no report: analysis: nothing to draw\n"},
		{why: "no analysis", env: "PATH=", talks: "matrix: hint: install it, then run: analysis report latest\n"},
		{why: "the flag", flag: "--no-report", talks: " in latest\n"},
		{why: "the variable", env: cmd.NoReportEnv + "=1", talks: " in latest\n"},
		{why: "a dry run", flag: "--dry-run"},
	} {
		t.Run(tt.why, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			calls := installAnalysis(b)
			b.env = append(b.env, strings.Fields(tt.env)...)
			args := []string{"--grid", b.grid(1, 64), "--bin", executable(t), "--session-dir", "latest"}
			code, stdout, stderr := b.run(append(args, strings.Fields(tt.flag)...)...)
			if code != 0 || calls() != tt.calls || !strings.HasSuffix(stdout, tt.answer) || !strings.HasSuffix(stderr, tt.talks) {
				t.Errorf("exit code %d, calls %q, want 0, %q\n%s%s", code, calls(), tt.calls, stdout, stderr)
			}
			if tt.answer == "" && strings.Contains(stdout, "the answer") {
				t.Errorf("the output of analysis is on stdout:\n%s", stdout)
			}
		})
	}
}

// Outside our checkout, matrix takes the installed latencydemo. A repository or a module of somebody else is no checkout,
// whatever its name.
func TestOutsideTheCheckout(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	grid := b.grid(1, 64)
	r := newRepo(b)
	if err := os.RemoveAll(filepath.Join(r.dir, "latencydemo")); err != nil {
		t.Fatal(err)
	}
	r.commit("theirs")
	bin := t.TempDir()
	for _, name := range []string{"go", "git"} {
		program, err := exec.LookPath(name)
		if err == nil {
			err = os.Symlink(program, filepath.Join(bin, name))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	b.env = append(b.env, "PATH="+bin)

	code, _, stderr := b.run("--grid", grid, "--session-dir", "s")
	if _, err := os.Stat(filepath.Join(b.dir, "s")); code != cmd.ExitUsage || err == nil {
		t.Errorf("without a latencydemo: exit code %d; looking for the session: %v", code, err)
	}
	wantMatch(t, stderr, `^matrix: no latencydemo beside this program or on the PATH\nmatrix: hint: .*\n$`)

	if err := os.Symlink(executable(t), filepath.Join(bin, "latencydemo")); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := b.run("--grid", grid, "--session-dir", "s"); code != 0 || strings.Contains(stderr, "building") {
		t.Errorf("with a latencydemo on the PATH: exit code %d\n%s", code, stderr)
	}

	for _, args := range [][]string{{"ab", "--base", "theirs"}, {"aa", "--base", "HEAD"}, {"bisect", "theirs"}} {
		call := exec.Command(executable(t), args...)
		call.Env, call.Dir = b.env, b.dir
		out, _ := call.CombinedOutput() // the exit code is checked
		if code := call.ProcessState.ExitCode(); code != cmd.ExitCannotJudge {
			t.Errorf("%v: exit code %d", args, code)
		}
		wantMatch(t, string(out), `^matrix: .*needs its checkout.*\nmatrix: hint: .*--repo DIR\n$`)
	}
}

// The exit code is that of the verdict, even if nothing can be drawn.
func TestABEndsWithReport(t *testing.T) {
	t.Parallel()
	b := newBench(t, "FAKE_AB=head:slow", "ANALYSIS_FAILS=1")
	calls := installAnalysis(b)
	args := append(twoBinaries(b), "--gate", b.gateFile(oneCell), "--session-dir", "s", "--no-explain")
	code, stdout, stderr := b.ab("ab", args...)
	if want := "charts ./s\nreport ./s\n"; code != cmd.ExitFailed || calls() != want {
		t.Errorf("exit code %d, calls %q; want 1, %q\n%s%s", code, calls(), want, stdout, stderr)
	}
}
