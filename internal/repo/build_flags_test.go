//go:build unix

package repo_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// With a default.pgo, go install and go test would compile every package a second time.
func TestLayoutHasNoDefaultProfile(t *testing.T) {
	for _, file := range repositoryFiles(t) {
		if filepath.Base(file) == "default.pgo" {
			t.Errorf("%s exists, but no build uses PGO", file)
		}
	}
}

// With -trimpath and -pgo, the first task after go install compiled every package again.
func TestScriptsBuildPassesNoCompilerFlags(t *testing.T) {
	root := scriptAmong(t, "build", map[string]string{"bin/go": "#!/bin/sh\necho \"$@\"\n", "scripts/ldflags": "#!/bin/sh\necho ID\n"})
	path := "PATH=" + filepath.Join(root, "bin") + ":" + os.Getenv("PATH")
	stdout, stderr, code := runAmong(t, root, []string{path}, "build", "./latencydemo", "./matrix")
	if diff := cmp.Diff("build -ldflags ID -o .bin/ ./latencydemo ./matrix\n", stdout); diff != "" || code != 0 {
		t.Errorf("exit code %d, and the arguments of go (-want +got):\n%s%s", code, diff, stderr)
	}
}
