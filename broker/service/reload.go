package service

import (
	"fmt"
	"time"
)

// Reload rereads the files named by the settings tls_cert, tls_key and auth_jwks. New connections use
// the new credentials; open connections keep the old keys.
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
