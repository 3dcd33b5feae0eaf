package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/host"
	"felix/internal/session"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// arm is one side of an A/B comparison: a build of the broker and the settings to run it with. For example,
//
//	matrix ab --base main --head-set payload=256
//
// has the arms base (commit main) and head (this checkout, with payload=256). The build is a binary of latencydemo, the
// benchmark program, which contains the broker. Each arm has its own grid, a list of cells (benchmark cases).
type arm struct {
	session.Arm
	source   session.Source
	settings []string // applied to every cell, for example "payload=256"
	commit   string   // with --repo: the commit whose server is measured
	// fullGrid is the grid with all settings. With --bench head, Arm.Grid omits the broker settings; see setGrid.
	fullGrid *workload.Grid
}

// setArms creates the arms from the flags. All arms have the same number of cells, and cells are compared by index.
func (x *experiment) setArms() error {
	flags, err := x.opts.flagsOfArms()
	if err != nil {
		return err
	}
	for _, f := range flags {
		a, err := x.newArm(f)
		if err != nil {
			return err
		}
		x.arms = append(x.arms, a)
	}
	return x.checkArms()
}

// armFlags holds the flag values that define one arm.
type armFlags struct {
	name         string
	source       string   // a commit or the path of a latencydemo; "" means the binary given by --bin
	sourceFlag   string   // flag that source came from, for error messages
	settings     []string // unparsed lists of key=value
	settingsFlag string   // flag that settings came from, for error messages
}

// flagsOfArms returns the flags of each arm: base and head, or the three or more arms given by --arm.
func (o *abOptions) flagsOfArms() ([]armFlags, error) {
	if len(o.arms) > 0 {
		return parseArms(o.arms)
	}
	head := o.head
	if o.aa {
		head = o.base
	}
	return []armFlags{
		{name: verdict.Base, source: o.base, sourceFlag: "--base", settings: o.baseSet, settingsFlag: "--base-set"},
		{name: verdict.Head, source: head, sourceFlag: "--head", settings: o.headSet, settingsFlag: "--head-set"},
	}, nil
}

// newArm resolves the arm's build, parses its settings and applies them to the gate's grid.
func (x *experiment) newArm(f armFlags) (a *arm, err error) {
	o := x.opts
	a = &arm{Arm: session.Arm{Name: f.name}}
	if o.hasRepo() {
		// With --repo, f.source is a commit of the other repository, and all arms share one latencydemo.
		repo := session.Repo{Dir: o.repo}
		if a.commit, err = repo.Commit(cmp.Or(f.source, "HEAD")); err != nil {
			return nil, err
		}
	}
	if f.source != "" && !o.hasRepo() {
		a.source, err = session.FindSource(f.sourceFlag, f.source)
	} else {
		a.source, err = session.FileSource("--bin", o.bin)
	}
	if err != nil {
		return nil, err
	}
	if a.settings, a.Env, err = parseSettings(f.settingsFlag, f.settings); err != nil {
		return nil, err
	}
	if o.hasRepo() {
		a.settings = append(o.serverSettings(), a.settings...)
	}
	if a.fullGrid, err = x.gate.Grid(findGrid, a.settings...); err != nil {
		return nil, gridUsageError(fmt.Errorf("%s: %w", a.Name, err))
	}
	const hasLaunch = false // all trials run on this machine
	if err := checkGrid(a.fullGrid, hasLaunch); err != nil {
		return nil, err
	}
	a.source.Systems = hasOtherSystems(a.fullGrid)
	return a, a.setGrid(o.bench)
}

// setGrid derives Arm.Grid, the grid that is actually run, from fullGrid. The two differ only with --bench head, where head's
// latencydemo measures a separate broker process for each arm. That process receives the broker settings directly, so setGrid
// removes them from the cells.
func (a *arm) setGrid(bench string) error {
	a.Grid = a.fullGrid
	if bench != gate.BenchHead {
		return nil
	}
	g := *a.fullGrid
	g.Cells = slices.Clone(a.fullGrid.Cells)
	a.BrokerCPUs = nil
	nameByKey := map[string]string{} // a cell's key lists all its settings
	for i := range g.Cells {
		c := &g.Cells[i]
		if c.Case.Probe != workload.ProbeNone {
			return cli.Usagef("leave the cell out with --only, or use --bench own",
				"cell %q is a probe without a broker, and --bench head can only measure a broker", c.Name)
		}
		if c.Case.Topology != workload.TopologyProcesses {
			return cli.Usagef("leave the topology out of the grid, or use --bench own",
				"cell %q has topology %s, but --bench head needs the broker in a process of its own", c.Name, c.Case.Topology)
		}
		a.BrokerCPUs = append(a.BrokerCPUs, c.Case.CPUs.Of(workload.RoleBroker))
		c.Case.CPUs = c.Case.CPUs.Without(workload.RoleBroker)
		c.Case.Topology, c.Case.BrokerSet = workload.TopologyExternal, nil
		key := c.Key()
		if other, duplicate := nameByKey[key]; duplicate {
			return cli.Usagef("use --bench own",
				"cells %q and %q differ only in settings of the broker, which --bench head cannot tell apart", other, c.Name)
		}
		nameByKey[key] = c.Name
	}
	g.Digest = workload.Digest(g.Cells)
	a.Grid = &g
	return nil
}

