package subprocess

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"felix/internal/machine/host"
)

// runaways is a command whose processes leave its group, its session and its parent, and ignore SIGTERM. Each prints its id.
const runaways = `stay='echo $$; exec sleep 60'
timeout 60 sh -c "$stay" &
(setsid sh -c "trap '' TERM; $stay" &)
env -i sh -c "$stay" &
wait`

// readPIDs returns the ids of the runaways once all run.
func readPIDs(t *testing.T, output io.Reader) []int {
	t.Helper()
	pids, lines := make([]int, 3), bufio.NewReader(output)
	for i := range pids {
		if _, err := fmt.Fscanln(lines, &pids[i]); err != nil {
			t.Fatal(err)
		}
	}
	return pids
}

func keepScript(t *testing.T, script string) (*Kept, io.Reader) {
	t.Helper()
	output, input, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer input.Close()
	cmd := exec.Command("sh", "-c", script)
	cmd.Stdout = input
	k, err := Keep(cmd, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { k.Kill(); _ = output.Close() })
	return k, output
}

func TestKeeperEndsAllDescendants(t *testing.T) {
	for name, end := range map[string]func(*Kept){
		"stop": func(k *Kept) { k.Stop(50 * time.Millisecond) },
		"kill": (*Kept).Kill,
		"crash": func(k *Kept) {
			shell, _ := os.FindProcess(host.FamilyOf(k.PID).PIDs()[0])
			_ = shell.Kill()
		},
	} {
		t.Run(name, func(t *testing.T) {
			k, output := keepScript(t, runaways)
			pids := readPIDs(t, output)
			family := host.ServerOf(pids[0])
			for _, pid := range pids {
				if all := family.PIDs(); !slices.Contains(all, pid) || slices.Contains(all, k.PID) {
					t.Errorf("the server is %v, want %v and not the keeper, %d", all, pids, k.PID)
				}
			}
			end(k)
			if _, left := k.Ending(); left != "" || len(family.PIDs()) > 0 {
				t.Errorf("processes %v still run, and the keeper names %q", family.PIDs(), left)
			}
		})
	}
}

// A trial that matrix kills at its timeout cannot clean up.
func TestKeeperOutlivesAKilledParent(t *testing.T) {
	const env = "TEST_KEEPER_PARENT"
	if os.Getenv(env) != "" {
		_, output := keepScript(t, runaways)
		_, _ = io.Copy(os.Stdout, output)
		return
	}
	parent := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	parent.Env, parent.SysProcAttr = append(os.Environ(), env+"=1"), &syscall.SysProcAttr{Setpgid: true}
	output, _ := parent.StdoutPipe()
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	family := host.FamilyOf(readPIDs(t, output)...)
	KillGroup(parent.Process)
	_ = parent.Wait()
	for began, poll := time.Now(), time.Tick(10*time.Millisecond); len(family.PIDs()) > 0; <-poll {
		if time.Since(began) > 30*time.Second {
			t.Fatalf("still running: %v", family.Signal(syscall.SIGKILL))
		}
	}
}

func TestKeeperTellsTheEnding(t *testing.T) {
	for script, want := range map[string]string{"exit 3": "exit code 3", "kill -SEGV $$": "SIGSEGV", "kill -KILL $PPID; sleep 60": "SIGKILL"} {
		k, _ := keepScript(t, "ulimit -c 0; "+script)
		if got, _ := k.Ending(); got != want {
			t.Errorf("%s: ended with %q, want %q", script, got, want)
		}
	}
}

// The keeper's own death would look like a server that was killed.
func TestKeeperThatIsStoppedAtOnce(t *testing.T) {
	k, _ := keepScript(t, "exec sleep 60")
	killed := k.Stop(time.Minute)
	if how, _ := k.Ending(); killed || how != "SIGTERM" {
		t.Errorf("ended with %s, killed: %t; want SIGTERM", how, killed)
	}
}

// A worker that ends in its own way may need longer than its master.
func TestKeeperWaitsForAllAfterSIGTERM(t *testing.T) {
	file := filepath.Join(t.TempDir(), "flushed")
	k, output := keepScript(t, `setsid sh -c 'trap "sleep 0.1; touch `+file+`; exit" TERM; sleep 60 & echo; wait' & wait`)
	_, _ = output.Read(make([]byte, 1))
	k.Stop(time.Minute)
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
}

// The CPU time of an orphan that has ended stays the server's.
func TestKeeperKeepsTheTimeOfOrphans(t *testing.T) {
	k, output := keepScript(t, `(sh -c 'echo $$; ulimit -t 1; while :; do :; done' &); exec sleep 60 >&-`)
	var orphan int
	if _, err := fmt.Fscan(output, &orphan); err != nil {
		t.Fatal(err)
	}
	family := host.ServerOf(orphan)
	for poll := time.Tick(10 * time.Millisecond); slices.Contains(family.PIDs(), orphan); {
		<-poll
	}
	u, err := family.Usage()
	if exact, ok := family.ExactCPUNs(); err != nil || !ok || min(u.CPUNs(), exact) < 0.5e9 {
		t.Errorf("keeper %d: %d ns, %v, and exactly %d ns, %v; want about a second", k.PID, u.CPUNs(), err, exact, ok)
	}
}
