// Package service wraps a broker in everything that a server process needs: settings, a certificate,
// public keys, a listener, connection statistics, an admin HTTP server and graceful shutdown. It
// installs no signal handlers and takes its settings only from the caller, so one program can run
// several brokers.
package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/broker"
	"felix/client/endpoint"
	"felix/internal/felix/settings"
	"felix/internal/felix/transport"
)

// Service runs one broker together with its QUIC listener and its admin HTTP server. Create it with
// New, then call Start and finally Stop; Run does all three. A Service cannot be restarted.
type Service struct {
	// Set by New and never changed.
	opts           Options
	log            *slog.Logger
	broker         *broker.Broker
	listenerConfig transport.Config
	monitor        *transport.Monitor

	credentials atomic.Pointer[credentials] // the credentials used for new connections
	reloadMu    sync.Mutex                  // serialises calls of Reload

	// Set by Start while it holds mu.
	mu           sync.Mutex
	used         bool // makes any later Start fail; Stop sets it too
	listener     *transport.Listener
	admin        *admin
	restoreLimit func() // restores the process's memory limit; nil if Start did not change it

	// The state of the serve goroutine.
	ready    atomic.Bool   // reported by /ready; true from Start until Stop begins
	served   chan struct{} // closed when the broker no longer serves
	serveErr error         // why the broker stopped serving; may be read after served is closed

	// Shared by all calls of Stop. The first call does the work, and any call can cut it short.
	stopOnce    sync.Once
	drainCtx    context.Context // cancelled to make Stop give up delivering queued messages
	cancelDrain context.CancelFunc
	report      Report // the results of Stop; may be read after stopOnce has run
	stopErr     error
}

// New returns a Service that is ready to start. It reads the configured files and validates everything
// that can be checked without opening a socket. An error that the user can correct is a
// *SettingsError.
func New(o Options) (*Service, error) {
	o, err := o.resolve()
	if err != nil {
		return nil, err
	}
	conf, err := brokerConfig(o.Broker)
	if err != nil {
		return nil, err
	}
	creds, err := o.loadCredentials()
	if err != nil {
		return nil, err
	}
	conf.Verifier = creds.keyring
	conf.Logger = o.Logger
	conf.Trace = o.Trace
	conf.TraceWrites = o.TraceWrites

	s := &Service{opts: o, log: o.Logger, served: make(chan struct{})}
	s.drainCtx, s.cancelDrain = context.WithCancel(context.Background())
	s.credentials.Store(creds)
	if s.broker, err = broker.New(conf); err != nil {
		return nil, err
	}

	// Create the monitor even if sampling is off (conn_stats_ms is 0), because it also keeps the final
	// statistics of each connection.
	sampleInterval := zeroIsNone(milliseconds(o.Broker.ConnStats))
	s.monitor = transport.NewMonitor(sampleInterval)
	if s.listenerConfig, err = newListenerConfig(o, s.monitor); err != nil {
		return nil, err
	}
	return s, nil
}

// newListenerConfig returns the validated configuration of the QUIC listener.
func newListenerConfig(o Options, monitor *transport.Monitor) (transport.Config, error) {
	c := TransportConfig(o.Transport)
	c.Monitor = monitor
	c.Role = "broker"
	c.Logger = o.Logger
	c.ListenPacket = o.ListenPacket
	c.MaxHandshakes = o.Broker.MaxHandshakes
	c.UnverifiedHandshakes = zeroIsNone(o.Broker.HandshakeRate)
	return c.Resolve()
}

// CertPEM returns the certificate that clients must trust.
func (s *Service) CertPEM() []byte { return slices.Clone(s.credentials.Load().certPEM) }

// Monitor returns the statistics of the broker's connections.
func (s *Service) Monitor() *endpoint.Monitor { return s.monitor }

// Stats returns the statistics of the broker.
func (s *Service) Stats() broker.Stats { return s.broker.Stats() }

// Pressure returns what the broker's checkpoints have held up. It is cheap enough to poll.
func (s *Service) Pressure() broker.Pressure { return s.broker.Pressure() }

