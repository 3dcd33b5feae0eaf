package trial

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"

	"felix/internal/host"
)

// awake keeps idle processors from halting during a trial, so that their wake-up time does not inflate the latencies. It first
// asks the kernel, which requires root. Otherwise it starts a child process that runs busy loops.
//
// Over 8 trials each, the median p50 latency of single messages was 183 us with halting processors, 156 us with the kernel
// request and 149 us with busy loops. Only the busy loops reduced throughput.
type awake struct {
	how    string        // the method in use, for the record: "kernel", "busy loops", or "" for neither
	kernel io.Closer     // withdraws the kernel request; nil unless that method is in use
	loops  *localProcess // runs the busy loops; nil unless that method is in use
}

// start keeps the processors awake until stop is called. A trial on several machines consists of several instances of this
// program (ranks). onlyRank is true if no other rank shares this machine.
func (a *awake) start(onlyRank bool) error {
	kernel, kernelErr := host.AskForAwake()
	if kernelErr == nil {
		a.how, a.kernel = "kernel", kernel
		return nil
	}
	if !onlyRank {
		// The kernel divides CPU time between sessions and between cgroups, regardless of the priority of their threads. Even at
		// the lowest priority, the busy loops of one rank would take half of the CPU time from another rank.
		return fmt.Errorf("%w; busy loops would take time from the other ranks on this machine", kernelErr)
	}
	if quota := host.Facts().CPUQuotaCores; quota != nil {
		return fmt.Errorf("%w; busy loops would use up this process's limit of %.1f processors", kernelErr, *quota)
	}
	return a.startLoops()
}

// awakeRole is the command-line argument that makes this program run playAwake.
const awakeRole = "awake"

func (a *awake) startLoops() error {
	loops, err := startLocalRole(awakeRole, os.Stderr)
	if err != nil {
		return err
	}
	if _, err := bufio.NewReader(loops).ReadByte(); err != nil { // the process prints a line when the loops run
		return errors.Join(fmt.Errorf("start busy loops: %w", err), loops.Close(), loops.Wait())
	}
	a.how, a.loops = "busy loops", loops
	return nil
}

// cpuNs returns the CPU time that the busy loops have used so far, in ns, or 0 if there are no busy loops.
func (a *awake) cpuNs() int64 {
	if a.loops == nil {
		return 0
	}
	usage, _ := host.UsageOf(a.loops.cmd.Process.Pid) // fails only after stop
	return usage.CPUNs()
}

// stop lets the processors halt again.
func (a *awake) stop() {
	if a.kernel != nil {
		_ = a.kernel.Close() // no buffered data can be lost
	}
	if a.loops != nil {
		_ = a.loops.Close()
		_ = a.loops.Wait() // the exit status is irrelevant
	}
}

// playAwake is the main function of the busy-loop process. It runs until stdin closes and returns the exit code.
func playAwake(stdin io.Reader, stdout, stderr io.Writer) int {
	cpus, err := host.Affinity()
	if err == nil {
		err = host.KeepAwake(cpus)
	}
	if err != nil {
		fmt.Fprintf(stderr, "%s: %v\n", awakeRole, err)
		return 1
	}
	fmt.Fprintln(stdout, "awake")
	_, _ = io.Copy(io.Discard, stdin)
	return 0
}
