package kafka

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/cli"
	"felix/latencydemo/internal/options"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/target"
)

// A listener is reached as the server's configuration writes it.
func (u *usersServer) testListenerURLs(t *testing.T) {
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(ca, u.caPEM, 0o600))
	check := func(url string) error {
		args := []string{"--check", "--broker", url}
		if strings.Contains(url, "SSL://") {
			args = append(args, "--tls-ca", ca)
		}
		o, err := options.Parse(args, nil)
		must(t, err)
		p, err := target.Resolve(o.Spec(args, io.Discard))
		must(t, err)
		_, err = trial.Check(t.Context(), p)
		return err
	}
	for _, url := range []string{
		"PLAINTEXT://" + u.open + ",plaintext://" + u.open, "SSL://" + u.tls,
		"SASL_PLAINTEXT://alice:of-alice@" + u.plain, "SASL_SSL://bob:of-bob@" + u.scram,
	} {
		if err := check(url); err != nil {
			t.Errorf("%s: %v", url, err)
		}
	}
	for _, url := range []string{"SASL_SSL://" + u.scram, "SASL_SSL://bob:not-his@" + u.scram} {
		usage, ok := errors.AsType[*cli.UsageError](check(url))
		if !ok || !strings.Contains(usage.Hint, " USER:PASSWORD") || strings.Contains(usage.Hint, "--creds") {
			t.Errorf("%s: %#v, want a hint at a user with a password", url, usage)
		}
	}
}
