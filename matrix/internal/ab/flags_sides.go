package ab

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/engine"
	"felix/matrix/internal/settle"
)

// ArmFlags holds the flag values that define one arm, that is, one side of a comparison. They come
// from --base and --base-set, from --head and --head-set, or from one --arm.
type ArmFlags struct {
	Name         string
	title        string   // see gate.Arm.Title
	source       string   // a commit or the path of a latencydemo; "" means the binary given by --bin
	sourceFlag   string   // flag that source came from, for error messages
	Target       string   // the value of --base-target or --head-target, or a URL or file of a ranking
	System       string   // the system to start, in a ranking; target is then ""
	settings     []string // unparsed lists of key=value
	settingsFlag string   // flag that settings came from, for error messages
	aside        bool     // see session.Arm.Aside

	repeats *settle.Side // if set, it takes the place of all but name
}

// With returns f with one more key=value, which the named flag has given.
func (f ArmFlags) With(flag, setting string) ArmFlags {
	f.settings, f.settingsFlag = append(slices.Clone(f.settings), setting), flag
	return f
}

// flagsOfArms returns the flags of each arm: base and head, or the three or more arms given by --arm. Two of those are base and head.
func (o *Options) flagsOfArms() ([]ArmFlags, error) {
	if len(o.arms) > 0 {
		arms, err := parseArms(o.arms)
		if len(arms) == 2 {
			arms[0].title, arms[1].title = arms[0].Name, arms[1].Name
			arms[0].Name, arms[1].Name = pairing.Base, pairing.Head
		}
		return arms, err
	}
	head := o.Head
	if o.alike {
		head = o.Base
	}
	return []ArmFlags{
		{Name: pairing.Base, source: o.Base, sourceFlag: "--base", Target: o.BaseTarget, settings: o.baseSet, settingsFlag: "--base-set"},
		{Name: pairing.Head, source: head, sourceFlag: "--head", Target: o.HeadTarget, settings: o.headSet, settingsFlag: "--head-set"},
	}, nil
}

// NewArm resolves the arm's build, parses its settings and gives it the grid of gridOf. If only the grid fails,
// the arm is returned with the error.
func (o *Options) NewArm(f ArmFlags, gridOf func(*engine.Arm) (*grid.Grid, error)) (*engine.Arm, error) {
	a := &engine.Arm{Arm: session.Arm{Name: f.Name, Aside: f.aside}, Title: f.title, BrokerOnly: o.Bench == gate.BenchHead}
	if err := o.resolve(a, f); err != nil {
		return nil, err
	}
	if f.repeats != nil {
		gridOf = func(*engine.Arm) (*grid.Grid, error) { return f.repeats.Grid, nil }
	}
	grid, err := gridOf(a)
	if err != nil {
		return a, cmd.GridUsageError(fmt.Errorf("%s: %w", a.Name, err))
	}
	const hasLaunch = false // all trials run on this machine
	if err := cmd.CheckGrid(grid, hasLaunch); err != nil {
		return nil, err
	}
	if err := o.CheckServer(grid, a.Target); err != nil {
		return nil, err
	}
	if a.Source.Commit == "" { // a commit may have a driver that this program lacks; its dry run tells
		if err := cmd.CheckSystems(grid); err != nil {
			return nil, err
		}
	}
	a.FullGrid = grid
	return a, a.SetGrid()
}

// resolve sets the arm's build, server and settings.
func (o *Options) resolve(a *engine.Arm, f ArmFlags) (err error) {
	if s := f.repeats; s != nil {
		a.Repo, a.Source, a.Commit, a.Target, a.Env = s.Repo, s.Source, s.Commit, s.Target, s.Env
		return a.Source.LearnSystems()
	}
	if err := o.resolveBuild(a, f); err != nil {
		return err
	}
	if err := a.Source.LearnSystems(); err != nil {
		return err
	}
	if err := o.resolveTarget(a, f); err != nil {
		return err
	}
	a.Settings, a.Env, err = parseSettings(f.settingsFlag, f.settings)
	for _, setting := range a.Settings {
		if system, ok := strings.CutPrefix(setting, "system="); ok && a.Target.System != "" {
			a.Target.System = system // as any setting of a side overrides the flag of both
		}
	}
	return err
}

