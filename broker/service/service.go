package service

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"felix/broker"
	"felix/internal/settings"
	"felix/internal/transport"
)

// Service runs one broker together with its QUIC listener and its admin HTTP server. A Service can be
// started and stopped only once.
type Service struct {
	opts    Options
	log     *slog.Logger
	broker  *broker.Broker
	tconf   transport.Config // configuration of the listener
	monitor *transport.Monitor

	credentials atomic.Pointer[credentials] // the credentials used for new connections
	reloadMu    sync.Mutex                  // serialises calls of Reload

	mu           sync.Mutex
	started      bool // set by a successful Start and by Stop; makes any later Start fail
	listener     *transport.Listener
	admin        *admin
	restoreLimit func() // restores the process's memory limit; nil if Start did not change it

	ready    atomic.Bool   // reported by /ready; true from Start until Stop begins
	served   chan struct{} // closed when the broker no longer serves
	serveErr error         // why the broker stopped serving; may be read after served is closed

	stopOnce    sync.Once
	drainCtx    context.Context // cancelled to make Stop give up delivering queued messages
	cancelDrain context.CancelFunc
	report      Report // the results of Stop; may be read after stopOnce has run
	stopErr     error
}

// Ready holds the addresses of a started broker. A broker that runs as a child process sends this value
// to its parent as one line of JSON.
type Ready struct {
	Addr     string               `json:"addr"`  // UDP host:port, with the actual port if port 0 was requested
	AdminURL string               `json:"admin"` // for example "http://127.0.0.1:8080"
	Socket   transport.SocketInfo `json:"socket"`
	// Warnings describes settings that make the broker useless or unsafe, such as missing keys.
	// Warnings about the socket are in Socket.Warnings, and are also sent to the Logger.
	Warnings []string `json:"warnings,omitempty"`
}

// Report describes how a broker stopped. Before stopping, a broker drains: it tries to deliver all the
// messages that it has accepted.
type Report struct {
	// Drained is true if nothing was discarded: all accepted messages were written.
	Drained bool `json:"drained"`
	// DiscardedOnClose counts the deliveries that were discarded at the end of the drain. A
	// delivery is one message for one subscription.
	DiscardedOnClose uint64        `json:"discarded_on_close"`
	Took             time.Duration `json:"took_ns"`
	Broker           broker.Stats  `json:"broker"` // statistics after the stop
}

// New returns a Service that is ready to start. It reads the configured files and validates everything
// that can be checked without opening a socket. An error that the user can correct is a
// *settings.Error.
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
	s := &Service{opts: o, log: o.Logger, served: make(chan struct{})}
	s.drainCtx, s.cancelDrain = context.WithCancel(context.Background())
	s.credentials.Store(creds)
	conf.Verifier, conf.Logger, conf.Trace = creds.keyring, o.Logger, o.Trace
	if s.broker, err = broker.New(conf); err != nil {
		return nil, err
	}

	// Create the monitor even if sampling is off (conn_stats_ms is 0), because it also keeps the final
	// statistics of each connection.
	s.monitor = transport.NewMonitor(zeroIsNone(milliseconds(o.Broker.ConnStats)))
	t := TransportConfig(o.Transport)
	t.Monitor, t.Role, t.Logger, t.ListenPacket = s.monitor, "broker", o.Logger, o.ListenPacket
	t.MaxHandshakes = o.Broker.MaxHandshakes
	t.UnverifiedHandshakes = zeroIsNone(o.Broker.HandshakeRate)
	if s.tconf, err = t.Resolve(); err != nil {
		return nil, err
	}
	return s, nil
}

// CertPEM returns the certificate that clients must trust.
func (s *Service) CertPEM() []byte { return slices.Clone(s.credentials.Load().certPEM) }

// Monitor returns the statistics of the broker's connections.
func (s *Service) Monitor() *transport.Monitor { return s.monitor }

// Stats returns the statistics of the broker.
func (s *Service) Stats() broker.Stats { return s.broker.Stats() }

