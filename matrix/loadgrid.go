package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/settings"
	"felix/internal/workload"
	"felix/presets"
)

// loadGrid returns the benchmark cases that matrix run should measure. A list of cases is a grid, and
// each case is a cell. loadGrid reads the grid given by --grid, overrides parameters with --set and
// filters the cells with --only. All errors are of type *cli.UsageError.
func loadGrid(o *runOptions) (*workload.Grid, error) {
	g, err := findGrid(o.grid)
	if err != nil {
		return nil, gridUsageError(err)
	}
	overrides := o.set
	hasLaunch := o.launch != ""
	if hasLaunch { // each trial then runs on several machines
		overrides = append(slices.Clone(overrides), "topology="+workload.TopologyCluster.String())
	}
	if err := g.Select(overrides, o.only); err != nil {
		return nil, gridUsageError(err)
	}
	if err := checkGrid(g, hasLaunch); err != nil {
		return nil, err
	}
	return g, nil
}

// findGrid returns the built-in grid with the given name or, if there is none, reads name as a YAML file.
func findGrid(name string) (*workload.Grid, error) {
	if slices.Contains(presets.GridNames(), name) {
		return presets.Grid(name)
	}
	text, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) && !looksLikeGridFile(name) {
		// Probably a misspelt built-in grid. presets.Grid fails with an error that suggests the closest name.
		return presets.Grid(name)
	}
	if err != nil {
		return nil, cli.Usagef(gridHint(), "--grid: %w", err)
	}
	return presets.ParseGrid(name, text)
}

// looksLikeGridFile reports whether name has a directory or a YAML extension.
func looksLikeGridFile(name string) bool {
	hasDir := strings.ContainsRune(filepath.ToSlash(name), '/')
	return hasDir || strings.HasSuffix(name, ".yml") || strings.HasSuffix(name, ".yaml")
}

// gridHint tells the user which values --grid accepts.
func gridHint() string {
	return "give --grid a YAML file or one of " + strings.Join(presets.GridNames(), ", ")
}

// gridUsageError converts an error in a grid to a *cli.UsageError, preserving any hint.
func gridUsageError(err error) error {
	var usage *cli.UsageError
	if errors.As(err, &usage) {
		return err
	}
	var setting *settings.Error
	if errors.As(err, &setting) && setting.Hint != "" {
		return &cli.UsageError{Err: err, Hint: setting.Hint}
	}
	return &cli.UsageError{Err: err, Hint: gridHint() + "; --dry-run shows the cells of a grid"}
}

// checkGrid rejects a grid that matrix cannot measure. hasLaunch reports whether --launch was given,
// which is required to start cells that span several machines.
func checkGrid(g *workload.Grid, hasLaunch bool) error {
	if len(g.Cells) == 0 {
		return cli.Usagef("give --only more levels, or leave it out", "grid %s: no cell is left to measure", g.Name)
	}
	nameByKey := map[string]string{}
	for i := range g.Cells {
		c := &g.Cells[i]
		key := c.Key()
		if other, duplicate := nameByKey[key]; duplicate {
			// Results identify their cell by key, so the two cells would be indistinguishable. The key
			// includes the size of a trial (message count or duration) only if the grid varies the
			// size.
			return cli.Usagef("remove one of them; to vary the size, make total or duration a factor",
				"grid %s: cells %q and %q are the same case", g.Name, other, c.Name)
		}
		nameByKey[key] = c.Name
		if c.Case.Topology == workload.TopologyExternal {
			return cli.Usagef("measure a running broker with latencydemo --session DIR",
				"grid %s: cell %q needs a running broker, but matrix starts its own", g.Name, c.Name)
		}
		if c.Case.Topology == workload.TopologyCluster && !hasLaunch {
			return cli.Usagef("say how to start its processes: matrix run --launch 'srun -N2 -n3 -O'",
				"grid %s: cell %q needs several machines", g.Name, c.Name)
		}
	}
	return nil
}

// hasOtherSystems reports whether g measures any broker other than ours (Felix), for example NATS. If
// so, the benchmark binary must be built with the clients of the other systems.
func hasOtherSystems(g *workload.Grid) bool {
	return slices.ContainsFunc(g.Cells, func(c workload.Cell) bool { return c.Case.System != workload.SystemFelix })
}