// resolveBuild sets a.Source and, with --repo, a.Commit and a.Work.
func (o *Options) resolveBuild(a *engine.Arm, f ArmFlags) (err error) {
	if o.hasRepo() { // f.source is a commit of the other repository, and all arms share one latencydemo
		a.Repo = o.Repo
		if a.Commit, err = (builds.Repo{Dir: o.Repo}).Commit(cmp.Or(f.source, "HEAD")); err != nil {
			return err
		}
		if f.source == "" {
			if a.Work, err = (builds.Repo{Dir: o.Repo}).Work(); err != nil {
				return err
			}
		}
	} else if f.source != "" {
		a.Source, err = builds.FindSource(f.sourceFlag, f.source)
		return err
	}
	a.Source, err = builds.FileSource("--bin", o.Bin)
	return err
}

// ArmName matches the valid names of arms.
var ArmName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)

// parseArms parses the values of --arm, each of the form NAME:k=v,k=v. A bare NAME or NAME: is an arm without settings.
func parseArms(values []string) ([]ArmFlags, error) {
	var arms []ArmFlags
	for _, text := range values {
		name, settings, _ := strings.Cut(text, ":")
		if !ArmName.MatchString(name) {
			return nil, cli.Usagef("write it as --arm fix:broker.subscriber_queue_capacity=8",
				"--arm %q: want NAME:k=v,… with a name of letters, digits, '-', '_' and '.'", text)
		}
		if slices.ContainsFunc(arms, func(a ArmFlags) bool { return a.Name == name }) {
			return nil, cli.Usagef("give each arm a name of its own", "--arm %s is given twice", name)
		}
		a := ArmFlags{Name: name, settingsFlag: "--arm " + name}
		if settings != "" {
			a.settings = []string{settings}
		}
		arms = append(arms, a)
	}
	return arms, nil
}

// parseSettings splits comma-separated lists of k=v into settings and environment variables. For
// example, "payload=256,env.GOGC=off" yields the setting "payload=256" and the variable "GOGC=off".
// flag is used in error messages.
func parseSettings(flag string, lists []string) (settings, env []string, err error) {
	const (
		settingHint  = "write it as broker.subscriber_queue_capacity=8 or env.QUIC_GO_DISABLE_GSO=true"
		variableHint = "write it as env.QUIC_GO_DISABLE_GSO=true"
	)
	seen := map[string]bool{}
	for _, list := range lists {
		for _, setting := range splitSettings(list) {
			setting = strings.TrimSpace(setting)
			key, value, ok := strings.Cut(setting, "=")
			if !ok || key == "" || value == "" {
				return nil, nil, cli.Usagef(settingHint, "%s %q: want k=v", flag, setting)
			}
			if seen[key] {
				return nil, nil, cli.Usagef("remove one of the two values", "%s: %s is set twice", flag, key)
			}
			seen[key] = true
			name, isEnv := strings.CutPrefix(key, workload.VariablePrefix)
			switch {
			case !isEnv:
				settings = append(settings, setting)
			case workload.IsSettableVariable(name):
				env = append(env, name+"="+value)
			default:
				return nil, nil, cli.Usagef(variableHint, "%s: variable %q cannot be set", flag, key)
			}
		}
	}
	return settings, env, nil
}

// splitSettings splits a list at its commas, but keeps the steps of a rate together.
func splitSettings(list string) (settings []string) {
	for item := range strings.SplitSeq(list, ",") {
		last := len(settings) - 1
		isStep := strings.Contains(item, ":") && !strings.Contains(item, "=")
		if isStep && last >= 0 && strings.HasPrefix(strings.TrimSpace(settings[last]), "rate=") {
			settings[last] += "," + item
		} else {
			settings = append(settings, item)
		}
	}
	return settings
}
