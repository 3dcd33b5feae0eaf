package main

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"felix/internal/cells"
	"felix/internal/phrase"
	"felix/internal/workload"
)

// profileCommand returns a shell command that reruns a benchmark case with CPU profiling, for
// "analysis explain" to suggest. The cell c holds the case and the environment that it was measured in.
func profileCommand(c *cells.Cell, numTrials, sessionDir string) string {
	var argv []string
	if len(c.Env) > 0 {
		argv = append(argv, "env")
	}
	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		argv = append(argv, name+"="+c.Env[name])
	}
	argv = append(argv, "latencydemo")
	argv = append(argv, c.Case.Args()...)
	if total := c.Case.Total; total != nil {
		argv = append(argv, "--total", fmt.Sprint(*total))
	}
	if ns := c.Case.DurationNs; ns != nil {
		argv = append(argv, "--duration", time.Duration(*ns).String())
	}
	if warmup := c.Case.Warmup; warmup != nil {
		argv = append(argv, "--warmup", fmt.Sprint(*warmup))
	}
	argv = append(argv, "--pprof", "cpu", "--repeat", numTrials, "--session", sessionDir)
	return phrase.Shell(argv...)
}

// canProfile reports whether latencydemo can profile the cell's broker. The broker must be Felix and be
// started by latencydemo.
func canProfile(c *cells.Cell) bool {
	topology := c.Case.Topology
	startsBroker := topology != workload.TopologyExternal && topology != workload.TopologyCluster
	return c.Case.System == workload.SystemFelix && startsBroker
}
