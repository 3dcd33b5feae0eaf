package child

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"felix/internal/cli"
	"felix/internal/felix/settings"
	"felix/internal/machine/sentinel"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/crowd"
	"felix/latencydemo/internal/trial/drive"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/target"
	"felix/latencydemo/internal/trial/target/sut"
	"felix/latencydemo/internal/trial/usage"
)

// This file is the main loop of a trial's child processes. The process that leads the trial (the
// runner) starts this program again for each role, such as the broker or the publishers. A role
//
//  1. reads its configuration, one line of JSON, from stdin,
//  2. starts its worker, such as the broker, and prints that it is ready,
//  3. answers the runner's commands, which are called words, and reports its progress,
//  4. stops the worker and prints its result.
//
// It prints lines of JSON to stdout. Package role defines them.

const (
	// progressEvery is how often a role reports its progress.
	progressEvery = 25 * time.Millisecond
	// aliveEvery is the heartbeat interval of a role that has no progress to report. The runner
	// considers a silent role dead.
	aliveEvery = 250 * time.Millisecond
	// OrphanCloseTimeout is how long a role may take to shut down after its runner has disappeared.
	OrphanCloseTimeout = 2 * time.Second
)

// Main runs this process as a role if args is "role NAME", and returns the exit code and true when the role has ended. For other
// arguments it returns false at once.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer) (code int, isRole bool) {
	if len(args) == 0 || args[0] != role.Arg {
		return 0, false
	}
	if len(args) == 3 && args[1] == sentinel.Role {
		signal.Ignore(syscall.SIGINT)
		if err := sentinel.Main(args[2], stdin, stdout); err != nil {
			fmt.Fprintf(stderr, "%s: %v\n", sentinel.Role, err)
			return 1, true
		}
		return 0, true
	}
	if len(args) != 2 {
		fmt.Fprintln(stderr, "role: want one name: broker, relay, link, publisher or subscriber")
		return 2, true
	}
	// Ctrl-C in a terminal reaches the whole process group, and so may a supervisor's SIGTERM. Roles must survive both, because
	// the runner needs them to deliver the messages in flight. Only the runner decides when a role ends.
	signal.Ignore(syscall.SIGINT)
	return playRole(args[1], pollable(stdin), stdout, stderr), true
}

// playRole runs the named role to its end and returns the exit code.
func playRole(name string, stdin io.Reader, stdout, stderr io.Writer) int {
	r := &player{name: name, out: json.NewEncoder(stdout)}
	stopWatching := cli.WatchSignals(r.reportSignal, syscall.SIGTERM, syscall.SIGHUP)
	defer stopWatching()

	err := r.play(context.Background(), stdin)
	if err == nil {
		return 0
	}
	var reported reportedError
	if !errors.As(err, &reported) {
		fmt.Fprintf(stderr, "%s: %v\n", name, err)
	}
	return 1
}

// PlayRank runs the named rank's own role in this process, on the connection to rank 0. clients has the IDs of the processes
// that the rank has started, by name. The cancellation of ctx is merely reported to rank 0. stopped is true if rank 0 sent the stop
// command, as opposed to disappearing.
func PlayRank(ctx context.Context, name string, clients map[string]int, control io.ReadWriter) (stopped bool, err error) {
	self := &player{name: name, clients: clients, out: json.NewEncoder(control)}
	stopReporting := context.AfterFunc(ctx, func() { self.print(role.Line{Signal: "a signal to end"}) })
	defer stopReporting()

	err = self.play(context.WithoutCancel(ctx), control)
	return self.stopped, err
}

// player is the state of a child process.
type player struct {
	name    string
	clients map[string]int     // see PlayRank
	doc     role.Doc           // the configuration from the runner
	plan    *runplan.Plan      // derived from doc
	target  sut.Target         // the system under test
	proc    *usage.Process     // measures the resource usage of this process
	quit    context.CancelFunc // ends the role
	began   time.Time          // when play was called
	stopped bool               // whether the runner sent the stop command, as opposed to disappearing

	mu  sync.Mutex // guards out
	out *json.Encoder
}

// play executes the runner's commands from stdin, until the runner stops the role or disappears.
func (r *player) play(ctx context.Context, stdin io.Reader) error {
	r.began = time.Now()
	in := bufio.NewReaderSize(stdin, 64<<10)
	if err := r.readDoc(in); err != nil {
		return err
	}
	// Set the CPU affinity before starting any work, because new threads inherit the affinity.
	if _, err := usage.Place(&r.doc.Case, r.name, r.doc.Sharing); err != nil {
		return r.failToStart(err)
	}
	r.proc = usage.NewProcess(r.name)
	r.proc.Clock.Correct(r.doc.ClockAheadNs) // align with the runner's clock, which differs on another machine
	r.proc.Profiler = usage.NewProfiler(r.name, r.doc.Profile)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.quit = cancel
	words := readWords(ctx, in, cancel)

	worker, ready, err := r.openWorker(ctx)
	if err != nil {
		return r.failToStart(err)
	}
	r.print(role.Line{Ready: ready})

	stopTimeout, err := r.answerWords(ctx, worker, words)
	if err != nil {
		return err
	}
	return r.finish(ctx, worker, stopTimeout)
}

