package gate

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

// scoutWord begins the name of every scout.
const scoutWord = "scout"

// longWord begins the name of every long case, and is that of the only one.
const longWord = "long"

// UseGrids replaces the grids of the gate. One of g.CostGrids among them stays that, and so does g.Long. g.Scouts among them is proved.
func (g *File) UseGrids(names []string) {
	if !slices.Contains(names, g.Long) {
		g.Long = ""
	}
	if slices.Contains(names, g.Scouts) {
		g.Spec.Scouting = false
	} else {
		g.Scouts = ""
	}
	isCost := func(name string) bool { return slices.Contains(g.CostGrids, name) }
	g.Grids = slices.DeleteFunc(slices.Clone(names), isCost)
	g.CostGrids = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !isCost(name) })
}

// UnfitError says that a grid is sound, but cannot be run against the server.
type UnfitError struct{ Err error }

func (e UnfitError) Error() string { return e.Err.Error() }
func (e UnfitError) Unwrap() error { return e.Err }

// Grid returns the cases that the gate measures. It merges the gate's grids into one, and keeps the
// cases that match g.Only. It fails if no case matches. A grid of costs, scouts or long cases that does not fit the server or the
// settings is left out.
//
// find loads a grid by name or path.
func (g *File) Grid(find func(name string) (*grid.Grid, error)) (*grid.Grid, error) {
	merged := &grid.Grid{Name: "gate", Why: g.Why}
	noMatch := errors.New("no case matches the key only")
	plain := slices.DeleteFunc(slices.Clone(g.Grids), func(name string) bool { return name != "" && (name == g.Scouts || name == g.Long) })
	names := slices.Concat(plain, g.CostGrids)
	beforeScouts := len(names)
	if g.Scouts != "" {
		names = append(names, g.Scouts)
	}
	beforeLong := len(names)
	if g.Long != "" {
		names = append(names, g.Long)
	}
	for i, name := range names {
		optional, isScout, isLong := i >= len(plain), i >= beforeScouts, i == beforeLong
		grid, err := find(g.gridPath(name))
		if _, unfit := errors.AsType[UnfitError](err); unfit && optional && len(merged.Cells) > 0 {
			merged.LeftOut = append(merged.LeftOut, fmt.Sprintf("grid %s: it does not fit the server or the settings", name))
			continue
		} else if err != nil {
			return nil, err
		}
		if err := grid.Select(nil, g.Only); err != nil {
			if !optional || len(plain) == 0 {
				noMatch = err // reported only if no other grid has a case that matches
			}
			continue
		}
		merged.LeftOut = append(merged.LeftOut, grid.LeftOut...)
		for _, c := range grid.Cells {
			repeats := slices.ContainsFunc(merged.Cells, func(earlier workload.PlannedCase) bool { return earlier.Key() == c.Key() })
			switch c.Cost, c.Scout, c.Long = optional && !isScout, isScout, isLong; {
			case isLong && c.Sizes.Duration < runrecord.MinGrowthTime:
				return nil, fmt.Errorf("long: %s: want a duration of at least %v, as in ci-long", name, runrecord.MinGrowthTime)
			case isLong && !runrecord.Stalls.Info().Meaningful(&runrecord.Case{Case: c.Case, DurationNs: new(int64(c.Sizes.Duration))}):
				merged.LeftOut = append(merged.LeftOut, "the long case, which needs single messages at a fixed rate")
				continue
			case isLong && repeats:
				merged.LeftOut = append(merged.LeftOut, "the long case, because another case has the same levels")
				continue
			case isLong && len(grid.Cells) == 1:
				c.Name = longWord
			case isLong:
				c.Name = longWord + " " + c.Name
			case isScout && repeats:
				continue
			case isScout:
				c.Proved = c.Parallel && c.Case.CPUs.BrokerIsAlone()
				if !strings.HasPrefix(c.Name, scoutWord) {
					c.Name = scoutWord + " " + c.Name
				}
			case c.Cost && len(grid.Cells) == 1: // its own name is its whole key
				c.Name = grid.Name
			case beforeScouts > 1: // cases of different grids may have the same name
				c.Name = grid.Name + " " + c.Name
			}
			merged.Cells = append(merged.Cells, c)
		}
	}
	if len(merged.Cells) == 0 {
		return nil, noMatch
	}
	merged.Digest = grid.Digest(merged.Cells)
	return merged, nil
}

// gridPath resolves the name of a grid file, first against the working directory and then against
// the gate file's directory. If neither file exists, it returns name unchanged, because name may
// refer to a built-in grid.
func (g *File) gridPath(name string) string {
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
