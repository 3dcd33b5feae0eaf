// Command brokerd runs a Felix publish/subscribe broker. It writes all log messages to stderr.
//
// The first SIGTERM or SIGINT drains the broker: it stops accepting connections, delivers the queued
// messages and exits. A second signal stops it immediately. SIGHUP reloads the certificate, key and
// JWKS files.
//
// With --dev DIR, brokerd generates a certificate, a key and a token, writes them to DIR and prints the
// latencydemo command that benchmarks this broker.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"

	"felix/broker/metrics"
	"felix/broker/service"
	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/host"
)

// Exit codes.
const (
	exitOK         = 0 // the broker drained completely, or --help or --version succeeded
	exitFailed     = 1 // messages were discarded, or something failed while running
	exitNotStarted = 2 // the broker could not be started
)

func main() { os.Exit(run(context.Background(), os.Args[1:], os.Environ(), os.Stdout, os.Stderr)) }

// run runs the broker until it stops, and returns the exit code.
func run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) int {
	c, err := parse(args)
	switch {
	case err != nil:
		return fail(stderr, exitNotStarted, err)
	case c.help != "" || c.version:
		return printInfo(c, stdout, stderr)
	}
	if c.timerSlack > 0 {
		// Unless the timer slack already has this value, this re-executes the program with the same
		// arguments.
		if err := host.RestartWithTimerSlack(c.timerSlack); err != nil {
			return fail(stderr, exitNotStarted, cli.Usagef("leave --timer-slack out", "--timer-slack %v: %v", c.timerSlack, err))
		}
	}
	c.Environ = environ
	options, dev, err := c.Options() // dev is nil without --dev
	if err != nil {
		return fail(stderr, exitNotStarted, err)
	}
	options.LimitMemory = true
	options.Metrics = metrics.Handler
	options.Logger = newLogger(stderr)

	ctx, stopAtOnce, release := watchSignals(ctx, stderr)
	defer release()
	hangups := make(chan os.Signal, 1) // buffered, so that a SIGHUP during startup is handled afterwards
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	var reloads sync.WaitGroup
	defer reloads.Wait()
	started := false
	onReady := func(s *service.Service, r service.Ready) {
		started = true
		reloads.Go(func() { reloadAtHangups(s, hangups, stderr) })
		if c.timerSlack > 0 {
			say(stderr, "timer slack %v", c.timerSlack)
		}
		announce(stderr, s, r, dev)
	}
	report, err := service.Run(ctx, options, onReady, stopAtOnce)
	switch {
	case err != nil && !started:
		return fail(stderr, exitNotStarted, err)
	case err != nil:
		return fail(stderr, exitFailed, err)
	case !report.Drained:
		say(stderr, "stopped before the drain was complete: %d deliveries discarded on close", report.DiscardedOnClose)
		return exitFailed
	}
	say(stderr, "drained in %.1f s: 0 deliveries discarded on close", report.Took.Seconds())
	return exitOK
}

// printInfo prints the help text or the version, and returns the exit code.
func printInfo(c command, stdout, stderr io.Writer) int {
	out := cli.NewOutput(stdout) // keeps the error of a failed write
	if c.help != "" {
		fmt.Fprint(out, c.help)
	} else {
		_ = json.NewEncoder(out).Encode(build.Identify(""))
	}
	if err := out.Err(); err != nil {
		return fail(stderr, exitFailed, err)
	}
	return exitOK
}

// watchSignals returns a context that is cancelled by the first SIGTERM or SIGINT, and a channel that
// is closed by the second. Two signals in quick succession, as sent by timeout(1), count as one. The
// caller must call release to stop watching.
func watchSignals(ctx context.Context, stderr io.Writer) (_ context.Context, stopAtOnce <-chan struct{}, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	secondSignal := make(chan struct{})
	stop := cli.WatchSignals(func(request int, sig os.Signal) {
		switch request {
		case 1:
			say(stderr, "%v: draining (send it again to stop at once)", sig)
			cancel()
		case 2:
			say(stderr, "%v: stopping at once", sig)
			close(secondSignal)
		}
	}, syscall.SIGTERM, syscall.SIGINT)
	return ctx, secondSignal, func() {
		stop()
		cancel()
	}
}

// reloadAtHangups reloads the credentials on every SIGHUP, until the broker stops serving.
func reloadAtHangups(s *service.Service, hangups <-chan os.Signal, stderr io.Writer) {
	for {
		select {
		case <-hangups:
		case <-s.Done():
			return
		}
		switch reloaded, err := s.Reload(); {
		case err != nil:
			say(stderr, "hangup: reload failed, and the old files stay in use: %v", err)
		case len(reloaded) == 0:
			say(stderr, "hangup: nothing to reload, because tls_cert, tls_key and auth_jwks are not set")
		default:
			say(stderr, "hangup: reloaded the files of %s for new connections", strings.Join(reloaded, ", "))
		}
	}
}

// announce prints the addresses of a started broker, its memory limit and its warnings. With --dev
// it also prints how to measure the broker.
func announce(stderr io.Writer, s *service.Service, r service.Ready, dev *service.Dev) {
	say(stderr, "listening on %s, admin %s", r.Addr, r.AdminURL)
	if limit := os.Getenv("GOMEMLIMIT"); limit != "" {
		say(stderr, "memory limit %s, from GOMEMLIMIT", limit)
	} else {
		say(stderr, "%s", s.Memory())
	}
	for _, w := range r.Warnings {
		say(stderr, "warning: %s", w)
	}
	if dev != nil {
		say(stderr, "development certificate and token (24 h) are in %s; measure this broker with:", dev.Dir)
		// Printed on its own line without a prefix, so that it is easy to copy.
		fmt.Fprintln(stderr, dev.Command(r))
	}
}

// fail prints the error, with a hint if there is one, and returns code.
func fail(stderr io.Writer, code int, err error) int {
	hint := service.Hint(err)
	hasOwnHint := errors.As(err, new(*cli.UsageError))
	if hint == "" && !hasOwnHint && code == exitNotStarted {
		hint = "brokerd --help lists the flags"
	}
	if hint != "" {
		err = &cli.HintedError{Err: err, Hint: hint}
	}
	cli.PrintError(stderr, "brokerd", err)
	return code
}

// say prints one line, prefixed with the command's name.
func say(w io.Writer, format string, args ...any) {
	fmt.Fprintf(w, "brokerd: "+format+"\n", args...)
}

// newLogger returns a logger for warnings and errors. Its lines match the output of say: they start
// with the command's name and have no timestamp.
func newLogger(stderr io.Writer) *slog.Logger {
	opts := &slog.HandlerOptions{Level: slog.LevelWarn, ReplaceAttr: withoutTime}
	return slog.New(slog.NewTextHandler(prefixWriter{stderr}, opts))
}

// prefixWriter writes the command's name in front of each log line. The logger calls Write once for
// each line.
type prefixWriter struct{ w io.Writer }

func (p prefixWriter) Write(line []byte) (int, error) {
	if _, err := p.w.Write(append([]byte("brokerd: "), line...)); err != nil {
		return 0, err
	}
	return len(line), nil
}

// withoutTime is a slog ReplaceAttr function that removes the timestamp.
func withoutTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}
