package cmd

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/judge/gate"
	"felix/internal/plan/advice"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/plan/omb"
	"felix/internal/plan/runsize"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/internal/small/phrase"
)

// DefineCaseFlags defines the flags of latencydemo that describe a case. Call it last, because --system, --setup and --seed
// keep the meaning that they have in matrix.
func (o *Options) DefineCaseFlags(f *pflag.FlagSet) { caseflags.AddAll(f, &o.Case, &o.sizes) }

// FirstCaseFlag returns the name of a given flag that describes the case, or "".
func (o *Options) FirstCaseFlag() string {
	given := GivenFlags(o.Flags)
	if i := slices.IndexFunc(given, caseflags.Is); i >= 0 {
		return given[i].Name
	}
	return ""
}

// CheckSetOnce rejects a flag of the case that one of sets, each FACTOR=LEVELS, would override. from names their flags.
func (o *Options) CheckSetOnce(sets []string, from string) error {
	for _, flag := range GivenFlags(o.Flags) {
		for _, l := range caseflags.LevelsOf(flag) {
			if slices.ContainsFunc(sets, func(set string) bool { return strings.HasPrefix(set, l.Factor+"=") }) {
				return cli.Usagef("leave --"+flag.Name+" out", "--%s: %s sets %s too", flag.Name, from, l.Factor)
			}
		}
	}
	return nil
}

// ReadCase completes the flags of the case from the workload file.
func (o *Options) ReadCase(search omb.Search) (err error) {
	o.Reading, err = caseflags.ReadWorkload(o.Flags, search)
	return err
}

// Cases says which cases a command measures on one server.
type Cases struct {
	Grid      string // a built-in grid or a file; "" for the one case of the flags
	Target    deployment.Target
	Saturate  bool // see grid.Server
	Set, Only []string

	KeepFloods bool // see grid.Choice
}

// CaseHint is the advice for a case of flags that cannot run.
const CaseHint = "change the flags of the case; latencydemo --help-all lists them"

// FindCases returns the cases, with the levels of the flags, as they run on their server. The error wraps a gate.UnfitError if
// the grid and the server are sound, but do not fit each other or the settings.
func (o *Options) FindCases(c Cases) (g *grid.Grid, err error) {
	choice := grid.Choice{Flags: caseflags.Levels(o.Flags), Set: c.Set, Only: c.Only, KeepFloods: c.KeepFloods, BuiltIn: IsBuiltIn(c.Grid)}
	if t := c.Target; c.Saturate || t.Running() || t.Serve != "" || t.Setup != "" || t.System != "" || len(t.SystemSet) > 0 {
		server, err := caseflags.ServerOf(t)
		if err != nil {
			return nil, err
		}
		server.Saturate, choice.Server = c.Saturate, &server
	}
	if c.Grid == "" {
		g = grid.Single("flags")
	} else if g, err = readGrid(c.Grid); err != nil {
		return nil, err
	}

	err = g.Choose(choice)
	_, noCell := errors.AsType[grid.NoCaseError](err)
	switch {
	case err == nil:
		return g, nil
	case c.Grid == "":
		if err = caseflags.Blame(o.Reading, err); !errors.As(err, new(*cli.UsageError)) {
			err = &cli.UsageError{Err: err, Hint: cmp.Or(mendCase(choice, err).Hint(advice.AsFlags), CaseHint)}
		}
	case !noCell && len(c.Set) == 0:
		return nil, err
	}
	return nil, gate.UnfitError{Err: err}
}

// mendCase returns the flags without which the one case of choice is no longer refused.
func mendCase(choice grid.Choice, refusal error) advice.Advice {
	given := phrase.Each(choice.Flags, func(l grid.Level) string { return l.Factor })
	return advice.ByRemoval(given, workload.BlamedFactor(refusal), func(change advice.Change) bool {
		fewer := choice
		fewer.Flags = slices.DeleteFunc(slices.Clone(choice.Flags), func(l grid.Level) bool { return change.Touches(l.Factor) })
		g := grid.Single("flags")
		if g.Choose(fewer) != nil {
			return false
		}
		undersized, _ := grid.Undersized(&g.Cells[0], false)
		return undersized == "" && !g.Cells[0].Case.OutrunsSubscribers()
	})
}

// CheckServer rejects a grid that does not fit the server of t, or --keep-server.
func (o *Options) CheckServer(g *grid.Grid, t deployment.Target) error {
	first := g.Cells[0].Case.System
	otherSystem := func(c workload.PlannedCase) bool { return c.Case.System != first }
	hasScheme := strings.Contains(t.Broker, "://")
	switch {
	case t.Running() && !hasScheme && slices.ContainsFunc(g.Cells, otherSystem):
		return cli.Usagef("say which one the server is with --system NAME", "grid %s has several systems", g.Name)
	case o.Flags.Changed("keep-server") && (o.KeepServer < 1 || o.KeepServer > store.MaxTrials):
		return cli.Usagef("leave it out to start a server for each trial",
			"--keep-server %d: want 1 to %d", o.KeepServer, store.MaxTrials)
	}
	return nil
}

// Unchecked ends the plan of a dry run that has no latencydemo to ask.
const Unchecked = "unchecked  a dry run builds no latencydemo, which may refuse cases, settings or unequal guarantees"

// CheckSizes returns an error if the total or the duration leaves an arm no case with a valid trial. Otherwise it warns of the
// first case that may have none, unless matrix run leaves that out.
func (c *Console) CheckSizes(arms []*session.Arm) error {
	compares, warning := len(arms) > 1, ""
	for _, a := range arms {
		cells, refusals := a.Grid.Cells, []string{}
		if a.Grid.Investigation != nil { // it cannot do without its case
			cells = cells[:1]
		}
		for _, planned := range cells {
			why, hopeless := grid.Undersized(&planned, compares && runsize.CanSlice(&planned.Case))
			if hopeless {
				refusals = append(refusals, planned.Name+": "+why)
			}
			if why != "" && (compares || !hopeless) {
				warning = cmp.Or(warning, "warning: "+planned.Name+": "+why)
			}
		}
		if len(refusals) > 0 && len(refusals) == len(cells) {
			ways := advice.Advice{advice.Without("total", "duration"), advice.Say("for the latency of so few messages, give a rate")}.For(&cells[0])
			return cli.Usagef(ways.Hint(a.Grid.Spelling(ways.Change())), "%s", refusals[0])
		}
	}
	if warning != "" {
		c.Log(warning)
	}
	return nil
}
