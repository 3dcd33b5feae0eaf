//go:build unix

package repo_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"felix/internal/testkit/racetest"
)

// builtPrograms returns the directory that holds our commands.
func builtPrograms(t *testing.T) string {
	t.Helper()
	if racetest.Enabled {
		racetest.Elsewhere(t, "the commands are built without the race detector, so this would only repeat the plain run")
	}
	return racetest.Commands(t)
}

// runProgram runs the command args[0] of the directory bin, in the directory dir and in a clean environment.
func runProgram(t *testing.T, bin, dir string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(bin, args[0]), args[1:]...)
	var out, errs bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, cleanEnvironment(t), &out, &errs
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// pathWithGo returns a setting of PATH under which the command go is the given bash script. $GO is the real command.
func pathWithGo(t *testing.T, script string) string {
	t.Helper()
	goCommand, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	writeExecutable(t, filepath.Join(dir, "go"), fmt.Sprintf("#!/usr/bin/env bash\nGO='%s'\n%s\n", goCommand, script))
	return "PATH=" + dir + string(filepath.ListSeparator) + os.Getenv("PATH")
}

// writeExecutable writes a file that a parallel test can execute. A process that is forked while the file is open for
// writing would keep it open, and executing the file would fail with ETXTBSY.
func writeExecutable(t *testing.T, file, text string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}
