package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/internal/exit"
)

// With nats://, a server that demands TLS ended the run, although the clients of NATS upgrade.
func TestNATSUpgradesToTLS(t *testing.T) {
	racetest.Heavy(t)
	s := servertest.Start(t, "jetstream", servertest.Options{NoLogin: true})
	url := "nats://" + s.Addr
	trusting := []string{"SSL_CERT_FILE=" + s.CAFile}
	for _, more := range [][]string{{"--system", "nats", "--idle-conns", "2"}, {"--system", "jetstream", "--churn", "10"}} {
		file := filepath.Join(t.TempDir(), "record.json")
		startWith(t, trusting, append(more, "--broker", url, "--total", "300", "--warmup", "0", "--json", file)...).finish(t, exit.Valid)
		r := recordsIn(t, file)[0]
		if tls := fmt.Sprint(r.Config.System["tls"]); !r.Promise.TLS || !strings.Contains(tls, "on server") || r.Counts.Delivered != 300 {
			t.Errorf("%v: guarantee %q, tls %s, %d delivered", more, r.Promise, tls, r.Counts.Delivered)
		}
	}

	// The certificate is verified, and the hint can be followed.
	if _, said := start(t, "--check", "--broker", url).finish(t, exit.Usage); !strings.Contains(said, "--tls-ca") {
		t.Errorf("an unknown authority: %s", said)
	}
	start(t, "--check", "--broker", url, "--tls-ca", s.CAFile).finish(t, exit.Valid)
}

func TestRepeatedBrokerWarns(t *testing.T) {
	stdout, said := start(t, "--dry-run", "--broker", "nats://127.0.0.1", "--broker", "redis://127.0.0.1").finish(t, exit.Valid)
	if !strings.Contains(stdout, "system=redis") || !strings.Contains(said, "matrix rank") {
		t.Errorf("stdout %q, stderr %q: want a plan for the last one, and a warning", stdout, said)
	}
}
