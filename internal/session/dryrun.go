package session

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"felix/internal/cli"
	"felix/internal/cli/failures"
	"felix/internal/felix/settings"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session/builds"
)

// DryRun validates the arm before any benchmark runs. It runs "latencydemo --dry-run" for each case of the
// arm's grid. A dry run prints a plan: the settings that the benchmark would use. DryRun stores the plans in
// a.Plans.
//
// It fails if a case has an unknown setting, or if the grid varies a parameter that has no effect.
func (a *Arm) DryRun(ctx context.Context) error {
	if err := a.planAllCases(ctx, func(_ int, err error) error { return err }); err != nil {
		return err
	}
	return a.checkParametersHaveEffect()
}

// DryRunEach fills a.Plans as far as it can, and returns for each case why it cannot run, or nil.
func (a *Arm) DryRunEach(ctx context.Context) (refusals []error) {
	refusals = make([]error, len(a.Grid.Cells))
	_ = a.planAllCases(ctx, func(i int, err error) error {
		refusals[i] = err
		return nil
	})
	return refusals
}

// RunAlike reports whether the plans of two cases show that they would run identically.
func (a *Arm) RunAlike(i, k int) bool {
	return effectiveConfig(&a.Grid.Cells[i], &a.Plans[i]) == effectiveConfig(&a.Grid.Cells[k], &a.Plans[k])
}

// AddCase adds a case to the grid of a running session, unless its dry run fails.
func (a *Arm) AddCase(ctx context.Context, c workload.PlannedCase) error {
	p, err := a.plan(ctx, &c)
	if err == nil {
		a.Grid.Cells, a.Plans, a.caseByKey = append(a.Grid.Cells, c), append(a.Plans, p), nil
	}
	return err
}

// UsualConfig returns the settings that a case of Felix would have if the user had given none by flags, variables or a file.
func (a *Arm) UsualConfig(ctx context.Context, c workload.PlannedCase) (runrecord.Config, error) {
	c.Case.BrokerSet, c.Case.ClientSet, c.Case.TransportSet = nil, nil, nil
	bare := a.Copy()
	bare.without = []string{settings.ConfigEnv}
	for _, k := range settings.Keys() {
		if !strings.HasPrefix(k.Name, "auth_") { // a running server needs its login
			bare.without = append(bare.without, k.Env)
		}
	}
	p, err := bare.plan(ctx, &c)
	return p.Config, err
}

const maxConcurrentDryRuns = 2

// planAllCases fills a.Plans. It passes the result of each dry run through checked, and stops if that returns an error.
func (a *Arm) planAllCases(ctx context.Context, checked func(caseIndex int, err error) error) error {
	cases := a.Grid.Cells
	a.Plans = make([]runrecord.Plan, len(cases))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentDryRuns)
	for i := range cases {
		g.Go(func() (err error) {
			a.Plans[i], err = a.plan(ctx, &cases[i])
			return checked(i, err)
		})
	}
	return g.Wait()
}

// plan dry-runs the arm's latencydemo for one case and returns the resulting plan.
func (a *Arm) plan(ctx context.Context, c *workload.PlannedCase) (runrecord.Plan, error) {
	if err := a.checkVariables(c); err != nil {
		return runrecord.Plan{}, err
	}
	p, err := a.planWith(ctx, c, a.Target.Running())
	if err != nil && a.Target.Serve != "" { // it may start what the built-in server cannot be, such as a cluster
		return a.planWith(ctx, c, true)
	}
	return p, err
}

func (a *Arm) planWith(ctx context.Context, c *workload.PlannedCase, namesTarget bool) (runrecord.Plan, error) {
	const firstTrial = 1
	args := append(a.flags(c, firstTrial), "--dry-run", "--json", "-")
	if namesTarget {
		args = append(args, a.targetArgs(c)...)
	}
	var p runrecord.Plan
	stdout, stderr, err := builds.Query(ctx, a.Binary, a.environOf(c, wantComplaint), args...)
	if err == nil {
		err = json.Unmarshal([]byte(stdout), &p)
	}
	switch {
	case err == nil:
		return p, nil
	case ctx.Err() != nil:
		return p, ctx.Err()
	}
	return p, dryRunError(c.Name, err, stderr)
}

// dryRunError returns the complaint of a latencydemo as an error. After a crash, it uses the end of stderr, or else err.
func dryRunError(caseName string, err error, stderr string) error {
	rest, c, _ := failures.CutComplaint([]byte(stderr))
	message := strings.TrimSpace(cmp.Or(c.Message, string(rest)))
	lastLine := strings.TrimSpace(message[strings.LastIndex(message, "\n")+1:])
	return cli.Usagef(cmp.Or(c.Hint, "see the cases with matrix run --dry-run"),
		"case %q: latencydemo cannot run it: %w", caseName, RefusalError(cmp.Or(lastLine, err.Error())))
}

// RefusalError is the message with which latencydemo has refused a dry run.
type RefusalError string

func (e RefusalError) Error() string { return string(e) }

// checkParametersHaveEffect returns an error if two cases differ in one parameter but would run
// identically.
func (a *Arm) checkParametersHaveEffect() error {
	configByKey := map[string]string{}
	for i := range a.Grid.Cells {
		planned := &a.Grid.Cells[i]
		configByKey[planned.Key()] = effectiveConfig(planned, &a.Plans[i])
	}
	return a.Grid.Lint(func(c *workload.PlannedCase) (string, error) { return configByKey[c.Key()], nil })
}

// effectiveConfig returns a string that is equal for two cases if they would run identically. A
// case can select settings through a profile or one by one, so the string contains only the
// resolved settings, not how they were selected.
func effectiveConfig(c *workload.PlannedCase, p *runrecord.Plan) string {
	withoutSettings := p.Case.Case
	withoutSettings.Profile = workload.DefaultProfile
	withoutSettings.BrokerSet = nil
	withoutSettings.ClientSet = nil
	withoutSettings.TransportSet = nil

	var b strings.Builder
	fmt.Fprintln(&b, c.Sizes.Args(), c.Env)
	fmt.Fprintln(&b, withoutSettings.Key())
	sections := []map[string]runrecord.Setting{p.Config.Broker, p.Config.Client, p.Config.Transport}
	for _, section := range sections {
		for _, key := range slices.Sorted(maps.Keys(section)) {
			fmt.Fprintln(&b, key, section[key].Value)
		}
	}
	return b.String()
}
