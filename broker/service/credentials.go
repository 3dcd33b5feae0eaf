package service

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"felix/broker"
	"felix/internal/felix/settings"
	"felix/internal/felix/transport"
	"felix/internal/machine/threads"
	"felix/internal/small/secret"
)

// credentials holds the broker's TLS certificate and the public keys that verify the tenants' tokens.
// A loaded set never changes: Reload replaces it as a whole.
//
// Both come from files that the settings name (tls_cert, tls_key and auth_jwks), or from memory
// (Options.CertPEM, KeyPEM and JWKS). brokerd fills those options only for its --dev flag, so the
// errors for a conflict between the two sources speak of --dev.
type credentials struct {
	certPEM []byte            // the certificate that clients must trust
	tls     *tls.Config       // server configuration with the certificate and its private key
	leaf    *x509.Certificate // the parsed certificate
	keyring *broker.Keyring   // the tenants' public keys
	hasKeys bool              // at least one tenant has keys

	warnOnce sync.Once // logs an out-of-date certificate once, not on every handshake
}

// loadCredentials loads and validates the certificate and the public keys, taking them from the options
// or from the configured files. If a file is at fault, the error names the file.
func (o *Options) loadCredentials() (*credentials, error) {
	certPEM, keyPEM, err := o.loadCertificate()
	if err != nil {
		return nil, err
	}
	serverTLS, err := transport.ServerTLS(certPEM, keyPEM)
	if err != nil {
		return nil, o.keyPairError(err)
	}
	leafDER := serverTLS.Certificates[0].Certificate[0] // a chain starts with its leaf
	leaf, err := x509.ParseCertificate(leafDER)
	if err != nil {
		return nil, fmt.Errorf("server certificate: %w", err)
	}
	jwks, err := o.loadKeys()
	if err != nil {
		return nil, err
	}
	keyring, err := broker.NewKeyring(jwks)
	if err != nil {
		return nil, err
	}
	return &credentials{
		certPEM: certPEM,
		tls:     serverTLS,
		leaf:    leaf,
		keyring: keyring,
		hasKeys: len(jwks) > 0,
	}, nil
}

// loadCertificate returns the certificate and key from the options, or else from the files tls_cert and
// tls_key. If the user gave neither, Options.resolve has already generated a certificate.
func (o *Options) loadCertificate() (certPEM, keyPEM []byte, err error) {
	if len(o.CertPEM) > 0 {
		if o.Broker.TLSCert != "" {
			return nil, nil, &settings.Error{
				What: "tls_cert cannot be used with --dev, which makes its own certificate",
				Hint: "leave out tls_cert and tls_key (FELIX_TLS_CERT, FELIX_TLS_KEY), or --dev",
			}
		}
		return o.CertPEM, o.KeyPEM, nil
	}
	if certPEM, err = secret.ReadText(o.Broker.TLSCert); err != nil {
		return nil, nil, fileError("tls_cert", err)
	}
	if keyPEM, err = secret.ReadText(o.Broker.TLSKey); err != nil {
		return nil, nil, fileError("tls_key", err)
	}
	return certPEM, keyPEM, nil
}

// loadKeys returns each tenant's public keys as a JWKS (JSON Web Key Set) document. It merges
// Options.JWKS with the files listed in the auth_jwks setting.
func (o *Options) loadKeys() (map[string][]byte, error) {
	jwks := make(map[string][]byte, len(o.JWKS)+len(o.Broker.AuthJWKS))
	maps.Copy(jwks, o.JWKS)
	for tenant, file := range o.Broker.AuthJWKS {
		if _, duplicate := jwks[tenant]; duplicate {
			return nil, &settings.Error{
				What: fmt.Sprintf("auth_jwks has keys for tenant %s, but --dev makes its own", tenant),
				Hint: "leave the tenant out of auth_jwks (FELIX_AUTH_JWKS), or leave out --dev",
			}
		}
		doc, err := readJWKS(tenant, file)
		if err != nil {
			return nil, err
		}
		jwks[tenant] = doc
	}
	return jwks, nil
}

