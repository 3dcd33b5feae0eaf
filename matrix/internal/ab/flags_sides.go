package ab

import (
	"regexp"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/judge/pairing"
	"felix/internal/machine/lock"
	"felix/matrix/internal/settle"
)

// armFlags holds the flag values that define one arm, that is, one side of a comparison. They come
// from --base and --base-set, from --head and --head-set, or from one --arm.
type armFlags struct {
	name         string
	source       string   // a commit or the path of a latencydemo; "" means the binary given by --bin
	sourceFlag   string   // flag that source came from, for error messages
	target       string   // the value of --base-target or --head-target, or a URL or file of a ranking
	system       string   // the system to start, in a ranking; target is then ""
	settings     []string // unparsed lists of key=value
	settingsFlag string   // flag that settings came from, for error messages
	aside        bool     // see session.Arm.Aside

	repeats *settle.Side // if set, it takes the place of all but name
}

// flagsOfArms returns the flags of each arm: base and head, or the three or more arms given by --arm.
func (o *Options) flagsOfArms() ([]armFlags, error) {
	if len(o.arms) > 0 {
		return parseArms(o.arms)
	}
	return []armFlags{
		{name: pairing.Base, source: o.Base, sourceFlag: "--base", target: o.BaseTarget, settings: o.baseSet, settingsFlag: "--base-set"},
		{name: pairing.Head, source: o.Head, sourceFlag: "--head", target: o.HeadTarget, settings: o.headSet, settingsFlag: "--head-set"},
	}, nil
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
		for _, setting := range strings.Split(list, ",") {
			setting = strings.TrimSpace(setting)
			key, value, ok := strings.Cut(setting, "=")
			if !ok || key == "" || value == "" {
				return nil, nil, cli.Usagef(settingHint, "%s %q: want k=v", flag, setting)
			}
			if seen[key] {
				return nil, nil, cli.Usagef("remove one of the two values", "%s: %s is set twice", flag, key)
			}
			seen[key] = true
			name, isEnv := strings.CutPrefix(key, "env.")
			switch {
			case !isEnv:
				settings = append(settings, setting)
			case isSettableVariable(name):
				env = append(env, name+"="+value)
			default:
				return nil, nil, cli.Usagef(variableHint, "%s: variable %q cannot be set", flag, key)
			}
		}
	}
	return settings, env, nil
}

var envName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// isSettableVariable reports whether name is a valid name for an environment variable, and not the
// one that matrix reserves for itself.
func isSettableVariable(name string) bool {
	return envName.MatchString(name) && name != lock.HeldEnv
}