// Ready holds the addresses of a started broker. A broker that runs as a child process sends this value
// to its parent as one line of JSON.
type Ready struct {
	Addr     string              `json:"addr"`  // UDP host:port, with the actual port if port 0 was requested
	AdminURL string              `json:"admin"` // for example "http://127.0.0.1:8080"
	Socket   endpoint.SocketInfo `json:"socket"`
	// Warnings describes settings that make the broker useless or unsafe, such as missing keys.
	// Warnings about the socket are in Socket.Warnings, and are also sent to the Logger.
	Warnings []string `json:"warnings,omitempty"`
}

// Start opens the UDP socket and the admin HTTP server, and begins to serve in the background. ctx
// applies only while the sockets are opened. After an error nothing is left open. If an address
// cannot be used, the error is a *SettingsError.
func (s *Service) Start(ctx context.Context) (Ready, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.used {
		return Ready{}, errors.New("the broker was started already")
	}
	listener, err := transport.Listen(s.opts.Broker.QUICBind, s.tlsConfig(), s.listenerConfig)
	if err != nil {
		return Ready{}, bindError(err,
			"set quic_bind (--quic-bind, FELIX_QUIC_BIND) to a free UDP address of this machine")
	}
	adminServer, err := startAdmin(ctx, &s.opts, s.adminHandler())
	if err != nil {
		err = bindError(err,
			"set metrics_bind (--metrics-bind, FELIX_BROKER_METRICS_BIND) to a free TCP address of loopback")
		return Ready{}, errors.Join(err, listener.Close())
	}
	s.used = true
	s.listener = listener
	s.admin = adminServer
	if s.opts.LimitMemory {
		s.restoreLimit = s.startMemoryWatch(listener)
	}

	s.ready.Store(true) // must precede serve, which clears the flag when it ends
	// The broker must outlive ctx; only Stop shuts it down.
	go s.serve(context.WithoutCancel(ctx), listener)
	return Ready{
		Addr:     listener.Addr().String(),
		AdminURL: adminServer.url,
		Socket:   listener.SocketInfo(),
		Warnings: s.warnings(),
	}, nil
}

// bindError adds a hint to the error of listening on an address.
func bindError(err error, hint string) error {
	return &settings.Error{Err: err, What: err.Error(), Hint: hint + "; port 0 takes any free port"}
}

// serve runs the broker until it is stopped or its socket fails.
func (s *Service) serve(ctx context.Context, l *transport.Listener) {
	defer close(s.served)
	err := s.broker.Serve(ctx, l)
	if err != nil && !errors.Is(err, net.ErrClosed) {
		s.serveErr = fmt.Errorf("serve: %w", err)
	}
	s.ready.Store(false)
}

// warnings lists the configuration problems to report in Ready.Warnings.
func (s *Service) warnings() []string {
	var w []string
	creds := s.credentials.Load()
	if problem := creds.dateProblem(time.Now()); problem != "" {
		w = append(w, problem+": every client will refuse the connection")
	}
	if !creds.hasKeys {
		w = append(w, "no public keys: every client will be refused (set auth_jwks)")
	}
	if len(s.opts.Broker.Streams) == 0 && len(s.opts.Broker.Caches) == 0 {
		w = append(w, "no stream and no cache is registered, so clients cannot publish (set streams)")
	}
	if AlmostLossless(s.opts.Broker) {
		w = append(w, NotLossless)
	}
	return w
}

// Done returns a channel that is closed when the broker stops serving: because of Stop, or because
// its socket failed. In the second case Err returns the cause.
func (s *Service) Done() <-chan struct{} { return s.served }

// Err returns why the broker stopped serving by itself. It returns nil before Done is closed, and
// if Stop ended the serving.
func (s *Service) Err() error {
	select {
	case <-s.served:
		return s.serveErr
	default:
		return nil
	}
}

