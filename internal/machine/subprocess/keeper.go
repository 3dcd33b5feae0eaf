//go:build unix

package subprocess

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"felix/internal/machine/host"
	"felix/internal/machine/sched"
)

// A keeper is this program, started again to run one command. On Linux it adopts the command's orphans, so all descendants
// stay below it, even in another process group or session. It ends them when the command ends, and when its stdin closes.
// That happens however its parent ends, and the keeper is not in its parent's process group.

// leftRunning begins the line in which the keeper reports what it could not end.
const leftRunning = "left running: "

// SuccessorEnv may name a program, in the environment of a kept command. If that program exists when the command has ended by
// itself and with success, it takes the command's place. It can wait for what the command has started elsewhere.
const SuccessorEnv = "LATENCYDEMO_SUCCESSOR"

const (
	reportFD    = 3               // on which an empty line says that the keeper is ready, a second how the command has ended, a third what is left
	killTimeout = 5 * time.Second // after which the keeper gives up on a process that it cannot kill
)

// So every program that can start a keeper can also be one, before its own start-up.
func init() {
	if len(os.Args) > 1 && os.Args[0] == host.KeeperName {
		syscall.CloseOnExec(reportFD)
		keep(os.Args[1:], os.NewFile(reportFD, "report"))
		syscall.Exit(0) // os.Exit would take a second under the race detector
	}
}

// keep runs the command, and returns when all descendants have ended.
func keep(args []string, report io.Writer) {
	terminate, orphaned := make(chan os.Signal, 1), make(chan struct{})
	signal.Notify(terminate, syscall.SIGTERM, syscall.SIGHUP)
	fmt.Fprintln(report)
	successor := os.Getenv(SuccessorEnv)
	var command int
	err := cmp.Or(os.Unsetenv(SuccessorEnv), adoptOrphans())
	if err == nil {
		command, err = startKept(args...) // init runs on the main thread
	}
	if err != nil {
		fmt.Fprintln(report, err)
		return
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // an error is an end too
		close(orphaned)
	}()
	var terminating atomic.Bool
	commandEnded, allEnded := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(allEnded)
		runtime.LockOSThread()
		for {
			var status syscall.WaitStatus
			pid, err := syscall.Wait4(-1, &status, 0, nil)
			if err != nil && !errors.Is(err, syscall.EINTR) {
				return
			}
			if pid == command && status == 0 && successor != "" && !terminating.Load() {
				if next, err := startKept(successor); err == nil {
					command, successor = next, ""
				}
			}
			if pid == command {
				fmt.Fprintln(report, uint32(status))
				command = 0 // the id may be used again
				close(commandEnded)
			}
		}
	}()

	select {
	case <-terminate: // the others may outlive the command while they end in their own way
		terminating.Store(true)
		signalDescendants(syscall.SIGTERM)
		select {
		case <-allEnded:
		case <-orphaned:
		}
	case <-commandEnded:
	case <-orphaned:
	}
	for began := time.Now(); ; { // a process may start another before the signal reaches it
		left := signalDescendants(syscall.SIGKILL)
		select {
		case <-allEnded:
			return
		case <-time.After(10 * time.Millisecond):
		}
		if time.Since(began) > killTimeout && len(left) > 0 {
			fmt.Fprintln(report, leftRunning+strings.Join(left, ", "))
			return
		}
	}
}

// startKept starts a child of the keeper, which dies with the calling thread.
func startKept(args ...string) (pid int, err error) {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = os.Stdout, os.Stderr, &syscall.SysProcAttr{}
	dieWithParent(cmd.SysProcAttr)
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	return cmd.Process.Pid, nil
}

// Kept is a command that runs under a keeper. Its Process is the keeper, which exits when all descendants have ended.
type Kept struct {
	Process

	ready  chan struct{} // closed when SIGTERM can no longer kill the keeper itself
	ended  string        // how the command has ended
	status int           // the same, as a shell would tell it
	left   string
}

// Keep starts cmd, which must have no stdin and no extra files. It gets the timer slack, unless that is 0. The caller must
// call Kill or Stop.
func Keep(cmd *exec.Cmd, slack time.Duration) (*Kept, error) {
	self, err := ownProgram()
	if err != nil {
		return nil, err
	}
	reports, reporter, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer reporter.Close() // the keeper has its own copy
	cmd.Path, cmd.Args, cmd.ExtraFiles = self, append([]string{host.KeeperName, cmd.Path}, cmd.Args[1:]...), []*os.File{reporter}
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, OutputGrace
	lifeline, err := cmd.StdinPipe()
	if err == nil {
		err = sched.WithTimerSlack(slack, cmd.Start)
	}
	if err != nil {
		return nil, errors.Join(err, reports.Close())
	}
	exited := make(chan struct{})
	k := &Kept{Process: Process{PID: cmd.Process.Pid, Exited: exited, leader: cmd.Process}, ready: make(chan struct{})}
	k.kill = func() {
		_ = lifeline.Close()      // fails if it is closed already
		k.Signal(syscall.SIGCONT) // in case the server's process group was stopped
	}
	go func() {
		defer close(exited)
		defer reports.Close()
		_, _ = reports.Read(make([]byte, len("\n"))) // fails if the keeper was killed
		close(k.ready)
		report, _ := io.ReadAll(reports) // empty if the keeper was killed
		KillGroup(cmd.Process)           // for that case, and other systems; until Wait, no other group can have this id
		_ = cmd.Wait()                   // the keeper's own status says nothing
		ended, left, _ := strings.Cut(string(report), leftRunning)
		k.ended, k.status = endingOf(strings.TrimSpace(ended))
		k.left = strings.TrimSpace(left)
	}()
	return k, nil
}

// BySignal plus the number of a signal is the exit status of a command that this signal has ended.
const BySignal = 128

// endingOf reads the first line of a keeper's report: the wait status of the command, or why it did not start.
func endingOf(line string) (how string, status int) {
	const cannotRun = 126
	n, err := strconv.ParseUint(line, 10, 32)
	switch wait := syscall.WaitStatus(n); {
	case line == "":
		return "SIGKILL", BySignal + int(syscall.SIGKILL)
	case err != nil:
		return line, cannotRun
	case wait.Signaled():
		return signalName(wait), BySignal + int(wait.Signal())
	default:
		return fmt.Sprint("exit code ", wait.ExitStatus()), wait.ExitStatus()
	}
}

// Status waits for Exited, and returns the exit status of the command as a shell would tell it.
func (k *Kept) Status() int {
	<-k.Exited
	return k.status
}

// Stop sends SIGTERM to all descendants, and kills those that are left after patience. It reports whether any was.
func (k *Kept) Stop(patience time.Duration) (killed bool) {
	deadline := time.Now().Add(patience)
	select {
	case <-k.ready:
		k.Signal(syscall.SIGTERM)
	case <-time.After(patience):
	}
	return k.AwaitOrKill(time.Until(deadline), nil) != InTime
}

// Ending waits for Exited. It returns how the command has ended, as "exit code 3" or "SIGKILL", and names the descendants that
// could not be killed.
func (k *Kept) Ending() (how, left string) {
	<-k.Exited
	return k.ended, k.left
}
