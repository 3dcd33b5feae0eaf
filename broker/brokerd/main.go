// Command brokerd runs a Felix publish/subscribe broker. It writes all log messages to stderr.
//
// The first SIGTERM or SIGINT drains the broker: it stops accepting connections, delivers the queued
// messages and exits. A second signal stops it immediately. SIGHUP reloads the certificate, key and
// JWKS files.
//
// With --dev DIR, brokerd generates a certificate, a key and a token, writes them to DIR and prints the
// latencydemo command that benchmarks this broker. brokerd token makes keys and tokens for any other broker.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"felix/broker/internal/metrics"
	"felix/broker/service"
	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/machine/sched"
)

// Exit codes.
const (
	exitOK         = 0 // the broker drained completely, or --help or --version succeeded
	exitFailed     = 1 // messages were discarded, or something failed while running
	exitNotStarted = 2 // the broker could not be started
)

func main() {
	os.Exit(run(context.Background(), os.Args[1:], os.Environ(), os.Stdout, os.Stderr))
}

// run carries out the command line and returns the exit code.
func run(ctx context.Context, args, environ []string, stdout, stderr io.Writer) int {
	if len(args) > 0 && args[0] == "token" {
		return runToken(args[1:], stdout, stderr)
	}
	c, err := parse(args)
	if err != nil {
		return fail(stderr, exitNotStarted, err)
	}
	if c.help != "" || c.version {
		return printInfo(c, stdout, stderr)
	}
	if err := applyTimerSlack(c.timerSlack); err != nil {
		return fail(stderr, exitNotStarted, err)
	}
	c.Environ = environ
	return serve(ctx, c, stderr)
}

// applyTimerSlack lets the kernel fire this process's timers up to slack late. If the process has a
// different slack, this re-executes the program with the same arguments. A slack of 0 does nothing.
func applyTimerSlack(slack time.Duration) error {
	if slack <= 0 {
		return nil
	}
	if err := sched.RestartWithTimerSlack(slack); err != nil {
		return cli.Usagef("leave --timer-slack out", "--timer-slack %v: %v", slack, err)
	}
	return nil
}

// serve runs the broker until it stops, and returns the exit code.
func serve(ctx context.Context, c command, stderr io.Writer) int {
	options, dev, err := c.Options() // dev is nil without --dev
	if err != nil {
		return fail(stderr, exitNotStarted, err)
	}
	options.LimitMemory = true
	options.Metrics = metrics.Handler
	options.Logger = newLogger(stderr)
	connLogInterval := prepareConnLog(&options)

	signals := watchStopSignals(ctx, stderr)
	defer signals.release()

	hangups := make(chan os.Signal, 1) // buffered, so that a SIGHUP during startup is handled afterwards
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	var background sync.WaitGroup
	defer background.Wait()

	failureCode := exitNotStarted // until the broker is ready
	onReady := func(s *service.Service, r service.Ready) {
		failureCode = exitFailed
		s.AdaptThreads() // until the process ends
		background.Go(func() { reloadOnHangup(s, hangups, stderr) })
		if c.timerSlack > 0 {
			say(stderr, "timer slack %v", c.timerSlack)
		}
		announce(stderr, s, r, dev)
		if dev == nil && options.Broker.TLSCert == "" {
			say(stderr, "warning: the certificate is in no file for clients to trust (set tls_cert and tls_key)")
		}
		background.Go(func() { logConns(s, connLogInterval, stderr) })
	}
	report, err := service.Run(signals.drain, options, onReady, signals.stopNow)
	if err != nil {
		return fail(stderr, failureCode, err)
	}
	return reportDrain(stderr, report)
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

// reportDrain prints whether the broker delivered everything before it stopped, and returns the
// exit code.
func reportDrain(stderr io.Writer, r service.Report) int {
	if u := r.Broker.Unconfirmed; u.Subscriptions > 0 {
		say(stderr, "up to %d deliveries may not have arrived (unconfirmed subscriptions: %d)", u.Written, u.Subscriptions)
	}
	if !r.Drained {
		say(stderr, "stopped before the drain was complete: %d deliveries discarded on close",
			r.DiscardedOnClose)
		return exitFailed
	}
	say(stderr, "drained in %.1f s: 0 deliveries discarded on close", r.Took.Seconds())
	return exitOK
}

// printInfo prints the help text or the version, and returns the exit code.
func printInfo(c command, stdout, stderr io.Writer) int {
	out := cli.NewOutput(stdout)
	if c.help != "" {
		fmt.Fprint(out, c.help)
	} else {
		_ = json.NewEncoder(out).Encode(build.Identify("")) // out.Err reports a failed write
	}
	if err := out.Err(); err != nil {
		return fail(stderr, exitFailed, err)
	}
	return exitOK
}
