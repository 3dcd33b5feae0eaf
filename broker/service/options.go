// Package service wraps a broker in everything that a server process needs: settings, a certificate,
// public keys, a listener, connection statistics, an admin HTTP server and graceful shutdown. It
// installs no signal handlers and takes its settings only from the caller, so one program can run
// several brokers.
package service

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"

	"felix/broker"
	"felix/internal/settings"
	"felix/internal/transport"
)

// Options configures a Service. The zero value uses the default settings and a newly generated
// development certificate, but has no public keys, so the broker refuses every client.
type Options struct {
	// Broker and Transport are settings as loaded by settings.LoadAll. If nil, the defaults apply.
	Broker    *settings.Broker
	Transport *settings.Transport
	// Config is shown under "config" in /stats. Pass the Sections returned by the settings.LoadAll call
	// that loaded Broker and Transport; they contain no secrets. If nil, /stats shows null.
	Config map[string]settings.Document

	// CertPEM and KeyPEM are an alternative to the files named by the settings tls_cert and tls_key. If
	// no certificate is given either way, a development certificate is generated.
	CertPEM, KeyPEM []byte
	// JWKS maps tenants to their public keys, as JSON Web Key Sets. It adds to the files named by the
	// setting auth_jwks. It is an error for a tenant to appear in both.
	JWKS map[string][]byte

	// Metrics creates the handler for /metrics. If nil, the admin server does not serve /metrics.
	Metrics func(*Service) http.Handler

	// LimitMemory keeps the whole Go process within MemoryUse.Sum, which changes as clients come and
	// go. Near that limit, the broker closes connections with much unread data. It has no effect if
	// GOMEMLIMIT is set. Use it only in processes that run one broker and nothing else.
	LimitMemory bool

	// ListenPacket replaces the UDP socket; see transport.Config.
	ListenPacket func(network, addr string) (net.PacketConn, error)
	// Trace receives timestamps for individual batches; see broker.Config.
	Trace broker.Trace
	// Logger receives the messages of the broker and of its listener. If nil, nothing is logged.
	Logger *slog.Logger
}

// resolve returns a copy of o with defaults filled in. It generates a development certificate if no
// certificate is configured.
func (o Options) resolve() (Options, error) {
	if o.Broker == nil {
		o.Broker = new(settings.Broker)
		if _, err := settings.Defaults(o.Broker); err != nil {
			return o, err
		}
	}
	if o.Transport == nil {
		o.Transport = new(settings.Transport)
		if _, err := settings.Defaults(o.Transport); err != nil {
			return o, err
		}
	}
	if err := o.ensureCertificate(); err != nil {
		return o, err
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o, nil
}

// ensureCertificate generates a development certificate unless o has a certificate or names files
// for one.
func (o *Options) ensureCertificate() error {
	hasCert := len(o.CertPEM) > 0
	hasKey := len(o.KeyPEM) > 0
	if hasCert != hasKey {
		return errors.New("a certificate and its key belong together: one is missing")
	}
	namesFiles := o.Broker.TLSCert != "" || o.Broker.TLSKey != ""
	if hasCert || namesFiles {
		return nil
	}
	var err error
	o.CertPEM, o.KeyPEM, err = transport.DevelopmentCertificate(time.Now())
	return err
}
