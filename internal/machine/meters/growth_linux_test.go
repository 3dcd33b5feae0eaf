package meters

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func growthOf(t *testing.T, pid int) *Growth {
	t.Helper()
	g := OpenGrowth()
	t.Cleanup(g.Close)
	g.Use([]int{pid})
	return g
}

func TestGrowthTellsKinFromStrangers(t *testing.T) {
	ours := growthOf(t, os.Getpid())
	child, sibling := startShell(t, "read x").Pid, startShell(t, "read x").Pid
	childs := growthOf(t, child)
	got := map[string]bool{
		"born": ours.Born(), "child": ours.isKin(int64(child)), "thread": ours.isKin(int64(syscall.Gettid())),
		"sibling": childs.isKin(int64(sibling)), "stranger": childs.isKin(int64(os.Getpid())), "nobody": ours.isKin(0),
	}
	want := map[string]bool{"born": true, "child": true, "thread": true, "sibling": true, "stranger": false, "nobody": false}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestGrowthFollowsMemory(t *testing.T) {
	shell := exec.CommandContext(t.Context(), "sh", "-c", "read x; echo 1; read y")
	in, _ := shell.StdinPipe()
	out, _ := shell.StdoutPipe()
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	g := growthOf(t, shell.Process.Pid)
	for began, resized := time.Now(), true; resized; resized, _ = g.Resized() {
		if time.Since(began) > time.Minute {
			t.Fatal("a process that sleeps is resized for ever")
		}
	}
	fmt.Fprintf(in, "%0100000d\n", 0)
	if _, err := fmt.Fscan(out, new(int)); err != nil {
		t.Fatal(err)
	}
	if resized, ended := g.Resized(); !resized || ended {
		t.Errorf("after it has grown: resized %t, ended %t", resized, ended)
	}
	_, _ = in.Close(), shell.Wait() // its last read fails
	if resized, ended := g.Resized(); !resized || !ended {
		t.Errorf("after its end: resized %t, ended %t", resized, ended)
	}
}
