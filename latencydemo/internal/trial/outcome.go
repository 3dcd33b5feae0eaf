package trial

import (
	"cmp"
	"net/netip"
	"os"
	"time"

	"github.com/google/uuid"

	"felix/internal/host"
	"felix/internal/runrecord"
)

// outcome completes the observations of a trial that has ended, and has them judged.
func (t *trial) outcome() (*Outcome, error) {
	var err error
	if t.profiles, err = t.profileFiles(); err != nil {
		return nil, err
	}
	t.runID = uuid.Must(uuid.NewV7()).String()
	t.env = runrecord.MeasuredEnv(os.Environ())
	t.build = identify()
	t.facts = host.Facts()
	t.processes = t.processResults()
	t.machine = *t.proc.machine.resultIfAny()
	t.interfaces = interfacesOf(t.results.pubs, t.results.subs, t.results.broker)
	t.streamsUsed = t.streamsInUse()
	t.took = time.Since(t.started)

	out, err := Record(t.Plan, t.Observed)
	if err != nil {
		return nil, err
	}
	out.Record.HideSecrets()
	return out, nil
}

// processResults returns the resource usage of this process and of every other process that reported its usage.
func (t *trial) processResults() []processResult {
	processes := []processResult{t.proc.result()}
	for _, r := range []*roleResult{t.results.broker, t.results.pubs, t.results.subs, t.results.link} {
		if r != nil && r.Process.Name != "" {
			processes = append(processes, r.Process)
		}
	}
	return t.machines.addRankProcesses(processes)
}

// streamsInUse returns how many QUIC streams each connection of the publishers has used, by their latest report.
func (t *trial) streamsInUse() []int {
	if latest := cmp.Or(t.measuredPublished, t.warmupPublished); latest != nil {
		return latest.StreamsUse
	}
	return nil
}

// interfacesOf returns the network interfaces of this machine that have the local address of a connection in results.
func interfacesOf(results ...*roleResult) map[netip.Addr]runrecord.Interface {
	addrs := map[netip.Addr]bool{}
	for _, r := range results {
		if r == nil {
			continue
		}
		for _, c := range r.Conns {
			if local, err := netip.ParseAddrPort(c.Final.Local); err == nil {
				addrs[local.Addr()] = true
			}
		}
	}
	interfaces := map[netip.Addr]runrecord.Interface{}
	for addr := range addrs {
		if i, err := host.InterfaceOf(addr); err == nil {
			interfaces[addr] = runrecord.Interface{Name: i.Name, MTUBytes: i.MTU}
		}
	}
	return interfaces
}
