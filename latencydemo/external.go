package main

import (
	"net/url"
	"os"
	"strings"

	"felix/internal/cli"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
)

// externalFlags describe a broker that is already running. They need --topology external.
var externalFlags = []string{
	"broker", "tenant", "namespace", "stream", "token", "tls-ca", "tls-pin", "server-name", "broker-admin",
}

// readExternal checks externalFlags and sets o.external. It leaves o.external nil if the trial starts its own broker.
func (o *options) readExternal(environ []string) error {
	if o.workload.Topology != workload.TopologyExternal {
		for _, name := range externalFlags {
			// On several machines, --token has the secret that they share.
			allowed := name == "token" && o.workload.Topology == workload.TopologyCluster
			if o.flags.Changed(name) && !allowed {
				return cli.Usagef("add --topology external, or leave --"+name+" out", "--%s needs --topology external", name)
			}
		}
		return nil
	}
	if o.broker == "" {
		return cli.Usagef("start a broker with: go run ./broker/brokerd --dev DIR",
			"--topology external needs --broker HOST:PORT")
	}
	x := &trial.External{
		Addr: o.broker, Tenant: o.tenant, Namespace: o.namespace, Stream: o.stream, PinSHA256: o.tlsPin, ServerName: o.serverName,
	}
	if o.tlsCA != "" && o.tlsPin != "" {
		return cli.Usagef("leave one of them out", "--tls-ca cannot be used with --tls-pin")
	}
	if o.tlsCA != "" {
		pem, err := os.ReadFile(o.tlsCA)
		if err != nil {
			return cli.Usagef("give the broker's certificate; brokerd --dev DIR writes it to DIR/cert.pem", "--tls-ca: %w", err)
		}
		x.CAPEM = pem
	}
	if o.workload.System != workload.SystemFelix && o.admin != "" {
		return cli.Usagef("leave it out", "--broker-admin: only Felix has an admin page")
	}
	// A flag wins over its environment variable.
	if tenant, ok := lookupEnv(environ, "FELIX_AUTH_TENANT"); ok && !o.flags.Changed("tenant") {
		x.Tenant = tenant
	}
	const tokenHint = "give the tenant's token; brokerd --dev DIR writes it to DIR/token"
	x.Token, _ = lookupEnv(environ, "FELIX_AUTH_TOKEN")
	if o.tokenFile != "" {
		text, err := os.ReadFile(o.tokenFile)
		if err != nil {
			return cli.Usagef(tokenHint, "--token: %w", err)
		}
		x.Token = strings.TrimSpace(string(text))
	}
	if x.Token == "" && o.workload.System == workload.SystemFelix {
		return cli.Usagef(tokenHint, "--topology external needs --token FILE")
	}
	if o.admin != "" {
		u, err := url.Parse(o.admin)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			return cli.Usagef("use the URL that brokerd prints when it starts",
				"--broker-admin %q: want a URL such as http://127.0.0.1:8080", o.admin)
		}
		x.Admin = u
	}
	o.external = x
	return nil
}
