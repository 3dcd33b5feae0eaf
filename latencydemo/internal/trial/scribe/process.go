package scribe

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"felix/internal/machine/sched"
)

// arg is the only argument of a scribe's process.
const arg = "role-scribe"

// Main runs this process as a scribe if args ask for that, and returns the exit code and true at its end.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer) (code int, isScribe bool) {
	if len(args) != 1 || args[0] != arg {
		return 0, false
	}
	// These reach the whole process group, and the runner then drains. If it is killed, there is a last version to store.
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	// On a busy processor, the lowest priority gets about 0.1 s in half a minute. That is too little for a short period, and beside
	// a load without a limit, which has no latency to spare.
	const shortPeriod = time.Second
	giveWay := func(b *Brief) (background *sched.Background) {
		if !b.Case.MeasuresThroughput() && b.Every > shortPeriod {
			background, _ = sched.GoToBackground() // it works without
		}
		return background
	}
	if err := serve(stdin, stdout, giveWay); err != nil {
		fmt.Fprintf(stderr, "%s: %v\n", arg, err)
		return 1, true
	}
	return 0, true
}

// Handle is the runner's end of a scribe. Neither Start nor Send waits for it.
type Handle struct {
	letters chan Letter
	tell    func(line string)
	failed  atomic.Bool
	pid     atomic.Int64
	quit    chan struct{}
	gone    chan struct{}
}

// Start starts a scribe, whose lines go to tell. inProcess is for a simulated machine, which has no other processes.
func Start(b Brief, inProcess bool, tell func(line string)) *Handle {
	const room = 4096 // for minutes in which the scribe gets no CPU
	h := &Handle{letters: make(chan Letter, room), tell: tell, quit: make(chan struct{}), gone: make(chan struct{})}
	go func() {
		defer close(h.gone)
		open := h.openProcess
		if inProcess {
			open = openGoroutine
		}
		if e, err := open(); err != nil {
			h.fail(err)
		} else {
			h.converse(b, e)
		}
	}()
	return h
}

// ends connect the runner with a scribe.
type ends struct {
	input  io.WriteCloser
	output io.Reader
	kill   func()
	wait   func() error // after the end of output
}

func (h *Handle) openProcess() (e ends, err error) {
	binary, err := os.Executable()
	if err != nil {
		return e, err
	}
	cmd := exec.Command(binary, arg)
	if e.input, err = cmd.StdinPipe(); err != nil {
		return e, err
	}
	if e.output, err = cmd.StdoutPipe(); err != nil {
		return e, err
	}
	cmd.Stderr = cmd.Stdout
	if err = cmd.Start(); err != nil {
		return e, err
	}
	h.pid.Store(int64(cmd.Process.Pid))
	e.kill, e.wait = func() { _ = cmd.Process.Kill() }, cmd.Wait // Kill fails only if it has ended
	return e, nil
}

func openGoroutine() (ends, error) {
	stdin, input := io.Pipe()
	output, stdout := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		ended <- serve(stdin, stdout, func(*Brief) *sched.Background { return nil })
		_, _ = stdin.Close(), stdout.Close() // cannot fail
	}()
	return ends{input: input, output: output, kill: func() { _ = input.Close() }, wait: func() error { return <-ended }}, nil
}

// converse returns when the scribe has ended.
func (h *Handle) converse(b Brief, e ends) {
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() {
		<-h.quit
		e.kill()
	})
	writing.Go(func() {
		out := json.NewEncoder(e.input)
		for err := out.Encode(b); err == nil; {
			select {
			case letter := <-h.letters:
				err = out.Encode(letter)
			case <-h.quit:
				return
			}
		}
		_ = e.input.Close() // it has most likely ended already
	})
	for lines := bufio.NewScanner(e.output); lines.Scan(); {
		h.tell(lines.Text())
	}
	h.fail(fmt.Errorf("the process for that has ended: %w", cmp.Or(e.wait(), io.EOF)))
}

// fail says once why the scribe is of no further use, unless the trial is over.
func (h *Handle) fail(err error) {
	select {
	case <-h.quit:
	default:
		if !h.failed.Swap(true) {
			tellWrapped(h.tell, "the run goes on, but is no longer reported or stored before its end: "+err.Error())
		}
	}
}

// Send queues a letter. After one that is lost it sends no others, because the gap would look like a stall.
func (h *Handle) Send(letter Letter) {
	if h.failed.Load() {
		return
	}
	select {
	case h.letters <- letter:
	default:
		h.fail(errors.New("the process for that does not keep up"))
	}
}

// PID returns the id of the process, or 0 if it has not started yet.
func (h *Handle) PID() int { return int(h.pid.Load()) }

// Stop ends the scribe at once. It does not wait long for one that a disk holds up.
func (h *Handle) Stop() {
	const patience = 3 * time.Second
	close(h.quit)
	select {
	case <-h.gone:
	case <-time.After(patience):
	}
}
