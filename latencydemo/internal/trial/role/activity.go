package role

import (
	"felix/internal/machine/meters"
	"felix/internal/machine/serverset"
)

// Activity is what the threads of server and clients did on one machine during the measurement and the drain.
type Activity struct {
	meters.Activity
	Server  Program   // without processes, unless all of them were seen
	Clients []Program // one for each process that the rank has started

	WrittenBytes *int64 // by Server, to files; nil if it is unknown

	Chain   []ChainProgram // empty unless the messages pass through several programs
	Busiest OtherProgram   // zero if none was seen
}

// ChainProgram is one of several programs through which the messages pass.
type ChainProgram struct {
	Program // without processes if they are hidden
	Role    serverset.Role
	Name    string
	Held    *meters.Held // nil if it was not measured
}

// OtherProgram is all processes of one name that are neither the server nor the bench.
type OtherProgram struct {
	Name  string
	RunNs int64
}

// RankWatch is what a rank other than rank 0 has sampled on its machine, as rank 0 does on its own.
type RankWatch struct {
	Activity Activity
	PIDs     map[string]int   // of its clients, by the name of the process
	Readings []meters.Reading // on the clock of rank 0
}

// Program is some processes, and the processors that they may use.
type Program struct{ PIDs, CPUs []int }
