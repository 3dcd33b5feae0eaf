package options

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/plan/deployment"
	"felix/internal/plan/workload"
	"felix/internal/session"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/trial/runplan"
)

// This file turns the description of the user's server into a part of the plan, and into what it implies for the case.

// DeclareTarget adds the flags that describe the user's server to f, which must hold the flags of the case too.
func (o *Options) DeclareTarget(f *pflag.FlagSet) {
	o.Flags = f
	o.Target.Declare(f)
	// What --token means is known only once the topology is; see readTarget.
	own := cli.NewFlagSet("")
	own.StringVar(&o.tokenFile, "token", "", "")
	f.Lookup("token").Value = own.Lookup("token").Value
}

// GivenTarget returns the target as the flags describe it, without its file.
func (o *Options) GivenTarget() deployment.Target {
	t := o.Target
	if o.Flags.Changed("setup") {
		t.Setup = string(o.Workload.Setup)
	}
	if o.Workload.Topology != workload.TopologyCluster { // there, --token is the secret of the ranks
		t.TokenFile = cmp.Or(o.tokenFile, t.TokenFile)
	}
	return t
}

func (o *Options) readTarget() error {
	if o.Version { // matrix tries single flags with it, which describe no whole server
		return nil
	}
	t, err := o.GivenTarget().Load(o.environ)
	if err != nil {
		return err
	}
	return o.UseTarget(t, o.environ)
}

// UseTarget makes t the server to measure. It reads the credentials, and adds what t implies to o.Workload.
func (o *Options) UseTarget(t deployment.Target, environ []string) error {
	o.Target, o.environ = t, environ
	scheme, err := o.adoptServer()
	if err != nil {
		return err
	}
	credentials, err := t.Credentials(environ)
	if err != nil {
		return err
	}
	o.login = runplan.Login{
		Token: credentials.Token, Creds: credentials.Creds, CertPEM: credentials.CertPEM, KeyPEM: credentials.KeyPEM,
		CAPEM: credentials.CAPEM, PinSHA256: credentials.PinSHA256, ServerName: credentials.ServerName,
	}
	o.serve = runplan.Serve{Command: t.Serve, ReadyTimeout: t.ReadyWithin()}
	if t.Serve != "" || t.Setup != "" {
		o.serve.Dir, o.serve.Stream = t.Dir(), t.Stream
	}
	if err := o.readPath(); err != nil || !t.Running() {
		return err
	}
	return o.readExternal(scheme)
}

// adoptServer fits o.Workload to o.Target, and returns the scheme of its URL, if it has one.
func (o *Options) adoptServer() (workload.Scheme, error) {
	t := o.Target
	if o.Flags.Changed("system") {
		t.System = o.Workload.System.String()
	}
	server, err := caseflags.ServerOf(t)
	if err == nil {
		o.Workload, err = server.Adopt(o.Workload, o.gives)
	}
	return server.Scheme, err
}

// readExternal sets o.external for a server that runs already.
func (o *Options) readExternal(scheme workload.Scheme) error {
	t, c := &o.Target, &o.Workload
	nodes, err := t.Nodes()
	if err != nil {
		return err
	}
	admins, err := t.AdminURLs()
	if err != nil {
		return err
	}
	if len(admins) > 1 && c.System == workload.SystemFelix {
		return cli.Usagef("give the one URL that brokerd prints when it starts", "--broker-admin: a Felix broker has one admin page")
	}
	tenantOfEnv, _ := lookupEnv(o.environ, "FELIX_AUTH_TENANT")
	o.external = &runplan.External{
		Addr:      nodes.Publishers[0].HostPort(scheme.Port),
		Path:      cmp.Or(nodes.Resource, nodes.Path),
		Tenant:    cmp.Or(t.Tenant, tenantOfEnv, runplan.OwnTenant),
		Namespace: cmp.Or(t.Namespace, runplan.OwnNamespace),
		Stream:    cmp.Or(t.Stream, runplan.OwnStream),
		Pprof:     t.Pprof,

		StreamNamed: t.Stream != "",
		MayUpgrade:  nodes.MayUpgrade,
	}
	if len(admins) > 0 {
		o.external.Admin = admins[0]
		o.external.MoreAdmins = append(o.external.MoreAdmins, admins[1:]...)
	}
	o.spreadClients(nodes, scheme.Port)
	if c.System == workload.SystemFelix {
		return o.readTenantToken()
	}
	return nil
}

// spreadClients lists the nodes in o.external if there are several.
func (o *Options) spreadClients(nodes deployment.Nodes, defaultPort int) {
	if len(nodes.Publishers) == 1 && nodes.Subscribers == nil {
		return
	}
	toDial := func(addresses []deployment.Address) (all []string) {
		for _, a := range addresses {
			all = append(all, a.HostPort(defaultPort))
		}
		return all
	}
	o.external.Nodes = &runplan.Nodes{Publishers: toDial(nodes.Publishers), Subscribers: toDial(nodes.Publishers)}
	if nodes.Subscribers != nil {
		o.external.Nodes.Subscribers = toDial(nodes.Subscribers)
	}
}

// readTenantToken makes sure that a Felix broker gets a token. Only Felix gets the one from the environment.
func (o *Options) readTenantToken() error {
	const hint = "give the tenant's token; brokerd --dev DIR writes it to DIR/token"
	if o.login.Token == "" {
		o.login.Token, _ = lookupEnv(o.environ, secret.FelixTokenEnv)
	}
	switch {
	case o.login.Token == "" && o.Workload.Topology == workload.TopologyCluster:
		return cli.Usagef(hint, "a Felix broker needs a token: felix://TOKEN@HOST, or the key token of a --target")
	case o.login.Token == "":
		return cli.Usagef(hint+"; for another system use its URL", "--broker %s: a Felix broker needs --token FILE", o.Target)
	case strings.Contains(o.login.Token, ":"):
		return cli.Usagef(hint+"; for another system use its URL", "--broker %s: Felix takes a token, and no user", o.Target)
	}
	return nil
}

// BuildServer sets o.Server and runs the command of --build, unless the parent of this process has.
func (o *Options) BuildServer(ctx context.Context, stderr io.Writer) error {
	if o.HasParent() {
		return nil
	}
	if o.Server = session.RevisionOf(o.Target); o.Target.Build == "" {
		return nil
	}
	fmt.Fprintf(stderr, "latencydemo: building the server: %s\n", secret.Command(o.Target.Build))
	return o.Target.RunBuild(ctx)
}
