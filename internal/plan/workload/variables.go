package workload

import (
	"errors"
	"regexp"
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

// checkVariable returns an error unless a case can have the variable. Its value becomes part of the case's key.
func checkVariable(name, value string) error {
	switch variable := name + "=" + value; {
	case !IsSettableVariable(name) || strings.ContainsAny(value, "\x00\t\r\n"):
		return errors.New("this variable cannot be set")
	case secret.Variable(variable) != variable:
		return errors.New("a secret cannot be a level, because levels name the cases: export the variable instead")
	}
	return nil
}
