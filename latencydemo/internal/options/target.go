package options

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/deployment"
	"felix/internal/enum"
	"felix/internal/phrase"
	"felix/internal/quantity"
	"felix/internal/secret"
	"felix/internal/session"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial/plan"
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
	t, err := o.GivenTarget().Load(o.environ)
	if err != nil {
		return err
	}
	return o.UseTarget(t, o.environ)
}

// UseTarget makes t the server to measure. It reads the credentials, and adds what t implies to o.Workload.
func (o *Options) UseTarget(t deployment.Target, environ []string) error {
	o.Target, o.environ = t, environ
	if err := o.adoptCaseOfFile(); err != nil {
		return err
	}
	credentials, err := t.Credentials(environ)
	if err != nil {
		return err
	}
	o.login = plan.Login{
		Token: credentials.Token, Creds: credentials.Creds, CertPEM: credentials.CertPEM, KeyPEM: credentials.KeyPEM,
		CAPEM: credentials.CAPEM, PinSHA256: credentials.PinSHA256, ServerName: credentials.ServerName,
	}
	o.serve = plan.Serve{Command: t.Serve, ReadyTimeout: t.ReadyWithin()}
	if t.Serve != "" || t.Setup != "" {
		o.serve.Dir, o.serve.Stream = t.Dir(), t.Stream
	}
	if !t.Running() {
		return nil
	}
	return o.readExternal()
}

// adoptCaseOfFile takes the system, its setup and its settings from the target file, where no flag overrides them.
func (o *Options) adoptCaseOfFile() error {
	t, c := &o.Target, &o.Workload
	if t.System != "" && !o.Flags.Changed("system") {
		err := c.System.Set(t.System)
		if err == nil {
			err = c.System.CheckKnown()
		}
		if err != nil {
			return cli.Usagef(c.System.Hint("correct the key system"), "%s: %w", t.File, err)
		}
	}
	if t.Setup != "" && !o.Flags.Changed("setup") {
		if err := c.Setup.Set(t.Setup); err != nil {
			return cli.Usagef("correct the key setup", "%s: setup: %w", t.File, err)
		}
	}
	if len(t.SystemSet) == 0 {
		return nil
	}
	scheme, _, _ := strings.Cut(t.Broker, "://")
	if system, _, known := workload.SystemOfScheme(scheme); known && t.System == "" && !o.Flags.Changed("system") {
		c.System = system // it knows the other names of its settings
	}
	var set workload.Settings
	for key, value := range t.SystemSet {
		if err := set.Set(key + "=" + value); err != nil {
			return cli.Usagef("correct the key system_set", "%s: %w", t.File, err)
		}
	}
	workload.AdoptSettings(c, set)
	return nil
}

// readExternal sets o.external for a server that runs already.
func (o *Options) readExternal() error {
	t, c := &o.Target, &o.Workload
	if err := c.System.CheckKnown(); err != nil {
		return cli.Usagef(c.System.Hint("docs/reference/drivers.md tells how to add a system"), "%w", err)
	}
	switch {
	case c.Topology == workload.TopologyCluster:
	case o.Flags.Changed("topology") && c.Topology != workload.TopologyExternal:
		return cli.Usagef("leave --topology out", "--topology %s cannot be used with --broker, whose server runs already", c.Topology)
	default:
		c.Topology = workload.TopologyExternal
	}
	nodes, err := t.Nodes()
	if err != nil {
		return err
	}
	scheme, err := o.adoptScheme(nodes)
	if err != nil {
		return err
	}
	admin, err := t.AdminURL()
	if err != nil {
		return err
	}
	if admin != nil && !c.System.Traits().AdminPage {
		return cli.Usagef("leave it out", "--broker-admin: the driver of %s reads no admin page", c.System)
	}
	tenantOfEnv, _ := lookupEnv(o.environ, "FELIX_AUTH_TENANT")
	o.external = &plan.External{
		Addr:      nodes.Publishers[0].HostPort(scheme.Port),
		Path:      nodes.Path,
		Tenant:    cmp.Or(t.Tenant, tenantOfEnv, plan.OwnTenant),
		Namespace: cmp.Or(t.Namespace, plan.OwnNamespace),
		Stream:    cmp.Or(t.Stream, plan.OwnStream),
		Admin:     admin,
		Pprof:     t.Pprof,

		StreamNamed: t.Stream != "",
		MayUpgrade:  nodes.MayUpgrade,
	}
	o.spreadClients(nodes, scheme.Port)
	if c.System == workload.SystemFelix {
		return o.readTenantToken()
	}
	return nil
}

