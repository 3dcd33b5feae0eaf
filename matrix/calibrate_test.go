//go:build unix

package main

import (
	"path/filepath"
	"strings"
	"testing"
)

// The table marks trials that the session's calibration does not cover. A resumed session keeps its calibration.
func TestRunCalibrate(t *testing.T) {
	b := newBench(t)
	dir := filepath.Join(b.dir, "s")
	for _, tt := range []struct {
		args       []string
		calibrates bool
	}{
		{[]string{"--grid", b.grid(1, 64), "--bin", executable(t)}, true},
		{[]string{"--resume", "--trials", "2"}, false},
	} {
		code, stdout, stderr := b.run(append(tt.args, "--session-dir", dir, "--calibrate")...)
		if code != exitOK || strings.Contains(stderr, "calibrating") != tt.calibrates {
			t.Errorf("%q: exit code %d, want 0, and a calibration: %v\n%s", tt.args, code, tt.calibrates, stderr)
		}
		wantMatch(t, stdout, `range: latency too low or rate too high`)
	}
}

// What makes the figures doubtful once stayed in the records: matrix ab --calibrate marked nothing, and nobody saw the warnings
// about a link.
func TestDoubtsReachTheUser(t *testing.T) {
	t.Parallel()
	b := newBench(t, "FAKE_AB=all:link")
	_, stdout, stderr := b.ab("ab", "--gate", b.gateFile(""), "--bin", executable(t), "--head-set", "env.ARM=head", "--calibrate")
	wantMatch(t, stdout, `\d+ trials had a latency too low or a rate too high`)
	wantMatch(t, stdout, `\d+ trials overloaded the emulated link`)
	_, table, stderrOfGrid := b.run("--grid", b.grid(1, 64), "--bin", executable(t))
	wantMatch(t, table, `link: the emulated link was overloaded`)
	for _, said := range []string{stderr, stderrOfGrid} {
		if n := strings.Count(said, "the window is too small"); n != 1 {
			t.Errorf("the warning of the plans was printed %d times, want once:\n%s", n, said)
		}
	}
}
