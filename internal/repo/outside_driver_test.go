//go:build linux

package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

// A module with a driver of its own passes the contract, and is a latencydemo for a matrix and an analysis that have never
// heard of its system.
func TestOutsideDriver(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	bin, module, dir := builtPrograms(t), t.TempDir(), t.TempDir()
	for _, args := range [][]string{
		{"scripts/outside", "driver", module},
		{"go", "-C", module, "build", "-ldflags=-s -w", "-o", "theirs"},
		{"go", "-C", module, "test", "-vet=off", "-ldflags=-s -w"},
	} {
		if out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", args, err, out)
		}
	}
	theirs := filepath.Join(module, "theirs")
	for name, text := range map[string]string{
		"grid.yml": `why: A system from outside.
trials: 1
sizes: {total: 128, warmup: 8, allow_undersized: true}
blocks:
  - why: Single messages and batches.
    base: {system: lines}
    factors:
      batch: [1, 8]
`,
		"gate.yml": `why: Margins so wide that the speed of the machine does not matter.
grids: [grid.yml]
metrics: [p90_ns]
fail_margin: 10
pass_margin: 10
max_dropped: 0.9
on_inconclusive: pass
`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	for _, tt := range []struct {
		command, want string
		code          int
	}{
		{"matrix run --grid grid.yml --dry-run", "--bin FILE", 2},
		{"latencydemo --system lines", "no such driver", 2},
		{"matrix run --grid grid.yml --bin THEIRS --session-dir run", "lines", 0},
		{"matrix run --grid grid.yml --resume --session-dir run", "2 of 2", 0},
		{"analysis aggregate --session run --cells -", "per_batch", 0}, // the driver's default, not the general one
		{"analysis report run", "report.html", 0},
		{"matrix ab --gate gate.yml --only batch=1 --head-set payload=512 --bin THEIRS --session-dir ab --looks 8 --sentinel 0",
			"pairs", 0},
		{"analysis gate ab --format json", "system=lines", 0},
	} {
		stdout, stderr, code := runProgram(t, bin, dir, strings.Fields(strings.Replace(tt.command, "THEIRS", theirs, 1))...)
		if code != tt.code || !strings.Contains(stdout+stderr, tt.want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", tt.command, code, tt.code, tt.want, stdout, stderr)
		}
	}
}
