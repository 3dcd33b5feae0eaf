package grid

import (
	"errors"
	"fmt"
	"slices"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/small/enum"
	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
)

// Server is what a case must know of the server that the user names.
type Server struct {
	// Systems are those that the server can be. A case that names no system gets the first. If nil, cases keep theirs.
	Systems []workload.System
	// Set holds settings of the system, for the cases that lack them. If it has the key tls, a case cannot differ.
	Set map[string]string
	// Setup prepares the server, for the cases that have no setup of their own.
	Setup workload.Setup
	// Running is true if the server runs already, so that a case can neither place nor configure it.
	Running bool
	// NamedStream is true if the user names the stream, whose limits a case then cannot choose.
	NamedStream bool
	// Path is true if the subscribers read another stream than the publishers write.
	Path bool
	// Scheme is that of its URL, or the zero value.
	Scheme workload.Scheme
	// Nodes is the number of nodes over which the publishers' connections are spread.
	Nodes int
	// Saturate replaces the floods that a case gets by default with a load that needs no backpressure.
	Saturate bool

	check func(workload.Case) error // of Without; may be nil
}

// KeepServer says which servers stay up between the trials of a case, unless the user says otherwise.
type KeepServer struct {
	Trials  int               // that share a server; 0 if none stays up
	Systems []workload.System // nil for all
}

// Without leaves out the cases for which check returns an error, as Against does.
func (g *Grid) Without(check func(workload.Case) error) error {
	var server Server
	if g.spec != nil && g.spec.server != nil {
		server = *g.spec.server
	}
	server.check = check
	return g.Against(server)
}

// Against makes the cases measure server, also after a Select. It leaves out those that have no meaning there, and lists them in
// g.LeftOut. It returns a *settings.Error if none is left.
func (g *Grid) Against(server Server) error { return g.Choose(Choice{Server: &server}) }

// Adopt returns the unresolved case c as it runs on the server, or a *cli.UsageError if the two contradict each other. Every
// command passes its cases through it. stated reports whether the user has chosen a level of the factor.
func (server *Server) Adopt(c workload.Case, stated func(factor string) bool) (workload.Case, error) {
	c.System = server.systemOf(&c, stated)
	if !stated("setup") {
		c.Setup = server.Setup
	}
	workload.AdoptSettings(&c, server.Set)
	if tls, err := quantity.ParseBool(c.SystemSet["tls"]); err == nil && server.Scheme.Name != "" && tls != server.Scheme.TLS {
		return c, cli.Usagef("leave the setting out: the scheme says whether there is TLS",
			"--system-set tls=%s cannot be used with %s://", c.SystemSet["tls"], server.Scheme.Name)
	}
	if server.Scheme.Name != "" && c.UsesWebSocket() != server.Scheme.WebSocket {
		return c, cli.Usagef("leave the setting out: ws:// and wss:// mean WebSocket, and the other schemes TCP",
			"--system-set transport=%s cannot be used with %s://", c.SystemSet[workload.TransportSetting], server.Scheme.Name)
	}
	if err := workload.CheckOnPath(&c); server.Path && err != nil {
		return c, &cli.UsageError{Err: err, Hint: "measure that without --sub-stream; docs/reference/paths.md says what a path can do"}
	}
	if server.Nodes > 1 && !stated("pub_conns") { // one connection would reach only one node
		c.PubConns = max(1, min(c.Publishers, server.Nodes))
	}
	if !server.Running {
		return c, nil
	}
	switch {
	case len(c.BrokerSet) > 0:
		return c, cli.Usagef("start the broker with brokerd --set KEY=VALUE instead",
			"--broker-set cannot change a broker that is already running")
	case c.Topology == workload.TopologyCluster:
	case stated("topology") && c.Topology != workload.TopologyExternal:
		return c, cli.Usagef("leave --topology out", "--topology %s cannot be used with --broker, whose server runs already", c.Topology)
	default:
		c.Topology = workload.TopologyExternal
	}
	if c.CPUs.IsNamed() {
		c.CPUs = c.CPUs.Without(workload.RoleBroker)
	}
	return c, nil
}

// systemOf returns the system of a case against the server, which may be nil.
func (server *Server) systemOf(c *workload.Case, stated func(factor string) bool) workload.System {
	if server != nil && len(server.Systems) > 0 && !stated("system") {
		return server.Systems[0]
	}
	return c.System
}

// meaningless is the error of a case that is left out, because it is meant for another server.
type meaningless struct{ error }

func (e meaningless) Unwrap() error { return e.error }

// otherSystem returns the error of a case whose system the server cannot be.
func (server *Server) otherSystem() error {
	return cli.Usagef("give the case the server's system; matrix rank compares the servers of several systems",
		"it is for another system than %s", enum.OneOf(phrase.Each(server.Systems, workload.System.String)))
}

// resolve resolves a case of the grid.
func (s *gridSpec) resolve(c workload.Case, setBy origins) (workload.Case, error) {
	resolved, err := s.server.resolve(c, setBy)
	automatic := c.Load == workload.LoadAuto && c.Rate == 0 && c.Lead == 0
	adapted := s.server != nil && s.server.Saturate && !setBy.states("load")
	if s.keepFloods && automatic && !adapted && resolved.Load == workload.LoadSaturate {
		resolved.Load = workload.LoadFlood
	}
	return resolved, err
}

// resolve resolves a case against the server, which may be nil.
func (server *Server) resolve(c workload.Case, setBy origins) (workload.Case, error) {
	alone, errAlone := c.ResolveGiven(setBy.gives)
	switch {
	case server == nil:
		return alone, errAlone
	case c.Probe != workload.ProbeNone:
		return c, meaningless{errors.New("a probe has no server")}
	case len(server.Systems) > 0 && !slices.Contains(server.Systems, server.systemOf(&c, setBy.states)):
		return c, meaningless{server.otherSystem()}
	}
	fitted, err := server.fit(c, setBy)
	if err != nil && (errAlone == nil || server.Path && workload.CheckOnPath(&fitted) != nil) {
		return c, meaningless{err}
	}
	return fitted, err
}

// fit is Adopt and Resolve for a case. A grid is written for many servers, so its placement gives way to one that runs already.
func (server *Server) fit(c workload.Case, setBy origins) (workload.Case, error) {
	if tls := server.Set["tls"]; tls != "" && setBy.inGrid(workload.SystemSection+".tls") && c.SystemSet["tls"] != tls {
		return c, fmt.Errorf("the server has tls=%s", tls)
	}
	if server.Running && setBy.inGrid("cpus") {
		c.CPUs = c.CPUs.Without(workload.RoleBroker)
	}
	if server.Running && setBy.inGrid("topology") && c.Topology != workload.TopologyInprocess && c.Topology != workload.TopologyCluster {
		c.Topology = workload.TopologyExternal
	}
	c, err := server.Adopt(c, setBy.states)
	if err != nil {
		return c, err
	}
	resolved, err := c.ResolveGiven(setBy.gives)
	if err == nil && server.check != nil {
		err = server.check(resolved)
	}
	if err == nil && server.Saturate && resolved.Load == workload.LoadFlood && !setBy.states("load") && !resolved.Overload {
		c.Load = workload.LoadSaturate
		return c.Resolve()
	}
	return resolved, err
}
