//go:build unix

package subprocess

import (
	"os/exec"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestAwaitOrKill(t *testing.T) {
	closed := make(chan struct{})
	close(closed)
	type outcome struct {
		End    End
		Exited bool
		Signal string
	}
	for _, tt := range []struct {
		name, script string
		patience     time.Duration
		quit         <-chan struct{}
		want         outcome
	}{
		{"exits", "exit 3", time.Hour, nil, outcome{InTime, true, ""}},
		{"hangs", "exec sleep 600", time.Millisecond, nil, outcome{KilledLate, true, "SIGKILL"}},
		{"the user quits", "exec sleep 600", time.Hour, closed, outcome{KilledOnQuit, true, "SIGKILL"}},
	} {
		cmd := exec.Command("sh", "-c", tt.script)
		p, err := Start(cmd)
		if err != nil {
			t.Fatal(err)
		}
		end := p.AwaitOrKill(tt.patience, tt.quit)
		if diff := cmp.Diff(tt.want, outcome{end, p.HasExited(), SignalName(cmd.ProcessState)}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
