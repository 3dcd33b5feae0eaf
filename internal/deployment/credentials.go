package deployment

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/secret"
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
	c := Credentials{PinSHA256: t.Pin, ServerName: t.ServerName}
	for _, file := range []struct {
		flag, name, hint string
		content          *[]byte
	}{
		{"tls-ca", t.CAFile, "give the server's certificate; brokerd --dev DIR writes it to DIR/cert.pem", &c.CAPEM},
		{"tls-cert", t.CertFile, "give the clients' certificate as a PEM file", &c.CertPEM},
		{"tls-key", cmp.Or(t.KeyFile, t.CertFile), "give the key of --tls-cert as a PEM file", &c.KeyPEM},
		{"creds", t.CredsFile, "give the user's .creds file", &c.Creds},
		{"nkey", t.NKeyFile, "give the file with the user's seed", &c.Creds},
	} {
		if file.name == "" {
			continue
		}
		f, err := readForeign(file.name)
		if f != nil && err == nil {
			*file.content, err = f.PEM(file.flag == "tls-ca")
		}
		if err != nil {
			return Credentials{}, err
		}
		if f != nil {
			continue
		}
		if *file.content, err = secret.ReadText(file.name); err != nil {
			return Credentials{}, cli.Usagef(file.hint, "--%s: %w", file.flag, err)
		}
		if len(*file.content) == 0 {
			return Credentials{}, cli.Usagef(file.hint, "--%s %s: the file is empty", file.flag, file.name)
		}
	}
	f, err := readForeign(t.TokenFile)
	if f != nil {
		c.Token = cmp.Or(t.User, f.Flags["user"]) + ":" + f.Password
		return c, err
	}
	if c.Token, err = t.readToken(environ); err != nil {
		return Credentials{}, err
	}
	if t.User != "" {
		c.Token = t.User + ":" + c.Token
	}
	return c, nil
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
