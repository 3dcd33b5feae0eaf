//go:build unix

package repo_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"felix/internal/build"
	"felix/internal/testkit/racetest"
)

func TestScriptsAreShell(t *testing.T) {
	scripts, err := filepath.Glob("scripts/*")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"run", "nights", "comment", "accept"} {
		scripts = append(scripts, "scripts/gate-action/"+name)
	}
	for _, script := range append(scripts, ".ci/run") {
		info, err := os.Stat(script)
		if err != nil {
			t.Fatal(err)
		}
		if info.IsDir() {
			continue
		}
		if info.Mode()&0o111 == 0 {
			t.Errorf("%s cannot be executed", script)
		}
		if out, err := exec.CommandContext(t.Context(), "bash", "-n", script).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", script, err, out)
		}
	}
}

// TestScriptsBuildIdentity checks that a binary built by scripts/build names the same commit and digests as one built by
// our Go code. Otherwise the same source would look like two builds.
func TestScriptsBuildIdentity(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	if racetest.Enabled {
		racetest.Elsewhere(t, "the script builds without the race detector, so this would only repeat the plain run")
	}
	if out, err := exec.CommandContext(t.Context(), "git", "rev-parse", "HEAD").CombinedOutput(); err != nil {
		t.Skipf("no checkout here: %s", out)
	}
	flags, err := build.LDFlags(".")
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	if out, code := runScript(t, t.TempDir(), append(os.Environ(), "BUILD_INTO="+bin), "build", "./latencydemo"); code != 0 {
		t.Fatalf("scripts/build ./latencydemo: exit code %d\n%s", code, out)
	}
	version, err := exec.CommandContext(t.Context(), filepath.Join(bin, "latencydemo"), "--version").Output()
	if err != nil {
		t.Fatal(err)
	}
	if now, err := build.LDFlags("."); err != nil || now != flags {
		t.Skip("somebody is working in this tree: it changed between the two questions")
	}
	for _, name := range []string{"commit", "treeDigest", "benchDigest"} {
		m := regexp.MustCompile(`\.` + name + `=(\w+)`).FindStringSubmatch(flags)
		if m == nil {
			t.Errorf("build.LDFlags sets no %s: %s", name, flags)
		} else if !bytes.Contains(version, []byte(m[1])) {
			t.Errorf("latencydemo --version = %q, want it to name %s %s", version, name, m[1])
		}
	}
}

func TestScriptsTaskWithoutGo(t *testing.T) {
	bin := t.TempDir()
	for _, tool := range []string{"bash", "dirname"} {
		at, err := exec.LookPath(tool)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(at, filepath.Join(bin, tool)); err != nil {
			t.Fatal(err)
		}
	}
	out, code := runScript(t, t.TempDir(), []string{"PATH=" + bin}, "task", "build")
	if code != 2 || !strings.Contains(out, "Go is not installed") || !strings.Contains(out, "hint: ") {
		t.Errorf("scripts/task without Go: exit code %d, want 2; output %q, want it to name Go and a hint", code, out)
	}
}

// TestScriptsTaskPassesExitCodes checks that scripts/task returns the exit codes of our commands, because callers read the
// verdict of a gate from them. go-task replaces the codes unless it gets -x.
func TestScriptsTaskPassesExitCodes(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	task, err := filepath.Abs(".bin/task")
	if err == nil {
		_, err = os.Stat(task)
	}
	if err != nil {
		racetest.Missing(t, "go-task, which scripts/tool task installs")
	}
	root := scriptAmong(t, "task", map[string]string{
		"Taskfile.yml":     string(readFile(t, "Taskfile.yml")),
		"scripts/tool":     "#!/bin/sh\necho '" + task + "'\n",
		"scripts/build":    "#!/bin/sh\n",
		".bin/latencydemo": "#!/bin/sh\nexec '" + builtPrograms(t) + "/latencydemo' \"$@\"\n",
	})
	for _, tt := range []struct {
		args []string
		want int
	}{
		{[]string{"demo:latency", "--", "--dry-run"}, 0},
		{[]string{"demo:latency", "--", "--fanout", "-1"}, 2},
	} {
		if _, out, code := runAmong(t, root, nil, "task", tt.args...); code != tt.want {
			t.Errorf("scripts/task %q: exit code %d, want %d\n%s", tt.args, code, tt.want, out)
		}
	}
}

// runScript runs scripts/name in the directory dir and returns its output and exit code. If env is nil, the script gets the
// environment of the test.
func runScript(t *testing.T, dir string, env []string, name string, args ...string) (output string, code int) {
	t.Helper()
	script, err := filepath.Abs(filepath.Join("scripts", name))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), script, args...)
	cmd.Dir = dir
	cmd.Env = slices.Clone(env)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatalf("%s: %v", script, err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}
