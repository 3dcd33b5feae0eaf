package usage

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"

	"felix/internal/host"
	"felix/internal/host/sched"
	"felix/latencydemo/internal/trial/role"
)

// awake keeps idle processors from halting during a trial, so that their wake-up time does not inflate
// the latencies. It first asks the kernel, which requires root. Otherwise it starts a child process
// that runs busy loops. The p50 latency of single messages, as the median of 8 trials each:
//
//	halting processors   183 us
//	kernel request       156 us
//	busy loops           149 us, but only this method reduced throughput
type awake struct {
	how    string             // awakeByKernel, awakeByLoops, or "" if neither is in use
	kernel io.Closer          // withdraws the kernel request; nil unless that method is in use
	loops  *role.LocalProcess // runs the busy loops; nil unless that method is in use
}

// The names of the two methods in a trial's record.
const (
	awakeByKernel = "kernel"
	awakeByLoops  = "busy loops"
)

// AwakeRole is the command-line argument that makes this program run PlayAwake.
const AwakeRole = "awake"

// start keeps the processors awake until stop is called. A trial on several machines consists of
// several instances of this program, called ranks. onlyRank is true if no other rank shares this machine.
func (a *awake) start(onlyRank bool) error {
	kernel, kernelErr := sched.DisableIdleHalt()
	if kernelErr == nil {
		a.how = awakeByKernel
		a.kernel = kernel
		return nil
	}
	if !onlyRank {
		// The kernel divides CPU time between sessions and between cgroups, regardless of the priority
		// of their threads. Even at the lowest priority, the busy loops of one rank would take half of
		// the CPU time from another rank.
		return fmt.Errorf("%w; busy loops would take time from the other ranks on this machine", kernelErr)
	}
	if quota := host.Facts().CPUQuotaCores; quota != nil {
		return fmt.Errorf("%w; busy loops would use up this process's limit of %.1f processors", kernelErr, *quota)
	}
	return a.startLoops()
}

// startLoops starts the busy-loop process, and waits for the line that it prints once the loops run.
func (a *awake) startLoops() error {
	loops, err := role.StartLocal(AwakeRole, os.Stderr)
	if err != nil {
		return err
	}
	if _, err := bufio.NewReader(loops).ReadByte(); err != nil {
		return errors.Join(fmt.Errorf("start busy loops: %w", err), loops.Close(), loops.Wait())
	}
	a.how = awakeByLoops
	a.loops = loops
	return nil
}

// cpuNs returns the CPU time that the busy loops have used so far, in ns by CPU, or nil if there are no busy loops.
func (a *awake) cpuNs() map[int]int64 {
	if a.loops == nil {
		return nil
	}
	return host.CPUNsByCPU(a.loops.PID())
}

// stop lets the processors halt again.
func (a *awake) stop() {
	if a.kernel != nil {
		_ = a.kernel.Close() // no buffered data can be lost
	}
	if a.loops != nil {
		_ = a.loops.Close() // closes its stdin, which makes it exit
		_ = a.loops.Wait()  // the exit status is irrelevant
	}
}

// PlayAwake is the main function of the busy-loop process. It runs until stdin closes and returns the exit code.
func PlayAwake(stdin io.Reader, stdout, stderr io.Writer) int {
	cpus, err := sched.Affinity()
	if err == nil {
		err = sched.KeepAwake(cpus)
	}
	if err != nil {
		fmt.Fprintf(stderr, "%s: %v\n", AwakeRole, err)
		return 1
	}
	fmt.Fprintln(stdout, "awake")
	_, _ = io.Copy(io.Discard, stdin) // blocks until the parent closes stdin or dies
	return 0
}
