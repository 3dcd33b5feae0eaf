package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/settings"
	"felix/internal/workload"
	"felix/presets"
)

// loadGrid reads the grid that --grid names, and applies --set and --only. A grid is a list of benchmark cases, which are
// called cells. Every error is a *cli.UsageError.
func loadGrid(o *runOptions) (*workload.Grid, error) {
	g, err := findGrid(o.grid)
	if err != nil {
		return nil, gridUsageError(err)
	}
	set := o.set
	if o.launch != "" { // each trial then runs on several machines
		set = append(slices.Clone(set), "topology="+workload.TopologyCluster.String())
	}
	if err := g.Select(set, o.only); err != nil {
		return nil, gridUsageError(err)
	}
	return g, checkGrid(g, o.launch != "")
}

// findGrid returns a built-in grid or reads a YAML file. A built-in grid comes before a file of the same name.
func findGrid(name string) (*workload.Grid, error) {
	if slices.Contains(presets.GridNames(), name) {
		return presets.Grid(name)
	}
	text, err := os.ReadFile(name)
	if err == nil {
		return presets.ParseGrid(name, text)
	}
	hasDir := strings.ContainsRune(filepath.ToSlash(name), '/')
	isFileName := hasDir || strings.HasSuffix(name, ".yml") || strings.HasSuffix(name, ".yaml")
	if errors.Is(err, fs.ErrNotExist) && !isFileName {
		return presets.Grid(name) // the name of a built-in grid is misspelt: the error suggests the most similar one
	}
	return nil, cli.Usagef(gridHint(), "--grid: %w", err)
}

func gridHint() string {
	return "give --grid a YAML file or one of " + strings.Join(presets.GridNames(), ", ")
}

// gridUsageError makes a *cli.UsageError of an error in a grid. It keeps the hint if there is one.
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

// checkGrid refuses a grid that matrix cannot measure. Cases for several machines are allowed only with --launch, which says
// how to start their processes.
func checkGrid(g *workload.Grid, hasLaunch bool) error {
	if len(g.Cells) == 0 {
		return cli.Usagef("give --only more levels, or leave it out", "grid %s: no cell is left to measure", g.Name)
	}
	names := map[string]string{} // of the cells, by their keys
	for i := range g.Cells {
		c := &g.Cells[i]
		key := c.Key()
		if other, twice := names[key]; twice {
			// A record names its cell by the key, so these two could not be told apart. The key has the size of a trial only if
			// the grid varies it.
			return cli.Usagef("remove one of them; to vary the size, make total or duration a factor",
				"grid %s: cells %q and %q are the same case", g.Name, other, c.Name)
		}
		names[key] = c.Name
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

// hasOtherSystems reports whether a grid also measures other message brokers than Felix, which is the one in this repository.
// That takes a latencydemo with their clients.
func hasOtherSystems(g *workload.Grid) bool {
	return slices.ContainsFunc(g.Cells, func(c workload.Cell) bool { return c.Case.System != workload.SystemFelix })
}

// readSavedGrid reads the session's copy of the grid. --resume needs the copy, because the grid itself may have changed since.
// digest is that of the grid when the session began, and must still be right.
func readSavedGrid(dir, digest string) (*workload.Grid, error) {
	name := filepath.Join(dir, runrecord.GridFile)
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, cli.Usagef("name the grid with --grid", "read the session's grid: %w", err)
	}
	var g workload.Grid
	if err := json.Unmarshal(text, &g); err != nil {
		return nil, cli.Usagef("name the grid with --grid", "%s: %w", name, err)
	}
	if workload.Digest(g.Cells) != digest {
		return nil, cli.Usagef("name the grid with --grid", "%s was changed after the session began", name)
	}
	return &g, nil
}

// sessionGrid lists the cells of all arms for session.json, each once. Arms with different settings run different cells.
func sessionGrid(name, why string, arms []*session.Arm) *runrecord.SessionGrid {
	grid := &runrecord.SessionGrid{Name: name, Digest: arms[0].Grid.Digest, Why: why}
	seen := map[string]bool{}
	for _, a := range arms {
		for _, c := range a.Grid.Cells {
			if key := c.Key(); !seen[key] {
				seen[key] = true
				grid.Cells = append(grid.Cells, runrecord.SessionCell{Name: c.Name, Key: key})
			}
		}
	}
	return grid
}
