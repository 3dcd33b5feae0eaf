package grid

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"felix/internal/workload"
)

// Single returns a grid of one case, which is named by its key. The case is cell with the settings of set, each as
// "factor=level", and is fitted to the server as Against does it. stated reports whether the user has chosen a factor of cell.
// Select and Against cannot change the result.
func Single(name string, cell workload.Cell, stated func(factor string) bool, set []string, server Server) (*Grid, error) {
	for _, section := range workload.Sections { // other grids may be made from the same cell
		settings := section.SettingsOf(&cell.Case)
		*settings = maps.Clone(*settings)
	}
	var changed []string
	for _, setting := range set {
		factor, level, _ := strings.Cut(setting, "=")
		if err := cell.Set(factor, level); err != nil {
			return nil, fmt.Errorf("%s: %w", setting, err)
		}
		changed = append(changed, factor)
	}
	var err error
	cell.Case, err = server.fit(cell.Case, func(factor string) bool { return stated(factor) || slices.Contains(changed, factor) })
	if err != nil {
		return nil, err
	}
	cell.Name = cell.Key()
	cells := []workload.Cell{cell}
	return &Grid{Name: name, Trials: DefaultTrials, Cells: cells, Digest: Digest(cells)}, nil
}