// readJWKS reads one tenant's key file. It validates the file on its own, so that an error can
// name the file.
func readJWKS(tenant, file string) ([]byte, error) {
	doc, err := secret.ReadText(file)
	if err != nil {
		return nil, fileError("auth_jwks", err)
	}
	if _, err := broker.NewKeyring(map[string][]byte{tenant: doc}); err != nil {
		return nil, &settings.Error{
			What: fmt.Sprintf("auth_jwks %s: %v", file, err),
			Hint: "give auth_jwks a JWKS document with Ed25519 keys (kty OKP)",
		}
	}
	return doc, nil
}

// keyPairError describes a certificate and key that TLS rejected. It names their files, if any.
func (o *Options) keyPairError(err error) error {
	what := err.Error()
	if o.Broker.TLSCert != "" {
		what = fmt.Sprintf("tls_cert %s, tls_key %s: %v", o.Broker.TLSCert, o.Broker.TLSKey, err)
	}
	return &settings.Error{What: what, Hint: "tls_cert and tls_key must be PEM files that belong together"}
}

// fileError wraps a failure to read the file named by a setting, for example "tls_cert".
func fileError(setting string, err error) error {
	return &settings.Error{
		Err:  err,
		What: fmt.Sprintf("%s: %v", setting, err),
		Hint: setting + " must name a file that this process can read",
	}
}

// dateProblem returns a message if the certificate has expired or is not yet valid, and "" otherwise.
func (c *credentials) dateProblem(now time.Time) string {
	switch {
	case now.After(c.leaf.NotAfter):
		return "the broker's certificate expired at " + c.leaf.NotAfter.UTC().Format(time.RFC3339)
	case now.Before(c.leaf.NotBefore):
		return "the broker's certificate is not valid before " + c.leaf.NotBefore.UTC().Format(time.RFC3339)
	}
	return ""
}

// tlsConfig returns the TLS configuration of the listener. Each handshake uses the newest
// certificate, so Reload needs no new listener.
func (s *Service) tlsConfig() *tls.Config {
	conf := s.credentials.Load().tls.Clone() // the listener derives its stateless resets from this key
	conf.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		c := s.credentials.Load()
		c.warnIfOutOfDate(s.log)
		threads.NoteHandshake()
		return c.tls, nil
	}
	return conf
}

// warnIfOutOfDate logs a warning the first time it finds the certificate expired or not yet valid.
func (c *credentials) warnIfOutOfDate(log *slog.Logger) {
	problem := c.dateProblem(time.Now())
	if problem == "" {
		return
	}
	const advice = "clients refuse the connection; renew the files of tls_cert and tls_key" +
		" and send SIGHUP, or restart a broker without such files"
	c.warnOnce.Do(func() { log.Warn(problem + ": " + advice) })
}

// Reload rereads the files named by the settings tls_cert, tls_key and auth_jwks. New connections use
// the new credentials; open connections take tokens of the new keys, and of those with which they began.
//
// Reload returns the names of the settings it reloaded, or nil if none of them is set. If any file is
// invalid, the error names the file and nothing changes.
func (s *Service) Reload() (reloaded []string, err error) {
	certFile := s.opts.Broker.TLSCert
	if certFile != "" {
		reloaded = append(reloaded, "tls_cert", "tls_key")
	}
	if len(s.opts.Broker.AuthJWKS) > 0 {
		reloaded = append(reloaded, "auth_jwks")
	}
	if len(reloaded) == 0 {
		return nil, nil
	}
	s.reloadMu.Lock()
	defer s.reloadMu.Unlock()
	next, err := s.opts.loadCredentials()
	if err != nil {
		return nil, err
	}
	// An in-memory certificate cannot be renewed, so its expiry must not block the reload.
	if certFile != "" {
		if problem := next.dateProblem(time.Now()); problem != "" {
			return nil, fmt.Errorf("tls_cert %s: %s", certFile, problem)
		}
	}
	s.broker.SetVerifier(next.keyring)
	s.credentials.Store(next)
	return reloaded, nil
}
