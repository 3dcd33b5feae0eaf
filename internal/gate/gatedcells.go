package gate

import (
	"errors"
	"os"
	"path/filepath"

	"felix/internal/workload"
)

// Grid returns the workloads that the gate measures. A grid is a list of workloads, called cells.
// Grid merges the gate's grids into one, and keeps the cells that match g.Only. It fails if no cell
// matches.
//
// find loads a grid by name or path. set holds overrides for all cells, such as "payload=256".
func (g *Gate) Grid(find func(name string) (*workload.Grid, error), set ...string) (*workload.Grid, error) {
	merged := &workload.Grid{Name: "gate", Why: g.Why}
	noMatch := errors.New("no cell matches the key only")
	for _, name := range g.Grids {
		grid, err := find(g.gridPath(name))
		if err != nil {
			return nil, err
		}
		if err := grid.Select(set, nil); err != nil {
			return nil, err
		}
		if err := grid.Select(nil, g.Only); err != nil {
			noMatch = err // reported only if no other grid has a cell that matches
			continue
		}
		for _, c := range grid.Cells {
			if len(g.Grids) > 1 { // cells of different grids may have the same name
				c.Name = grid.Name + " " + c.Name
			}
			merged.Cells = append(merged.Cells, c)
		}
	}
	if len(merged.Cells) == 0 {
		return nil, noMatch
	}
	merged.Digest = workload.Digest(merged.Cells)
	return merged, nil
}

// gridPath resolves the name of a grid file, first against the working directory and then against
// the gate file's directory. If neither file exists, it returns name unchanged, because name may
// refer to a built-in grid.
func (g *Gate) gridPath(name string) string {
	if filepath.IsAbs(name) || exists(name) {
		return name
	}
	if nextToGate := filepath.Join(filepath.Dir(g.Name), name); exists(nextToGate) {
		return nextToGate
	}
	return name
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
