package workload

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"felix/internal/host"
)

// resolvePlacement validates where and how the processes of a benchmark run: their GOMAXPROCS, the
// processors that they are pinned to, and their timer slack. It also normalises c.CPUs.
func (c *Case) resolvePlacement() error {
	if c.Procs < 0 || c.Procs > maxProcs {
		return fmt.Errorf("--procs %d: want auto or 1 to %d", int(c.Procs), maxProcs)
	}
	if c.CPUs == CPUsApart {
		c.CPUs = pinBrokerApart()
	}
	// The field may have been assigned directly, bypassing the validation in Set.
	if err := c.CPUs.Set(string(c.CPUs)); err != nil {
		return fmt.Errorf("--cpus %w", err)
	}
	if c.Topology == TopologyExternal && c.Procs != 0 {
		return errors.New("--procs cannot be used with --topology external: " +
			"start the broker with GOMAXPROCS=N instead")
	}
	if c.TimerSlack < 0 || time.Duration(c.TimerSlack) > maxTimerSlack {
		return fmt.Errorf("--timer-slack %v: want auto, or more than 0 and at most %v",
			c.TimerSlack, maxTimerSlack)
	}
	return c.checkCPUsFitProcesses()
}

// pinBrokerApart gives the broker the first processor that this process may use, and the clients
// one on another core. It pins nothing unless two processors are known to be available.
func pinBrokerApart() CPUs {
	cpus, ok := host.TwoCores()
	if !ok {
		return ""
	}
	brokerCPU, clientCPU := cpus[0], cpus[1]
	return CPUs(fmt.Sprintf("broker=%d,pub=%d,sub=%d", brokerCPU, clientCPU, clientCPU))
}

// checkCPUsFitProcesses rejects a pinning that cannot be applied. The benchmark pins whole
// processes, and only those that it starts itself.
func (c *Case) checkCPUsFitProcesses() error {
	if c.CPUs == "" {
		return nil
	}
	pinsBroker := c.CPUs.Of(RoleBroker) != nil
	pinsClientsApart := !slices.Equal(c.CPUs.Of(RolePublisher), c.CPUs.Of(RoleSubscriber))

	// In a direct probe, publishers connect to subscribers without a broker in between.
	hasBroker := !c.Probe.isDirect()
	clientsShareProcess := hasBroker && !c.Topology.HasClientProcesses()

	switch {
	case c.Topology == TopologyInprocess:
		return fmt.Errorf("--cpus %s cannot be used with --topology inprocess, "+
			"where all roles share one process", c.CPUs)
	case pinsBroker && c.Topology == TopologyExternal:
		return fmt.Errorf("--cpus %s cannot place a running broker: "+
			"start the broker with taskset instead", c.CPUs)
	case pinsBroker && !hasBroker:
		return fmt.Errorf("--cpus %s: leave broker out, "+
			"because probe %s has only publishers and subscribers", c.CPUs, c.Probe)
	case pinsClientsApart && clientsShareProcess:
		return fmt.Errorf("--cpus %s with --topology %s: publishers and subscribers share a process: "+
			"give pub and sub the same processors, or use --topology split", c.CPUs, c.Topology)
	}
	return nil
}
