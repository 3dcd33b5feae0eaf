//go:build unix

package main

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/gate"
	"felix/internal/testkit/racetest"
)

// repeatArgs returns the arguments of the command that a verdict gives, as a shell reads them.
func repeatArgs(t *testing.T, verdict string) []string {
	t.Helper()
	command := regexp.MustCompile(`(?m)^repeat +matrix ((?:.*\\\n)*.*)`).FindStringSubmatch(verdict)
	if command == nil {
		t.Fatalf("no command in:\n%s", verdict)
	}
	words, err := exec.Command("sh", "-c", `printf '%s\n' `+command[1]).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(words)), "\n")
}

func TestABRepeatsTheFailedCase(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for _, fake := range []string{"head:crawl", "head:crash"} {
		t.Run(fake, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, "FAKE_AB="+fake)
			code, stdout, stderr := b.ab("ab", append(twoBinaries(b), "--gate", b.gateFile(noLooks), "--session-dir=first", "--no-explain", "--no-report",
				"--head-set", "fanout=2,env.API_TOKEN=hunter2")...)
			if code != 1 {
				t.Fatalf("exit code %d, want 1:\n%s%s", code, stdout, stderr)
			}
			args := repeatArgs(t, stdout)
			if line := strings.Join(args, " "); strings.Contains(line, "hunter2") || strings.Contains(line, "--session") {
				t.Errorf("the command has the secret or the session: %s", line)
			}
			code, again, stderr := b.call(append(args, "--session", "second")...)
			x, err := gate.ReadExperiment(filepath.Join(b.dir, "second"))
			if err != nil || code != 1 {
				t.Fatalf("exit code %d, %v:\n%s%s", code, err, again, stderr)
			}
			failed := regexp.MustCompile(`payload=\d+`).FindString(stdout)
			if cases := x.Arms[0].Grid.Cells; len(cases) != 1 || !strings.HasPrefix(cases[0].Key(), failed) {
				t.Errorf("the command has measured %v, want only %s", cases, failed)
			}
			if diff := cmp.Diff(args, repeatArgs(t, again)); diff != "" {
				t.Errorf("the repetition gives another command (-first +second):\n%s", diff)
			}
			if code, _, stderr := b.call(append(args, "--case", "none")...); code != 2 || !strings.Contains(stderr, "no such case") {
				t.Errorf("an unknown case: exit code %d, %s", code, stderr)
			}
		})
	}
}
