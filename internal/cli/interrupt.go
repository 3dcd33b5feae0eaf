package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// Stops lets a command shut down in two stages. Both contexts are cancelled by stop requests:
// Ctrl-C, SIGTERM or SIGHUP.
type Stops struct {
	// Soft is cancelled by the first request. The current benchmark run stops publishing, waits for
	// the messages in flight and saves its result. No further run starts.
	Soft context.Context
	// Hard is cancelled by the second request. The current run is killed and saves nothing.
	Hard context.Context
}

// WatchStops installs signal handlers and returns the contexts that they cancel. The first request
// also calls onFirst, on another goroutine. The third request exits the process immediately.
// Calling release removes the handlers and cancels both contexts.
func WatchStops(onFirst func()) (stops Stops, release func()) {
	soft, cancelSoft := context.WithCancel(context.Background())
	hard, cancelHard := context.WithCancel(context.Background())
	onRequest := func(request int, _ os.Signal) {
		switch request {
		case 1:
			cancelSoft()
			onFirst()
		case 2:
			cancelHard()
		default:
			os.Exit(1)
		}
	}
	stopWatching := WatchSignals(onRequest, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	release = func() {
		stopWatching()
		cancelSoft()
		cancelHard()
	}
	return Stops{Soft: soft, Hard: hard}, release
}

// WatchSignals calls onRequest for each stop request, numbering the requests from 1. A burst of
// signals counts as one request. All calls run on a single goroutine. Calling stop removes the
// handlers and waits for the goroutine to exit.
//
// Until stop is called, a write to a closed pipe returns an error instead of killing the program.
func WatchSignals(onRequest func(request int, s os.Signal), signals ...os.Signal) (stop func()) {
	received := make(chan os.Signal, 8) // package signal drops a signal if the channel is full
	for _, s := range signals {
		if s == syscall.SIGHUP && signal.Ignored(s) {
			continue // the program was started with SIGHUP ignored, as by nohup
		}
		signal.Notify(received, s)
	}
	restoreSIGPIPE := discardSIGPIPE()

	quit := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		dispatchRequests(received, quit, onRequest)
	}()
	return func() {
		signal.Stop(received)
		restoreSIGPIPE()
		close(quit)
		<-done
	}
}

// discardSIGPIPE keeps the program alive when it writes to a closed pipe. This matters in
// `program | tee log`, where Ctrl-C kills tee at once while the program still has to finish its run.
func discardSIGPIPE() (restore func()) {
	// signal.Ignore would be simpler, but child processes would inherit the ignored signal.
	neverRead := make(chan os.Signal, 1)
	signal.Notify(neverRead, syscall.SIGPIPE)
	return func() { signal.Stop(neverRead) }
}

// dispatchRequests calls onRequest for each signal that starts a new request, until quit is closed.
func dispatchRequests(received <-chan os.Signal, quit <-chan struct{}, onRequest func(int, os.Signal)) {
	var r requests
	for {
		select {
		case <-quit:
			return
		case s := <-received:
			if r.add(s, time.Now()) {
				onRequest(r.count, s)
			}
		}
	}
}

// requests groups signals into stop requests.
type requests struct {
	count int
	last  time.Time // arrival time of the latest request
}

// debounceWindow is the time after a request during which further signals are treated as
// duplicates. The timeout command, for example, signals its child and then the whole process group.
// The two signals arrive within a millisecond, or a few scheduler time slices apart on a busy
// machine. A person takes longer to press Ctrl-C again.
const debounceWindow = 250 * time.Millisecond

// add records a signal and reports whether the signal starts a new request.
func (r *requests) add(s os.Signal, now time.Time) bool {
	if r.count > 0 {
		if now.Sub(r.last) < debounceWindow {
			return false
		}
		// Closing a terminal sends SIGHUP twice: first from the shell, later from the kernel.
		if s == syscall.SIGHUP {
			return false
		}
	}
	r.count++
	r.last = now
	return true
}