// checkArms rejects arms with different numbers of cells. It also rejects identical arms, except in matrix aa and with
// --canary, which compare a build with itself on purpose.
func (x *experiment) checkArms() error {
	base := x.arms[0]
	allSame := true
	for _, a := range x.arms[1:] {
		if b, h := len(base.Grid.Cells), len(a.Grid.Cells); b != h {
			return cli.Usagef("set only factors that the gate's grids do not vary, or choose one level with --only",
				"%s has %d cells, but %s has %d: a setting of one replaces a factor that the grid varies",
				base.Name, b, a.Name, h)
		}
		sameBuild := a.source == base.source && a.commit == base.commit
		sameSettings := slices.Equal(a.settings, base.settings) && slices.Equal(a.Env, base.Env)
		allSame = allSame && sameBuild && sameSettings
	}
	sameOnPurpose := x.opts.aa || x.opts.slowBy > 0
	switch {
	case !allSame || sameOnPurpose:
		return nil
	case x.manyArms():
		return cli.Usagef("give the arms different settings, as --arm NAME:k=v", "all arms are the same: %s", base.text())
	}
	return cli.Usagef("use matrix aa to measure a build against itself", "base and head are the same: %s", base.text())
}

// manyArms reports whether there are three or more arms, instead of base and head.
func (x *experiment) manyArms() bool { return len(x.arms) > 2 }

// head returns the last arm, whose build is recorded in the session. With --bench head, its latencydemo measures all arms.
func (x *experiment) head() *arm { return x.arms[len(x.arms)-1] }

// findCell returns the index of the cell with the given key, or -1.
func (a *arm) findCell(key string) int {
	return slices.IndexFunc(a.Grid.Cells, func(c workload.Cell) bool { return c.Key() == key })
}

// armFactors returns the sorted names of the settings in which the arms differ. For example, if a cell has the key "payload=256
// batch=1" in base and "payload=256 batch=8" in head, the result is ["batch"].
func (x *experiment) armFactors() []string {
	var factors []string
	for i := range x.arms[0].Grid.Cells {
		armsWith := map[string]int{} // number of arms per name=value
		for _, a := range x.arms {
			for _, setting := range strings.Fields(a.Grid.Cells[i].Key()) {
				armsWith[setting]++
			}
		}
		for setting, n := range armsWith {
			factor, _, _ := strings.Cut(setting, "=")
			if n < len(x.arms) && !slices.Contains(factors, factor) {
				factors = append(factors, factor)
			}
		}
	}
	slices.Sort(factors)
	return factors
}

// text describes the arm for display: the origin of its build, followed by its settings.
func (a *arm) text() string {
	from := a.source.String()
	if a.commit != "" {
		from = "server of commit " + a.commit[:12]
	}
	return strings.Join(append([]string{from}, a.allSettings()...), " ")
}

// allSettings returns the arm's settings and environment variables as the user writes them.
func (a *arm) allSettings() []string {
	all := slices.Clone(a.settings)
	for _, e := range a.Env {
		all = append(all, "env."+e)
	}
	return all
}

var armName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)

// parseArms parses the values of --arm, each of the form NAME:k=v,k=v. A bare NAME or NAME: is an arm without settings.
func parseArms(values []string) ([]armFlags, error) {
	var arms []armFlags
	for _, text := range values {
		name, settings, _ := strings.Cut(text, ":")
		if !armName.MatchString(name) {
			return nil, cli.Usagef("write it as --arm fix:broker.subscriber_queue_capacity=8",
				"--arm %q: want NAME:k=v,… with a name of letters, digits, '-', '_' and '.'", text)
		}
		if slices.ContainsFunc(arms, func(a armFlags) bool { return a.name == name }) {
			return nil, cli.Usagef("give each arm a name of its own", "--arm %s is given twice", name)
		}
		a := armFlags{name: name, settingsFlag: "--arm " + name}
		if settings != "" {
			a.settings = []string{settings}
		}
		arms = append(arms, a)
	}
	return arms, nil
}

var envName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// parseSettings splits comma-separated lists of k=v into settings and environment variables. For example,
// "payload=256,env.GOGC=off" yields the setting "payload=256" and the variable "GOGC=off". flag is used in error messages.
func parseSettings(flag string, values []string) (settings, env []string, err error) {
	seen := map[string]bool{}
	for _, value := range values {
		for _, setting := range strings.Split(value, ",") {
			setting = strings.TrimSpace(setting)
			k, v, ok := strings.Cut(setting, "=")
			if !ok || k == "" || v == "" {
				return nil, nil, cli.Usagef("write it as broker.subscriber_queue_capacity=8 or env.QUIC_GO_DISABLE_GSO=true",
					"%s %q: want k=v", flag, setting)
			}
			if seen[k] {
				return nil, nil, cli.Usagef("remove one of the two values", "%s: %s is set twice", flag, k)
			}
			seen[k] = true
			name, isEnv := strings.CutPrefix(k, "env.")
			if !isEnv {
				settings = append(settings, setting)
				continue
			}
			if !envName.MatchString(name) || name == host.LockHeldEnv { // LockHeldEnv is reserved for matrix
				return nil, nil, cli.Usagef("write it as env.QUIC_GO_DISABLE_GSO=true",
					"%s: variable %q cannot be set", flag, k)
			}
			env = append(env, name+"="+v)
		}
	}
	return settings, env, nil
}
