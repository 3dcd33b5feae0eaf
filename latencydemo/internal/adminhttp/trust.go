package adminhttp

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
)

// transports has one transport for each way in which a page can prove itself. Mostly it has the server's certificate. But that of
// another node or of a proxy has one for the host in its URL. That must be from the user's authority, if there is one.
type transports struct {
	ways   []*http.Transport
	proven map[string]*http.Transport // the way that has worked for a host
}

func newTransports(trust *tls.Config) *transports {
	t := &transports{proven: map[string]*http.Transport{}}
	trust = cmp.Or(trust, &tls.Config{})
	if trust.ServerName != "" || trust.VerifyConnection != nil {
		t.add(asOfServer(trust))
	}
	t.add(&tls.Config{RootCAs: trust.RootCAs, Certificates: trust.Certificates})
	return t
}

// add turns compression off, which would cost the server more than sending.
func (t *transports) add(conf *tls.Config) {
	t.ways = append(t.ways, &http.Transport{Proxy: http.ProxyFromEnvironment, DisableCompression: true, TLSClientConfig: conf})
}

// OrSystemRoots lets c accept the system's authorities beside the user's, and returns c. Such a page is shown no client certificate.
// Never use it for a page that gets the login of the load.
func (c *Client) OrSystemRoots() *Client {
	c.transports.add(&tls.Config{})
	return c
}

// asOfServer returns a copy of trust in which a wrong pin fails as any other untrusted certificate does.
func asOfServer(trust *tls.Config) *tls.Config {
	conf := trust.Clone()
	if trust.VerifyConnection != nil {
		conf.VerifyConnection = func(state tls.ConnectionState) error {
			if err := trust.VerifyConnection(state); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
			}
			return nil
		}
	}
	return conf
}

// RoundTrip takes only requests without a body. If no way works, the error is that of the first, which the user has asked for.
func (t *transports) RoundTrip(request *http.Request) (*http.Response, error) {
	if way := t.proven[request.URL.Host]; way != nil {
		return way.RoundTrip(request)
	}
	var first error
	for _, way := range t.ways {
		response, err := way.RoundTrip(request)
		if err == nil && response.TLS != nil {
			t.proven[request.URL.Host] = way
		}
		if !isUntrusted(err) && !isAlert(err) { // a proxy may answer an unknown name with an alert
			return response, err
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

func (t *transports) CloseIdleConnections() {
	for _, way := range t.ways {
		way.CloseIdleConnections()
	}
}

func isUntrusted(err error) bool {
	_, is := errors.AsType[*tls.CertificateVerificationError](err)
	return is
}

// isAlert reports whether the peer has refused the TLS handshake.
func isAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}
