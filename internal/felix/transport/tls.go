package transport

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// ServerTLS returns a TLS 1.3 configuration for Listen, given a PEM-encoded certificate chain and key.
func ServerTLS(certPEM, keyPEM []byte) (*tls.Config, error) {
	cert, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("server certificate: %w", err)
	}
	return &tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS13}, nil
}

// ClientTLSOptions specifies which servers a client trusts.
type ClientTLSOptions struct {
	// ServerName is the name that the server's certificate must contain. If empty, it is the host that is
	// dialled, and a trusted DevelopmentCertificate is good for any host.
	ServerName string
	// CAPEM holds the trusted PEM-encoded certificates: certificate authorities, or the server's own
	// certificate. If empty, the system's roots are trusted, unless PinSHA256 is set.
	CAPEM []byte
	// PinSHA256 optionally pins the server's certificate by the hex SHA-256 of its DER form; colons are
	// allowed. Without CAPEM, the pin replaces chain and name verification, but the certificate must
	// still be within its validity period. With CAPEM, both checks must pass.
	PinSHA256 string
}

// ClientTLS returns a TLS 1.3 configuration for Dial. The server's certificate is always verified.
func ClientTLS(o ClientTLSOptions) (*tls.Config, error) {
	conf := &tls.Config{ServerName: o.ServerName, MinVersion: tls.VersionTLS13}
	if len(o.CAPEM) > 0 {
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(o.CAPEM) {
			return nil, errors.New("trusted certificates: no certificate in PEM form found")
		}
	}
	if o.PinSHA256 != "" {
		want, err := parsePin(o.PinSHA256)
		if err != nil {
			return nil, err
		}
		// InsecureSkipVerify turns off only Go's check of chain and name, which a self-signed
		// certificate would fail. VerifyConnection still runs in every handshake.
		conf.InsecureSkipVerify = len(o.CAPEM) == 0
		conf.VerifyConnection = func(state tls.ConnectionState) error {
			return verifyPin(state, want, time.Now())
		}
	}
	return conf, nil
}

// forHostOf returns the configuration with which to dial addr. Unless conf names a server, it verifies the host of addr.
func forHostOf(addr string, conf *tls.Config) *tls.Config {
	if conf.ServerName != "" {
		return conf
	}
	host, _, _ := net.SplitHostPort(addr) // it has been resolved
	host, _, _ = strings.Cut(host, "%")   // certificates have no IPv6 zones
	named := conf.Clone()
	named.ServerName = host
	if conf.InsecureSkipVerify || conf.VerifyPeerCertificate != nil {
		return named // the caller has a check of its own
	}
	named.InsecureSkipVerify = true // verifyHost replaces Go's check, which cannot make an exception
	named.VerifyConnection = func(state tls.ConnectionState) (err error) {
		if state.VerifiedChains, err = verifyHost(state.PeerCertificates, host, conf); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		if conf.VerifyConnection != nil {
			return conf.VerifyConnection(state)
		}
		return nil
	}
	return named
}

// verifyHost checks a server's chain and name as crypto/tls does, which has already refused an empty chain. The exception is
// a development certificate that is itself trusted: it was made without knowing by which name others reach its server.
func verifyHost(certs []*x509.Certificate, host string, conf *tls.Config) ([][]*x509.Certificate, error) {
	opts := x509.VerifyOptions{Roots: conf.RootCAs, Intermediates: x509.NewCertPool()}
	if conf.Time != nil {
		opts.CurrentTime = conf.Time()
	}
	for _, cert := range certs[1:] {
		opts.Intermediates.AddCert(cert)
	}
	leaf := certs[0]
	if leaf.Subject.CommonName == developmentName {
		chains, err := leaf.Verify(opts)
		if err != nil || len(chains[0]) == 1 {
			return chains, err
		}
	}
	opts.DNSName = host
	return leaf.Verify(opts)
}

// checkTLS rejects configurations with which every handshake would fail, giving a clearer error than
// the handshake would.
func checkTLS(conf *tls.Config) error {
	if conf == nil {
		return errors.New("no TLS configuration: QUIC needs one")
	}
	if len(conf.NextProtos) > 0 {
		return fmt.Errorf("TLS configuration offers the protocols %q: Felix uses no ALPN", conf.NextProtos)
	}
	return nil
}

