package ab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/settle"
)

// arm is one side of an A/B comparison: a build of the broker and the settings to run it with. For
// example,
//
//	matrix ab --base main --head-set payload=256
//
// has the arms base (commit main) and head (this checkout, with payload=256). The build is a binary of
// latencydemo, which contains the broker. Each arm has its own grid.
type arm struct {
	session.Arm
	source   builds.Source // the commit or file that the arm's programs come from
	settings []string      // applied to every case, for example "payload=256"
	commit   string        // with --repo: the commit whose server is measured
	dropped  string        // in a ranking: why the server has left it; "" if it has not
	repeats  *settle.Side  // the session that a new arm measures again; nil if there is none

	// fullGrid is the grid with all settings, from which setGrid derives Arm.Grid.
	fullGrid *grid.Grid
	// brokerOnly is set if the latencydemo of head measures the arm's brokerd, as with --bench head.
	brokerOnly bool
}

// newArm resolves the arm's build, parses its settings and gives it the grid of gridOf. If only the grid fails,
// the arm is returned with the error.
func (x *Experiment) newArm(f armFlags, gridOf func(*arm) (*grid.Grid, error)) (*arm, error) {
	a := &arm{Arm: session.Arm{Name: f.name, Aside: f.aside}, brokerOnly: x.opts.Bench == gate.BenchHead}
	if err := a.resolve(x.opts, f); err != nil {
		return nil, err
	}
	grid, err := gridOf(a)
	if err != nil {
		return a, cmd.GridUsageError(fmt.Errorf("%s: %w", a.Name, err))
	}
	const hasLaunch = false // all trials run on this machine
	if err := cmd.CheckGrid(grid, hasLaunch); err != nil {
		return nil, err
	}
	if err := x.opts.CheckServer(grid, a.Target); err != nil {
		return nil, err
	}
	if a.source.Commit == "" { // a commit may have a driver that this program lacks; its dry run tells
		if err := cmd.CheckSystems(grid); err != nil {
			return nil, err
		}
	}
	a.fullGrid = grid
	return a, a.setGrid()
}

// resolve sets the arm's build, server and settings.
func (a *arm) resolve(o *Options, f armFlags) (err error) {
	if s := f.repeats; s != nil {
		a.repeats, a.source, a.commit, a.Target, a.Env = s, s.Source, s.Commit, s.Target, s.Env
		return a.source.LearnSystems()
	}
	if err := a.resolveBuild(o, f); err != nil {
		return err
	}
	if err := a.source.LearnSystems(); err != nil {
		return err
	}
	if err := a.resolveTarget(o, f); err != nil {
		return err
	}
	a.settings, a.Env, err = parseSettings(f.settingsFlag, f.settings)
	return err
}

// resolveBuild sets a.source and, with --repo, a.commit.
func (a *arm) resolveBuild(o *Options, f armFlags) (err error) {
	if o.hasRepo() { // f.source is a commit of the other repository, and all arms share one latencydemo
		if a.commit, err = (builds.Repo{Dir: o.Repo}).Commit(cmp.Or(f.source, "HEAD")); err != nil {
			return err
		}
	} else if f.source != "" {
		a.source, err = builds.FindSource(f.sourceFlag, f.source)
		return err
	}
	a.source, err = builds.FileSource("--bin", o.Bin)
	return err
}

// setGrid derives Arm.Grid, the grid that is actually run, from fullGrid. The two differ only with
// --bench head, where head's latencydemo measures a separate broker process for each arm. That
// process receives the broker's settings and CPUs directly, so setGrid removes them from the cases.
func (a *arm) setGrid() error {
	a.Grid = a.fullGrid
	if !a.brokerOnly {
		return nil
	}
	g := *a.fullGrid
	g.Cells = slices.Clone(a.fullGrid.Cells)
	a.BrokerCPUs = nil
	nameByKey := map[string]string{} // a case's key lists all its settings
	for i := range g.Cells {
		planned := &g.Cells[i]
		if err := checkHasBrokerProcess(planned); err != nil {
			return err
		}
		a.BrokerCPUs = append(a.BrokerCPUs, planned.Case.CPUs.Of(workload.RoleBroker))
		useExternalBroker(planned)

		key := planned.Key()
		if other, duplicate := nameByKey[key]; duplicate {
			return cli.Usagef("use --bench own",
				"cases %q and %q differ only in settings of the broker, which --bench head cannot tell apart",
				other, planned.Name)
		}
		nameByKey[key] = planned.Name
	}
	g.Digest = grid.Digest(g.Cells)
	a.Grid = &g
	return nil
}

