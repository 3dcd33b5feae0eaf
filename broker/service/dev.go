package service

import (
	"bytes"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"felix/broker"
	"felix/internal/felix/settings"
	"felix/internal/felix/transport"
	"felix/internal/small/phrase"
)

// Dev describes the throwaway credentials that brokerd --dev generates, so that a developer can run and
// benchmark a broker without setting up certificates or tokens.
type Dev struct {
	Dir    string       // absolute path of the directory that holds the credentials
	Stream broker.Scope // the stream that Command measures
}

// The files in Dev.Dir, besides the key pair for tokens.
const (
	devCertFile  = "cert.pem" // the broker's TLS certificate
	devKeyFile   = "key.pem"  // the certificate's private key
	devTokenFile = "token"    // the token for Dev.Stream; other tenants get "token-TENANT"
)

// Permissions of the files and of their directory.
const (
	devDirMode = 0o700
	secretMode = 0o600
	publicMode = 0o644
)

const otherDirHint = "name another directory; it is created if it does not exist"

// devTokenTTL is how long the tokens are valid.
const devTokenTTL = 24 * time.Hour

// newDev provides a certificate, and generates a token for every tenant that has a stream or cache. It
// writes them to dir, which it creates if necessary, and configures o to use them. It overwrites
// files left by an earlier --dev, but fails rather than overwrite any other file.
func newDev(dir string, o *Options) (*Dev, error) {
	scopes, err := parseScopes(slices.Concat(o.Broker.Streams, o.Broker.Caches))
	if err != nil {
		return nil, err
	}
	absDir, err := filepath.Abs(dir) // so that the result of Command works in any directory
	if err != nil {
		return nil, devError(err)
	}
	if err := os.MkdirAll(absDir, devDirMode); err != nil {
		return nil, devError(err)
	}

	key, unsaved, err := signingKey(absDir) // with the key of an earlier start, its tokens stay valid
	if err != nil {
		return nil, &settings.Error{Err: err, What: "--dev: " + err.Error(), Hint: otherDirHint}
	}
	now := time.Now()
	creds, err := signDevCredentials(key, now, devTokenTTL, scopes) // fails if scopes is empty
	if err != nil {
		return nil, err
	}
	certPEM, keyPEM, err := devCertificate(absDir, now)
	if err != nil {
		return nil, err
	}
	d := &Dev{Dir: absDir, Stream: scopes[0]}
	if err := writeDevFiles(d.Dir, append(unsaved, d.files(certPEM, keyPEM, creds)...)); err != nil {
		return nil, err
	}

	o.CertPEM = certPEM
	o.KeyPEM = keyPEM
	o.JWKS = creds.JWKS
	return d, nil
}

// devCertificate returns the certificate and key in dir if they outlast the tokens, and otherwise new ones. Only with the same
// key can the broker tell the clients of a killed one that it has restarted.
func devCertificate(dir string, now time.Time) (certPEM, keyPEM []byte, err error) {
	certPEM, _ = os.ReadFile(filepath.Join(dir, devCertFile)) // writeDevFiles reports files that are unreadable or foreign
	keyPEM, _ = os.ReadFile(filepath.Join(dir, devKeyFile))
	pair, err := tls.X509KeyPair(certPEM, keyPEM)
	if err == nil && pair.Leaf != nil && now.After(pair.Leaf.NotBefore) && now.Add(devTokenTTL).Before(pair.Leaf.NotAfter) {
		return certPEM, keyPEM, nil
	}
	return transport.DevelopmentCertificate(now)
}

// files lists the files that hold the credentials.
func (d *Dev) files(certPEM, keyPEM []byte, creds *DevCredentials) []devFile {
	jwks := creds.JWKS[d.Stream.Tenant] // all tenants share one key
	files := []devFile{
		{name: devKeyFile, mode: secretMode, data: keyPEM},
		{name: devCertFile, mode: publicMode, data: certPEM},
		{name: jwksFile, mode: publicMode, data: append(jwks, '\n')},
	}
	for tenant, token := range creds.Tokens {
		name := devTokenFile
		if tenant != d.Stream.Tenant {
			name += "-" + tenant
		}
		files = append(files, devFile{name: name, mode: secretMode, data: []byte(token + "\n")})
	}
	return files
}

// Command returns the latencydemo command line that measures the broker, quoted for a POSIX shell.
func (d *Dev) Command(r Ready) string {
	return phrase.Shell("latencydemo",
		"--topology", "external",
		"--broker", dialableAddr(r.Addr),
		"--tenant", d.Stream.Tenant,
		"--namespace", d.Stream.Namespace,
		"--stream", d.Stream.Stream,
		"--token", filepath.Join(d.Dir, devTokenFile),
		"--tls-ca", filepath.Join(d.Dir, devCertFile),
		"--broker-admin", r.AdminURL,
	)
}

