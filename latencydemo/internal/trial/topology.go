package trial

import "felix/internal/workload"

// A trial has three roles: broker, publisher and subscriber. Its topology says which roles share a
// process. The process that leads the trial is called the runner, and it may play roles too. Each
// process is named after the roles that it plays:
//
//	topology             name of the runner   other processes
//	inprocess            all                  none
//	processes            clients              broker
//	processes, one hop   publisher            subscriber
//	split, cluster       runner               broker, publisher, subscriber

// Names of processes. A process with a single role has the name of that role.
const (
	processBroker     = "broker"
	processRelay      = "relay" // takes the broker's place in a probe, which measures the bare transport
	processPublisher  = "publisher"
	processSubscriber = "subscriber"
	processClients    = "clients" // publishers and subscribers
	processAll        = "all"     // every role
	processRunner     = "runner"  // no role
)

// runnerName returns the process name of the runner.
func (p *Plan) runnerName() string {
	switch {
	case p.Case.Topology == workload.TopologyInprocess:
		return processAll
	case p.Case.Topology.HasClientProcesses():
		return processRunner
	case p.oneHop():
		return processPublisher // the subscribers listen in a child process
	default:
		return processClients
	}
}

// processOf returns the name of the process that plays role: "broker", "publisher" or "subscriber".
func (p *Plan) processOf(role string) string {
	if p.Case.Topology == workload.TopologyInprocess {
		return processAll
	}
	if role == processBroker {
		if p.Case.Probe != workload.ProbeNone {
			return processRelay
		}
		return processBroker
	}
	if p.clientsInRunner() {
		return processClients
	}
	return role
}

// clientsInRunner reports whether both publishers and subscribers run in the runner. If so, their
// progress is always current, whereas a child process reports only periodically.
func (p *Plan) clientsInRunner() bool {
	name := p.runnerName()
	return name == processAll || name == processClients
}

// oneHop reports whether publishers connect directly to subscribers, which only a probe can do.
func (p *Plan) oneHop() bool {
	return p.Case.Probe != workload.ProbeNone && p.Case.Probe.Hops() == 1
}
