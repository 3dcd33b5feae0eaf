package run

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"felix/internal/felix/settings"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/small/quantity"
)

// This file fits the suspects of an investigation to what the dry runs of latencydemo show.

// dropIdleSuspects takes out those that would run just as the case does, and those that latencydemo refuses. One that is refused
// only alone stays with its group.
func dropIdleSuspects(ctx context.Context, a *session.Arm, refusals []error) {
	inv := a.Grid.Investigation
	all := slices.Clone(inv.Suspects)
	runsInGroup := func(s grid.Suspect) bool {
		group := slices.DeleteFunc(slices.Clone(all), func(other grid.Suspect) bool { return other.Group != s.Group })
		together, _ := a.Grid.Together(group)
		return s.Group != "" && (a.Grid.CellOf(together.Key()) >= len(refusals) || a.AddCase(ctx, together) == nil)
	}
	inv.Suspects = slices.DeleteFunc(inv.Suspects, func(s grid.Suspect) bool {
		switch {
		case refusals[s.Cell] == nil:
			return a.RunAlike(0, s.Cell)
		case s.Undoes || runsInGroup(s):
			return false
		}
		inv.Inapplicable = append(inv.Inapplicable, s.Name)
		return true
	})
}

// suspectSettings makes a suspect of each setting of Felix that is not as it would be without the user's flags, variables and file.
// They replace those of the grid, which knows only of flags.
func suspectSettings(ctx context.Context, a *session.Arm) error {
	g, config := a.Grid, a.Plans[0].Config
	if g.Cells[0].Case.System != workload.SystemFelix {
		return nil
	}
	usual, err := a.UsualConfig(ctx, g.Cells[0])
	if err != nil { // the case needs its settings, so only single flags can be undone
		return ctx.Err()
	}
	var found []grid.Suspect
	for _, k := range settings.Keys() {
		is, was := settingOf(&config, k), settingOf(&usual, k)
		if k.Secret || is.From == was.From || levelOf(k, is) == levelOf(k, was) {
			continue
		}
		source := strings.TrimPrefix(is.From, "env ")
		if strings.HasPrefix(is.From, "flag ") {
			source = ""
		}
		s, cell, err := g.Undo(k.Section+"."+k.Name, levelOf(k, is), levelOf(k, was), source)
		if err != nil {
			return err
		}
		if s.Cell = g.CellOf(cell.Key()); s.Cell < 0 {
			s.Cell = len(g.Cells)
			if a.AddCase(ctx, cell) != nil { // it may yet run together with others
				g.Cells, a.Plans = append(g.Cells, cell), append(a.Plans, runrecord.Plan{})
			}
		}
		found = append(found, s)
	}
	others := slices.DeleteFunc(g.Investigation.Suspects, func(s grid.Suspect) bool {
		section, _ := workload.SettingFactor(s.Change[0])
		return s.Undoes && section != nil || slices.ContainsFunc(found, func(undo grid.Suspect) bool { return undo.Cell == s.Cell })
	})
	g.Investigation.Suspects = append(found, others...)
	return ctx.Err()
}

func settingOf(c *runrecord.Config, k settings.Key) runrecord.Setting {
	return map[string]map[string]runrecord.Setting{"broker": c.Broker, "client": c.Client, "transport": c.Transport}[k.Section][k.Name]
}

// levelOf spells the value of a setting as a flag takes it.
func levelOf(k settings.Key, s runrecord.Setting) string {
	switch number, isNumber := s.Value.(float64); {
	case isNumber && k.Unit == "bytes":
		return quantity.FormatSize(int64(number))
	case isNumber:
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	return fmt.Sprint(s.Value)
}
