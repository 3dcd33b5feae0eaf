package driver

import (
	"fmt"
	"slices"
	"strings"

	"felix/internal/plan/workload"
)

// Setting is an option of a third-party messaging system. Users change it with --system-set NAME=VALUE.
type Setting struct {
	Name, Help string
	// Default is the default value according to the system's own documentation.
	Default string
	// Lossless, if not empty, replaces Default under --policy lossless. Use it to raise a limit that would otherwise
	// disconnect subscribers or drop messages.
	Lossless string
	Values   []string // the valid values; nil allows any value
	// ByClient is true if the clients apply the setting, so that it holds on any server. The value of any other setting
	// is only assumed on the user's server, unless Inspect reports it.
	ByClient bool
	// Fault, if not empty, replaces both defaults in a case with a fault. Use it to shorten a timeout of the clients, which would
	// otherwise decide how long an outage seems to last. A time is raised to three round trips of --link.
	Fault string
	// FarEnd, if not empty, replaces all defaults at the far end of a path, where the messages come from a program of the user's.
	FarEnd string
	// SlowReader is SlowCutOff or SlowDrops if the setting is a limit at which the server does that to a slow subscriber. A trial
	// in which it happens names the setting and its value.
	SlowReader string
	// Deadline says that this limit is a time, which a subscriber can exceed with any backlog.
	Deadline bool
	// ServerKey is the name in the server's own configuration, if that differs from Name.
	ServerKey string
}

// Configure returns the effective value of every setting in s.Settings(), SharedSettings and extra, by name. A value in
// overrides, which comes from the user, takes precedence over the default for the given policy.
// Configure returns an error if overrides contains an unknown name or an invalid value.
func Configure(
	s Driver, policy LossPolicy, overrides map[string]string, extra ...Setting,
) (map[string]string, error) {
	values := map[string]string{}
	var names []string
	for _, setting := range slices.Concat(s.Settings(), SharedSettings(s), extra) {
		value, overridden := overrides[setting.Name]
		if !overridden {
			value = setting.defaultUnder(policy)
		} else if err := setting.check(value); err != nil {
			return nil, err
		}
		values[setting.Name] = value
		names = append(names, setting.Name)
	}
	for name := range overrides {
		if d, ok := s.(Describer); ok && d.Describe().Aliases[name] != "" { // Case.Resolve has translated any other alias
			return nil, fmt.Errorf("%s is given under two names: leave one out", name)
		}
		if _, known := values[name]; !known {
			if name == workload.TransportSetting {
				return nil, fmt.Errorf("%s=%s: this system has only TCP, and no WebSocket", name, overrides[name])
			}
			return nil, fmt.Errorf("unknown setting %q: want one of %s", name, strings.Join(names, ", "))
		}
	}
	return values, nil
}

// defaultUnder returns the value that applies unless the user gives one.
func (s Setting) defaultUnder(policy LossPolicy) string {
	if policy == PolicyLossless && s.Lossless != "" {
		return s.Lossless
	}
	return s.Default
}

// check returns an error if the setting does not allow value.
func (s Setting) check(value string) error {
	if len(s.Values) == 0 || slices.Contains(s.Values, value) {
		return nil
	}
	return fmt.Errorf("%s=%s: want %s", s.Name, value, strings.Join(s.Values, " or "))
}

// Adjuster is an optional interface for a Driver whose clients cannot use every value that is valid for the system, for example
// because their library has a maximum.
type Adjuster interface {
	// Adjust returns, by name, the values that the clients use in place of those in t.Set. They replace those before Promise
	// is called, and go into the record. It leaves an invalid value for Promise to refuse.
	Adjust(t *Trial) map[string]string
}
