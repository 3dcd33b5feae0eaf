package runplan

import (
	"errors"
	"fmt"

	"felix/internal/cli"
	"felix/internal/machine/host"
	"felix/internal/machine/netstat"
	"felix/internal/plan/workload"
)

// CheckConnLimits returns an error with a hint if the machine has too few open files or source ports for the connections of
// the trial. If both are short, it names both.
func (p *Plan) CheckConnLimits() error {
	return p.checkPorts(netstat.SourcePorts(), p.checkFileLimit())
}

// checkPorts returns filesErr if the given number of source ports is enough or unknown (0), and otherwise adds to it.
func (p *Plan) checkPorts(ports int, filesErr error) error {
	const widestRange = 65535 - 1024 + 1
	needed := p.sourcePorts()
	if p.Case.HasCrowd() {
		needed += p.crowdPorts()
	}
	if ports == 0 || needed <= ports {
		return filesErr
	}
	hint := "spread the clients over several addresses of the server, with a list in --broker"
	if p.Case.HasCrowd() { // it connects to one address
		hint = "lower " + p.Case.CrowdFlag()
	}
	if p.Traits.QUIC {
		hint = "let the connections share a socket, with --transport-set sockets=shared"
	}
	if needed <= widestRange {
		hint = "allow more ports with sysctl net.ipv4.ip_local_port_range='1024 65535', or " + hint
	}
	problem := fmt.Sprintf("the clients need %d source ports, and this machine has %d", needed, ports)
	if files, ok := errors.AsType[*host.FilesError](filesErr); ok {
		return cli.Usagef(hint+"; "+files.Hint, "%s; open files are short too", problem)
	}
	return cli.Usagef(hint, "%s", problem)
}

// sourcePorts returns how many different ports of this machine the clients need at least.
func (p *Plan) sourcePorts() int {
	c, nodes := &p.Case, p.NodesInUse()
	switch {
	case p.Cluster != nil: // the clients run on other machines
		return 0
	case p.Traits.QUIC:
		return p.clientSockets(c.PubConns) + p.clientSockets(c.SubConns)
	case nodes == nil:
		return connsOf(c)
	}
	most, byNode := 0, map[string]int{}
	spread := func(conns int, addrs []string) {
		for _, addr := range addrs {
			byNode[addr] += conns / len(addrs)
			most = max(most, byNode[addr])
		}
	}
	spread(min(c.PubConns, c.Publishers), nodes.Publishers)
	spread(c.SubConns, nodes.Subscribers)
	return most
}

// PortSearch returns a warning if the crowd times its connecting while more source ports are in use than the kernel hands out
// quickly, and otherwise "". quick is 0 if it is unknown.
func (p *Plan) PortSearch(quick int) string {
	timed := workload.Has(&p.Case, workload.TimedConnects)
	needed := p.sourcePorts() + p.crowdPorts()
	if !timed || p.Traits.QUIC || quick == 0 || needed <= quick {
		return ""
	}
	return fmt.Sprintf("port-search: the clients need %d source ports, and beyond %d the times to connect include our kernel's search for one",
		needed, quick)
}
