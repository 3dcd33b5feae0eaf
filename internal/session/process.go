package session

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/machine/subprocess"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session/builds"
	"felix/internal/small/secret"
)

// Process describes one invocation of latencydemo. The process runs one trial and prints the trial's record, a
// line of JSON with the results, as the last line of its stdout.
type Process struct {
	Binary  string          // path of latencydemo
	Launch  []string        // command that starts Binary on several machines, such as srun; nil = run locally
	Args    []string        // arguments, except --json and --out, which Run adds
	Out     string          // optional directory for results that are too large for the record
	Env     []string        // the complete environment
	Timeout time.Duration   // the process group is killed after this long; 0 = no timeout
	Lost    <-chan struct{} // closed if the broker under test exits; the process is then killed
	Slack   time.Duration   // the timer slack that it needs, which spares it a restart; 0 = unknown
	Files   []*os.File      // inherited from descriptor 3 on
	Stderr  io.Writer       // receives the process's stderr; if nil, stderr goes to Ending.Output

	// Overran is told of each phase that takes long. If it returns true, Timeout counts from the limit of that phase. Optional.
	Overran func(failures.Overrun) (wait bool)
	Noticed func(text string) // is told each failures.WriteNotice at once, if Overran is set too. Optional.
	// Progressed is likewise told each failures.WriteProgress.
	Progressed func(text string)
}

// Ending describes how a process ended.
type Ending struct {
	StartedAt time.Time
	Took      time.Duration

	// What the process printed.
	Record   *runrecord.Record // nil if the process printed no record
	NoRecord error             // why Record is nil
	Printed

	// Why it ended.
	ExitCode int    // -1 if a signal ended the process
	Signal   string // the name of that signal
	TimedOut bool   // killed at the timeout
	Quit     bool   // killed because the user quit

	BrokerFailure finding.Finding // of a broker that the caller started for the trial, if any
}

// Describe returns a short description of how the process ended, such as "exit code 1". Pass the
// process's Timeout as timeout.
func (e *Ending) Describe(timeout time.Duration) string {
	switch {
	case e.BrokerFailure.Found():
		return e.BrokerFailure.Text
	case e.TimedOut:
		return fmt.Sprintf("killed at the timeout of %v (%s)", timeout, e.Signal)
	case e.Signal != "":
		return "ended by " + e.Signal
	}
	return fmt.Sprintf("exit code %d", e.ExitCode)
}

// Printed is what a latencydemo has printed beside its record.
type Printed struct {
	Output    []byte             // the last 64 KiB, without secrets and without the lines that hold the following
	Complaint failures.Complaint // the first line of the error with which it has ended, if any, and the hint
	Failure   finding.Finding    // what it has reported in place of a record, if anything
}

// These are in the environment of a latencydemo whose stderr goes to readPrinted.
const (
	wantFailure   = failures.FailureEnv + "=1"
	wantComplaint = failures.ComplaintEnv + "=1"
	wantOverruns  = failures.OverrunEnv + "=1"
)

// readPrinted takes apart the output of a latencydemo that has run with args.
func readPrinted(output []byte, args []string) (p Printed) {
	hide := func(text string) string { return secret.Hide(text, args...) }
	output, c, told := failures.CutComplaint(failures.WithoutProgress(failures.WithoutOverruns(output)))
	p.Output, p.Failure = failures.CutFailure([]byte(hide(string(output))))
	firstLine, _, _ := strings.Cut(hide(c.Message), "\n")
	p.Complaint = failures.Complaint{Message: strings.TrimSpace(firstLine), Hint: hide(c.Hint)}
	if !told {
		p.Complaint = complaintInWords(p.Output)
	}
	return p
}

// complaintInWords returns the last error and the last hint that latencydemo has printed for people. It prints no more than those
// behind a launcher that passes no variables on.
func complaintInWords(output []byte) (c failures.Complaint) {
	for line := range strings.Lines(string(output)) {
		text, named := strings.CutPrefix(strings.TrimRight(line, " \r\n"), builds.BenchFile+": ")
		if hint, isHint := strings.CutPrefix(text, "hint: "); named && isHint {
			c.Hint = hint
		} else if named {
			c.Message = text
		}
	}
	return c
}

// Code returns the code for a trial of system that has left no record, or has failed after it. If latencydemo itself crashes,
// that counts only against Felix, whose code it runs.
func (e *Ending) Code(system workload.System) finding.Code {
	const errorCode = 1 // with which latencydemo reports what its clients have run into
	switch {
	case e.BrokerFailure.Found():
		return e.BrokerFailure.Code
	case e.TimedOut:
		return finding.CodeHang
	case e.Failure.Found():
		return e.Failure.Code
	case e.refused():
		return finding.CodeNoStart
	case system != workload.SystemFelix && e.ExitCode != errorCode:
		return finding.CodeBenchFailed
	}
	return finding.CodeNoResult
}

// refused reports whether latencydemo ended with a usage error in place of a record. The hint tells that from a panic, which
// has the same exit code.
func (e *Ending) refused() bool {
	const usageCode, neverStarted = 2, -1
	ofItsOwnAccord := e.ExitCode == usageCode && !e.BrokerFailure.Found() || e.ExitCode == neverStarted && e.Signal == ""
	return e.Record == nil && ofItsOwnAccord && e.Complaint.Hint != ""
}

