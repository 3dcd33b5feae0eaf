package grid

import (
	"errors"
	"fmt"
	"slices"

	"felix/internal/workload"
)

// Server is what the cells of a grid must know of the server that the user names.
type Server struct {
	// Systems are those that the server can be. A cell that names no system gets the first. If nil, cells keep theirs.
	Systems []workload.System
	// Set holds settings of the system, for the cells that lack them. If it has the key tls, a cell cannot differ.
	Set map[string]string
	// Setup prepares the server, for the cells that have no setup of their own.
	Setup workload.Setup
	// Running is true if the server runs already, so that a cell can neither place nor configure it.
	Running bool
	// Nodes is the number of nodes over which the publishers' connections are spread.
	Nodes int
	// Saturate replaces the floods that a cell gets by default with a load that needs no backpressure.
	Saturate bool

	check func(workload.Case) error // of Without; may be nil
}

// KeepServer says which servers stay up between the trials of a cell, unless the user says otherwise.
type KeepServer struct {
	Trials  int               // that share a server; 0 if none stays up
	Systems []workload.System // nil for all
}

// Without leaves out the cells for which check returns an error, as Against does.
func (g *Grid) Without(check func(workload.Case) error) error {
	var server Server
	if g.spec != nil && g.spec.server != nil {
		server = *g.spec.server
	}
	server.check = check
	return g.Against(server)
}

// Against makes the cells measure server, also after a Select. It leaves out those that have no meaning there, and lists them in
// g.LeftOut. It returns a *settings.Error if none is left.
func (g *Grid) Against(server Server) error {
	if g.spec == nil {
		return errors.New("only a grid that was read from a file can be changed")
	}
	spec := *g.spec
	spec.server = &server
	g.spec = &spec
	const afterSelect = true
	return g.build(afterSelect)
}

// meaningless is the error of a cell that is valid, but not against the server.
type meaningless struct{ error }

// resolve resolves the case of a cell against the server, which may be nil. stated reports whether the cell sets a factor.
func (server *Server) resolve(c workload.Case, stated func(factor string) bool) (workload.Case, error) {
	alone, errAlone := c.Resolve()
	if server == nil {
		return alone, errAlone
	}
	fitted, err := server.fit(c, stated)
	if err != nil && errAlone == nil {
		return c, meaningless{err}
	}
	return fitted, err
}

// systemOf returns the system of a cell against the server, which may be nil.
func (server *Server) systemOf(c *workload.Case, stated func(factor string) bool) workload.System {
	if server != nil && len(server.Systems) > 0 && !stated("system") {
		return server.Systems[0]
	}
	return c.System
}

func (server *Server) fit(c workload.Case, stated func(factor string) bool) (workload.Case, error) {
	c.System = server.systemOf(&c, stated)
	if !stated("setup") {
		c.Setup = server.Setup
	}
	tls := workload.SystemSection + ".tls"
	switch {
	case c.Probe != workload.ProbeNone:
		return c, errors.New("a probe has no server")
	case len(server.Systems) > 0 && !slices.Contains(server.Systems, c.System):
		return c, errors.New("it is for another system")
	case stated(tls) && server.Set["tls"] != "" && c.SystemSet["tls"] != server.Set["tls"]:
		return c, fmt.Errorf("the server has tls=%s", server.Set["tls"])
	case server.Running && len(c.BrokerSet) > 0:
		return c, errors.New("it sets the broker, which runs already")
	case server.Running && c.Topology == workload.TopologyInprocess:
		return c, errors.New("it needs the broker in its own process")
	}
	workload.AdoptSettings(&c, server.Set)
	resolved, err := c.Resolve()
	if err != nil {
		return c, err
	}
	if server.check != nil {
		if err := server.check(resolved); err != nil {
			return c, err
		}
	}
	if server.Saturate && resolved.Load == workload.LoadFlood && !stated("load") && !resolved.Overload {
		c.Load = workload.LoadSaturate
	}
	if server.Nodes > 1 && !stated("pub_conns") {
		c.PubConns = min(resolved.Publishers, server.Nodes)
	}
	if server.Running {
		c.CPUs = resolved.CPUs.Without(workload.RoleBroker)
		if c.Topology != workload.TopologyCluster {
			c.Topology = workload.TopologyExternal
		}
	}
	return c.Resolve()
}

// noCellLeft is the error of a grid in which no cell has a meaning against the server.
func (s *gridSpec) noCellLeft(leftOut []string) error {
	return errorIn(s.file, "choose another grid, or leave out the settings that only a server started by the bench has",
		"no case has a meaning against this server: %s", leftOut[0])
}