// Start opens the UDP socket and the admin HTTP server, and begins to serve in the background. ctx
// applies only while the sockets are opened. After an error nothing is left open. If an address
// cannot be used, the error is a *settings.Error.
func (s *Service) Start(ctx context.Context) (Ready, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.started {
		return Ready{}, errors.New("the broker was started already")
	}
	l, err := transport.Listen(s.opts.Broker.QUICBind, s.tlsConfig(), s.tconf)
	if err != nil {
		return Ready{}, &settings.Error{Err: err, What: err.Error(),
			Hint: "set quic_bind (--quic-bind, FELIX_QUIC_BIND) to a free UDP address of this machine; " +
				"port 0 takes any free port"}
	}
	a, err := startAdmin(ctx, s.opts.Broker.MetricsBind, s.handler(), s.log)
	if err != nil {
		err = &settings.Error{Err: err, What: err.Error(),
			Hint: "set metrics_bind (--metrics-bind, FELIX_BROKER_METRICS_BIND) to a free TCP address of loopback; " +
				"port 0 takes any free port"}
		return Ready{}, errors.Join(err, l.Close())
	}
	s.started, s.listener, s.admin = true, l, a
	if s.opts.LimitMemory && os.Getenv("GOMEMLIMIT") == "" {
		s.restoreLimit = startMemoryLimit(func() int64 { return s.memoryInUse(l).Sum() })
	}
	s.ready.Store(true) // must precede the goroutine, which clears the flag when serving ends
	go func() {
		defer close(s.served)
		// The broker must outlive ctx; only Stop shuts it down.
		err := s.broker.Serve(context.WithoutCancel(ctx), l)
		if err != nil && !errors.Is(err, net.ErrClosed) {
			s.serveErr = fmt.Errorf("serve: %w", err)
		}
		s.ready.Store(false)
	}()
	return Ready{Addr: l.Addr().String(), AdminURL: a.url, Socket: l.SocketInfo(), Warnings: s.warnings()}, nil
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

// Stop drains the broker and closes it. The broker stops accepting connections, fans out the publishes
// already read, flushes all queues and ends the subscribers' streams. If this takes longer than
// shutdown_drain_timeout_ms, or if ctx is done first, the remaining messages are discarded and counted
// in the Report.
//
// Stop returns once everything that the service started has ended. Meanwhile /ready returns 503. A
// second call waits for the first, and cuts the drain short if its own ctx is done.
func (s *Service) Stop(ctx context.Context) (Report, error) {
	s.mu.Lock()
	s.started = true
	serving := s.listener != nil
	s.mu.Unlock()
	unhook := context.AfterFunc(ctx, s.cancelDrain)
	defer unhook()
	s.stopOnce.Do(func() {
		if serving {
			s.report, s.stopErr = s.stop()
			return
		}
		s.stopErr = s.broker.Close()
		close(s.served)
	})
	return s.report, s.stopErr
}

// stop does the work of Stop for a service that was started.
func (s *Service) stop() (Report, error) {
	began := time.Now()
	s.ready.Store(false)
	// A timeout of 0 is allowed: the context has then ended already, and everything queued is
	// discarded.
	ctx, cancel := context.WithTimeout(s.drainCtx, milliseconds(s.opts.Broker.ShutdownDrainTimeout))
	defer cancel()
	discarded, err := s.broker.Shutdown(ctx)
	r := Report{DiscardedOnClose: discarded, Drained: err == nil && discarded == 0}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		err = nil // the report says that the drain was not complete
	}
	err = errors.Join(err, s.broker.Close())
	<-s.served
	r.Broker = s.broker.Stats()
	if closeErr := s.listener.Close(); closeErr != nil && !errors.Is(closeErr, net.ErrClosed) {
		err = errors.Join(err, closeErr)
	}
	if s.restoreLimit != nil {
		s.restoreLimit()
	}
	// The admin server stops last, so that /stats can be read during the drain.
	err = errors.Join(err, s.admin.stop(s.drainCtx))
	r.Took = time.Since(began)
	return r, err
}