// dialableAddr replaces an unspecified host such as 0.0.0.0, which clients cannot dial, by
// 127.0.0.1. It returns any other addr unchanged.
func dialableAddr(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}

// developmentKeyID names the public key in the JWKS document and in the tokens.
const developmentKeyID = "felix-dev"

// DevCredentials holds the public key and the tokens of a development key pair. Each token grants full
// access to its tenant's streams and caches.
type DevCredentials struct {
	JWKS   map[string][]byte // by tenant, for Options.JWKS; all tenants share one key
	Tokens map[string]string // by tenant
}

// NewDevCredentials generates a key pair and signs a token for every tenant in scopes. The tokens are
// valid until now+ttl. The private key is discarded, so no further tokens can be signed.
func NewDevCredentials(now time.Time, ttl time.Duration, scopes ...broker.Scope) (*DevCredentials, error) {
	key, _, err := newSigningKey()
	if err != nil {
		return nil, err
	}
	return signDevCredentials(key, now, ttl, scopes)
}

func signDevCredentials(private ed25519.PrivateKey, now time.Time, ttl time.Duration, scopes []broker.Scope) (*DevCredentials, error) {
	if len(scopes) == 0 {
		return nil, errors.New("development credentials: no tenant")
	}
	doc, err := broker.JWKS(private.Public().(ed25519.PublicKey), developmentKeyID)
	if err != nil {
		return nil, err
	}
	c := &DevCredentials{JWKS: map[string][]byte{}, Tokens: map[string]string{}}
	for _, scope := range scopes {
		tenant := scope.Tenant
		if c.Tokens[tenant] != "" {
			continue
		}
		token, err := broker.MintToken(private, developmentKeyID, tenant, fullAccess(tenant), now, ttl)
		if err != nil {
			return nil, err
		}
		c.JWKS[tenant] = doc
		c.Tokens[tenant] = token
	}
	return c, nil
}

// fullAccess returns the permissions for all streams and caches of a tenant.
func fullAccess(tenant string) []string {
	return []string{
		broker.ActionPublish.Permission(tenant + "/*"),
		broker.ActionSubscribe.Permission(tenant + "/*"),
		broker.ActionCacheRead.Permission(tenant + "/*"),
		broker.ActionCacheWrite.Permission(tenant + "/*"),
	}
}

// devFile is a file that brokerd --dev or brokerd token writes.
type devFile struct {
	name string
	mode fs.FileMode
	data []byte
}

// writeDevFiles writes the files to dir. It overwrites files left by an earlier --dev. If any other
// file is in the way, such as a user's own key, it writes nothing and returns an error.
func writeDevFiles(dir string, files []devFile) error {
	for _, f := range files {
		if err := refuseForeignFile(dir, f.name); err != nil {
			return err
		}
	}
	for _, f := range files {
		if err := writeFile(filepath.Join(dir, f.name), f.data, f.mode); err != nil {
			return devError(err)
		}
	}
	return nil
}

// refuseForeignFile returns an error if the named file exists in dir and was not written by --dev.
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
		return &settings.Error{
			What: fmt.Sprintf("--dev: %s was not made by --dev and is not overwritten", path),
			Hint: otherDirHint,
		}
	}
	return nil
}

// madeByDev reports whether data, the content of the named file in dir, looks like the output of --dev.
func madeByDev(dir, name string, data []byte) bool {
	switch name {
	case devCertFile:
		return transport.IsDevelopmentCertificate(data)
	case devKeyFile: // the key must match the certificate, which is checked separately
		_, err := tls.LoadX509KeyPair(filepath.Join(dir, devCertFile), filepath.Join(dir, devKeyFile))
		return err == nil
	case jwksFile:
		return mentionsDevKey(data)
	default:
		return isDevToken(data)
	}
}

// isDevToken reports whether token is a JWT whose header names the development key.
func isDevToken(token []byte) bool {
	encodedHeader, _, _ := bytes.Cut(token, []byte("."))
	header, err := base64.RawURLEncoding.DecodeString(string(encodedHeader))
	return err == nil && mentionsDevKey(header)
}

// mentionsDevKey reports whether a JSON document contains the id of the development key.
func mentionsDevKey(doc []byte) bool {
	return bytes.Contains(doc, []byte(`"`+developmentKeyID+`"`))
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
	return &settings.Error{
		Err:  err,
		What: fmt.Sprintf("--dev: %v", err),
		Hint: "name a directory that can be created and written to",
	}
}
