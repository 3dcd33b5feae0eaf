package runplan

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"felix/internal/cli"
	"felix/internal/machine/host"
	"felix/internal/machine/sched"
	"felix/internal/plan/workload"
)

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
	ProcessBroker     = "broker"
	ProcessRelay      = "relay" // takes the broker's place in a probe, which measures the bare transport
	ProcessPublisher  = "publisher"
	ProcessSubscriber = "subscriber"
	processClients    = "clients" // publishers and subscribers
	processAll        = "all"     // every role
	ProcessRunner     = "runner"  // no role
)

// RunnerName returns the process name of the runner.
func (p *Plan) RunnerName() string {
	switch {
	case p.Case.Topology == workload.TopologyInprocess:
		return processAll
	case p.Case.Topology.HasClientProcesses():
		return ProcessRunner
	case p.OneHop():
		return ProcessPublisher // the subscribers listen in a child process
	default:
		return processClients
	}
}

// ProcessOf returns the name of the process that plays role: "broker", "publisher" or "subscriber".
func (p *Plan) ProcessOf(role string) string {
	if p.Case.Topology == workload.TopologyInprocess {
		return processAll
	}
	if role == ProcessBroker {
		if p.Case.Probe != workload.ProbeNone {
			return ProcessRelay
		}
		return ProcessBroker
	}
	if p.ClientsInRunner() {
		return processClients
	}
	return role
}

// ClientsInRunner reports whether both publishers and subscribers run in the runner. If so, their
// progress is always current, whereas a child process reports only periodically.
func (p *Plan) ClientsInRunner() bool {
	name := p.RunnerName()
	return name == processAll || name == processClients
}

// OneHop reports whether publishers connect directly to subscribers, which only a probe can do.
func (p *Plan) OneHop() bool {
	return p.Case.Probe != workload.ProbeNone && p.Case.Probe.Hops() == 1
}

// Conns returns the number of connections of all clients, the crowd included.
func (p *Plan) Conns() int { return connsOf(&p.Case) + p.crowdSockets() }

// ConnsAtStart returns the number of connections that are open when the warm-up begins, and stay.
func (p *Plan) ConnsAtStart() int {
	return connsOf(&p.Case) + workload.CrowdConnsAtStart(&p.Case)
}

// BusyConns returns the number of connections that carry the load.
func (p *Plan) BusyConns() int { return connsOf(&p.Case) }

func connsOf(c *workload.Case) int {
	ofPublishers, ofSubscribers := c.ReplyConns()
	return (c.PubConns+c.SubConns)*c.TenantCount() + ofPublishers + ofSubscribers
}

// ConnectTime returns the time that the clients of c may take to connect, in addition to the time for starting a trial.
func ConnectTime(c *workload.Case) time.Duration {
	const roundTrips, each = 8, 50 * time.Millisecond // handshakes, login and subscription; and the work for them
	const eachPartition = 20 * time.Millisecond       // for the server to make its files
	return time.Duration(connsOf(c)+c.Subscribers()+c.IdleConns)*(each+roundTrips*c.Link.RTT) + time.Duration(c.AllStreams()*c.Partitions)*eachPartition
}

// checkFileLimit returns a *host.FilesError if a process of this machine, or a TCP server that it starts, could not open its sockets.
func (p *Plan) checkFileLimit() error {
	const few, serverOverhead = 256, 40
	if p.Conns() < few {
		return nil // the estimate is too rough here, and a client that fails is explained just as soon
	}
	if startsServer := p.External == nil && p.Cluster == nil; startsServer && !p.Traits.QUIC {
		if err := host.CheckFileLimit(fmt.Sprintf("with %d connections, the server", p.Conns()), p.Conns()+serverOverhead); err != nil {
			return err
		}
	}
	if p.Cluster != nil { // the clients run on other machines
		return nil
	}
	most := max(p.OpenFiles(p.ProcessOf(ProcessPublisher)), p.OpenFiles(p.ProcessOf(ProcessSubscriber)), p.OpenFiles(ProcessCrowd))
	return host.CheckFileLimit(fmt.Sprintf("with %d connections, the clients", p.Conns()), most)
}