// Run starts the process in a new process group and waits for it to exit. It returns an error only
// if the process could not be started.
//
// When stop.Soft is cancelled, the process gets one signal, stops publishing and waits for the
// messages in flight. At the timeout, or when stop.Hard is cancelled, the whole group is killed.
func (p Process) Run(stop cli.Stops) (*Ending, error) {
	var recordLine lastLine
	var printed subprocess.Tail
	cmd := p.command()
	cmd.Stdout = io.MultiWriter(&recordLine, &printed)
	cmd.Stderr = p.Stderr
	if p.Stderr == nil {
		cmd.Stderr = &printed
		cmd.Env = append(cmd.Env, wantFailure, wantComplaint)
	}
	timeout := time.NewTimer(cmp.Or(p.Timeout, math.MaxInt64))
	defer timeout.Stop()
	if p.Overran != nil {
		cmd.Stderr = io.MultiWriter(cmd.Stderr, p.watchOverruns(timeout))
		cmd.Env = append(cmd.Env, wantOverruns)
	}
	e := &Ending{StartedAt: time.Now()}
	process, err := subprocess.StartWithSlack(cmd, p.Slack)
	if err != nil {
		return nil, fmt.Errorf("start a trial: %w", err)
	}
	p.wait(stop, process, timeout.C, e)
	process.Kill() // even after a normal exit, because child processes may remain

	e.Took = time.Since(e.StartedAt)
	e.ExitCode = cmd.ProcessState.ExitCode()
	e.Signal = subprocess.SignalName(cmd.ProcessState)
	e.Printed = readPrinted(printed.Bytes(), p.Args)
	e.Record, e.NoRecord = parseRecord(recordLine.Line(), e.Complaint)
	return e, nil
}

// command returns the command that runs the trial, through p.Launch if set.
func (p Process) command() *exec.Cmd {
	args := append(slices.Clone(p.Args), "--json", "-") // print the record as the last line of stdout
	if p.Out != "" {
		args = append(args, "--out", p.Out)
	}
	args, secrets := secret.Pack(args)
	commandLine := slices.Concat(p.Launch, []string{p.Binary}, args)
	cmd := exec.Command(commandLine[0], commandLine[1:]...)
	cmd.ExtraFiles = p.Files
	cmd.Env = p.Env
	cmd.Env = append(cmd.Environ(), secrets...)
	if len(p.Launch) == 0 { // argv[0] is always latencydemo, whatever the file name
		cmd.Args[0] = filepath.Join(filepath.Dir(p.Binary), builds.BenchFile)
	}
	return cmd
}

// wait returns when the process has exited or must be killed: at the timeout, when the user quits,
// or when the broker is lost. It sets e.TimedOut and e.Quit.
func (p Process) wait(stop cli.Stops, process *subprocess.Process, timeout <-chan time.Time, e *Ending) {
	soft := stop.Soft.Done()
	for {
		select {
		case <-soft:
			soft = nil // one signal is enough; keep waiting for the exit
			process.Signal(p.softSignal())
		case <-process.Exited:
			return
		case <-timeout:
			e.TimedOut = true
			return
		case <-stop.Hard.Done():
			e.Quit = true
			return
		case <-p.Lost:
			return
		}
	}
}

// softSignal returns the signal that asks the process to stop gracefully. A launcher needs SIGTERM:
// srun forwards SIGTERM to all machines, whereas a single SIGINT only makes srun print the state of
// the job.
func (p Process) softSignal() os.Signal {
	if len(p.Launch) > 0 {
		return syscall.SIGTERM
	}
	return os.Interrupt
}

// parseRecord decodes line, the last line of stdout. If line is empty, the error is the complaint.
func parseRecord(line []byte, c failures.Complaint) (*runrecord.Record, error) {
	if len(line) == 0 {
		return nil, errors.New(cmp.Or(c.Message, "latencydemo printed no record"))
	}
	rec, err := runrecord.Parse(line)
	if err != nil {
		return nil, fmt.Errorf("the last line that latencydemo printed is not a record: %w", err)
	}
	return rec, nil
}

// lastLine is an io.Writer that keeps only the last non-empty line written to it. It captures the
// JSON record that a benchmark process prints at the end of its stdout. Lines longer than
// maxRecordLine are discarded.
type lastLine struct {
	current []byte // the incomplete line being written
	last    []byte // the latest complete non-empty line, trimmed
	tooLong bool   // the current line has exceeded maxRecordLine and is being discarded

	each func(line []byte) // gets every line that becomes the last; may be nil
}

// maxRecordLine is the maximum line length in bytes. Records are far smaller.
const maxRecordLine = 8 << 20

// Write accepts any part of the output: a line may be split across calls. It never fails.
func (l *lastLine) Write(p []byte) (int, error) {
	for unread := p; len(unread) > 0; {
		part, rest, hasNewline := bytes.Cut(unread, []byte("\n"))
		l.extendLine(part)
		if hasNewline {
			l.finishLine()
		}
		unread = rest
	}
	return len(p), nil
}

// extendLine adds part to the current line, or discards the line if it grows too long.
func (l *lastLine) extendLine(part []byte) {
	if len(l.current)+len(part) > maxRecordLine {
		l.tooLong = true
		l.current = l.current[:0]
	}
	if !l.tooLong {
		l.current = append(l.current, part...)
	}
}

// finishLine ends the current line, and saves it unless it is blank.
func (l *lastLine) finishLine() {
	if line := bytes.TrimSpace(l.current); len(line) > 0 {
		l.last = append(l.last[:0], line...)
		if l.each != nil {
			l.each(line)
		}
	}
	l.current = l.current[:0]
	l.tooLong = false
}

// Line returns the last non-empty line, even if the line is not yet terminated by a newline. It
// ends the current line, so call it after the last Write.
func (l *lastLine) Line() []byte {
	l.finishLine()
	return l.last
}
