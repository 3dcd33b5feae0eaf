package sched

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// The test binary also plays the other processes that the tests need.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == slackTakerArg {
		os.Exit(takeSlack())
	}
	if len(os.Args) > 1 && os.Args[1] == awakeKeeperArg {
		os.Exit(keepAwake())
	}
	if len(os.Args) > 1 && os.Args[1] == backgroundWorkerArg {
		os.Exit(workInBackground())
	}
	goleak.VerifyTestMain(m)
}

const slackTakerArg = "take-a-timer-slack"

// takeSlack starts the program anew with another timer slack, from a thread that is not the first. Then it prints
// "done" and waits until its stdin closes.
func takeSlack() int {
	runtime.LockOSThread() // keeps the first thread for this goroutine
	failed := make(chan error)
	go func() { failed <- RestartWithTimerSlack(3 * time.Millisecond) }()
	if err := <-failed; err != nil {
		fmt.Println(err)
		return 1
	}
	fmt.Println("done")
	_, _ = io.Copy(io.Discard, os.Stdin)
	return 0
}

const awakeKeeperArg = "keep-awake"

// keepAwake plays a process that keeps all processors awake until its stdin closes.
func keepAwake() int {
	cpus, err := Affinity()
	if err == nil {
		err = WhenIdle(cpus, func(int) { Spin(time.Hour) })
	}
	if err != nil {
		fmt.Println(err)
		return 1
	}
	fmt.Println("awake")
	_, _ = io.Copy(io.Discard, os.Stdin)
	return 0
}
