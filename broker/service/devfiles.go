package service

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"felix/internal/settings"
)

// devFile is a file that brokerd --dev writes.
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
			Hint: "name another directory; it is created if it does not exist",
		}
	}
	return nil
}

// madeByDev reports whether data, the content of the named file in dir, looks like the output of --dev.
func madeByDev(dir, name string, data []byte) bool {
	switch name {
	case devCertFile:
		return isDevCertificate(data)
	case devKeyFile: // the key must match the certificate, which is checked separately
		_, err := tls.LoadX509KeyPair(filepath.Join(dir, devCertFile), filepath.Join(dir, devKeyFile))
		return err == nil
	case devJWKSFile:
		return mentionsDevKey(data)
	default:
		return isDevToken(data)
	}
}

// isDevCertificate reports whether certPEM has the common name that
// transport.DevelopmentCertificate gives its certificates.
func isDevCertificate(certPEM []byte) bool {
	const developmentName = "felix development"
	block, _ := pem.Decode(certPEM)
	if block == nil {
		return false
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	return err == nil && cert.Subject.CommonName == developmentName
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
