package transport

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"time"
)

const developmentValidity = 365 * 24 * time.Hour

// DevelopmentCertificate creates a PEM-encoded self-signed certificate and key for localhost,
// 127.0.0.1, ::1 and extraIPs. The certificate is valid from one hour before now until one year after
// now.
func DevelopmentCertificate(now time.Time, extraIPs ...net.IP) (certPEM, keyPEM []byte, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("make development key: %w", err)
	}
	template := &x509.Certificate{ // CreateCertificate chooses a random serial number
		Subject:     pkix.Name{CommonName: "felix development"},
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
