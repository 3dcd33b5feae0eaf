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

// arm is one side of a comparison: a build with its settings. The build is a latencydemo, which contains the broker that it
// measures. It runs the cases of its grid, which are called cells.
type arm struct {
	session.Arm
	source   session.Source
	settings []string // of all cells, as payload=256
	commit   string   // with --repo: the commit whose server is measured
	// fullGrid is the grid with all settings. With --bench head, Arm.Grid lacks those of the broker: see setGrid.
	fullGrid *workload.Grid
}

// setArms creates the arms from the flags. They have equally many cells, and those with the same index are compared.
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

// armFlags holds the flags that define one arm. sourceFlag and settingsFlag name them in errors.
type armFlags struct {
	name               string
	source, sourceFlag string // a commit or a latencydemo; "" for the one that --bin names
	settings           []string
	settingsFlag       string
}

// flagsOfArms returns the flags of base and head, or those of the three or more arms that --arm defines.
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

func (x *experiment) newArm(f armFlags) (a *arm, err error) {
	o := x.opts
	a = &arm{Arm: session.Arm{Name: f.name}}
	if o.hasRepo() { // then the flag names a commit of that repository, and one latencydemo measures the servers of all arms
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
	if err := checkGrid(a.fullGrid, false); err != nil { // false: this machine runs all trials
		return nil, err
	}
	a.source.Systems = hasOtherSystems(a.fullGrid)
	return a, a.setGrid(o.bench)
}

// setGrid sets the grid that the arm's trials run. With --bench head, the latencydemo of head measures a separate broker of
// each arm, which gets its settings directly. So they are taken out of the cells.
func (a *arm) setGrid(bench string) error {
	a.Grid = a.fullGrid
	if bench != gate.BenchHead {
		return nil
	}
	g := *a.fullGrid
	g.Cells = slices.Clone(a.fullGrid.Cells)
	a.BrokerCPUs = nil
	names := map[string]string{} // of the cells, by their keys, which list all settings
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
		if other, twice := names[key]; twice {
			return cli.Usagef("use --bench own",
				"cells %q and %q differ only in settings of the broker, which --bench head cannot tell apart", other, c.Name)
		}
		names[key] = c.Name
	}
	g.Digest = workload.Digest(g.Cells)
	a.Grid = &g
	return nil
}

// checkArms refuses arms with different numbers of cells. It also refuses arms that are all the same, unless that is the
// purpose, as in matrix aa and with a canary.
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
		allSame = allSame && sameBuild && slices.Equal(a.settings, base.settings) && slices.Equal(a.Env, base.Env)
	}
	switch {
	case !allSame || x.opts.aa || x.opts.slowBy > 0:
		return nil
	case x.manyArms():
		return cli.Usagef("give the arms different settings, as --arm NAME:k=v", "all arms are the same: %s", base.text())
	}
	return cli.Usagef("use matrix aa to measure a build against itself", "base and head are the same: %s", base.text())
}

// manyArms reports whether there are three or more arms, instead of base and head.
func (x *experiment) manyArms() bool { return len(x.arms) > 2 }

// head returns the last arm. The session records its build. With --bench head, its latencydemo measures all arms.
func (x *experiment) head() *arm { return x.arms[len(x.arms)-1] }

// findCell returns the index of the cell with the given key, or -1.
func (a *arm) findCell(key string) int {
	return slices.IndexFunc(a.Grid.Cells, func(c workload.Cell) bool { return c.Key() == key })
}

// armFactors returns the sorted names of the settings in which the arms differ. The key of a cell lists its settings, as in
// "payload=256 batch=1".
func (x *experiment) armFactors() []string {
	var factors []string
	for i := range x.arms[0].Grid.Cells {
		armsWith := map[string]int{} // how many arms have a setting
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

// text describes the arm for people: where its build comes from, and its settings.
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

// parseArms reads the values of --arm, as NAME:k=v,… A NAME alone, with or without its colon, is an arm without settings.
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

// parseSettings reads k=v,… from the values of a flag. An environment variable is given as env.NAME=value, and returned in env
// as NAME=value.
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
			if !envName.MatchString(name) || name == host.LockHeldEnv { // matrix itself sets that one
				return nil, nil, cli.Usagef("write it as env.QUIC_GO_DISABLE_GSO=true",
					"%s: variable %q cannot be set", flag, k)
			}
			env = append(env, name+"="+v)
		}
	}
	return settings, env, nil
}
