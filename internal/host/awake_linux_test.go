package host

import (
	"bufio"
	"os"
	"os/exec"
	"testing"
	"time"
)

// While KeepAwake runs, no processor may be idle.
func TestKeepAwake(t *testing.T) {
	cmd := exec.Command(os.Args[0], awakeKeeperArg)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "awake\n" {
		t.Fatalf("%q, want awake", line)
	}
	before, err := readCPU(os.DirFS("/"))
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second) // the kernel counts idle time in steps of 10 ms, so this is exact to 1 %
	after, err := readCPU(os.DirFS("/"))
	if err != nil {
		t.Fatal(err)
	}
	in.Close()
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
	d := after.sub(before)
	if idle := float64(d.all.idle) / float64(d.all.total()); idle > 0.02 {
		t.Errorf("the processors were idle for %.0f %% of the time", 100*idle)
	}
}

func TestWakeTime(t *testing.T) {
	cpus, err := Affinity()
	if err != nil {
		t.Fatal(err)
	}
	if len(cpus) < 2 {
		t.Skip("one processor")
	}
	d, err := WakeTime([2]int{cpus[0], cpus[1]})
	if err != nil || d < 500*time.Nanosecond || d > 50*time.Millisecond {
		t.Errorf("%v, %v", d, err)
	}
	t.Logf("one thread wakes another in %v", d)
}
