package usage

import (
	"slices"

	"felix/internal/machine/meters"
	"felix/internal/machine/serverset"
	"felix/latencydemo/internal/trial/role"
)

// activityWatch reads the counters of the threads before and after a measurement.
type activityWatch struct {
	server, clients, ours []int
	before                meters.Activity
	written               meters.FileWrites // by the server
	census                meters.Census
	held                  []*meters.Held // by each program of the server's chain
}

func (w *activityWatch) start() {
	w.census, w.written = meters.TakeCensus(), meters.ReadFileWrites(w.server)
	w.before = meters.ReadActivity(slices.Concat(w.server, w.clients))
}

// Activity returns what the threads have done since Start. Call it directly after Stop.
func (s *Sampler) Activity() (a role.Activity) {
	w := &s.activity
	server := s.nodes.watch.PIDs()
	written := meters.ReadFileWrites(server).Since(w.written)
	if !s.blind && w.census != nil {
		a.Busiest = busiestOther(w.census, slices.Concat(server, s.nodes.watch.Helpers(), w.ours), written == nil || *written > 0)
	}
	program := func(pids ...int) role.Program { return role.Program{PIDs: pids, CPUs: serverset.CPUsOf(pids)} }
	if chain := s.nodes.chain; len(chain) > 0 {
		for i, pids := range serverset.Split(chain, server) {
			a.Chain = append(a.Chain, role.ChainProgram{Program: program(pids...), Role: chain[i].Role, Name: chain[i].Name, Held: w.held[i]})
		}
	}
	if len(w.before.Threads) == 0 {
		return a
	}
	if s.nodes.Set.Whole() {
		a.Server, a.WrittenBytes = program(server...), written
	} else if len(a.Chain) == 0 {
		server = nil
	}
	for _, pid := range w.clients {
		a.Clients = append(a.Clients, program(pid))
	}
	a.Activity = meters.ReadActivity(slices.Concat(server, w.clients)).Since(w.before, &s.survey)
	return a
}