// checkHasBrokerProcess rejects a case that has no broker process for --bench head to replace.
func checkHasBrokerProcess(planned *workload.PlannedCase) error {
	if planned.Case.Probe != workload.ProbeNone {
		return cli.Usagef("leave the case out with --only, or use --bench own",
			"case %q is a probe without a broker, and --bench head can only measure a broker", planned.Name)
	}
	if planned.Case.Topology != workload.TopologyProcesses {
		return cli.Usagef("leave the topology out of the grid, or use --bench own",
			"case %q has topology %s, but --bench head needs the broker in a process of its own",
			planned.Name, planned.Case.Topology)
	}
	return nil
}

// useExternalBroker changes the case so that latencydemo neither starts nor configures the broker.
func useExternalBroker(planned *workload.PlannedCase) {
	planned.Case.CPUs = planned.Case.CPUs.Without(workload.RoleBroker)
	planned.Case.Topology = workload.TopologyExternal
	planned.Case.BrokerSet = nil
}

// sameAs reports whether a and other have the same build, server, settings and environment.
func (a *arm) sameAs(other *arm) bool {
	sameBuild := a.source == other.source && a.commit == other.commit
	return sameBuild && a.sameServer(other) && slices.Equal(a.settings, other.settings) && slices.Equal(a.Env, other.Env)
}

// findCase returns the index of the case with the given key, or -1.
func (a *arm) findCase(key string) int {
	return slices.IndexFunc(a.Grid.Cells, func(c workload.PlannedCase) bool { return c.Key() == key })
}

// text describes the arm for display: the origin of its build, followed by its settings.
func (a *arm) text() string {
	from := a.source.String()
	if a.commit != "" {
		from = "server of commit " + phrase.ShortHash(a.commit)
	} else if server := a.Target.String(); server != "" {
		from = server + ", measured by " + from
	}
	words := []string{from}
	if a.Target.System != "" {
		words = append(words, "system="+a.Target.System)
	}
	for _, setting := range a.allSettings() {
		words = append(words, secret.Variable(setting))
	}
	return strings.Join(words, " ")
}

// allSettings returns the arm's settings and environment variables as the user writes them.
func (a *arm) allSettings() []string {
	all := slices.Clone(a.settings)
	for _, e := range a.Env {
		all = append(all, "env."+e)
	}
	return all
}

// hasKey reports whether the case is recorded under key. That has awake=off with a build too old to keep processors awake.
func hasKey(c workload.PlannedCase, key string) bool {
	asPlanned := c.Key()
	c.Case.Awake = workload.AwakeOff
	return key == asPlanned || key == c.Key()
}

// keepOnlyCase reduces the arm's grid to the case with the given key.
func (a *arm) keepOnlyCase(key string) error {
	i := a.findCase(key)
	if i < 0 {
		i = slices.IndexFunc(a.Grid.Cells, func(c workload.PlannedCase) bool { return hasKey(c, key) })
	}
	if i < 0 {
		return fmt.Errorf("%s: its grid has no case %s", a.Name, key)
	}
	return a.setCases(a.fullGrid.Cells[i : i+1])
}

// setCases replaces the cases of the arm's grid.
func (a *arm) setCases(cases []workload.PlannedCase) error {
	changed := *a.fullGrid
	changed.Cells, changed.Digest = cases, grid.Digest(cases)
	a.Arm, a.fullGrid = a.Copy(), &changed
	return a.setGrid()
}
