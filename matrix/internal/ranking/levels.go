package ranking

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/ab"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
)

// With --set, a ranking is about one server, and has an arm for each combination of levels.

// setting is one --set.
type setting struct {
	factor string
	levels []string
	shown  []string // the levels as they are stored, with labels in place of what may be secret
}

func (s setting) isVaried() bool { return len(s.levels) > 1 }

// canonical returns one spelling for 1MiB and 1024KiB. Planning the case will say what is wrong with a level.
func (s setting) canonical(level string) string {
	if section, key := workload.SettingFactor(s.factor); section != nil {
		if value, err := workload.SettingValue(section.Name, key, level); err == nil {
			return value
		}
	}
	return level
}

// stored returns the value of the flag without its secrets.
func (s setting) stored() string { return s.factor + "=" + strings.Join(s.shown, ",") }

// tuningFactors are the factors of a case that configure the server or its clients, and leave the load as it is.
var tuningFactors = strings.Fields("acks encoding partitions policy procs profile pub_conns pub_streams_per_conn sharding sub_conns")

const setExample = "write it as --set env.FSYNC=always,everysec or --set system.prefetch=1,100"

// readSettings sets o.settings from the flags.
func (o *options) readSettings() error {
	for _, arg := range o.set {
		s, err := parseSetting(arg)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(o.settings, func(other setting) bool { return other.factor == s.factor }) {
			return cli.Usagef("give all its levels in one --set", "--set: %s is set twice", s.factor)
		}
		o.settings = append(o.settings, s)
	}
	return o.CheckSetOnce(o.set, "--set")
}

func parseSetting(arg string) (s setting, err error) {
	factor, list, hasLevels := strings.Cut(arg, "=")
	if !hasLevels || factor == "" {
		return s, cli.Usagef(setExample, "--set: want FACTOR=LEVEL,LEVEL")
	}
	s.factor, s.levels = factor, phrase.Each(strings.Split(list, ","), strings.TrimSpace)
	if slices.Contains(s.levels, "") || len(phrase.Distinct(phrase.Each(s.levels, s.canonical))) < len(s.levels) {
		return s, cli.Usagef(setExample, "--set %s: a level is empty or given twice", factor)
	}
	name, isVariable := strings.CutPrefix(factor, workload.VariablePrefix)
	labels := secret.Labels(name, s.levels)
	for _, level := range s.levels {
		if label := labels[level]; isVariable && label != "" {
			level = label
		} else if !isVariable {
			level = strings.TrimPrefix(secret.Variable(factor+"="+level), factor+"=")
		}
		s.shown = append(s.shown, level)
	}
	switch isOfLoad := workload.FindFactor(factor) != nil || slices.Contains(workload.SizeFactors, factor); {
	case !isOfLoad || slices.Contains(tuningFactors, factor):
		return s, nil
	case !s.isVaried():
		return s, cli.Usagef("give it as --"+strings.ReplaceAll(factor, "_", "-"), "--set %s: a ranking takes only settings there", factor)
	case factor == "system":
		return s, cli.Usagef("give the systems as arguments: matrix rank "+strings.Join(s.levels, " "), "--set system: a system is no setting")
	}
	return s, cli.Usagef("matrix run --set measures each level", "--set %s: a ranking runs one load, and varies only settings", factor)
}

// combineLevels replaces the server of the command line by one for each combination of levels.
func (o *options) combineLevels() error {
	combinations := 1
	for _, s := range o.settings {
		combinations = min(combinations*len(s.levels), 1<<20)
	}
	switch {
	case len(o.servers) > 1:
		return cli.Usagef("name one server, or leave --set out to rank these", "--set ranks the levels of one server, not of %d", len(o.servers))
	case combinations < minServers:
		return cli.Usagef(setExample, "--set: want a factor with several levels")
	case combinations > maxServers:
		return cli.Usagef("vary one setting at a time, or measure them all with matrix run",
			"--set: want at most %d combinations of levels, not %d", maxServers, combinations)
	}
	all := make([]ab.ArmFlags, 1) // without an argument, the flags describe the server
	copy(all, o.servers)
	all[0].Name = ""
	for _, s := range o.settings {
		var longer []ab.ArmFlags
		for _, server := range all {
			for i, level := range s.levels {
				with := server.With("--set", s.factor+"="+level)
				if s.isVaried() {
					with.Name = strings.TrimPrefix(with.Name+","+o.shortName(s.factor)+"="+s.shown[i], ",")
				}
				longer = append(longer, with)
			}
		}
		all = longer
	}
	o.servers = all
	fitNames(o.servers)
	return nil
}

// shortName returns the factor without its section, unless another is then called the same.
func (o *options) shortName(factor string) string {
	key := workload.KeyOfFactor(factor)
	if slices.ContainsFunc(o.settings, func(s setting) bool { return s.factor != factor && workload.KeyOfFactor(s.factor) == key }) {
		return factor
	}
	return key
}

// fitNames makes the names fit to be parts of file names, which may ignore case.
func fitNames(servers []ab.ArmFlags) {
	const longest = 80
	for i := range servers {
		name := phrase.Cut(strings.Join(strings.Fields(strings.ReplaceAll(servers[i].Name, "/", "_")), "_"), longest)
		servers[i].Name = name
		for n := 2; slices.ContainsFunc(servers[:i], func(s ab.ArmFlags) bool { return strings.EqualFold(s.Name, servers[i].Name) }); n++ {
			servers[i].Name = fmt.Sprintf("%s#%d", name, n)
		}
	}
}

// checkLevelsDiffer rejects two spellings of one level, and levels that change the kind of load.
func checkLevelsDiffer(arms engine.Arms) error {
	for i, a := range arms {
		own := &a.Grid.Cells[0]
		for _, other := range arms[:i] {
			switch c := &other.Grid.Cells[0]; {
			case c.Key() == own.Key() && slices.Equal(a.Env, other.Env):
				return cli.Usagef("remove one of them", "--set: %s and %s are the same", other.Name, a.Name)
			case c.Case.Load != own.Case.Load:
				return cli.Usagef("choose the load with --rate or --load", "--set: %s would run the load %s, but %s the load %s",
					other.Name, c.Case.Load, a.Name, own.Case.Load)
			}
		}
	}
	return nil
}

// restoreLevels gives the arms of a resumed ranking the values for their labels. Each --set must be one that the session has stored.
func (o *options) restoreLevels(d *engine.Draft) error {
	for _, s := range o.settings {
		if !slices.Contains(d.Set, s.stored()) {
			return cmd.KeepsSettings("set")
		}
		name, isVariable := strings.CutPrefix(s.factor, workload.VariablePrefix)
		for _, a := range d.Arms {
			for i, label := range s.shown {
				if at := slices.Index(a.Env, name+"="+label); isVariable && at >= 0 {
					a.Env[at] = name + "=" + s.levels[i]
					break
				}
			}
		}
	}
	return nil
}
