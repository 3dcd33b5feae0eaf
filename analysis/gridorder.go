package main

import (
	"fmt"

	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/runrecord"
)

// This file prepares cells for display. A cell groups the trials of one benchmark case. A session is a
// recorded series of trials, and its grid, if it has one, lists and names the cases that it measured.

// sortCells sorts the cells of a single session in the order of its grid. Without a grid, or with several
// sessions, it sorts them by their parameters.
func sortCells(all []cells.Cell, sessions []*runrecord.Session) {
	var keys []string // case keys in grid order; nil sorts by parameters
	if len(sessions) == 1 && sessions[0].Grid != nil {
		for _, c := range sessions[0].Grid.Cells {
			keys = append(keys, c.Key)
		}
	}
	cells.SortByKeys(all, keys)
}

// gridNames maps case keys to the display names that the sessions' grids define. It omits cases with
// conflicting names.
func gridNames(sessions []*runrecord.Session) map[string]string {
	names := map[string]string{}
	ambiguous := map[string]bool{}
	for _, s := range sessions {
		if s.Grid == nil {
			continue
		}
		for _, c := range s.Grid.Cells {
			if name, ok := names[c.Key]; ok && name != c.Name {
				ambiguous[c.Key] = true
			}
			names[c.Key] = c.Name
		}
	}
	for key := range ambiguous {
		delete(names, key)
	}
	return names
}

// sayTrialCounts logs how many trials the statistics are based on and how many were excluded:
//
//	4 cells of 19 valid trials, 1 invalid (1 trials are not in the figures)
func sayTrialCounts(all []cells.Cell, say load.Say) {
	var valid, invalid, failed, interrupted, repeated int
	for i := range all {
		c := &all[i]
		valid += c.N
		invalid += c.Invalid
		failed += c.Failed
		interrupted += c.Interrupted
		repeated += c.Superseded
	}
	text := fmt.Sprintf("%d cells of %d valid trials", len(all), valid)
	add := func(n int, label string) {
		if n > 0 {
			text += fmt.Sprintf(", %d %s", n, label)
		}
	}
	add(invalid, "invalid")
	add(failed, "failed")
	add(interrupted, "interrupted")
	add(repeated, "repeated because of noise")
	if leftOut := invalid + failed + interrupted + repeated; leftOut > 0 {
		text += fmt.Sprintf(" (%d trials are not in the figures)", leftOut)
	}
	say("%s", text)
}
