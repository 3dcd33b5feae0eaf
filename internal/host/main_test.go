package host

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// The test binary also plays the other processes that the tests need.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == lockHolderArg {
		os.Exit(holdLock(os.Args[2]))
	}
	if len(os.Args) > 1 && os.Args[1] == gapWatcherArg {
		os.Exit(watchGaps(os.Args[2]))
	}
	if len(os.Args) > 1 && os.Args[1] == slackTakerArg {
		os.Exit(takeSlack())
	}
	if len(os.Args) > 1 && os.Args[1] == awakeKeeperArg {
		os.Exit(keepAwake())
	}
	goleak.VerifyTestMain(m)
}

const lockHolderArg = "hold-the-machine-lock"

// holdLock plays another measuring command. It takes the lock, prints "held", and keeps the lock until its stdin
// closes.
func holdLock(mode string) int {
	release, err := Lock(context.Background(), mode == "wait", func(text string) { fmt.Println(text) })
	if err != nil {
		fmt.Println("refused:", err)
		return 1
	}
	fmt.Println("held")
	_, _ = io.Copy(io.Discard, os.Stdin)
	release()
	return 0
}

const gapWatcherArg = "watch-for-gaps"

// watchGaps plays a process that watches for gaps. It prints "watching", is idle or busy as told, and prints its gaps
// when its stdin closes.
func watchGaps(work string) int {
	w := WatchGaps()
	if work == "deaf" { // like a process in a paused virtual machine, which gets no SIGCONT
		signal.Reset(syscall.SIGCONT)
	}
	if work == "busy" {
		for range 3 {
			go func() {
				for n := 0; ; n++ {
					if n%1_000_000 == 0 {
						runtime.Gosched()
					}
				}
			}()
		}
	}
	fmt.Println("watching")
	_, _ = io.Copy(io.Discard, os.Stdin)
	for _, g := range w.Stop() {
		fmt.Println(g.Length.Milliseconds(), g.Continued)
	}
	return 0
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
		err = KeepAwake(cpus)
	}
	if err != nil {
		fmt.Println(err)
		return 1
	}
	fmt.Println("awake")
	_, _ = io.Copy(io.Discard, os.Stdin)
	return 0
}
