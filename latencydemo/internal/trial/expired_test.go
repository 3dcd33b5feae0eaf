package trial_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"felix/broker/service"
	"felix/internal/cli"
	table "felix/internal/faults"
	"felix/internal/transport"
	"felix/internal/wire"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
	"felix/latencydemo/internal/trial/plan"
)

// The hint for an expired token must say how to get a new one. A development token is valid for a day, so this
// happens on the second morning. Earlier, the hint said that the broker had no keys for the tenant.
func TestExpiredCredentials(t *testing.T) {
	refused := func(t *testing.T, x *plan.External, want, hint string) {
		s := small(workload.Case{Payload: 64, Topology: workload.TopologyExternal})
		s.External = x
		_, err := trial.Run(t.Context(), resolve(t, s))
		var usage *cli.UsageError
		if !errors.As(err, &usage) || !strings.Contains(err.Error(), want) || !strings.Contains(usage.Hint, hint) {
			t.Errorf("got %v, want a usage error with %q, and a hint with %q", err, want, hint)
		}
	}
	longAgo := time.Now().Add(-3 * 365 * 24 * time.Hour)
	table.Run(t, "latencydemo/internal/trial", map[string]func(*testing.T){
		"the token has expired when a run begins": func(t *testing.T) {
			x := startBroker(t)
			creds, err := service.NewDevCredentials(longAgo, time.Hour, wire.Scope{Tenant: x.Tenant, Namespace: x.Namespace, Stream: x.Stream})
			if err != nil {
				t.Fatal(err)
			}
			x.Token = creds.Tokens[x.Tenant]
			refused(t, x, "the token expired at "+longAgo.Add(time.Hour).UTC().Format(time.DateOnly), "get a new token")
		},
		"the certificate has expired when a run begins": func(t *testing.T) {
			certPEM, keyPEM, err := transport.DevelopmentCertificate(longAgo)
			if err != nil {
				t.Fatal(err)
			}
			conf, err := transport.ServerTLS(certPEM, keyPEM)
			if err != nil {
				t.Fatal(err)
			}
			l, err := transport.Listen("127.0.0.1:0", conf, transport.Config{})
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			refused(t, &plan.External{Addr: l.Addr().String(), Tenant: "t1", Namespace: "default", Stream: "latency", Token: "any", CAPEM: certPEM},
				"expired", "new certificate")
		},
	})
}
