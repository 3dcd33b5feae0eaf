package runrecord

import (
	"strings"

	"felix/internal/phrase"
	"felix/internal/secret"
)

// MeasuredEnv returns the environment variables that can affect a measurement, for Record.Env. The entries of environ have
// the form "NAME=value", as in os.Environ.
func MeasuredEnv(environ []string) map[string]string {
	env := map[string]string{}
	for _, kv := range environ {
		if name, _, _ := strings.Cut(kv, "="); isRecordedVariable(name) {
			_, env[name], _ = strings.Cut(secret.Variable(kv), "=")
		}
	}
	return env
}

// isRecordedVariable reports whether the named environment variable belongs in a record.
func isRecordedVariable(name string) bool {
	if secret.IsName(name) {
		return false
	}
	switch name {
	case "QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING":
		return false // set by latencydemo itself
	case "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "GODEBUG":
		return true
	}
	return strings.HasPrefix(name, "FELIX_") || strings.HasPrefix(name, "QUIC_GO_")
}

// Rerun returns the shell command that runs the benchmark program, latencydemo, with args. It is the value of Record.Rerun.
func Rerun(args []string) string { return phrase.Shell(append([]string{"latencydemo"}, args...)...) }
