package main

import (
	"net/url"
	"os"
	"strings"

	"felix/internal/cli"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
)

// externalFlags tell latencydemo how to reach a broker that is already running. They are valid only with --topology external.
// In the other topologies, latencydemo starts its own broker.
var externalFlags = []string{
	"broker", "tenant", "namespace", "stream", "token", "tls-ca", "tls-pin", "server-name", "broker-admin",
}

// readExternal validates externalFlags and sets o.external. Without --topology external, o.external stays nil.
func (o *options) readExternal(environ []string) error {
	if o.workload.Topology != workload.TopologyExternal {
		for _, name := range externalFlags {
			// The cluster topology reuses --token for the secret that its machines share.
			isClusterToken := name == "token" && o.workload.Topology == workload.TopologyCluster
			if o.flags.Changed(name) && !isClusterToken {
				return cli.Usagef("add --topology external, or leave --"+name+" out", "--%s needs --topology external", name)
			}
		}
		return nil
	}
	if o.broker == "" {
		return cli.Usagef("start a broker with: go run ./broker/brokerd --dev DIR",
			"--topology external needs --broker HOST:PORT")
	}
	ext := &trial.External{
		Addr:       o.broker,
		Tenant:     o.tenant,
		Namespace:  o.namespace,
		Stream:     o.stream,
		PinSHA256:  o.tlsPin,
		ServerName: o.serverName,
	}
	if o.tlsCA != "" && o.tlsPin != "" {
		return cli.Usagef("leave one of them out", "--tls-ca cannot be used with --tls-pin")
	}
	if o.tlsCA != "" {
		pem, err := os.ReadFile(o.tlsCA)
		if err != nil {
			return cli.Usagef("give the broker's certificate; brokerd --dev DIR writes it to DIR/cert.pem", "--tls-ca: %w", err)
		}
		ext.CAPEM = pem
	}
	if o.workload.System != workload.SystemFelix && o.admin != "" {
		return cli.Usagef("leave it out", "--broker-admin: only Felix has an admin page")
	}
	// The tenant and the token can also come from the environment. Flags take precedence.
	if tenant, ok := lookupEnv(environ, "FELIX_AUTH_TENANT"); ok && !o.flags.Changed("tenant") {
		ext.Tenant = tenant
	}
	const tokenHint = "give the tenant's token; brokerd --dev DIR writes it to DIR/token"
	ext.Token, _ = lookupEnv(environ, "FELIX_AUTH_TOKEN")
	if o.tokenFile != "" {
		text, err := os.ReadFile(o.tokenFile)
		if err != nil {
			return cli.Usagef(tokenHint, "--token: %w", err)
		}
		ext.Token = strings.TrimSpace(string(text))
	}
	if ext.Token == "" && o.workload.System == workload.SystemFelix {
		return cli.Usagef(tokenHint, "--topology external needs --token FILE")
	}
	if o.admin != "" {
		u, err := url.Parse(o.admin)
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
		if !isHTTP || u.Host == "" {
			return cli.Usagef("use the URL that brokerd prints when it starts",
				"--broker-admin %q: want a URL such as http://127.0.0.1:8080", o.admin)
		}
		ext.Admin = u
	}
	o.external = ext
	return nil
}
