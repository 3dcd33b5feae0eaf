//go:build unix

package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestCISteps runs .ci/run among tools that do nothing, except that go fails with the arguments in FAILS.
func TestCISteps(t *testing.T) {
	files := map[string]string{
		".ci/run": string(readFile(t, ".ci/run")),
		"bin/go":  "#!/bin/sh\n[ \"$1\" != env ] || echo sh\n[ \"$TEST_ALL$TEST_NEED_ALL $*\" != \"$FAILS\" ]\n",
	}
	for _, tool := range strings.Fields("gofmt tool actionlint packages kafka task omb fuzz ../.bin/golangci-lint") {
		files[filepath.Join("scripts", tool)] = "#!/bin/sh\n"
	}
	root := scriptAmong(t, "build", files)
	stepLine := regexp.MustCompile(`=== ci: (\w+):`)
	for _, tt := range []struct {
		args, fails, steps string
		code               int
	}{
		{"", "", "download verify tidy format task linter lint actions stats nats packages kafka build omb test install pods race fuzz", 0},
		{"quick", "", "format tidy linter lint quick", 0},
		{"lint format lint", "", "linter lint format", 0},
		{"quick", " mod tidy -diff", "format tidy", 1},
		{"test fuzz", "11 test ./...", "task stats nats packages kafka test", 1},
		{"lint tset", "", "", 2},
	} {
		cmd := exec.CommandContext(t.Context(), "bash", append([]string{".ci/run"}, strings.Fields(tt.args)...)...)
		cmd.Dir, cmd.Env = root, []string{"FAILS=" + tt.fails, "PATH=" + filepath.Join(root, "bin") + ":" + os.Getenv("PATH")}
		out, _ := cmd.CombinedOutput() // the exit code tells
		var steps []string
		for _, m := range stepLine.FindAllSubmatch(out, -1) {
			steps = append(steps, string(m[1]))
		}
		if code := cmd.ProcessState.ExitCode(); code != tt.code || strings.Join(steps, " ") != tt.steps {
			t.Errorf(".ci/run %s: exit code %d, want %d after the steps %q\n%s", tt.args, code, tt.code, tt.steps, out)
		}
	}
}
