package service

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"felix/broker"
	"felix/internal/felix/settings"
	"felix/internal/felix/transport"
	"felix/internal/small/secret"
)

// The files of a key pair for tokens.
const (
	signingKeyFile = "signing-key.pem" // the private key, which signs tokens
	jwksFile       = "jwks.json"       // the public key, which verifies them
)

// An Issuer signs tokens with the key pair in a directory, as brokerd token does.
type Issuer struct {
	JWKSFile string   // the file with the public key, for the setting auth_jwks
	Created  []string // the files that OpenIssuer and Certificate have made

	key   ed25519.PrivateKey
	keyID string
}

// OpenIssuer reads signing-key.pem and jwks.json in dir, which may be that of brokerd --dev. It makes the directory and
// the files if they are missing, and never overwrites one. Its error is a *SettingsError.
func OpenIssuer(dir string) (*Issuer, error) {
	i := &Issuer{JWKSFile: filepath.Join(dir, jwksFile)}
	if err := i.open(dir); err != nil {
		return nil, &settings.Error{Err: err, What: err.Error(),
			Hint: "name the directory with both keys, or a new one for a new pair"}
	}
	return i, nil
}

// Token returns a token that grants perms to a tenant from now on, for ttl.
func (i *Issuer) Token(tenant string, perms []string, ttl time.Duration) (string, error) {
	return broker.MintToken(i.key, i.keyID, tenant, perms, time.Now(), ttl)
}

// Certificate returns the files cert.pem and key.pem beside the keys, for the settings tls_cert and tls_key. If
// neither exists, it makes a self-signed certificate like that of brokerd --dev.
func (i *Issuer) Certificate() (certFile, keyFile string, err error) {
	dir := filepath.Dir(i.JWKSFile)
	certFile, keyFile = filepath.Join(dir, devCertFile), filepath.Join(dir, devKeyFile)
	for _, file := range []string{certFile, keyFile} {
		if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
			return certFile, keyFile, err
		}
	}
	certPEM, keyPEM, err := transport.DevelopmentCertificate(time.Now())
	if err != nil {
		return "", "", err
	}
	return certFile, keyFile, i.create(dir, []devFile{
		{name: devCertFile, mode: publicMode, data: certPEM},
		{name: devKeyFile, mode: secretMode, data: keyPEM},
	})
}

func (i *Issuer) open(dir string) error {
	if err := os.MkdirAll(dir, devDirMode); err != nil {
		return err
	}
	key, unsaved, err := signingKey(dir)
	if err != nil {
		return err
	}
	i.key = key
	doc, err := secret.ReadText(i.JWKSFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return i.createFiles(dir, unsaved)
	case err != nil:
		return err
	case len(unsaved) > 0:
		return fmt.Errorf("%s has %s, but no %s", dir, jwksFile, signingKeyFile)
	}
	return i.findKeyID(doc)
}

// createFiles writes the given files and the public key. The id of the key is a part of its digest, so that the keys of
// several directories fit into one JWKS document.
func (i *Issuer) createFiles(dir string, files []devFile) error {
	public := i.key.Public().(ed25519.PublicKey)
	digest := sha256.Sum256(public)
	i.keyID = hex.EncodeToString(digest[:8])
	doc, err := broker.JWKS(public, i.keyID)
	if err != nil {
		return err
	}
	return i.create(dir, append(files, devFile{name: jwksFile, mode: publicMode, data: append(doc, '\n')}))
}

// create writes files that must not exist yet.
func (i *Issuer) create(dir string, files []devFile) error {
	for _, file := range files {
		path := filepath.Join(dir, file.name)
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, file.mode)
		if err != nil {
			return err
		}
		_, err = f.Write(file.data)
		if err = errors.Join(err, f.Close()); err != nil {
			return errors.Join(err, os.Remove(path))
		}
		i.Created = append(i.Created, path)
	}
	return nil
}

// findKeyID chooses the id under which a broker with this JWKS document accepts the issuer's tokens.
func (i *Issuer) findKeyID(doc []byte) error {
	const tenant = "any"
	var set struct{ Keys []struct{ Kid string } }
	keyring, err := broker.NewKeyring(map[string][]byte{tenant: doc})
	if err != nil || json.Unmarshal(doc, &set) != nil {
		return fmt.Errorf("%s: want a JWKS document with Ed25519 keys that differ in kid", i.JWKSFile)
	}
	for _, key := range set.Keys {
		i.keyID = key.Kid
		token, err := i.Token(tenant, nil, time.Hour)
		if err != nil {
			return err
		}
		if _, err := keyring.Verify(tenant, token); err == nil {
			return nil
		}
	}
	return fmt.Errorf("%s lacks the public key of %s", i.JWKSFile, signingKeyFile)
}

// signingKey returns the private key in dir. If there is none, it returns a new one, and its file for the caller to write.
func signingKey(dir string) (key ed25519.PrivateKey, unsaved []devFile, err error) {
	path := filepath.Join(dir, signingKeyFile)
	text, err := secret.ReadText(path)
	if errors.Is(err, fs.ErrNotExist) {
		return newSigningKey()
	}
	if err != nil {
		return nil, nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := parsed.(ed25519.PrivateKey); ok && err == nil {
			return key, nil, nil
		}
	}
	return nil, nil, fmt.Errorf("%s: want an Ed25519 private key in PEM form (PKCS #8)", path)
}

func newSigningKey() (ed25519.PrivateKey, []devFile, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("make signing key: %w", err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, fmt.Errorf("encode signing key: %w", err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	return key, []devFile{{name: signingKeyFile, mode: secretMode, data: text}}, nil
}
