package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/latencydemo/internal/exit"
)

var oftenReported = []string{reportEvery + "=500ms"}

// awaitUnfinished returns the run that is being stored in dir, once it has deliveries.
func awaitUnfinished(t *testing.T, dir string) *store.Unfinished {
	t.Helper()
	tick, deadline := time.NewTicker(20*time.Millisecond), time.After(time.Minute)
	defer tick.Stop()
	for {
		runs, err := store.UnfinishedRuns(dir)
		if err != nil {
			t.Fatal(err)
		}
		if len(runs) > 0 && runs[0].Record.Counts.Delivered > 0 {
			return runs[0]
		}
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("nothing is stored in %s", dir)
		}
	}
}

// outliveDescendants makes the test wait at its end for the processes that are below pid. Those of a trial in a series do not hold
// the command's stderr, and may still write to the test's directory after it has closed.
func outliveDescendants(t *testing.T, pid int) {
	for child, parent := range parents() {
		if parent != pid {
			continue
		}
		outliveDescendants(t, child)
		t.Cleanup(func() {
			pollUntil(t, "the end of a process", func() bool {
				status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", child))
				return err != nil || strings.Contains(string(status), "State:\tZ")
			})
		})
	}
}

func TestKilledRunIsNotLost(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	for name, flags := range map[string][]string{
		"session": {"--session"},
		"split":   {"--topology", "split", "--out"},
		"trials":  {"--trials", "2", "--session"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			s := startWith(t, oftenReported, append(flags, dir, "--rate", "500", "--warmup", "0", "--duration", "10m")...)
			r := awaitUnfinished(t, dir).Record
			outliveDescendants(t, s.cmd.Process.Pid)
			if err := s.cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_ = s.cmd.Wait() // killed
			if text := s.waitUntilGone(t); strings.Contains(text, "hint") || !regexp.MustCompile(`(?m)^\d\d:\d\d:\d\d +0:0\d +\d+ +\d+ `).MatchString(text) {
				t.Errorf("stderr: %s", text)
			}
			if r.Valid || len(r.Intervals) == 0 || r.Latency.EndToEnd == nil {
				t.Errorf("valid %v, %d intervals, latency %v", r.Valid, len(r.Intervals), r.Latency.EndToEnd)
			}
			if _, err := os.Stat(filepath.Join(dir, store.RecordsFile)); err == nil {
				t.Error("it is among the records")
			}
		})
	}
}

// After a dropped connection, the whole group gets SIGHUP, and nobody reads the output. The run is recorded, and leaves no other file.
func TestHangupEndsALongRunWithItsRecord(t *testing.T) {
	racetest.Heavy(t)
	racetest.NeedHangups(t)
	t.Parallel()
	for _, trials := range []string{"1", "2"} {
		t.Run(trials, func(t *testing.T) {
			t.Parallel()
			exe, err := os.Executable()
			r, w, pipeErr := os.Pipe()
			if err != nil || pipeErr != nil {
				t.Fatal(err, pipeErr)
			}
			dir := t.TempDir()
			cmd := exec.Command(exe, "--rate", "500", "--warmup", "0", "--duration", "10m", "--awake", "off", "--trials", trials, "--session", dir)
			cmd.Env, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = commandEnv(t, oftenReported...), w, w, &syscall.SysProcAttr{Setpgid: true}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }) // if the test failed
			_, _ = r.Close(), w.Close()
			runID := awaitUnfinished(t, dir).Record.RunID
			if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGHUP); err != nil {
				t.Fatal(err)
			}
			if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != exit.Invalid {
				t.Errorf("%v, want exit code %d", cmd.ProcessState, exit.Invalid)
			}
			if records := recordsIn(t, filepath.Join(dir, store.RecordsFile)); len(records) != 1 || records[0].RunID != runID || !records[0].Interrupted {
				t.Errorf("%d records, want the interrupted one of run %s", len(records), runID)
			}
			err = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
				if filepath.Base(path) == store.UnfinishedDir {
					t.Errorf("%s is left", path)
				}
				return err
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
}
