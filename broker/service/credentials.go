package service

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"os"
	"sync"
	"time"

	"felix/broker"
	"felix/internal/settings"
	"felix/internal/transport"
)

// credentials holds the broker's TLS certificate and the public keys that verify the tenants' tokens.
// Reload replaces the whole set atomically.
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
	c := &credentials{certPEM: certPEM}
	if c.tls, err = transport.ServerTLS(certPEM, keyPEM); err != nil {
		msg := err.Error()
		if o.Broker.TLSCert != "" {
			msg = fmt.Sprintf("tls_cert %s, tls_key %s: %v", o.Broker.TLSCert, o.Broker.TLSKey, err)
		}
		return nil, &settings.Error{What: msg, Hint: "tls_cert and tls_key must be PEM files that belong together"}
	}
	if c.leaf, err = x509.ParseCertificate(c.tls.Certificates[0].Certificate[0]); err != nil {
		return nil, fmt.Errorf("server certificate: %w", err)
	}
	jwks, err := o.loadKeys()
	if err != nil {
		return nil, err
	}
	c.hasKeys = len(jwks) > 0
	c.keyring, err = broker.NewKeyring(jwks)
	return c, err
}

// loadCertificate returns the certificate and key from the options, or else from the files tls_cert and
// tls_key. If the user gave neither, Options.resolve has already generated a certificate.
func (o *Options) loadCertificate() (certPEM, keyPEM []byte, err error) {
	s := o.Broker
	if len(o.CertPEM) > 0 {
		if s.TLSCert != "" {
			return nil, nil, &settings.Error{What: "tls_cert cannot be used with --dev, which makes its own certificate",
				Hint: "leave out tls_cert and tls_key (FELIX_TLS_CERT, FELIX_TLS_KEY), or --dev"}
		}
		return o.CertPEM, o.KeyPEM, nil
	}
	if certPEM, err = os.ReadFile(s.TLSCert); err != nil {
		return nil, nil, fileError("tls_cert", err)
	}
	if keyPEM, err = os.ReadFile(s.TLSKey); err != nil {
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
			return nil, &settings.Error{What: fmt.Sprintf("auth_jwks has keys for tenant %s, but --dev makes its own", tenant),
				Hint: "leave the tenant out of auth_jwks (FELIX_AUTH_JWKS), or leave out --dev"}
		}
		doc, err := os.ReadFile(file)
		if err != nil {
			return nil, fileError("auth_jwks", err)
		}
		// Validate each file separately, so that the error can name the file.
		if _, err := broker.NewKeyring(map[string][]byte{tenant: doc}); err != nil {
			return nil, &settings.Error{What: fmt.Sprintf("auth_jwks %s: %v", file, err),
				Hint: "give auth_jwks a JWKS document with Ed25519 keys (kty OKP)"}
		}
		jwks[tenant] = doc
	}
	return jwks, nil
}

// fileError wraps a failure to read the file named by a setting, for example "tls_cert".
func fileError(setting string, err error) error {
	return &settings.Error{Err: err, What: fmt.Sprintf("%s: %v", setting, err),
		Hint: setting + " must name a file that this process can read"}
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
	conf := s.credentials.Load().tls.Clone()
	conf.Certificates = nil // otherwise GetCertificate would not be called
	conf.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		c := s.credentials.Load()
		if problem := c.dateProblem(time.Now()); problem != "" {
			c.warnOnce.Do(func() {
				s.log.Warn(problem + ": clients refuse the connection; renew the files of tls_cert and tls_key" +
					" and send SIGHUP, or restart a broker without such files")
			})
		}
		return &c.tls.Certificates[0], nil
	}
	return conf
}

// Reload rereads the files named by the settings tls_cert, tls_key and auth_jwks. New connections use
// the new credentials; open connections keep the old keys.
//
// Reload returns the names of the settings it reloaded, or nil if none of them is set. If any file is
// invalid, the error names the file and nothing changes.
func (s *Service) Reload() (reloaded []string, err error) {
	b := s.opts.Broker
	if b.TLSCert != "" {
		reloaded = append(reloaded, "tls_cert", "tls_key")
	}
	if len(b.AuthJWKS) > 0 {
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
	if b.TLSCert != "" { // an in-memory certificate cannot be renewed, so its expiry must not block the reload
		if problem := next.dateProblem(time.Now()); problem != "" {
			return nil, fmt.Errorf("tls_cert %s: %s", b.TLSCert, problem)
		}
	}
	s.broker.SetVerifier(next.keyring)
	s.credentials.Store(next)
	return reloaded, nil
}