// readDoc reads the configuration into r.doc and derives r.plan from it.
func (r *player) readDoc(in *bufio.Reader) error {
	text, err := in.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("read the document: %w", err)
	}
	if err := json.Unmarshal(text, &r.doc); err != nil {
		return fmt.Errorf("read the document: %w", err)
	}
	r.plan = &runplan.Plan{Spec: runplan.Spec{Case: r.doc.Case, Sizes: r.doc.Sizes, Stderr: os.Stderr}, UsersServer: r.doc.UsersServer}
	if r.doc.Profile != nil {
		r.plan.Pprof = r.doc.Profile.Profiles
	}
	r.plan.SetPayload(r.doc.Payload)
	r.plan.Remains, r.plan.Remove, r.plan.Path = r.doc.Remains, r.doc.Remove, r.doc.Path
	r.plan.Settings, err = settings.Unmarshal(r.doc.Settings, &r.plan.Broker, &r.plan.Client, &r.plan.Transport)
	if err != nil {
		return err
	}
	if r.target, err = target.For(r.plan); err != nil {
		return r.failToStart(err)
	}
	return nil
}

// readWords returns a channel of the runner's commands. At the end of the input it calls cancel,
// because the runner is gone and the current work is no longer needed.
func readWords(ctx context.Context, in *bufio.Reader, cancel context.CancelFunc) <-chan string {
	words := make(chan string)
	go func() {
		defer close(words)
		for {
			word, err := in.ReadString('\n')
			if err != nil {
				cancel()
				return
			}
			select {
			case words <- strings.TrimSpace(word):
			case <-ctx.Done():
				return
			}
		}
	}()
	return words
}

// answerWords executes commands and reports progress, until the runner sends the stop command or disappears. It returns the
// timeout for shutting down the worker.
func (r *player) answerWords(ctx context.Context, worker role.Side, words <-chan string) (time.Duration, error) {
	// On return, cancel and wait for running commands, because they write the data that the result is built from.
	workCtx, cancelWork := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancelWork()

	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	lastReport := time.Now()
	for {
		select {
		case command, ok := <-words:
			if !ok {
				return OrphanCloseTimeout, nil
			}
			if report, ok := strings.CutPrefix(command, role.WordPass+" "); ok {
				if err := passPositions(worker, report); err != nil {
					return 0, fmt.Errorf("word %q: %w", role.WordPass, err)
				}
				continue
			}
			word, arg, err := splitWord(command)
			if err != nil {
				return 0, err
			}
			if word == role.WordStop {
				r.stopped = true
				return time.Duration(arg) * time.Millisecond, nil
			}
			if clients, ok := worker.(role.ClientSide); ok && word == role.WordBacklog {
				clients.Enter(role.BacklogPhase(arg)) // here, so that the phases keep their order
				continue
			}
			if clients, ok := worker.(role.ClientSide); ok && word == role.WordFaultPassed {
				clients.FaultPassed()
				continue
			}
			if clients, ok := worker.(role.ClientSide); ok && word == role.WordDoubt {
				clients.Doubt(arg == 1)
				continue
			}
			running.Go(func() { r.answer(workCtx, worker, word, arg) })
		case <-tick.C:
			if r.reportProgress(worker, lastReport) {
				lastReport = time.Now()
			}
		case <-ctx.Done():
			return OrphanCloseTimeout, nil
		}
	}
}

// splitWord splits a command such as "stop 10000" into its word and its optional numeric argument.
func splitWord(command string) (word string, arg int64, err error) {
	word, digits, hasArg := strings.Cut(command, " ")
	if !hasArg {
		return word, 0, nil
	}
	arg, err = strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return "", 0, fmt.Errorf("word %q: %w", command, err)
	}
	return word, arg, nil
}

// reportProgress prints the progress of publishers or subscribers. For any other worker it prints
// an empty report as a heartbeat, if one is due. It returns whether it printed anything.
func (r *player) reportProgress(worker role.Side, lastReport time.Time) bool {
	if subs, ok := worker.(*drive.Subscribers); ok {
		r.print(role.Line{Progress: new(subs.Changes())})
		return true
	}
	if clients, ok := worker.(role.ClientSide); ok {
		r.print(role.Line{Progress: new(clients.Progress())})
		return true
	}
	if time.Since(lastReport) < aliveEvery {
		return false
	}
	var progress role.Progress
	if guests, ok := worker.(*crowd.Crowd); ok {
		progress.Arrived, progress.LoginRefused = guests.Arrived(), guests.LoginRefused()
	}
	r.print(role.Line{Progress: &progress})
	return true
}

// finish shuts the worker down and prints its result.
func (r *player) finish(ctx context.Context, worker role.Side, timeout time.Duration) error {
	usage := r.proc.Result() // taken first, to exclude the cost of shutting down
	restore := role.SaveMemory(time.Since(r.began))
	defer restore()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
	defer cancel()
	res, err := worker.Stop(ctx)
	if res != nil {
		if res.Process.Name == "" { // otherwise the worker has measured another process, such as a server
			res.Process = usage
		}
		for line := range res.AsLines() {
			r.print(line)
		}
	}
	return err
}

// print sends one line to the runner. It is safe for concurrent use.
func (r *player) print(l role.Line) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.out.Encode(l) // fails only if the runner is gone; then stdin is closed too
}

// reportedError wraps an error that was already sent to the runner, which displays it.
type reportedError struct{ error }

// failToStart tells the runner why the role cannot start, and returns the error as a reportedError.
func (r *player) failToStart(err error) error {
	err = target.Explain(r.plan, r.name, err)
	r.print(role.Line{Error: &role.ErrorLine{Code: finding.CodeOf(err), Text: err.Error(), Hint: target.HintFor(err)}})
	return reportedError{err}
}

// endWithError tells the runner that the role cannot go on, and ends the role.
func (r *player) endWithError(err error) {
	r.print(role.Line{Error: &role.ErrorLine{Code: finding.CodeOf(err), Text: err.Error()}})
	r.quit()
}

// reportSignal tells the runner about a SIGTERM or SIGHUP. The role itself carries on.
func (r *player) reportSignal(_ int, s os.Signal) {
	name := phrase.Either(s == syscall.SIGHUP, "SIGHUP", "SIGTERM")
	r.print(role.Line{Signal: name})
}
