package main

import (
	"bytes"
	"path/filepath"
	"testing"

	"felix/internal/record/store"
)

func TestKeptSessionHasTheSameVerdict(t *testing.T) {
	t.Chdir(t.TempDir())
	s := writePairs(t, "results", 0, nil)
	var original, kept, stderr bytes.Buffer
	for _, step := range []struct {
		args   []string
		stdout *bytes.Buffer
	}{
		{[]string{"gate", "-v", s.Dir}, &original},
		{[]string{"claim", s.Dir, "--keep", "--out", "claims/same.json"}, &kept},
		{[]string{"gate", "-v", "claims/pairs"}, &kept},
	} {
		if code := run(step.args, step.stdout, &stderr); code != exitOK {
			t.Fatalf("%q: exit code %d:\n%s%s", step.args, code, step.stdout, &stderr)
		}
	}
	if kept.String() != original.String() {
		t.Errorf("the copy gives\n%s\nand the session\n%s", &kept, &original)
	}
}

// The gate must judge every stored comparison: published figures rest on them.
func TestReferenceSessionsAreJudged(t *testing.T) {
	files, err := filepath.Glob("../results/reference/*/" + store.ExperimentFile)
	if err != nil || len(files) == 0 {
		t.Fatalf("no comparisons: %v", err)
	}
	for _, file := range files {
		dir := filepath.Dir(file)
		var stdout, stderr bytes.Buffer
		if run([]string{"gate", dir}, &stdout, &stderr) == 2 {
			t.Errorf("%s: the gate says:\n%s%s", dir, &stdout, &stderr)
		}
	}
}
