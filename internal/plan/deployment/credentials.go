package deployment

import (
	"cmp"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/plan/deployment/foreign"
	"felix/internal/small/secret"
)

// Credentials are what the files and variables of a Target hold: how clients prove who they are, and whom they trust. They go
// to the processes of a trial, and never into a record.
type Credentials struct {
	// Token is a token, a password, or USER:PASSWORD. Only the first colon separates.
	Token string `json:"token,omitempty"`
	Creds []byte `json:"creds,omitempty"` // the content of a NATS credentials file, or the seed of an nkey

	CAPEM      []byte `json:"ca_pem,omitempty"`
	PinSHA256  string `json:"pin_sha256,omitempty"`
	ServerName string `json:"server_name,omitempty"`
	CertPEM    []byte `json:"cert_pem,omitempty"` // the clients' own certificate
	KeyPEM     []byte `json:"key_pem,omitempty"`
}

// Credentials reads the files and the variable that t names. Errors are of type *cli.UsageError.
func (t Target) Credentials(environ []string) (Credentials, error) {
	var refused foreign.Refusals
	c := t.readCredentials(environ, &refused)
	if err := refused.Err(); err != nil {
		return Credentials{}, err
	}
	return c, nil
}

// readCredentials adds what it cannot read to refused. It leaves out the refused keys of t's own file, which Load reports.
func (t Target) readCredentials(environ []string, refused *foreign.Refusals) Credentials {
	c := Credentials{PinSHA256: t.Pin, ServerName: t.ServerName}
	for _, file := range []struct {
		flag, name, hint string
		content          *[]byte
	}{
		{"tls-ca", t.CAFile, "give the server's certificate; brokerd --dev DIR writes it to DIR/cert.pem", &c.CAPEM},
		{"tls-cert", t.CertFile, "give the clients' certificate as a PEM file", &c.CertPEM},
		{"tls-key", t.KeyFile, "give the key of --tls-cert as a PEM file", &c.KeyPEM},
		{"creds", t.CredsFile, "give the user's .creds file", &c.Creds},
		{"nkey", t.NKeyFile, "give the file with the user's seed", &c.Creds},
	} {
		switch {
		case file.flag == "tls-key" && t.KeyFile == "":
			c.KeyPEM = c.CertPEM
		case file.name != "":
			var err error
			*file.content, err = t.readCredentialFile(file.flag, file.name, file.hint)
			refused.Include(err)
		}
	}
	f, err := t.readForeignLogin(t.TokenFile)
	if f != nil {
		c.Token = cmp.Or(t.User, f.Flags["user"]) + ":" + f.Password
	} else if c.Token, err = t.readToken(environ); t.User != "" {
		c.Token = t.User + ":" + c.Token
	}
	refused.Include(err)
	return c
}

// readForeignLogin is readForeign for a file that a flag of the login names.
func (t Target) readForeignLogin(name string) (*foreign.File, error) {
	f, err := readForeign(name)
	if name == t.File {
		return f, nil
	}
	return f, err
}

// readCredentialFile returns the content of a flag's file, or that of the store which it names if it is a file of another tool.
func (t Target) readCredentialFile(flag, name, hint string) ([]byte, error) {
	switch f, err := t.readForeignLogin(name); {
	case err != nil:
		return nil, err
	case f != nil:
		return f.PEM(flag == "tls-ca")
	}
	if info, err := os.Stat(name); err == nil && info.IsDir() && flag == "tls-ca" {
		return certificatesIn(name)
	}
	content, err := secret.ReadText(name)
	if err != nil {
		return nil, cli.Usagef(hint, "--%s: %w", flag, err)
	}
	if len(content) == 0 {
		return nil, cli.Usagef(hint, "--%s %s: the file is empty", flag, name)
	}
	return content, nil
}

// certificatesIn returns each certificate in the PEM files of a directory once. Such a directory has several links to a file.
func certificatesIn(dir string) ([]byte, error) {
	var all []byte
	seen := map[string]bool{}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		text := foreign.RegularText(filepath.Join(dir, entry.Name()))
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if block.Type == "CERTIFICATE" && !seen[string(block.Bytes)] {
				all, seen[string(block.Bytes)] = append(all, pem.EncodeToMemory(block)...), true
			}
		}
	}
	if all == nil {
		return nil, cli.Usagef("give a PEM file, or a directory of them", "--tls-ca %s: %w", dir,
			cmp.Or(err, errors.New("the directory has no readable certificate")))
	}
	return all, nil
}

func (t Target) readToken(environ []string) (string, error) {
	switch {
	case t.TokenFile != "":
		token, err := secret.ReadFile(t.TokenFile)
		if err != nil {
			return "", cli.Usagef("give the file with the token or the password; brokerd --dev DIR writes DIR/token",
				"--token: %w", err)
		}
		return token, nil
	case t.TokenEnv != "":
		token := strings.TrimSpace(getenv(environ, t.TokenEnv))
		if token == "" {
			return "", cli.Usagef("export it, with the token or the password", "--token-env: %s is not set", t.TokenEnv)
		}
		secret.Remember(token)
		return token, nil
	}
	nodes, err := t.Nodes()
	return nodes.token, err
}

// getenv is like os.Getenv, but searches environ. If name occurs more than once, the last value wins.
func getenv(environ []string, name string) string {
	for _, variable := range slices.Backward(environ) {
		if value, found := strings.CutPrefix(variable, name+"="); found {
			return value
		}
	}
	return ""
}

var variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)

func checkVariableName(name string) error {
	if !variableName.MatchString(name) {
		return errors.New("want the name of a variable, without $")
	}
	return nil
}
