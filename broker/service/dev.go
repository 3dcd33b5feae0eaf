package service

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"felix/broker"
	"felix/internal/phrase"
	"felix/internal/settings"
	"felix/internal/transport"
	"felix/internal/wire"
)

// Dev describes the throwaway credentials that brokerd --dev generates, so that a developer can run and
// benchmark a broker without setting up certificates or tokens.
type Dev struct {
	Dir    string     // absolute path of the directory that holds the credentials
	Stream wire.Scope // the stream that Command measures
}

const (
	tokenTTL = 24 * time.Hour
	// developmentName is the common name in certificates of transport.DevelopmentCertificate.
	developmentName = "felix development"
	// developmentKeyID names the public key in jwks.json and in the tokens.
	developmentKeyID = "felix-dev"
)

// newDev generates credentials for every tenant that has a stream or cache, writes them to dir and
// stores them in o. It creates dir if necessary. It overwrites files left by an earlier --dev, but
// fails rather than overwrite any other file.
//
// cert.pem and jwks.json are world-readable; key.pem and the tokens are readable only by the owner. The
// token of the first stream's tenant is written to "token", and each other token to "token-TENANT".
func newDev(dir string, o *Options) (*Dev, error) {
	scopes, err := parseScopes(slices.Concat(o.Broker.Streams, o.Broker.Caches))
	if err != nil {
		return nil, err
	}
	if dir, err = filepath.Abs(dir); err != nil { // absolute, so that the printed command works everywhere
		return nil, devError(err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, devError(err)
	}
	now := time.Now()
	creds, err := NewDevCredentials(now, tokenTTL, scopes...)
	if err != nil {
		return nil, err
	}
	certPEM, keyPEM, err := transport.DevelopmentCertificate(now)
	if err != nil {
		return nil, err
	}
	firstTenant := scopes[0].Tenant // scopes is not empty, or NewDevCredentials would have failed
	type file struct {
		name string
		mode fs.FileMode
		data []byte
	}
	files := []file{
		{"key.pem", 0o600, keyPEM},
		{"cert.pem", 0o644, certPEM},
		{"jwks.json", 0o644, append(creds.JWKS[firstTenant], '\n')},
	}
	for tenant, token := range creds.Tokens {
		name := "token"
		if tenant != firstTenant {
			name = "token-" + tenant
		}
		files = append(files, file{name, 0o600, []byte(token + "\n")})
	}
	for _, f := range files {
		if err := refuseForeignFile(dir, f.name); err != nil {
			return nil, err
		}
	}
	for _, f := range files {
		if err := writeFile(filepath.Join(dir, f.name), f.data, f.mode); err != nil {
			return nil, devError(err)
		}
	}
	o.CertPEM, o.KeyPEM, o.JWKS = certPEM, keyPEM, creds.JWKS
	return &Dev{Dir: dir, Stream: scopes[0]}, nil
}

// refuseForeignFile returns an error if the named file exists in dir and was not written by --dev. This
// protects a user's own key or token from being overwritten.
func refuseForeignFile(dir, name string) error {
	path := filepath.Join(dir, name)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return devError(err)
	}
	if !madeByDev(dir, name, data) {
		return &settings.Error{What: fmt.Sprintf("--dev: %s was not made by --dev and is not overwritten", path),
			Hint: "name another directory; it is created if it does not exist"}
	}
	return nil
}

// madeByDev reports whether data, the content of the named file in dir, looks like the output of --dev.
func madeByDev(dir, name string, data []byte) bool {
	switch name {
	case "cert.pem":
		block, _ := pem.Decode(data)
		if block == nil {
			return false
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		return err == nil && cert.Subject.CommonName == developmentName
	case "key.pem": // the key must match cert.pem, which is checked separately
		_, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, name))
		return err == nil
	case "jwks.json":
		return bytes.Contains(data, []byte(`"`+developmentKeyID+`"`))
	}
	// Any other file is a token: a JWT, whose header names the signing key.
	header, _, _ := bytes.Cut(data, []byte("."))
	text, err := base64.RawURLEncoding.DecodeString(string(header))
	return err == nil && bytes.Contains(text, []byte(`"`+developmentKeyID+`"`))
}

// writeFile replaces the named file atomically, by writing a temporary file and renaming it. Readers
// never see a partial file or the wrong permissions.
func writeFile(name string, data []byte, mode fs.FileMode) error {
	f, err := os.CreateTemp(filepath.Dir(name), ".new-*") // made with mode 0600
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }() // does nothing after a successful rename
	_, err = f.Write(data)
	err = errors.Join(err, f.Chmod(mode), f.Close())
	if err != nil {
		return err
	}
	return os.Rename(f.Name(), name)
}

// devError adds a hint for the user to a file system error.
func devError(err error) error {
	return &settings.Error{Err: err, What: fmt.Sprintf("--dev: %v", err),
		Hint: "name a directory that can be created and written to"}
}

// DevCredentials holds the public key and the tokens of a development key pair. Each token grants full
// access to its tenant's streams and caches.
type DevCredentials struct {
	JWKS   map[string][]byte // by tenant, for Options.JWKS; all tenants share one key
	Tokens map[string]string // by tenant
}

// NewDevCredentials generates a key pair and signs a token for every tenant in scopes. The tokens are
// valid until now+ttl. The private key is discarded, so no further tokens can be signed.
func NewDevCredentials(now time.Time, ttl time.Duration, scopes ...wire.Scope) (*DevCredentials, error) {
	if len(scopes) == 0 {
		return nil, errors.New("development credentials: no tenant")
	}
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make development key: %w", err)
	}
	doc, err := broker.JWKS(public, developmentKeyID)
	if err != nil {
		return nil, err
	}
	c := &DevCredentials{JWKS: map[string][]byte{}, Tokens: map[string]string{}}
	for _, scope := range scopes {
		tenant := scope.Tenant
		if c.Tokens[tenant] != "" {
			continue
		}
		perms := []string{
			"stream.publish:stream:" + tenant + "/*", "stream.subscribe:stream:" + tenant + "/*",
			"cache.read:cache:" + tenant + "/*", "cache.write:cache:" + tenant + "/*",
		}
		token, err := broker.MintToken(private, developmentKeyID, tenant, perms, now, ttl)
		if err != nil {
			return nil, err
		}
		c.JWKS[tenant], c.Tokens[tenant] = doc, token
	}
	return c, nil
}

// Command returns the latencydemo command line that measures the broker, quoted for a POSIX shell.
func (d *Dev) Command(r Ready) string {
	return phrase.Shell("latencydemo", "--topology", "external", "--broker", reachable(r.Addr),
		"--tenant", d.Stream.Tenant, "--namespace", d.Stream.Namespace, "--stream", d.Stream.Stream,
		"--token", filepath.Join(d.Dir, "token"), "--tls-ca", filepath.Join(d.Dir, "cert.pem"), "--broker-admin", r.AdminURL)
}

// reachable replaces an unspecified address such as 0.0.0.0, which clients cannot dial, by
// 127.0.0.1.
func reachable(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); err == nil && ip != nil && ip.IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}
