package runplan

import (
	"cmp"
	"crypto/tls"
	"encoding/pem"
	"net"
	"strings"

	"felix/internal/cli"
	"felix/internal/felix/transport"
)

// Login says how clients verify a server, and how they prove who they are. It holds secrets: it travels to the roles of a
// trial, and into no record.
type Login struct {
	// ServerName is the name that the server's certificate must have. If empty, it is the host that a client dials.
	ServerName string `json:"server_name"`
	CAPEM      []byte `json:"ca_pem"` // if empty, and without a pin, the system's roots are trusted
	PinSHA256  string `json:"pin_sha256"`

	// CertPEM and KeyPEM are the clients' certificate and its key. If KeyPEM is empty, CertPEM holds both.
	CertPEM []byte `json:"cert_pem,omitempty"`
	KeyPEM  []byte `json:"key_pem,omitempty"`
	// Token is the token of a tenant of Felix. For another system it is PASSWORD or USER:PASSWORD, and USER may be empty.
	Token string `json:"token"`
	Creds []byte `json:"creds,omitempty"` // a .creds file or an nkey seed of NATS
}

// UserAndPassword splits the token of a system other than Felix.
func (l *Login) UserAndPassword() (user, password string) {
	if user, password, found := strings.Cut(l.Token, ":"); found {
		return user, password
	}
	return "", l.Token
}

// TCPTLS returns the clients' configuration for TLS over TCP.
func (l *Login) TCPTLS() (*tls.Config, error) {
	conf, err := l.clientTLS()
	if err != nil {
		return nil, err
	}
	conf.MinVersion = tls.VersionTLS12
	conf.ServerName = l.ServerName // if empty, each connection verifies its own host
	return conf, nil
}

// AdminTLS returns the configuration for the server's HTTPS pages. It is nil for an invalid login, which no plan has.
func (l *Login) AdminTLS() *tls.Config {
	conf, err := l.TCPTLS()
	if err == nil && transport.IsDevelopmentCertificate(l.CAPEM) {
		conf.ServerName = l.NameAt("")
	}
	return conf
}

// QUICTLS returns the clients' configuration for a Felix broker at addr.
func (l *Login) QUICTLS(addr string) (*tls.Config, error) {
	conf, err := l.clientTLS()
	if err != nil {
		return nil, err
	}
	conf.ServerName = l.NameAt(addr)
	return conf, nil
}

// NameAt returns the name that the certificate of the server at addr must have.
func (l *Login) NameAt(addr string) string {
	if l.ServerName == "" && transport.IsDevelopmentCertificate(l.CAPEM) {
		return "localhost" // it is made without knowing by which name other machines reach the server
	}
	host, _, _ := net.SplitHostPort(addr) // a bad address fails when it is dialled
	return cmp.Or(l.ServerName, host, "localhost")
}

// clientTLS returns what TLS over TCP and QUIC have in common. Its errors are of type *cli.UsageError.
func (l *Login) clientTLS() (*tls.Config, error) {
	conf, err := transport.ClientTLS(transport.ClientTLSOptions{CAPEM: l.CAPEM, PinSHA256: l.PinSHA256})
	if err != nil {
		return nil, cli.Usagef("give --tls-ca a PEM file with a certificate, or --tls-pin the 64 hex digits of its SHA-256",
			"certificate to trust: %w", err)
	}
	if len(l.CertPEM) == 0 {
		if len(l.KeyPEM) > 0 {
			return nil, cli.Usagef("add --tls-cert FILE", "--tls-key needs --tls-cert")
		}
		return conf, nil
	}
	key := l.KeyPEM
	if len(key) == 0 {
		key = l.CertPEM
	}
	if isEncrypted(key) {
		return nil, cli.Usagef("decrypt it with: openssl pkey -in KEY -out PLAIN", "--tls-key: the key is encrypted")
	}
	cert, err := tls.X509KeyPair(l.CertPEM, key)
	if err != nil {
		return nil, cli.Usagef("give --tls-cert a PEM file with the certificate, and --tls-key one with its key",
			"client certificate: %s", strings.TrimPrefix(err.Error(), "tls: "))
	}
	conf.Certificates = []tls.Certificate{cert}
	return conf, nil
}

// isEncrypted reports whether a key has a passphrase, in the form of PKCS #8 or in the older one of RFC 1421.
func isEncrypted(keyPEM []byte) bool {
	for block, rest := pem.Decode(keyPEM); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
			return true
		}
	}
	return false
}

// tlsFlag returns one of the given flags that only TLS uses, or "" if there is none.
func (l *Login) tlsFlag() string {
	switch {
	case len(l.CAPEM) > 0:
		return "--tls-ca"
	case l.PinSHA256 != "":
		return "--tls-pin"
	case len(l.CertPEM) > 0:
		return "--tls-cert"
	case len(l.KeyPEM) > 0:
		return "--tls-key"
	case l.ServerName != "":
		return "--server-name"
	}
	return ""
}
