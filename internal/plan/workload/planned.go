package workload

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"felix/internal/small/secret"
)

// PlannedCase is one benchmark case of a grid, with its name and run length.
//
// A grid can vary four kinds of factor, and each is stored in a different place:
//   - a field of the case, such as "payload";
//   - a setting of the case, such as "broker.log_capacity";
//   - a field of Sizes, such as "duration";
//   - an environment variable, such as "env.GOGC".
type PlannedCase struct {
	Name   string `json:"name"`             // unique in the grid, for example "payload=256 batch=64"
	Case   Case   `json:"case"`             // with all defaults filled in
	Sizes  Sizes  `json:"sizes"`            // run length and timeouts; the block's values override the grid's
	Preset string `json:"preset,omitempty"` // level of the "preset" factor; "" = none
	Why    string `json:"why,omitempty"`    // the purpose of the case's block
	// Cost marks a case that a gate judges on what it costs the server, and fits to what the server can do.
	Cost bool `json:"cost,omitempty"`
	// Scout marks an extreme load, at which a gate takes a short look.
	Scout bool `json:"scout,omitempty"`
	// Parallel marks a case that has asked for CPUsSeveral. It is there to show waiting, which costs rate and no CPU time.
	Parallel bool `json:"parallel,omitempty"`
	// Proved marks a scout that every gate proves: a parallel one whose server has cores of its own.
	Proved bool `json:"proved,omitempty"`
	// Long marks a scout of minutes, which a gate judges on stalls and drift, and never proves.
	Long bool `json:"long,omitempty"`
	// Varied names the fields of Sizes that the grid uses as factors, for example "duration". Key includes them.
	Varied []string `json:"varied,omitempty"`
	// Env holds the variables that the trials of the case get, by name. Key includes them.
	Env map[string]string `json:"env,omitempty"`
	// Hidden holds the values of which Env has only labels. A case that was read lacks them, and shares the map with its copies.
	Hidden map[string]string `json:"-"`
}

// plainCase is a PlannedCase without its methods.
type plainCase PlannedCase

// MarshalJSON encodes the case as Case.Stored has it.
func (c PlannedCase) MarshalJSON() ([]byte, error) {
	c.Case = c.Case.Stored()
	return json.Marshal(plainCase(c))
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (c *PlannedCase) UnmarshalJSON(data []byte) error {
	err := json.Unmarshal(data, (*plainCase)(c))
	c.Name, c.Case = secret.Key(c.Name), c.Case.Restored()
	if len(c.Labelled()) > 0 {
		c.Hidden = map[string]string{}
	}
	return err
}

// Key identifies the case within its grid. It is the case's key, followed by name=level for each
// entry of Varied and of Env.
func (c *PlannedCase) Key() string {
	key := c.Case.Key()
	for _, factor := range SizeFactors {
		if slices.Contains(c.Varied, factor) {
			key += " " + factor + "=" + c.Level(factor)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		key += " " + Word(VariablePrefix+name, c.Env[name])
	}
	return key
}

// MayGoUnproved reports whether one pair of the case can do for a gate that scouts.
func (c *PlannedCase) MayGoUnproved() bool { return c.Scout && !c.Proved }

// IsOnlyScouted reports whether one pair of the case can do, given whether the gate scouts or proves its scouts.
func (c *PlannedCase) IsOnlyScouted(scouting bool) bool {
	return c.Long || scouting && c.MayGoUnproved()
}

// IsShortScout reports whether the case is a scout other than a long one.
func (c *PlannedCase) IsShortScout() bool { return c.Scout && !c.Long }

// Args returns the arguments with which latencydemo, the benchmark command, runs the case once.
func (c *PlannedCase) Args() []string { return append(c.Case.Args(), c.Sizes.Args()...) }

// Set sets one factor of the case to a level. The error does not contain the factor's name. The
// value of a setting is not validated here, but by Levels.check.
func (c *PlannedCase) Set(factor, level string) error {
	if f := FindFactor(factor); f != nil {
		return f.bind(&c.Case).Set(level)
	}
	if section, key := SettingFactor(factor); section != nil {
		return section.SettingsOf(&c.Case).Set(key + "=" + level)
	}
	if name, ok := strings.CutPrefix(factor, VariablePrefix); ok {
		env := map[string]string{} // copies of the case share the map
		maps.Copy(env, c.Env)
		env[name], c.Env = level, env
		return checkVariable(name, level)
	}
	if !slices.Contains(SizeFactors, factor) {
		return errors.New("no such factor")
	}
	c.Varied = append(c.Varied, factor) // makes the factor part of Key
	return c.Sizes.lookup(factor).Set(level)
}

// Unset gives one of SizeFactors its default, as a level that is part of Key.
func (c *PlannedCase) Unset(sizeFactor string) {
	c.Varied = append(c.Varied, sizeFactor)
	c.Sizes.lookup(sizeFactor).field.reset()
}

// Level returns the level of a factor, or "" if it is not set.
func (c *PlannedCase) Level(factor string) string {
	if f := FindFactor(factor); f != nil {
		return f.Level(&c.Case)
	}
	if section, key := SettingFactor(factor); section != nil {
		overrides := *section.SettingsOf(&c.Case)
		if section.Name == SystemSection && overrides[key] == "" { // Resolve translates an alias
			key, _ = c.Case.System.ownSetting(key, "")
		}
		return overrides[key]
	}
	if name, ok := strings.CutPrefix(factor, VariablePrefix); ok {
		return c.Env[name]
	}
	if slices.Contains(c.Varied, factor) {
		return c.Sizes.level(factor)
	}
	return ""
}

// Check returns an error if a case that was read from a file has a value that no flag accepts. It does not depend on this
// machine.
func (c *PlannedCase) Check() error {
	parsed := PlannedCase{Case: NewCase()}
	flags := append(parsed.Case.Flags(), parsed.Sizes.Flags()...)
	args := c.Args()
	for i := 1; i < len(args); i++ {
		at := slices.IndexFunc(flags, func(f Flag) bool { return "--"+f.Name == args[i-1] && f.Value.Type() != "bool" })
		if at < 0 || flags[at].Name == "payload-file" { // the file may be on another machine
			continue
		}
		if err := flags[at].Value.Set(args[i]); err != nil {
			return fmt.Errorf("%s %s: %w", flags[at].Name, args[i], err)
		}
	}
	return nil
}
