package sentinel

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"felix/internal/machine/sched"
)

// Process is a running sentinel. It ends with Stop, or with the process that has started it.
type Process struct {
	cmd   *exec.Cmd
	stdin io.Closer // the process ends when it closes
	board board
	taken tally
}

// Start runs command, which must call Main with the further argument that Start adds. It returns when the threads run.
func Start(command []string, plan Plan) (*Process, error) {
	arg, err := json.Marshal(plan)
	if err != nil {
		return nil, err
	}
	fd, err := unix.MemfdCreate("sentinel", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("memfd_create", err)
	}
	file := os.NewFile(uintptr(fd), "sentinel")
	defer file.Close()
	if err := file.Truncate(int64(boardBytes)); err != nil {
		return nil, err
	}
	p := &Process{cmd: exec.Command(command[0], command[1:]...)}
	if p.board, err = openBoard(fd); err != nil {
		return nil, err
	}
	p.cmd.Args = append(p.cmd.Args, string(arg))
	p.cmd.ExtraFiles, p.cmd.Stderr = []*os.File{file}, os.Stderr
	if err := p.start(); err != nil {
		p.Stop()
		return nil, err
	}
	return p, nil
}

func (p *Process) start() (err error) {
	if p.stdin, err = p.cmd.StdinPipe(); err != nil {
		return err
	}
	stdout, err := p.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := p.cmd.Start(); err != nil {
		return err
	}
	if _, err := stdout.Read(make([]byte, 1)); err != nil {
		return fmt.Errorf("the process that checks the machine's speed has ended: %w", err)
	}
	return nil
}

// PID returns the id of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Take returns the readings since the previous call. It makes no system call. It is not safe for concurrent use.
func (p *Process) Take() Readings {
	before := p.taken
	p.taken = tally(p.board.shared().tally.Load())
	return (p.taken - before).readings()
}

// LetHalt ends the busy loops by the next reading. The readings go on.
func (p *Process) LetHalt() { p.board.shared().letHalt.Store(true) }

// Stop ends the process and waits for it. Take must not be called any more.
func (p *Process) Stop() {
	if p.cmd.Process != nil {
		_ = p.cmd.Process.Kill() // it has nothing to save, and may have ended
		_ = p.cmd.Wait()
	}
	_ = unix.Munmap(p.board)
}

// board is the memory that both processes share. A pipe would have a lock, and the trial could come to wait for
// a thread of the lowest priority.
type board []byte

// shared is the content of a board.
type shared struct {
	tally   atomic.Uint64
	letHalt atomic.Bool
}

const (
	boardBytes = int(unsafe.Sizeof(shared{}))
	boardFD    = 3 // the first of exec.Cmd.ExtraFiles
)

func openBoard(fd int) (board, error) {
	b, err := unix.Mmap(fd, 0, boardBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	return b, os.NewSyscallError("mmap", err)
}

func (b board) shared() *shared { return (*shared)(unsafe.Pointer(&b[0])) }

// Main is the main function of the process. It returns when stdin closes, and the process must then exit.
func Main(arg string, stdin io.Reader, stdout io.Writer) error {
	var plan Plan
	if err := json.Unmarshal([]byte(arg), &plan); err != nil {
		return err
	}
	b, err := openBoard(boardFD)
	if err != nil {
		return err
	}
	cpus := slices.Compact(slices.Sorted(slices.Values(slices.Concat(plan.CPUs, plan.Awake))))
	ended := make(chan error, len(cpus)+1)
	if err := sched.WhenIdle(cpus, func(cpu int) { ended <- plan.run(cpu, b) }); err != nil {
		return err
	}
	fmt.Fprintln(stdout, "ready")
	go func() {
		_, err := io.Copy(io.Discard, stdin)
		ended <- err
	}()
	return <-ended
}

// run is the thread of one processor. It returns only with an error.
func (p Plan) run(cpu int, b board) error {
	wait := func(d time.Duration) {
		if slices.Contains(p.Awake, cpu) && !b.shared().letHalt.Load() {
			sched.Spin(d)
		} else {
			sleep(d)
		}
	}
	for p.Every == 0 || !slices.Contains(p.CPUs, cpu) {
		wait(DefaultEvery)
	}
	return watch(b, func() { wait(p.Every) })
}

// watch takes readings until that fails.
func watch(b board, wait func()) error {
	const attempts = 8 // beside single messages, a processor is seldom free for 20 us
	sockets, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return os.NewSyscallError("socketpair", err)
	}
	datagram := new([datagramBytes]byte)
	for {
		var reading tally
		for try := 0; try < attempts && reading == 0; try++ {
			if reading, err = read(sockets, datagram); err != nil {
				return err
			}
		}
		b.shared().tally.Add(uint64(reading))
		wait()
	}
}

// read returns one reading, which is empty if it was disturbed. Its system calls are raw, because others would wake further
// threads of the runtime.
func read(sockets [2]int, datagram *[datagramBytes]byte) (tally, error) {
	var took [3]time.Duration // the first round fills the caches
	before := preemptions()
	for round := range took {
		began := time.Now()
		_, _, sent := unix.RawSyscall(unix.SYS_WRITE, uintptr(sockets[0]), uintptr(unsafe.Pointer(datagram)), datagramBytes)
		_, _, received := unix.RawSyscall(unix.SYS_READ, uintptr(sockets[1]), uintptr(unsafe.Pointer(datagram)), datagramBytes)
		if took[round] = time.Since(began); sent != 0 || received != 0 {
			return 0, fmt.Errorf("exchange a datagram: %w", max(sent, received))
		}
	}
	if preemptions() != before { // a steady load can lengthen both rounds alike
		return 0, nil
	}
	return tallyOf(took[1], took[2]), nil
}

// preemptions returns how often the calling thread has lost its processor.
func preemptions() int64 {
	var usage unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_THREAD, &usage) // cannot fail with these arguments
	return int64(usage.Nivcsw)                     // it has 32 bits on some processors
}

// sleep keeps its place in the runtime, so the collector can stop it only at a call such as time.Until, and sends signals until it has.
// The time that an interrupted nanosleep reports as left is of no use: it includes the timer slack, and so grows with each signal.
func sleep(d time.Duration) {
	for end := time.Now().Add(d); d > 0; d = time.Until(end) {
		left := unix.NsecToTimespec(int64(d))
		_, _, _ = unix.RawSyscall(unix.SYS_NANOSLEEP, uintptr(unsafe.Pointer(&left)), 0, 0)
	}
}
