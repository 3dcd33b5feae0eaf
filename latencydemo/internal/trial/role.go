package trial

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
	"felix/internal/settings"
)

// A trial runs in several processes. The runner, which leads the trial, starts this program again for each role, such as broker
// or publisher. A role reads what to do from stdin: first a document, then commands, which are called words. It answers on
// stdout with lines of JSON.

// Role plays a role if the arguments are "role NAME". It returns the exit code and true when the role has ended. With other
// arguments it returns false at once.
func Role(args []string, stdin io.Reader, stdout, stderr io.Writer) (code int, isRole bool) {
	if len(args) == 0 || args[0] != roleArg {
		return 0, false
	}
	if len(args) != 2 {
		fmt.Fprintln(stderr, "role: want one name: broker, relay, link, publisher or subscriber")
		return 2, true
	}
	// Ctrl-C in a terminal reaches the whole process group, and so may a supervisor's SIGTERM. The roles go on,
	// because the runner needs them to drain. The runner alone decides when they end.
	signal.Ignore(syscall.SIGINT)
	if args[1] == awakeRole { // it only keeps the processors awake
		return playAwake(stdin, stdout, stderr), true
	}
	r := &role{name: args[1], out: json.NewEncoder(stdout)}
	stop := cli.WatchSignals(r.reportSignal, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	if err := r.play(context.Background(), stdin); err != nil {
		if !errors.As(err, new(toldError)) {
			fmt.Fprintf(stderr, "%s: %v\n", r.name, err)
		}
		return 1, true
	}
	return 0, true
}

// toldError marks an error that the runner already knows and shows.
type toldError struct{ error }

type role struct {
	name    string
	doc     roleDoc            // what to do
	plan    *Plan              // made from doc
	proc    *process           // measures this process
	quit    context.CancelFunc // ends the role
	stopped bool               // the runner has sent the word stop, and is not just gone

	mu  sync.Mutex // guards out
	out *json.Encoder
}

// play does what the runner says on stdin, until the runner stops the role or is gone.
func (r *role) play(ctx context.Context, stdin io.Reader) error {
	in := bufio.NewReaderSize(stdin, 64<<10)
	if err := r.readDoc(in); err != nil {
		return err
	}
	// Place the process on its processors before it starts anything: a new thread inherits them.
	if _, err := place(&r.doc.Case, r.name, r.doc.Sharing); err != nil {
		return r.refuse(err)
	}
	r.proc = newProcess(r.name)
	r.proc.clock.Correct(r.doc.ClockAheadNs) // another machine has another clock
	r.proc.profiler = newProfiler(r.name, r.doc.Profile)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.quit = cancel
	words := readWords(ctx, in, cancel)
	w, ready, err := r.openWorker(ctx)
	if err != nil {
		return r.refuse(err)
	}
	r.print(line{Ready: ready})
	patience, err := r.answerWords(ctx, w, words)
	if err != nil {
		return err
	}
	return r.finish(ctx, w, patience)
}

// readDoc reads the runner's document, and makes a plan of it.
func (r *role) readDoc(in *bufio.Reader) error {
	text, err := in.ReadBytes('\n')
	if err != nil {
		return fmt.Errorf("read the document: %w", err)
	}
	if err := json.Unmarshal(text, &r.doc); err != nil {
		return fmt.Errorf("read the document: %w", err)
	}
	r.plan = &Plan{Spec: Spec{Case: r.doc.Case, Sizes: r.doc.Sizes, Stderr: os.Stderr}}
	r.plan.Settings, err = settings.Unmarshal(r.doc.Settings, &r.plan.Broker, &r.plan.Client, &r.plan.Transport)
	if err != nil {
		return err
	}
	usersServer := r.doc.Serve.Command != ""
	if r.plan.otherSystem, err = findOtherSystem(&r.doc.Case, usersServer); err != nil {
		return r.refuse(err)
	}
	return nil
}

// readWords passes on the words from the runner. It calls cancel when the input ends: then the runner is gone, and nobody needs
// the current work.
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

// orphanPatience is how long a role may take to close after its runner has gone.
const orphanPatience = 2 * time.Second

// progressEvery is how often a role reports its progress.
const progressEvery = 25 * time.Millisecond

// aliveEvery is how often a role without progress prints a line. The runner takes a silent role for dead.
const aliveEvery = 250 * time.Millisecond

// answerWords answers words and reports progress, until the runner sends the word stop or is gone. It returns how long closing
// may take then.
func (r *role) answerWords(ctx context.Context, w side, words <-chan string) (patience time.Duration, err error) {
	// At the end, running work is cancelled and awaited, because its goroutines write what the result reads.
	workCtx, cancelWork := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancelWork()
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	printed := time.Now()
	for {
		select {
		case word, ok := <-words:
			if !ok {
				return orphanPatience, nil
			}
			name, number, err := splitWord(word)
			if err != nil {
				return 0, err
			}
			if name == wordStop {
				r.stopped = true
				return time.Duration(number) * time.Millisecond, nil
			}
			running.Go(func() { r.answer(workCtx, w, name, number) })
		case <-tick.C:
			var now roleProgress // an empty one says only that the role is alive
			if clients, ok := w.(clientSide); ok {
				now = clients.progress()
			} else if time.Since(printed) < aliveEvery {
				continue
			}
			r.print(line{Progress: &now})
			printed = time.Now()
		case <-ctx.Done():
			return orphanPatience, nil
		}
	}
}

// finish closes the worker and prints its result.
func (r *role) finish(ctx context.Context, w side, patience time.Duration) error {
	usage := r.proc.result() // before closing, whose cost does not count
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
	defer cancel()
	res, err := w.stop(ctx)
	if res != nil {
		if res.Process.Name == "" { // otherwise the worker has measured another process, such as a server
			res.Process = usage
		}
		r.print(line{Result: res})
	}
	return err
}

// splitWord separates a word from the number that it may carry.
func splitWord(s string) (word string, number int64, err error) {
	word, digits, ok := strings.Cut(s, " ")
	if ok {
		if number, err = strconv.ParseInt(digits, 10, 64); err != nil {
			return "", 0, fmt.Errorf("word %q: %w", s, err)
		}
	}
	return word, number, nil
}

func (r *role) print(l line) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.out.Encode(l) // fails only if the runner is gone; then stdin is closed too
}

// refuse tells the runner why the role cannot start, and returns the error for play.
func (r *role) refuse(err error) error {
	err = r.plan.explain(r.name, err)
	r.print(line{Error: &errorLine{Text: err.Error(), Hint: hintFor(err)}})
	return toldError{err}
}

// endWithError tells the runner that the role cannot go on, and ends the role.
func (r *role) endWithError(err error) {
	r.print(line{Error: &errorLine{Text: err.Error()}})
	r.quit()
}

func (r *role) reportSignal(_ int, s os.Signal) {
	name := "SIGTERM"
	if s == syscall.SIGHUP {
		name = "SIGHUP"
	}
	r.print(line{Signal: name})
}
