// Command brokerd runs a Felix broker. The first SIGTERM or SIGINT drains it, a second one stops it
// at once. After SIGHUP it reads its certificate, key and JWKS files again. It writes all messages
// to stderr.
//
// With --dev DIR it makes a certificate, a key and a token, writes them to DIR and prints the
// latencydemo command that measures this broker.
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

func main() { os.Exit(run(context.Background(), os.Args[1:], os.Environ(), os.Stdout, os.Stderr)) }

// run returns the exit code: 0 after a complete drain, 1 if messages were discarded or something
// failed while the broker ran, 2 if the broker could not be started.
func run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) int {
	c, err := parse(args)
	switch {
	case err != nil:
		return fail(stderr, 2, err)
	case c.help != "" || c.version:
		return printInfo(c, stdout, stderr)
	}
	if c.timerSlack > 0 {
		// Unless the slack is right already, this replaces the process by a new run with the same
		// arguments.
		if err := host.RestartWithTimerSlack(c.timerSlack); err != nil {
			return fail(stderr, 2, cli.Usagef("leave --timer-slack out", "--timer-slack %v: %v", c.timerSlack, err))
		}
	}
	c.Environ = environ
	options, dev, err := c.Options() // dev is nil without --dev
	if err != nil {
		return fail(stderr, 2, err)
	}
	options.LimitMemory = true
	options.Metrics = metrics.Handler
	options.Logger = newLogger(stderr)

	ctx, stopAtOnce, release := watchSignals(ctx, stderr)
	defer release()
	hangups := make(chan os.Signal, 1) // a SIGHUP during the start is kept until the broker runs
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	var reloads sync.WaitGroup
	defer reloads.Wait()
	started := false
	ready := func(s *service.Service, r service.Ready) {
		started = true
		reloads.Go(func() { reloadAtHangups(s, hangups, stderr) })
		if c.timerSlack > 0 {
			say(stderr, "timer slack %v", c.timerSlack)
		}
		announce(stderr, s, r, dev)
	}
	report, err := service.Run(ctx, options, ready, stopAtOnce)
	switch {
	case err != nil && !started:
		return fail(stderr, 2, err)
	case err != nil:
		return fail(stderr, 1, err)
	case !report.Drained:
		say(stderr, "stopped before the drain was complete: %d deliveries discarded on close", report.DiscardedOnClose)
		return 1
	}
	say(stderr, "drained in %.1f s: 0 deliveries discarded on close", report.Took.Seconds())
	return 0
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
		return fail(stderr, 1, err)
	}
	return 0
}

// watchSignals returns a context that ends at the first SIGTERM or SIGINT, and a channel that is
// closed at the second. Two signals in quick succession, as the command timeout sends them, count as one.
func watchSignals(ctx context.Context, stderr io.Writer) (_ context.Context, stopAtOnce <-chan struct{}, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	second := make(chan struct{})
	stop := cli.WatchSignals(func(request int, sig os.Signal) {
		switch request {
		case 1:
			say(stderr, "%v: draining (send it again to stop at once)", sig)
			cancel()
		case 2:
			say(stderr, "%v: stopping at once", sig)
			close(second)
		}
	}, syscall.SIGTERM, syscall.SIGINT)
	return ctx, second, func() {
		stop()
		cancel()
	}
}

// reloadAtHangups calls s.Reload at each SIGHUP. It returns when the broker no longer serves.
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
	if hint == "" && !hasOwnHint && code == 2 {
		hint = "brokerd --help lists the flags"
	}
	if hint != "" {
		err = &cli.HintedError{Err: err, Hint: hint}
	}
	cli.PrintError(stderr, "brokerd", err)
	return code
}

func say(w io.Writer, format string, args ...any) {
	fmt.Fprintf(w, "brokerd: "+format+"\n", args...)
}

// newLogger logs warnings and errors in lines that look like those of say: with the command's name
// and without a time.
func newLogger(stderr io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(prefixed{stderr}, &slog.HandlerOptions{Level: slog.LevelWarn, ReplaceAttr: withoutTime}))
}

// prefixed writes the command's name in front of each log line. The logger calls Write once for
// each line.
type prefixed struct{ w io.Writer }

func (p prefixed) Write(line []byte) (int, error) {
	if _, err := p.w.Write(append([]byte("brokerd: "), line...)); err != nil {
		return 0, err
	}
	return len(line), nil
}

func withoutTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}