// adoptScheme sets the system and TLS as the scheme of the nodes implies. HOST:PORT implies nothing.
func (o *Options) adoptScheme(nodes deployment.Nodes) (workload.Scheme, error) {
	if nodes.Scheme == "" {
		return workload.Scheme{}, nil
	}
	c := &o.Workload
	system, scheme, known := workload.SystemOfScheme(nodes.Scheme)
	candidates, chosen := workload.Systems(), o.Flags.Changed("system") || o.Target.System != ""
	if chosen {
		candidates = []workload.System{c.System}
	}
	switch {
	case !known:
		return scheme, cli.Usagef("use "+enum.OneOf(append(schemeNames(candidates...), "HOST:PORT")),
			"--broker %s: unknown scheme %s://", o.Target, nodes.Scheme)
	case !chosen && scheme.Generic:
		return scheme, cli.Usagef("add --system "+system.String(), "--broker %s: %s:// does not tell the system", o.Target, scheme.Name)
	case !chosen:
		c.System = system
	}
	if scheme, known = c.System.Scheme(nodes.Scheme); !known {
		return scheme, cli.Usagef("leave --system out, or use "+enum.OneOf(append(schemeNames(c.System), "HOST:PORT")),
			"--system %s cannot be used with %s://, which means %s", c.System, nodes.Scheme, system)
	}
	if nodes.Path != "" && !scheme.HasPath {
		return scheme, cli.Usagef("leave it out; --stream NAME chooses the topic",
			"--broker %s: %s:// takes no path", o.Target, scheme.Name)
	}
	if c.System == workload.SystemFelix {
		return scheme, nil
	}
	given, isGiven := c.SystemSet[plan.TLSSettingName]
	switch on, err := quantity.ParseBool(given); {
	case isGiven && err == nil && on != scheme.TLS:
		return scheme, cli.Usagef("leave the setting out: the scheme says whether there is TLS",
			"--system-set tls=%s cannot be used with %s://", given, scheme.Name)
	case !isGiven && !scheme.TLS:
		c.SystemSet = plan.WithTLSOff(c.SystemSet)
	}
	return scheme, nil
}

// schemeNames returns the usual schemes of the systems, without their other spellings.
func schemeNames(systems ...workload.System) []string {
	var names []string
	for _, system := range systems {
		names = append(names, system.AddressForm(false), system.AddressForm(true))
	}
	return slices.DeleteFunc(phrase.Distinct(names), func(name string) bool { return !strings.HasSuffix(name, "://") })
}

// spreadClients lists the nodes in o.external if there are several. Publishers share one connection by default, which
// would reach only one node, so they then get one for each.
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
	o.external.Nodes = &plan.Nodes{Publishers: toDial(nodes.Publishers), Subscribers: toDial(nodes.Publishers)}
	if nodes.Subscribers != nil {
		o.external.Nodes.Subscribers = toDial(nodes.Subscribers)
	}
	if c := &o.Workload; !o.Flags.Changed("pub-conns") {
		c.PubConns = max(1, min(c.Publishers, len(nodes.Publishers)))
	}
}

// readTenantToken makes sure that a Felix broker gets a token. Only Felix gets the one from the environment.
func (o *Options) readTenantToken() error {
	const hint = "give the tenant's token; brokerd --dev DIR writes it to DIR/token"
	if o.login.Token == "" && o.Target.TokenFile == "" {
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
