//go:build linux

package main

import (
	"strings"
	"syscall"
	"testing"

	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/exit"
)

// Without a terminal, and before the first trial. The trials of a series do not repeat it.
func TestLongRunIsAnnouncedOnce(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	s := start(t, "--rate", "0.1", "--repeat", "2", "--topology", "split")
	s.waitForRole(t, "broker", 0)
	if err := syscall.Kill(-s.cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if _, said := s.finish(t, exit.Invalid); strings.Count(said, "this run takes") != 1 || !strings.Contains(said, "about 5h33m") {
		t.Errorf("stderr:\n%s", said)
	}
}

func TestDryRunStatesTheLimits(t *testing.T) {
	for server, want := range map[string]string{
		"--system=felix":              "at most    16m a trial: warm-up 7m, measurement 3m, drain 5m, rest 3m\n",
		"--broker=mqtt://127.0.0.1:1": "at most    9m a trial: warm-up 4m, measurement 3m, drain 2m, rest 3m\n",
	} {
		if _, output := runBench("--dry-run", "--duration", "3s", server); !strings.Contains(output, want) {
			t.Errorf("got\n%s\nwant %q", output, want)
		}
	}
}
