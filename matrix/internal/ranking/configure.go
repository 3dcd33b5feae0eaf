package ranking

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/judge/verdict"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/ab"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// restore returns the ranking that --resume names.
func (o *options) restore(c *cmd.Console) (*engine.Draft, error) {
	d, err := o.Restore(c, o.Resume)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(o.checkOneServerFlags(len(d.Set) > 0), o.restoreLevels(d)); err != nil {
		return nil, err
	}
	if len(d.Set) > 0 && len(o.servers) == 1 { // it serves all levels
		server := o.servers[0]
		o.servers = nil
		for _, a := range d.Arms {
			server.Name = a.Name
			o.servers = append(o.servers, server)
		}
	}
	for _, server := range o.servers {
		if !slices.Contains(d.Order, server.Name) {
			return nil, cli.Usagef("repeat only a server with a secret, with its label, as "+d.Arms[0].Name+"=URL",
				"--resume: the session has no server %s", server.Name)
		}
	}
	return d, o.RestoreSecrets(d, secretArgs(d), o.servers, func(a *engine.Arm, side string) deployment.Target {
		if side == "" && a.Target.String() == "" { // the bench starts it
			return o.StartedTarget("")
		}
		return o.GivenTarget(side)
	})
}

// configure returns the ranking that the flags describe.
func (o *options) configure(c *cmd.Console) (*engine.Draft, error) {
	if o.Resume != "" {
		return o.restore(c)
	}
	looks, err := o.looksOfRanking()
	if err != nil {
		return nil, err
	}
	d := o.NewDraft()
	d.Spec, err = verdict.Spec{Looks: looks, MaxPairs: rank.MaxRounds, Limits: o.limits}.Resolve()
	if err != nil {
		return nil, cli.Usagef("correct the limit", "%w", err)
	}
	d.Gate, d.GridName, d.Why = gate.KindRank, gate.KindRank, "Which of these servers is best for this workload."
	d.Bench, d.ByCapacity, d.AllowUnequal, d.CoolAlone = gate.BenchOwn, o.byCapacity, true, !o.Flags.Changed("cooldown")
	if d.Set = phrase.Each(o.settings, setting.stored); len(d.Set) > 0 {
		d.Why = "Which of these settings is best for this workload."
	}
	const saturate = true // a flood is valid only with backpressure, and all servers need the same load
	gridOf := func(a *engine.Arm) (*grid.Grid, error) { return o.ShortCase(a, saturate, d.Spec.Limits) }
	if o.byCapacity { // a search sizes each trial by its rate
		gridOf = func(a *engine.Arm) (*grid.Grid, error) { return o.OwnCase(a, saturate) }
	}
	for _, server := range o.servers {
		d.Order = append(d.Order, server.Name)
		a, err := o.NewArm(server, gridOf)
		if unfit, ok := errors.AsType[gate.UnfitError](err); ok {
			refuse(d, a, unfit.Error())
		} else if err != nil {
			return nil, err
		} else {
			d.Arms = append(d.Arms, a)
		}
	}
	if len(d.Arms) > 0 && !o.byCapacity {
		given, err := o.OwnCase(d.Arms[0], saturate)
		if err != nil {
			return nil, err
		}
		d.FitsTimers = ab.HasFreeLength(&given.Cells[0])
	}
	if len(d.Set) > 0 {
		all := slices.Concat(d.Arms, d.Refused)
		slices.SortFunc(all, func(a, b *engine.Arm) int { return slices.Index(d.Order, a.Name) - slices.Index(d.Order, b.Name) })
		all.LabelVariables() // in the order of the levels, which numbers the labels
		if err := checkLevelsDiffer(d.Arms); err != nil {
			return nil, err
		}
	}
	return d, cmp.Or(checkAnyLeft(d, cmd.CaseHint), d.SetPairs(engine.WantedPairs{Fixed: o.Pairs}, len(d.Arms)))
}

// secretArgs returns what --resume needs again, with its secrets masked. It gives the address of one among several servers as an argument.
func secretArgs(d *engine.Draft) (args []string) {
	for _, set := range d.Set {
		if strings.HasPrefix(set, workload.VariablePrefix) && secret.IsMasked(set) {
			args = append(args, "--set", set)
		}
	}
	for _, a := range d.Arms {
		for flag := range slices.Chunk(cmd.MaskedFlags(a.Target), 2) {
			switch {
			case a.Dropped != "":
			case flag[0] == "--broker" && len(d.Set) == 0:
				args = append(args, a.Name+"="+flag[1])
			case !slices.Contains(args, flag[0]):
				args = append(args, flag...)
			}
		}
	}
	return args
}

// refuse drops a server that has no trial.
func refuse(d *engine.Draft, a *engine.Arm, why string) {
	a.Dropped, a.FullGrid = oneLine(why), nil
	d.Refused = append(d.Refused, a)
	d.Arms = d.Arms.Without(a)
}

// oneLine returns a reason in the form in which a ranking stores it.
func oneLine(why string) string { return strings.Join(strings.Fields(secret.Hide(why)), " ") }

// checkAnyLeft returns an error with the reasons if every server is refused.
func checkAnyLeft(d *engine.Draft, hint string) error {
	if len(d.Arms) > 0 {
		return nil
	}
	reasons := phrase.Each(d.Refused, func(a *engine.Arm) string { return a.Name + ": " + a.Dropped })
	if !slices.ContainsFunc(d.Refused, func(a *engine.Arm) bool { return a.Dropped != d.Refused[0].Dropped }) {
		return cli.Usagef(hint, "%s", d.Refused[0].Dropped)
	}
	return cli.Usagef(hint, "no server can be measured: %s", strings.Join(reasons, "; "))
}
