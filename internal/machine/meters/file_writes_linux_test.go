package meters

import (
	"bufio"
	"fmt"
	"os/exec"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"felix/internal/testkit/racetest"
)

func TestFileWritesOfAShell(t *testing.T) {
	dir := t.TempDir()
	if fs := new(unix.Statfs_t); unix.Statfs(dir, fs) != nil || fs.Type == unix.TMPFS_MAGIC {
		racetest.Missing(t, "a TMPDIR on a disk")
	}
	shell := exec.CommandContext(t.Context(), "sh")
	shell.Dir = dir
	in, _ := shell.StdinPipe() // Start fails too
	out, _ := shell.StdoutPipe()
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = shell.Wait() }) // it is killed
	answers, pids := bufio.NewScanner(out), []int{shell.Process.Pid}
	for command, wantMB := range map[string]int64{
		"head -c 8000000 /dev/zero >snapshot":          8, // by a child that has ended
		"head -c 8000000 /dev/zero | cksum >/dev/null": 0,
	} {
		before := ReadFileWrites(pids)
		if _, err := fmt.Fprintln(in, command, "; echo"); err != nil || !answers.Scan() {
			t.Fatal("the shell has ended:", err)
		}
		bytes := ReadFileWrites(pids).Since(before)
		if bytes == nil || *bytes/1e6 != wantMB {
			t.Errorf("%s: %s", command, cmp.Diff(new(wantMB*1e6), bytes))
		}
	}
}

func TestFileWritesOfProcessesThatComeAndGo(t *testing.T) {
	before := FileWrites{7: {1, 100}, 8: {7, 10}}
	for name, tt := range map[string]struct {
		now  FileWrites
		want *int64
	}{
		"a new child":            {FileWrites{7: {1, 105}, 8: {7, 10}, 9: {7, 20}}, new(int64(25))},
		"a child has ended":      {FileWrites{7: {1, 130}}, new(int64(20))},
		"nobody waited for that": {now: FileWrites{7: {1, 100}}},
		"a restart":              {now: FileWrites{9: {1, 500}}},
		"another user":           {},
	} {
		if diff := cmp.Diff(tt.want, tt.now.Since(before)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