// A PinError reports that the server's certificate does not match ClientTLSOptions.PinSHA256.
type PinError struct {
	Got, Want string // SHA-256 in hex; Got is "absent" if the server sent no certificate
}

func (e *PinError) Error() string {
	return fmt.Sprintf("its SHA-256 is %s, but the pinned one is %s", e.Got, e.Want)
}

// parsePin decodes ClientTLSOptions.PinSHA256.
func parsePin(pin string) ([]byte, error) {
	digits := strings.ReplaceAll(strings.TrimSpace(pin), ":", "")
	sum, err := hex.DecodeString(digits)
	if err != nil || len(sum) != sha256.Size {
		return nil, fmt.Errorf("pinned digest %q: want the SHA-256 of a certificate, %d hex digits",
			pin, 2*sha256.Size)
	}
	return sum, nil
}

// verifyPin checks that the server has the pinned certificate and that it is valid now.
func verifyPin(state tls.ConnectionState, want []byte, now time.Time) error {
	if len(state.PeerCertificates) == 0 {
		return &PinError{Got: "absent", Want: hex.EncodeToString(want)}
	}
	leaf := state.PeerCertificates[0]
	if sum := sha256.Sum256(leaf.Raw); !bytes.Equal(sum[:], want) {
		return &PinError{Got: hex.EncodeToString(sum[:]), Want: hex.EncodeToString(want)}
	}
	if now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		utc := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
		detail := fmt.Sprintf("it is %s, valid from %s to %s",
			utc(now), utc(leaf.NotBefore), utc(leaf.NotAfter))
		return x509.CertificateInvalidError{Cert: leaf, Reason: x509.Expired, Detail: detail}
	}
	return nil
}

// PinSHA256 returns the SHA-256 of the first certificate in certPEM, for
// ClientTLSOptions.PinSHA256. It skips other PEM blocks, such as keys.
func PinSHA256(certPEM []byte) (string, error) {
	der, found := firstCertificate(certPEM)
	if !found {
		return "", errors.New("certificate to pin: no certificate in PEM form found")
	}
	if _, err := x509.ParseCertificate(der); err != nil {
		return "", fmt.Errorf("certificate to pin: %w", err)
	}
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:]), nil
}

// firstCertificate returns the contents of the first CERTIFICATE block in PEM data.
func firstCertificate(data []byte) (der []byte, found bool) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			return block.Bytes, true
		}
	}
	return nil, false
}

const (
	developmentValidity = 365 * 24 * time.Hour
	developmentName     = "felix development"
)

// IsDevelopmentCertificate reports whether the first certificate in certPEM has the subject of a DevelopmentCertificate.
func IsDevelopmentCertificate(certPEM []byte) bool {
	der, _ := firstCertificate(certPEM)
	cert, err := x509.ParseCertificate(der)
	return err == nil && cert.Subject.CommonName == developmentName
}

// DevelopmentCertificate creates a PEM-encoded self-signed certificate and key for localhost,
// 127.0.0.1, ::1 and extraIPs. The certificate is valid from one hour before now until one year after
// now.
func DevelopmentCertificate(now time.Time, extraIPs ...net.IP) (certPEM, keyPEM []byte, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("make development key: %w", err)
	}
	template := &x509.Certificate{ // CreateCertificate chooses a random serial number
		Subject:     pkix.Name{CommonName: developmentName},
		NotBefore:   now.Add(-time.Hour),
		NotAfter:    now.Add(developmentValidity),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		// IsCA stays false, because other TLS libraries reject a CA certificate as a server
		// certificate. This also keeps a stolen key from signing other certificates.
		BasicConstraintsValid: true,
		DNSNames:              []string{"localhost"},
		IPAddresses:           append([]net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback}, extraIPs...),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, nil, fmt.Errorf("make development certificate: %w", err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, fmt.Errorf("encode development key: %w", err)
	}
	certPEM = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	keyPEM = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	return certPEM, keyPEM, nil
}
