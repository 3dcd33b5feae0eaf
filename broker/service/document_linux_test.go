package service_test

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// A broker that a large process had started once reported that process's peak memory as its own,
// because ru_maxrss survives exec.
func TestPeakMemoryIsNotInherited(t *testing.T) {
	const childEnv, parentBytes = "SERVICE_TEST_CHILD", 256 << 20
	if os.Getenv(childEnv) != "" {
		o, _ := newOptions(t)
		s, _ := start(t, o)
		if got := *s.Document().Process.MaxRSSBytes; got >= parentBytes {
			t.Errorf("peak memory of %d bytes, want less than the parent's %d", got, parentBytes)
		}
		return
	}

	memory, err := syscall.Mmap(-1, 0, parentBytes, syscall.PROT_READ|syscall.PROT_WRITE,
		syscall.MAP_PRIVATE|syscall.MAP_ANON|syscall.MAP_POPULATE)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Munmap(memory) }()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), childEnv+"=1")
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("child: %v\n%s", err, out)
	}
}
