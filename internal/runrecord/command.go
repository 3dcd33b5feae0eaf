package runrecord

import (
	"strings"

	"felix/internal/phrase"
)

// MeasuredEnv returns the variables that can change what is measured, as records keep them.
func MeasuredEnv(environ []string) map[string]string {
	env := map[string]string{}
	for _, kv := range environ {
		k, v, _ := strings.Cut(kv, "=")
		switch {
		case strings.Contains(k, "TOKEN"), k == "QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING": // a secret; set by latencydemo
		case strings.HasPrefix(k, "FELIX_"), strings.HasPrefix(k, "QUIC_GO_"), k == "GOGC", k == "GOMAXPROCS", k == "GOMEMLIMIT", k == "GODEBUG":
			env[k] = v
		}
	}
	return env
}

// Rerun returns a shell line that runs latencydemo with args.
func Rerun(args []string) string { return phrase.Shell(append([]string{"latencydemo"}, args...)...) }
