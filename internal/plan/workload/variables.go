package workload

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"felix/internal/machine/lock"
	"felix/internal/small/secret"
)

// VariablePrefix makes a factor of an environment variable, as in env.GOGC. All processes of a trial get that variable.
const VariablePrefix = "env."

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// IsSettableVariable reports whether name is a valid name for an environment variable, and not the one that matrix reserves.
func IsSettableVariable(name string) bool {
	return variableName.MatchString(name) && name != lock.HeldEnv
}

// checkVariable returns an error unless a case can have the variable.
func checkVariable(name, value string) error {
	if !IsSettableVariable(name) || strings.ContainsAny(value, "\x00\t\r\n") {
		return errors.New("this variable cannot be set")
	}
	return nil
}

// Label makes the case store and show a label in place of the value of a variable; see secret.Labels.
func (c *PlannedCase) Label(name, label string) {
	env, hidden := maps.Clone(c.Env), map[string]string{name: c.Env[name]} // copies of the case share the maps
	maps.Copy(hidden, c.Hidden)
	env[name], c.Env, c.Hidden = label, env, hidden
}

// Variables returns the values of the variables that the trials of the case get, by name.
func (c *PlannedCase) Variables() map[string]string {
	env := map[string]string{}
	maps.Copy(env, c.Env)
	maps.Copy(env, c.Hidden)
	return env
}

// Labelled returns the names of the variables of which Env has only a label, in order.
func (c *PlannedCase) Labelled() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Env)), func(name string) bool { return !secret.IsLabel(c.Env[name]) })
}
