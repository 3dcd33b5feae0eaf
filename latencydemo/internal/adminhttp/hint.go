package adminhttp

import (
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"net/url"
	"syscall"
)

// Hint says what to do about an error in reading the page at an address. wrongPage is the advice if the address itself may be wrong.
func Hint(address *url.URL, err error, wrongPage string) string {
	_, wrongName := errors.AsType[x509.HostnameError](err)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	hungUp := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
	switch status := Status(err); {
	case wrongName:
		return "use a name of the page's certificate in its URL, or give --server-name or --tls-pin"
	case isInvalid && invalid.Reason == x509.Expired:
		return "give the page a new certificate, and check the clocks of both machines"
	case isUntrusted(err):
		return "trust the page's authority with --tls-ca FILE, or its certificate with --tls-pin SHA256"
	case isAlert(err):
		return "the page may want a client certificate that it trusts: see --tls-cert and --tls-key"
	case errors.Is(err, http.ErrSchemeMismatch):
		return "this port has no TLS: begin the URL with http://"
	case RefusesLogin(err):
		return "name a user who may read the page, as " + address.Scheme + "://USER:PASSWORD@HOST:PORT"
	case address.Scheme == "http" && (hungUp || status == http.StatusBadRequest):
		return "if this port has TLS, begin the URL with https://; or else " + wrongPage
	}
	return wrongPage
}
