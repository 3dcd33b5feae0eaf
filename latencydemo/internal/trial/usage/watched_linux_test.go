package usage

import (
	"bufio"
	"io"
	"os/exec"
	"testing"

	"felix/internal/machine/serverset"
)

// What a server does after the drain, as for the final read, is no cost of the load.
func TestFreezeEndsTheAccounting(t *testing.T) {
	const worksForEachLine = `while read -r _; do i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done; echo done; done`
	server := exec.CommandContext(t.Context(), "sh", "-c", worksForEachLine)
	in, _ := server.StdinPipe()
	out, _ := server.StdoutPipe()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // it is killed when the test ends
	work := func() {
		t.Helper()
		_, _ = io.WriteString(in, "\n") // a failure shows in the answer
		if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	var w WatchedProcess
	w.Use(serverset.Of(server.Process.Pid))
	cpuNs := func() int64 {
		t.Helper()
		r := w.Result("")
		if r.Usage.UserNs == nil || r.Usage.SystemNs == nil {
			t.Fatalf("no CPU time: %v", r.Warn)
		}
		return *r.Usage.UserNs + *r.Usage.SystemNs
	}
	w.Mark()
	work()
	w.Freeze()
	atFreeze := cpuNs()
	work()
	if later := cpuNs(); atFreeze <= 0 || later != atFreeze {
		t.Errorf("%d ns at the freeze and %d ns after more work, want the same above 0", atFreeze, later)
	}
}
