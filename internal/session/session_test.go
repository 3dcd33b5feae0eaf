package session

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/cli"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/session/builds"
	_ "felix/internal/testkit/hermetic"
	"felix/presets"
)

// A trial gets its secrets in its environment, and its output does not show them.
func TestSecretsStayOutOfArgumentsAndOutput(t *testing.T) {
	dir := t.TempDir()
	a := &Arm{
		Binary: filepath.Join(dir, builds.BenchFile),
		Target: deployment.Target{Serve: "./server {port} --pass s3cret"},
		Grid:   &grid.Grid{Cells: []workload.PlannedCase{{Case: workload.Case{System: workload.SystemNATS}}}},
	}
	if err := os.WriteFile(a.Binary, []byte("#!/bin/sh\necho \"$*\" >\"${0%/*}/args\"\necho said s3cret\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	s := &Session{Model: presets.Model(), Config: &Config{
		Stored: &store.Session{Dir: dir}, Arms: []*Arm{a}, Stop: cli.Stops{Soft: t.Context(), Hard: t.Context()},
	}}
	ended, err := s.runProcess(Trial{Arm: a}, place{})
	if err != nil {
		t.Fatal(err)
	}
	args, _ := os.ReadFile(filepath.Join(dir, "args"))
	if !strings.Contains(string(args), "--pass ***") || !strings.Contains(string(ended.Output), "said ***") {
		t.Errorf("the trial got %q and printed %q, want the secret masked in both", args, ended.Output)
	}
}
