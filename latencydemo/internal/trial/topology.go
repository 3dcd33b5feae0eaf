package trial

import "felix/internal/workload"

// A trial has three roles: broker, publisher and subscriber. Its topology says which roles share a process. Each process is
// named after its contents: a role's name, "clients" (publishers and subscribers), "all", or "runner" (no role). Whatever its
// name, the process that leads the trial is called the runner.

// runnerName returns the process name of the runner.
func (p *Plan) runnerName() string {
	switch {
	case p.Case.Topology.HasClientProcesses():
		return "runner" // each role has a process of its own
	case p.Case.Topology == workload.TopologyInprocess:
		return "all"
	case p.oneHop():
		return "publisher" // the subscribers listen in a child process
	}
	return "clients" // publishers and subscribers
}

// processOf returns the name of the process that a role runs in.
func (p *Plan) processOf(role string) string {
	if role == "broker" && p.Case.Probe != workload.ProbeNone {
		role = "relay" // a probe measures the bare transport, with a relay in place of the broker
	}
	switch {
	case p.Case.Topology == workload.TopologyInprocess:
		return "all"
	case p.Case.Topology.HasClientProcesses(), p.oneHop(), role == "broker", role == "relay":
		return role
	}
	return "clients"
}

// clientsInRunner reports whether both publishers and subscribers run in the runner. If so, their progress is always current,
// whereas a child process reports only periodically.
func (p *Plan) clientsInRunner() bool {
	if p.Case.Topology == workload.TopologyInprocess {
		return true
	}
	return !p.Case.Topology.HasClientProcesses() && !p.oneHop()
}

// oneHop reports whether publishers connect directly to subscribers, which only a probe can do.
func (p *Plan) oneHop() bool { return p.Case.Probe != workload.ProbeNone && p.Case.Probe.Hops() == 1 }

// overQUIC reports whether QUIC carries the messages.
func (p *Plan) overQUIC() bool {
	return p.Case.Transport == workload.TransportQUIC && p.otherSystem == nil
}