// CheckPeakSockets is checkFileLimit for clients that have several sockets each, some only for a while. Such a trial may well
// run, so its error only explains a failure.
func (p *Plan) CheckPeakSockets() error {
	each := p.Case.System.Traits().Sockets
	if each <= 1 {
		return nil
	}
	const overhead = 300 // as for the jar files of a JVM
	return host.CheckFileLimit(fmt.Sprintf("with up to %d sockets for each of %d clients, a process", each, p.Conns()), each*p.Conns()+overhead)
}

// OpenFiles estimates how many file descriptors the named process needs: one socket per connection that it dials, plus a
// fixed overhead.
func (p *Plan) OpenFiles(process string) int {
	const overhead = 20 // pipes and the Go runtime
	files := overhead
	repliesIn, repliesOut := p.Case.ReplyConns()
	if p.ProcessOf("publisher") == process {
		files += p.clientSockets(p.Case.PubConns + repliesIn)
	}
	if p.ProcessOf("subscriber") == process {
		files += p.clientSockets(p.Case.SubConns + repliesOut)
	}
	if process == ProcessCrowd {
		files += p.clientSockets(p.crowdSockets())
	}
	return files
}

// clientSockets returns the number of sockets that the publishers or the subscribers use.
func (p *Plan) clientSockets(connsPerTenant int) int {
	if p.Transport.Sockets == "shared" {
		return 1
	}
	return connsPerTenant * p.Case.TenantCount()
}

// brokerAddr returns the address at which all machines reach the broker, or the relay that replaces the broker.
// A broker that uses TCP cannot share the port of the ranks, so it takes the next one.
func (p *Plan) brokerAddr() (hostname, port string) {
	hostname, port = p.Cluster.CoordinatorAddr()
	if p.Traits.QUIC {
		return hostname, port // QUIC runs over UDP, so the ranks' TCP port of the same number is no obstacle
	}
	ranksPort, _ := strconv.Atoi(port) // validated when --coordinator was parsed
	return hostname, strconv.Itoa(ranksPort + 1)
}

// listenAddr returns the address at which the broker or the relay must listen.
func (p *Plan) listenAddr() string {
	if p.Cluster == nil {
		return "127.0.0.1:0"
	}
	_, port := p.brokerAddr()
	return ":" + port
}

// DialAddr returns the address that clients dial to reach a broker that listens on localAddr.
func (p *Plan) DialAddr(localAddr string) string {
	if p.Cluster == nil {
		return localAddr
	}
	return net.JoinHostPort(p.brokerAddr())
}

// IsServer reports whether the named process is the server of a trial, or starts it.
func IsServer(process string) bool { return process == ProcessBroker || process == ProcessRelay }

// TimerSlackOf returns the timer slack with which the named process starts, or 0 for that of its parent. A server gets the one
// that it would have in a shell.
func (p *Plan) TimerSlackOf(process string) time.Duration {
	if IsServer(process) {
		return p.Case.TimerSlack.ForCommands()
	}
	return 0
}

const CPUsHint = "leave --cpus out, or name processors that this process may use"

// checkPlacement returns an error if the case names processors that this process may not use.
func checkPlacement(c *workload.Case) error {
	if c.CPUs == "" {
		return nil
	}
	allowed, err := sched.Affinity()
	if err != nil {
		return cli.Usagef(CPUsHint, "--cpus %s: %w", c.CPUs, err)
	}
	for _, role := range []workload.Role{workload.RoleBroker, workload.RolePublisher, workload.RoleSubscriber} {
		for _, n := range c.CPUs.Of(role) {
			if !slices.Contains(allowed, n) {
				return cli.Usagef(CPUsHint, "--cpus %s: this process may not use processor %d, only %s", c.CPUs, n,
					workload.FormatCPUs(allowed))
			}
		}
	}
	return nil
}
