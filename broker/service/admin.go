package service

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"runtime"
	"time"

	"felix/internal/machine/threads"
)

// admin is the HTTP server through which operators monitor the broker. It serves the health checks
// /live and /ready, Prometheus metrics at /metrics, and JSON statistics at /stats.
type admin struct {
	url    string
	server *http.Server
	served chan error // receives the result of Serve
}

// Limits of the admin server.
const (
	adminReadHeaderTimeout = 5 * time.Second
	adminWriteTimeout      = 30 * time.Second // frees the response of a client that does not read it
	adminIdleTimeout       = time.Minute
	adminMaxHeaderBytes    = 8 << 10
	adminGrace             = 2 * time.Second // how long stop waits for requests in progress
)

// startAdmin starts to serve h on metrics_bind, which must be a loopback address because the endpoints have
// no authentication. Errors of the server, such as too many open files, are logged as warnings.
func startAdmin(ctx context.Context, o *Options, h http.Handler) (*admin, error) {
	l, err := listenLoopback(ctx, o)
	if err != nil {
		return nil, err
	}
	a := &admin{
		url: "http://" + l.Addr().String(),
		server: &http.Server{
			Handler:           h,
			ReadHeaderTimeout: adminReadHeaderTimeout,
			WriteTimeout:      adminWriteTimeout,
			IdleTimeout:       adminIdleTimeout,
			MaxHeaderBytes:    adminMaxHeaderBytes,
			ErrorLog:          slog.NewLogLogger(o.Logger.Handler(), slog.LevelWarn),
		},
		served: make(chan error, 1),
	}
	go func() { a.served <- a.server.Serve(l) }()
	return a, nil
}

// listenLoopback listens on the TCP address metrics_bind, and fails unless that is a loopback address. It
// checks the bound listener, because only that shows what a name such as localhost resolves to.
func listenLoopback(ctx context.Context, o *Options) (net.Listener, error) {
	l, err := o.ListenAdmin(ctx, "tcp", o.Broker.MetricsBind)
	if err != nil {
		return nil, fmt.Errorf("admin http: %w", err)
	}
	if tcp, ok := l.Addr().(*net.TCPAddr); !ok || !tcp.IP.IsLoopback() {
		err := fmt.Errorf("admin http: %s is not a loopback address", l.Addr())
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// stop shuts the server down. Requests in progress may finish until adminGrace has elapsed or ctx is
// done.
func (a *admin) stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, adminGrace)
	defer cancel()
	_ = a.server.Shutdown(ctx) // on a timeout, Close below ends the remaining connections
	err := a.server.Close()
	if serveErr := <-a.served; !errors.Is(serveErr, http.ErrServerClosed) {
		err = errors.Join(err, serveErr)
	}
	return err
}

// adminHandler returns the routes of the admin server.
func (s *Service) adminHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /live", serveLive)
	mux.HandleFunc("GET /ready", s.serveReady)
	mux.Handle("GET /stats", onAllThreads(http.HandlerFunc(s.serveStats)))
	if s.opts.Metrics != nil {
		mux.Handle("GET /metrics", onAllThreads(s.opts.Metrics(s)))
	}
	return mux
}

// serveLive always answers 200, to show that the process is running.
func serveLive(w http.ResponseWriter, _ *http.Request) {
	writeText(w, http.StatusOK, "ok")
}

// serveReady answers 200 while the broker accepts connections, and 503 otherwise.
func (s *Service) serveReady(w http.ResponseWriter, _ *http.Request) {
	if !s.ready.Load() {
		writeText(w, http.StatusServiceUnavailable, "not accepting connections")
		return
	}
	writeText(w, http.StatusOK, "ok")
}

// serveStats sends the statistics as JSON. With the query parameter gc, as in net/http/pprof, it first
// runs the garbage collector, so that the heap size reflects only live memory. With process, it sends only what is about the process.
// With samples, which may be repeated, it sends only the histories of the connections that have these IDs.
func (s *Service) serveStats(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Has("gc") {
		runtime.GC()
		runtime.GC() // a sync.Pool keeps its content through the first collection
	}
	// Encode before writing anything, so that a failure can still be reported with an error status.
	data, err := s.encodeStats(r.URL.Query())
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(append(data, '\n')) // fails only if the client has gone
}

func (s *Service) encodeStats(query url.Values) ([]byte, error) {
	switch {
	case query.Has("samples"):
		return json.Marshal(samplesDocument{Samples: s.monitor.SamplesOf(query["samples"])})
	case query.Has("process"):
		return json.Marshal(processDocument{At: time.Now(), Process: readProcess(), Threads: threads.Current(), Machine: Machine()})
	}
	return json.Marshal(s.Document())
}

func writeText(w http.ResponseWriter, code int, line string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(code)
	_, _ = fmt.Fprintln(w, line) // fails only if the client has gone
}
