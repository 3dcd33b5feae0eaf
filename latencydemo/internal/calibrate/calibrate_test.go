package calibrate

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"felix/internal/host"
	"felix/internal/racetest"
	"felix/internal/runrecord"
	"felix/latencydemo/internal/exit"
)

// The bench reads known systems correctly. With --canary-delay, every stamp is 200 us older than its message, and the
// calibration notices.
func TestCalibrate(t *testing.T) {
	racetest.Slow(t)
	t.Setenv("TMPDIR", t.TempDir()) // the machine's lock lies there, so this run waits for nobody
	short := []string{"delay 10us", "delay 100us", "lost", "duplicate", "reordered"}
	defer func(all func() []plannedCheck) { calibrationChecks = all }(calibrationChecks)
	calibrationChecks = func() []plannedCheck {
		return slices.DeleteFunc(plannedChecks(), func(k plannedCheck) bool { return !slices.Contains(short, k.name) })
	}
	for _, tt := range []struct {
		name    string
		args    []string
		code    int
		verdict string
		wrong   []string
	}{
		{"right", nil, exit.Valid, "trusted ", nil},
		{"wrong stamps", []string{"--canary-delay", "200us"}, exit.Invalid, "NOT TRUSTED delay 10us: reads ", short[:2]},
	} {
		t.Run(tt.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "new", "calibration.json")
			var stdout, stderr bytes.Buffer
			code := Run(t.Context(), append([]string{"--out", file}, tt.args...), &stdout, &stderr)
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var c runrecord.Calibration
			if err := json.Unmarshal(text, &c); err != nil {
				t.Fatal(err)
			}
			var wrong []string
			for _, k := range c.Checks {
				if !k.OK {
					wrong = append(wrong, k.Name)
				}
			}
			if noise := c.Host.Noise; len(wrong)+len(tt.wrong) == 0 && c.HighestMsgsPerSec == nil && noise != nil && noise.Grade == string(host.Contaminated) {
				t.Skip("all is read correctly, but other programs leave too little of the machine for any rate")
			}
			if code != tt.code || !strings.Contains(stdout.String(), tt.verdict) || stderr.Len() > 0 {
				t.Errorf("exit code %d, want %d and %q\n%s%s", code, tt.code, tt.verdict, &stdout, &stderr)
			}
			if !slices.Equal(wrong, tt.wrong) || len(c.Checks) != len(short) || c.OK != (tt.code == exit.Valid) {
				t.Errorf("ok %v, wrong %q, want %q\n%s", c.OK, wrong, tt.wrong, text)
			}
			if hasRange := c.HighestMsgsPerSec != nil && c.LowestLatencyNs != nil && c.CPUNsPerMsg != nil; hasRange != c.OK {
				t.Errorf("ok %v, but has a range: %v\n%s", c.OK, hasRange, text)
			}
		})
	}
}
