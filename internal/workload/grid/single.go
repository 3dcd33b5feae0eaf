package grid

import (
	"maps"

	"felix/internal/workload"
)

// Single returns a grid of one case, which is fitted to the server as Against does it and named by its key. stated reports
// whether the user has chosen a factor. Select and Against cannot change the result.
func Single(name string, cell workload.Cell, stated func(factor string) bool, server Server) (*Grid, error) {
	for _, section := range workload.Sections { // other grids may be made from the same cell
		set := section.SettingsOf(&cell.Case)
		*set = maps.Clone(*set)
	}
	var err error
	if cell.Case, err = server.fit(cell.Case, stated); err != nil {
		return nil, err
	}
	cell.Name = cell.Key()
	cells := []workload.Cell{cell}
	return &Grid{Name: name, Trials: DefaultTrials, Cells: cells, Digest: Digest(cells)}, nil
}
