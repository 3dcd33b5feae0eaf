package main

import (
	"context"
	"io"
	"os"
	"strings"
	"syscall"

	"felix/broker/service"
	"felix/internal/cli"
)

// stopSignals turns SIGTERM and SIGINT into the two stages of a shutdown. Two signals in quick
// succession, as sent by timeout(1), count as one.
type stopSignals struct {
	drain   context.Context // cancelled by the first signal
	stopNow <-chan struct{} // closed by the second signal
	release func()          // stops watching for signals
}

// watchStopSignals starts to watch for SIGTERM and SIGINT. The end of ctx also requests a drain.
// The caller must call release on the result.
func watchStopSignals(ctx context.Context, stderr io.Writer) stopSignals {
	drain, requestDrain := context.WithCancel(ctx)
	stopNow := make(chan struct{})
	onSignal := func(count int, sig os.Signal) {
		switch count {
		case 1:
			say(stderr, "%v: draining (send it again to stop at once)", sig)
			requestDrain()
		case 2:
			say(stderr, "%v: stopping at once", sig)
			close(stopNow)
		}
	}
	stopWatching := cli.WatchSignals(onSignal, syscall.SIGTERM, syscall.SIGINT)
	release := func() {
		stopWatching()
		requestDrain() // frees the context
	}
	return stopSignals{drain: drain, stopNow: stopNow, release: release}
}

// reloadOnHangup reloads the credentials on every SIGHUP, until the broker stops serving.
func reloadOnHangup(s *service.Service, hangups <-chan os.Signal, stderr io.Writer) {
	for {
		select {
		case <-hangups:
			reload(s, stderr)
		case <-s.Done():
			return
		}
	}
}

// reload reloads the credentials and prints the outcome.
func reload(s *service.Service, stderr io.Writer) {
	reloaded, err := s.Reload()
	switch {
	case err != nil:
		say(stderr, "hangup: reload failed, and the old files stay in use: %v", err)
	case len(reloaded) == 0:
		say(stderr, "hangup: nothing to reload, because tls_cert, tls_key and auth_jwks are not set")
	default:
		say(stderr, "hangup: reloaded the files of %s for new connections", strings.Join(reloaded, ", "))
	}
}
