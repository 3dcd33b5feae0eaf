package session

import (
	"os"
	"slices"

	"felix/internal/host"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// Arm is something to measure: a build of the benchmark program, latencydemo, with its environment
// and its workloads. A comparison has one arm per side, such as the old and the new version of the
// broker. Any other session has a single arm.
type Arm struct {
	Name   string   // "" if nothing is compared
	Binary string   // absolute path of latencydemo
	Env    []string // NAME=value entries added to this process's environment

	// The program under test is Broker or Server if one is set. Otherwise it is the broker that
	// Binary starts itself.
	Broker     *Broker          // a separate broker process
	Server     *Server          // a third-party server, which Binary starts
	Build      runrecord.Build  // identifies the program under test
	BenchBuild *runrecord.Build // identifies Binary if Broker or Server is set; otherwise nil

	// The workloads. Grid has one cell per combination of benchmark parameters, and the slices are
	// indexed like Grid.Cells.
	Grid       *workload.Grid
	Plans      []runrecord.Plan // the results of Binary's dry runs
	Flags      [][]string       // extra flags for Binary; may be nil
	BrokerCPUs [][]int          // the CPUs to which Broker is pinned; empty = not pinned

	// AtRate returns the cell for a rate in messages/s. It is set only for designs that choose
	// rates as they go. Plans then starts with a single plan that applies to all cells. If AtRate
	// is nil, Grid has all its cells from the start.
	AtRate func(rate float64) workload.Cell

	secretsInArgs bool // see Process.SecretsInArgs; set by Session.Run

	knownFlags map[string]bool // cache for Knows: flag -> whether Binary accepts the flag
	cellByKey  map[string]int  // cache for findCell: cell key -> index in Grid.Cells; nil = must be rebuilt
}

// Environ returns the environment of the arm's trials. It tells latencydemo that this process holds
// the machine's lock.
func (a *Arm) Environ() []string {
	env := append(os.Environ(), host.LockHeldEnv+"="+host.LockHeld)
	return append(env, a.Env...)
}

// findCell returns the index of the cell with the given key.
func (a *Arm) findCell(key string) (i int, ok bool) {
	if a.cellByKey == nil {
		a.cellByKey = map[string]int{}
		for i := range a.Grid.Cells {
			a.cellByKey[a.Grid.Cells[i].Key()] = i
		}
	}
	i, ok = a.cellByKey[key]
	return i, ok
}

// findOrAddCell returns the index of the cell with the given rate. It adds the cell if needed.
func (a *Arm) findOrAddCell(rate float64) int {
	i := slices.IndexFunc(a.Grid.Cells, func(c workload.Cell) bool { return c.Case.Rate == rate })
	if i >= 0 {
		return i
	}
	a.Grid.Cells = append(a.Grid.Cells, a.AtRate(rate))
	a.Plans = append(a.Plans, a.Plans[0]) // one plan applies to all rates
	a.cellByKey = nil
	return len(a.Grid.Cells) - 1
}
