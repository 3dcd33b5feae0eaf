// Package enginetest gives tests the Docker engine of scripts/engine, and never any other.
package enginetest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

// Shell is an image with only BusyBox.
const Shell = "shell"

// Need ends the test unless it runs beside the engine.
func Need(t testing.TB) {
	t.Helper()
	if dir := os.Getenv("TEST_ENGINE"); dir == "" || os.Getenv("DOCKER_HOST") != "unix://"+dir+"/socket" {
		racetest.Missing(t, "an engine: run the test as a command of scripts/engine")
	}
}

// Docker runs the docker command, and returns its stdout without the last newline.
func Docker(t testing.TB, args ...string) string {
	t.Helper()
	Need(t)
	return output(t, "docker", args...)
}

// Image returns an image that has BusyBox, and a program of this machine as its entry point.
func Image(t testing.TB, program string) string {
	t.Helper()
	tag := filepath.Base(program) + ":test"
	if Docker(t, "images", "--quiet", tag) == "" {
		script := filepath.Join(filepath.Dir(output(t, "go", "env", "GOMOD")), "scripts", "image")
		output(t, script, tag, servertest.Path(t, program, "see scripts/packages and scripts/tool"))
	}
	return tag
}

// Start runs a container until the end of the test, with these arguments of "docker run". It returns its id.
func Start(t testing.TB, args ...string) string {
	t.Helper()
	id := Docker(t, append([]string{"run", "--detach"}, args...)...)
	t.Cleanup(func() { Docker(t, "rm", "--force", id) })
	return id
}

// WithoutRoot makes cmd run as a user who may use the engine, but is not root. It returns a new directory, which is that user's
// home, temporary and working directory.
func WithoutRoot(t testing.TB, cmd *exec.Cmd) (dir string) {
	t.Helper()
	const nobody = 65534
	dir, err := os.MkdirTemp("", "nobody") // t.TempDir has a parent that only we may enter
	if err == nil {
		t.Cleanup(func() { _ = os.RemoveAll(dir) }) // root can remove all
		err = os.Chown(dir, nobody, nobody)
	}
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(dir, filepath.Base(cmd.Path))
	output(t, "install", cmd.Path, program) // the checkout may be closed to others
	cmd.Path, cmd.Dir = program, dir
	cmd.Env = append(cmd.Environ(), "HOME="+dir, "TMPDIR="+dir, "XDG_CACHE_HOME="+dir, "XDG_STATE_HOME="+dir, racetest.OwnLock(dir))
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	return dir
}

func output(t testing.TB, program string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	return strings.TrimSpace(string(out))
}
