package trial

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"

	"felix/internal/host"
)

// awake keeps idle processors from halting while a trial runs. Otherwise latencies include the time in which they wake up. The
// kernel does so if asked, which only root may do. Without root, a process of its own runs busy loops. Of 8 trials each, the
// median p50 of single messages was 183 us with processors that halt, 156 us with the kernel's help and 149 us with busy
// loops. Throughput was lower with busy loops only.
type awake struct {
	how    string        // for the record: "kernel", "busy loops", or "" for neither
	kernel io.Closer     // ends the kernel's help; nil without it
	loops  *localProcess // the process with busy loops; nil without one
}

// start keeps the processors awake until stop. In a trial on several machines, each runs this program at least once, as a rank.
// alone says that no other rank is on this machine.
func (a *awake) start(alone bool) error {
	kernel, refused := host.AskForAwake()
	if refused == nil {
		a.how, a.kernel = "kernel", kernel
		return nil
	}
	if !alone {
		// The kernel shares the processors between sessions and between cgroups, whatever runs in them. So the loops of
		// one rank would take half of the time from the next one, although they have the lowest priority.
		return fmt.Errorf("%w; busy loops would take time from the other ranks on this machine", refused)
	}
	if quota := host.Facts().CPUQuotaCores; quota != nil {
		return fmt.Errorf("%w; busy loops would use up this process's limit of %.1f processors", refused, *quota)
	}
	return a.startLoops()
}

// awakeRole is the argument with which this program runs playAwake.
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

// cpuNs returns the CPU time of the busy loops so far, in ns. It returns 0 without loops.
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
		_ = a.kernel.Close() // has no data to lose
	}
	if a.loops != nil {
		_ = a.loops.Close()
		_ = a.loops.Wait() // it has nothing to report
	}
}

// playAwake is the main function of the process with busy loops. It returns when stdin closes.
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