// Run runs a broker from start to shutdown. It starts the broker, calls onReady (if not nil), and
// serves until ctx is done or the broker fails. Then it drains the broker, giving it time to deliver
// the queued messages, and returns a report of the shutdown.
//
// The drain is cut short when stopNow is closed or receives a value. If stopNow is nil, only the
// setting shutdown_drain_timeout_ms limits the drain.
func Run(ctx context.Context, o Options, onReady func(*Service, Ready), stopNow <-chan struct{}) (Report, error) {
	s, err := New(o)
	if err != nil {
		return Report{}, err
	}
	ready, err := s.Start(ctx)
	if err != nil {
		return Report{}, err
	}
	if onReady != nil {
		onReady(s, ready)
	}
	select {
	case <-ctx.Done():
	case <-s.Done():
	}

	// Read the error before stopping: that also ends the serving, which is not a failure.
	serveErr := s.Err()
	report, stopErr := drain(s, stopNow)
	return report, errors.Join(serveErr, stopErr)
}

// Report describes how a broker stopped. Before stopping, a broker drains: it tries to deliver all the
// messages that it has accepted.
type Report struct {
	// Drained is true if nothing was discarded and the subscribers have read all that was written.
	// Broker.Unconfirmed counts those that may not have.
	Drained bool `json:"drained"`
	// DiscardedOnClose counts the deliveries that were discarded at the end of the drain. A
	// delivery is one message for one subscription.
	DiscardedOnClose uint64        `json:"discarded_on_close"`
	Took             time.Duration `json:"took_ns"`
	Broker           broker.Stats  `json:"broker"` // statistics after the stop
}

// Stop drains the broker and closes it. The broker stops accepting connections, fans out the publishes
// already read, flushes all queues and ends the subscribers' streams. If this takes longer than
// shutdown_drain_timeout_ms, or if ctx is done first, the remaining messages are discarded and counted
// in the Report.
//
// Stop returns once everything that the service started has ended. Meanwhile /ready returns 503. A
// second call waits for the first, and cuts the drain short if its own ctx is done.
func (s *Service) Stop(ctx context.Context) (Report, error) {
	s.mu.Lock()
	s.used = true
	started := s.listener != nil
	s.mu.Unlock()

	unhook := context.AfterFunc(ctx, s.cancelDrain)
	defer unhook()
	s.stopOnce.Do(func() {
		if started {
			s.report, s.stopErr = s.drainAndClose()
		} else {
			s.stopErr = s.broker.Close()
			close(s.served) // there is no serve goroutine to do it
		}
	})
	return s.report, s.stopErr
}

// drainAndClose does the work of Stop for a service that was started.
func (s *Service) drainAndClose() (Report, error) {
	began := time.Now()
	s.ready.Store(false)

	// A timeout of 0 is allowed: the context has then ended already, and everything queued is
	// discarded.
	ctx, cancel := context.WithTimeout(s.drainCtx, milliseconds(s.opts.Broker.ShutdownDrainTimeout))
	defer cancel()
	discarded, err := s.broker.Shutdown(ctx)
	report := Report{DiscardedOnClose: discarded, Drained: err == nil && discarded == 0}
	cutShort := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if cutShort || errors.Is(err, broker.ErrUnconfirmed) {
		err = nil // report.Drained already says that the drain was not complete
	}

	err = errors.Join(err, s.broker.Close())
	<-s.served
	report.Broker = s.broker.Stats()
	if closeErr := s.listener.Close(); closeErr != nil && !errors.Is(closeErr, net.ErrClosed) {
		err = errors.Join(err, closeErr)
	}
	if s.restoreLimit != nil {
		s.restoreLimit()
	}

	// The admin server stops last, so that /stats can be read during the drain.
	err = errors.Join(err, s.admin.stop(s.drainCtx))
	report.Took = time.Since(began)
	return report, err
}

// drain calls s.Stop with a context that stopNow cancels. It leaves no goroutine behind.
func drain(s *Service, stopNow <-chan struct{}) (Report, error) {
	ctx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-stopNow:
			cancel()
		case <-ctx.Done():
		}
	})
	report, err := s.Stop(ctx)
	cancel() // ends the watcher
	watcher.Wait()
	return report, err
}
