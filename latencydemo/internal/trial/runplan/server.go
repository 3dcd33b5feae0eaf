package runplan

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/machine/netstat"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/secret"
)

// External holds the address of a broker that is already running.
type External struct {
	Started bool // by the bench, for the near end of a path of which this is the far end

	Addr       string // with several nodes the first one, which is asked about the server
	Nodes      *Nodes // nil if all clients dial Addr
	Path       string // of the URL
	Tenant     string
	Namespace  string
	Stream     string     // name of the first stream; further streams get the suffixes "-1", "-2" and so on
	Admin      *url.URL   // the broker's admin page; nil if unknown, in which case there are no broker counters
	MoreAdmins []*url.URL // those of further nodes
	Pprof      string     // the URL of its pprof endpoint, or deployment.Perf; "" if it is not to be profiled

	StreamNamed bool // whether the user chose Stream; only then may a trial write to an existing JetStream stream
	MayUpgrade  bool // whether clients without TLS begin it if the server demands it
}

// Admins returns all URLs of --broker-admin. e may be nil.
func (e *External) Admins() []*url.URL {
	if e == nil || e.Admin == nil {
		return nil
	}
	return append([]*url.URL{e.Admin}, e.MoreAdmins...)
}

// hasHTTPS reports whether any page of the server has TLS. e may be nil.
func (e *External) hasHTTPS() bool {
	return slices.ContainsFunc(e.Admins(), func(u *url.URL) bool { return u.Scheme == "https" }) || e != nil && strings.HasPrefix(e.Pprof, "https:")
}

// SharingWithServer returns 2, for clients and server, if a running server has an address of this machine. Otherwise it
// returns 0: the clients may use every processor.
func (p *Plan) SharingWithServer() int {
	if p.External == nil {
		return 0
	}
	host, _, _ := net.SplitHostPort(p.External.Addr) // a wrong address is refused elsewhere
	if strings.EqualFold(host, "localhost") {
		return 2
	}
	if ip, err := netip.ParseAddr(host); err == nil && netstat.IsOwn(ip) {
		return 2
	}
	return 0
}

// Nodes are the addresses over which the connections of the clients are spread.
type Nodes = runrecord.Nodes

// NodesInUse returns the nodes that get a connection, or nil unless the server runs already.
func (p *Plan) NodesInUse() *Nodes {
	x := p.External
	switch {
	case x == nil:
		return nil
	case x.Nodes == nil:
		return &Nodes{Publishers: []string{x.Addr}, Subscribers: []string{x.Addr}[:min(1, p.Case.SubConns)]}
	}
	return &Nodes{
		Publishers:  x.Nodes.Publishers[:min(len(x.Nodes.Publishers), p.Case.PubConns, p.Case.Publishers)],
		Subscribers: x.Nodes.Subscribers[:min(len(x.Nodes.Subscribers), p.Case.SubConns)],
	}
}

// idleNodesWarning returns a warning if the case has too few connections for the nodes. Otherwise it returns "".
func (p *Plan) idleNodesWarning() string {
	if p.External == nil || p.External.Nodes == nil || p.Case.System.Traits().Seeds {
		return ""
	}
	given, used := p.External.Nodes, p.NodesInUse()
	leavesOut := func(used, given []string) bool { return 0 < len(used) && len(used) < len(given) }
	if !leavesOut(used.Publishers, given.Publishers) && !leavesOut(used.Subscribers, given.Subscribers) {
		return ""
	}
	return fmt.Sprintf("publishers use %d of their %d nodes, subscribers %d of %d: "+
		"each node needs a connection; see --publishers, --pub-conns and --fanout",
		len(used.Publishers), len(given.Publishers), len(used.Subscribers), len(given.Subscribers))
}

// placeholder matches what other tools replace in a topic by the number or the name of a client, as %i, %c and %03d.
var placeholder = regexp.MustCompile(`%\d*[icusd]`)

// placeholderWarning returns a warning if the name of the stream looks like a pattern. Otherwise it returns "".
func (p *Plan) placeholderWarning() string {
	if p.External == nil || !placeholder.MatchString(p.External.Stream) {
		return ""
	}
	return fmt.Sprintf("--stream %s is one name, per cent sign included: --streams N makes N topics", p.External.Stream)
}

// checkExternal returns an error if the flags for an external broker are invalid or contradict the topology.
func (p *Plan) checkExternal() error {
	c := p.Case
	onSeveralMachines := c.Topology == workload.TopologyCluster
	if p.External == nil || p.External.Addr == "" {
		if onSeveralMachines && c.System != workload.SystemFelix {
			return cli.Usagef("start the server, and name it with --broker URL",
				"--system %s: on several machines, the bench starts no other server than Felix", c.System)
		}
		if c.Topology == workload.TopologyExternal {
			return cli.Usagef("start a broker with: brokerd --dev DIR", "--topology external needs --broker URL")
		}
		return nil
	}
	if !onSeveralMachines && c.Topology != workload.TopologyExternal {
		return cli.Usagef("add --topology external, or leave --broker out", "--broker needs --topology external")
	}
	c.Topology = workload.TopologyExternal // whose limits hold on several machines too
	if _, err := c.Resolve(); err != nil {
		return cli.Usagef("the server of --broker runs already", "%w", err)
	}
	switch spread := p.External.Nodes != nil; {
	case spread && c.System == workload.SystemFelix:
		return cli.Usagef("give one address, and leave --sub-broker out",
			"several nodes: a Felix broker forwards no messages to another")
	case spread && p.HasLink():
		return cli.Usagef("give one address, and leave --sub-broker out", "--link %s leads to one node only", c.Link)
	}
	return nil
}

// checkServe checks the flags --serve and --ready-timeout.
func (p *Plan) checkServe() error {
	command := p.Serve.Command
	switch {
	case p.Serve.ReadyTimeout > 0 && p.Case.System == workload.SystemFelix:
		return cli.Usagef("leave it out", "--ready-timeout: only the servers of other systems are waited for")
	case command == "":
		return nil
	case p.External != nil:
		return cli.Usagef("leave one of them out", "--serve cannot be used with --topology external")
	case p.Serve.WithoutTLS() && p.Case.SystemSet[TLSSettingName] == "on":
		return cli.Usagef("write {cert} and {key} where the command names the files, or trust its own with --tls-ca",
			"--system-set tls=on: --serve %q takes no certificate", secret.Command(command))
	}
	return nil
}

// checkLogin returns an error if p.Login is invalid, or if a part of it would have no effect.
func (p *Plan) checkLogin() error {
	l := &p.Login
	switch {
	case !p.UsersServer && (l.Token != "" || len(l.Creds) > 0 || l.tlsFlag() != ""):
		return cli.Usagef("name your server with --broker or --serve",
			"credentials and certificates have no effect on a server that the bench configures")
	case len(l.Creds) > 0 && !p.Case.System.Traits().Creds:
		return cli.Usagef("give a password with --token FILE", "--creds: only NATS and JetStream take such a file")
	case l.tlsFlag() != "" && p.Case.SystemSet[TLSSettingName] == "off" && !p.External.hasHTTPS():
		return cli.Usagef(fmt.Sprintf("leave %s out, or use TLS: %s", l.tlsFlag(), p.Case.AddressForm(true)),
			"%s has no effect without TLS", l.tlsFlag())
	}
	_, err := l.clientTLS()
	return err
}
