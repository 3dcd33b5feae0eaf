package deployment

import "strings"

// Variable returns the environment variable in which a server's commands also get the placeholder {name}.
func Variable(name string) string { return "LATENCYDEMO_" + strings.ToUpper(name) }

// Mentions reports whether a command has the placeholder {name}, or its variable. A script or a compose file may use the variable
// though the command does not.
func Mentions(command, name string) bool {
	return strings.Contains(command, "{"+name+"}") || strings.Contains(command, Variable(name))
}
