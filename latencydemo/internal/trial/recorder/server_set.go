package recorder

import (
	"slices"

	"felix/internal/machine/host"
	"felix/internal/machine/serverset"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

var programRoles = map[serverset.Role]runrecord.ProgramRole{
	serverset.Server: runrecord.ProgramServer, serverset.Proxy: runrecord.ProgramProxy, serverset.Middle: runrecord.ProgramMiddle,
}

// serverSet returns nil if the process "broker" tells all that is known of the server.
func (j *job) serverSet(rates *runrecord.Rates) *runrecord.ServerSet {
	local := &j.LocalServer
	set := local.Set
	plain := len(set.Nodes) == 0 || len(set.Nodes) == 1 && set.Whole() && j.Path == nil
	if plain && len(set.Containers) == 0 && set.Proxy == "" && len(j.Activity.Chain) == 0 && local.Throttling == nil {
		return nil
	}
	r := &runrecord.ServerSet{
		Nodes: len(set.Nodes), Whole: set.Whole(), Proxy: set.Proxy, Throttling: (*runrecord.Throttling)(local.Throttling),
		CPUNs: local.CPUNs, EngineCPUNs: local.EngineCPUNs, DetachedCPUNs: local.DetachedCPUNs, Beyond: local.Beyond,
	}
	for _, c := range set.Containers {
		r.Containers = append(r.Containers, runrecord.Container{
			Name: c.Name, Image: c.Image, Digest: c.Digest, HostNetwork: c.HostNetwork,
			LimitCores: c.Limits.CPUs, CPUs: c.Limits.CPUSet, MemoryBytes: c.Limits.MemoryBytes,
		})
	}
	for _, p := range j.Activity.Chain { // several programs through which the messages pass
		program := runrecord.ServerProgram{Role: programRoles[p.Role], Name: p.Name, Activity: j.activityOf(p.Program, rates)}
		if p.Held != nil {
			program.Held = &runrecord.ProxyHeld{Up: runrecord.Hold(p.Held.Up), Down: runrecord.Hold(p.Held.Down)}
		}
		r.Programs = append(r.Programs, program)
	}
	return r
}

// onThisMachine returns all that has worked for the trial on the runner's machine. One entry stands for those processes of the
// server and its engine that the broker's does not cover.
func (j *job) onThisMachine() []role.ProcessResult {
	local := slices.DeleteFunc(slices.Clone(j.Processes), func(p role.ProcessResult) bool { return p.Elsewhere })
	uncoveredNs := j.LocalServer.CPUNs
	for _, p := range local {
		if p.Name == runplan.ProcessBroker {
			uncoveredNs = max(0, uncoveredNs-p.Usage.CPUNs())
		}
	}
	rest := host.Usage{UserNs: new(uncoveredNs + j.LocalServer.EngineCPUNs), SystemNs: new(int64)}
	return append(local, role.ProcessResult{CPUs: j.LocalServer.CPUs, Usage: rest})
}
