package session

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/subprocess"
)

// Process describes a process of latencydemo, which runs one trial and prints its record: a line of JSON with the results.
type Process struct {
	Binary  string   // latencydemo
	Launch  []string // the command that runs the binary on several machines, such as srun; nil = it runs here
	Args    []string // without the flags that say where the record goes
	Out     string   // the directory for results that are too large for the record; "" = none are wanted
	Env     []string
	Timeout time.Duration   // after which the process is killed with all that it started; 0 = never
	Lost    <-chan struct{} // closed when the broker that the trial measures has ended; then the process is killed
	Stderr  io.Writer       // gets the stderr of the process; nil: Ending.Output keeps it
}

// Ending describes how a process ended.
type Ending struct {
	StartedAt     time.Time
	Took          time.Duration
	Record        *runrecord.Record // nil: it left none
	NoRecord      error             // why Record is nil
	ExitCode      int               // -1: a signal ended it
	Signal        string            // the name of that signal
	TimedOut      bool              // killed at the timeout
	Quit          bool              // killed because the user quit
	BrokerFailure string            // what went wrong with the broker of the trial, if the caller has started one; "" = nothing
	Output        []byte            // the last 64 KiB that it printed
}

// Describe says in a few words how the process ended. timeout is the limit that the process had.
func (e *Ending) Describe(timeout time.Duration) string {
	switch {
	case e.BrokerFailure != "":
		return e.BrokerFailure
	case e.TimedOut:
		return fmt.Sprintf("killed at the timeout of %v (%s)", timeout, e.Signal)
	case e.Signal != "":
		return "ended by " + e.Signal
	}
	return fmt.Sprintf("exit code %d", e.ExitCode)
}

// Run starts the process in a group of its own and waits for its end. When stop.Soft ends, the process gets one signal and
// drains: it publishes no more and waits for the messages on their way. At the timeout, or when stop.Hard ends, the whole group
// is killed. The error means that the process could not be started.
func (p Process) Run(stop cli.Stops) (*Ending, error) {
	var last lastLine // of stdout: the record
	var printed subprocess.Tail
	cmd := p.command()
	cmd.Env, cmd.Stdout, cmd.Stderr = p.Env, io.MultiWriter(&last, &printed), p.Stderr
	if p.Stderr == nil {
		cmd.Stderr = &printed
	}
	e := &Ending{StartedAt: time.Now()}
	exited, err := subprocess.Start(cmd)
	if err != nil {
		return nil, fmt.Errorf("start a trial: %w", err)
	}
	p.wait(stop, cmd.Process, exited, e)
	subprocess.KillGroup(cmd.Process) // even if it has ended, because it may have left processes behind
	<-exited
	e.Took = time.Since(e.StartedAt)
	e.ExitCode, e.Signal = cmd.ProcessState.ExitCode(), subprocess.SignalName(cmd.ProcessState)
	e.Output = printed.Bytes()
	e.Record, e.NoRecord = parseRecord(last.Line(), e.Output)
	return e, nil
}

func (p Process) command() *exec.Cmd {
	args := append(slices.Clone(p.Args), "--json", "-") // print the record as the last line of stdout
	if p.Out != "" {
		args = append(args, "--out", p.Out)
	}
	if len(p.Launch) > 0 {
		return exec.Command(p.Launch[0], slices.Concat(p.Launch[1:], []string{p.Binary}, args)...)
	}
	cmd := exec.Command(p.Binary, args...)
	cmd.Args[0] = filepath.Join(filepath.Dir(p.Binary), BenchFile) // its name is latencydemo, even if the file has another one
	return cmd
}

// softSignal asks the process to drain. srun passes SIGTERM on to all machines. A single SIGINT only makes it print the
// state of the job.
func (p Process) softSignal() os.Signal {
	if len(p.Launch) > 0 {
		return syscall.SIGTERM
	}
	return os.Interrupt
}

// wait returns when the process has exited or must be killed: at the timeout, when the user quits, or when the broker is lost.
// It sets e.TimedOut and e.Quit.
func (p Process) wait(stop cli.Stops, process *os.Process, exited <-chan struct{}, e *Ending) {
	var timeout <-chan time.Time
	if p.Timeout > 0 {
		timeout = time.After(p.Timeout)
	}
	soft := stop.Soft.Done()
	for {
		select {
		case <-exited:
		case <-soft:
			soft = nil                         // one signal is enough
			_ = process.Signal(p.softSignal()) // fails if it has just ended
			continue
		case <-timeout:
			e.TimedOut = true
		case <-stop.Hard.Done():
			e.Quit = true
		case <-p.Lost:
		}
		return
	}
}

// parseRecord reads the record in the last line of stdout. If stdout is empty, the error says what else was printed.
func parseRecord(line, output []byte) (*runrecord.Record, error) {
	if len(line) == 0 {
		return nil, errors.New(cmp.Or(lastErrorLine(output), "latencydemo printed no record"))
	}
	rec, err := runrecord.Parse(line)
	if err != nil {
		return nil, fmt.Errorf("the last line that latencydemo printed is not a record: %w", err)
	}
	return rec, nil
}

// lastErrorLine returns the last error message of latencydemo in an output, or "".
func lastErrorLine(output []byte) string {
	text := ""
	for line := range strings.Lines(string(output)) {
		if said, ok := strings.CutPrefix(line, "latencydemo: "); ok && !strings.HasPrefix(said, "hint: ") {
			text = strings.TrimSpace(said)
		}
	}
	return text
}

// TokenEnv is an environment variable with the token that the processes of a trial on several machines share. Its name does
// not begin with FELIX_, because those variables are settings, and records show them.
const TokenEnv = "LATENCYDEMO_TOKEN"
