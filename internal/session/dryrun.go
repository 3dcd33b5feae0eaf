package session

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// DryRun validates the arm before any benchmark runs. It runs "latencydemo --dry-run" for each
// cell of the arm's grid, that is, for each combination of benchmark parameters. A dry run prints a
// plan: the settings that the benchmark would use. DryRun stores the plans in a.Plans.
//
// It fails if a cell has an unknown setting, or if the grid varies a parameter that has no effect.
func (a *Arm) DryRun(ctx context.Context) error {
	if err := a.planAllCells(ctx); err != nil {
		return err
	}
	return a.checkParametersHaveEffect()
}

const maxConcurrentDryRuns = 2

// planAllCells fills a.Plans.
func (a *Arm) planAllCells(ctx context.Context) error {
	cells := a.Grid.Cells
	a.Plans = make([]runrecord.Plan, len(cells))
	a.knowsAwake(ctx) // caches its answer, so that the goroutines below only read the cache
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentDryRuns)
	for i := range cells {
		g.Go(func() (err error) {
			a.Plans[i], err = a.plan(ctx, &cells[i])
			return err
		})
	}
	return g.Wait()
}

// plan dry-runs the arm's latencydemo for one cell and returns the resulting plan.
func (a *Arm) plan(ctx context.Context, c *workload.Cell) (runrecord.Plan, error) {
	const firstTrial = 1
	textArgs := append(a.flags(c, firstTrial), "--dry-run")
	jsonArgs := append(slices.Clone(textArgs), "--json", "-")

	var p runrecord.Plan
	stdout, stderr, err := queryBinary(ctx, a.Binary, a.Environ(), jsonArgs...)
	if err == nil && json.Unmarshal([]byte(stdout), &p) == nil && p.Schema == runrecord.PlanSchema {
		return p, nil
	}

	// A latencydemo of an older commit prints its plan only as text.
	ignoredJSON := err == nil
	refusedJSON := strings.Contains(stderr, "--dry-run with --json")
	if ignoredJSON || refusedJSON {
		stdout, stderr, err = queryBinary(ctx, a.Binary, a.Environ(), textArgs...)
		if err == nil {
			return oldPlan(stdout, c), nil
		}
	}
	if ctx.Err() != nil {
		return p, ctx.Err()
	}
	return p, dryRunError(c.Name, err, stderr)
}

// dryRunError builds an error from the message and the hint in latencydemo's stderr. Without a
// message, it uses err.
func dryRunError(cell string, err error, stderr string) error {
	message := err.Error()
	hint := "see the cells with matrix run --dry-run"
	for line := range strings.Lines(stderr) {
		line = strings.TrimPrefix(strings.TrimSpace(line), BenchFile+": ")
		if printedHint, isHint := strings.CutPrefix(line, "hint: "); isHint {
			hint = printedHint
		} else if line != "" {
			message = line
		}
	}
	return cli.Usagef(hint, "cell %q: latencydemo cannot run it: %s", cell, message)
}

// checkParametersHaveEffect returns an error if two cells differ in one parameter but would run
// identically.
func (a *Arm) checkParametersHaveEffect() error {
	configByKey := map[string]string{}
	for i := range a.Grid.Cells {
		cell := &a.Grid.Cells[i]
		configByKey[cell.Key()] = effectiveConfig(cell, &a.Plans[i])
	}
	return a.Grid.Lint(func(c *workload.Cell) (string, error) { return configByKey[c.Key()], nil })
}

// effectiveConfig returns a string that is equal for two cells if they would run identically. A
// cell can select settings through a profile or one by one, so the string contains only the
// resolved settings, not how they were selected.
func effectiveConfig(c *workload.Cell, p *runrecord.Plan) string {
	withoutSettings := p.Case.Case
	withoutSettings.Profile = workload.DefaultProfile
	withoutSettings.BrokerSet = nil
	withoutSettings.ClientSet = nil
	withoutSettings.TransportSet = nil

	var b strings.Builder
	fmt.Fprintln(&b, c.Sizes.Args())
	fmt.Fprintln(&b, withoutSettings.Key())
	sections := []map[string]runrecord.Setting{p.Config.Broker, p.Config.Client, p.Config.Transport}
	for _, section := range sections {
		for _, key := range slices.Sorted(maps.Keys(section)) {
			fmt.Fprintln(&b, key, section[key].Value)
		}
	}
	return b.String()
}

// SayWarnings prints the warnings from the dry runs of all arms. Each distinct warning is printed
// once, for the first cell that has it.
func (s *Session) SayWarnings() {
	printed := map[string]bool{}
	for _, a := range s.Arms {
		for cell := range a.Plans {
			for _, warning := range a.Plans[cell].Warnings {
				if printed[warning] {
					continue
				}
				printed[warning] = true
				where := strings.TrimSpace(a.Name + " " + a.Grid.Cells[cell].Name)
				s.Say("warning: " + where + ": " + warning)
			}
		}
	}
}
