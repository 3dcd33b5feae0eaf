package servertest

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"felix/internal/machine/subprocess"
	"felix/internal/testkit/racetest"
)

// Program is the command of a server.
type Program struct {
	Args    []string
	Env     []string          // added to the environment
	Dir     string            // the working directory
	Files   map[string]string // to create in Dir, by name
	Install string            // how to get the program
}

// Start runs p until the end of the test. It returns the ID of the process once addr accepts connections.
func (p Program) Start(t testing.TB, addr string) (pid int) {
	t.Helper()
	path := Path(t, p.Args[0], p.Install)
	for name, text := range p.Files {
		if err := os.WriteFile(filepath.Join(p.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var output subprocess.Tail
	cmd := exec.Command(path, p.Args[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = p.Dir, append(os.Environ(), p.Env...), &output, &output
	server, err := subprocess.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Kill)

	if err := await(addr, server.Exited); err != nil {
		t.Fatalf("%s does not listen: %v\n%s", p.Args[0], err, output.Bytes())
	}
	return server.PID
}

// WaitFor waits until addr accepts connections. Use it for a second port of a server.
func WaitFor(t testing.TB, addr string) {
	t.Helper()
	if err := await(addr, nil); err != nil {
		t.Fatal(err)
	}
}

// await dials addr until that succeeds, exited is closed, or three minutes have passed, which a JVM on a busy machine may need.
func await(addr string, exited <-chan struct{}) error {
	hung := time.After(3 * time.Minute)
	for {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			return conn.Close()
		}
		select {
		case <-exited:
			return err
		case <-hung:
			return err
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// Path returns the path of a program. If it is not installed, the test is skipped, or fails in CI.
func Path(t testing.TB, name, install string) string {
	t.Helper()
	path := find(name)
	if path == "" {
		racetest.Missing(t, name+": "+install)
	}
	return path
}

// find returns the path of a program, or "". Beside the PATH it tries /usr/sbin, where Debian puts mosquitto, and the .bin
// of scripts/tool in the directories above the test's.
func find(name string) string {
	candidates := []string{name, filepath.Join("/usr/sbin", name)}
	for dir, _ := os.Getwd(); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		candidates = append(candidates, filepath.Join(dir, ".bin", name))
	}
	for _, candidate := range candidates {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	return ""
}

// FreePort returns a port of 127.0.0.1 that is free for TCP and UDP. Until the end of the test, no other test and no trial
// gets it, in any process.
func FreePort(t testing.TB) int {
	t.Helper()
	port, reservation, err := subprocess.ReservePort("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = reservation.Close() })
	return port
}
