package system

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"

	"felix/internal/runrecord"
	"felix/internal/workload"
)

// System is a messaging system other than Felix, our own: how its server starts, what it promises, and how its clients
// connect. A trial, which is one run of the benchmark, calls these methods in several processes. So a System keeps no state.
type System interface {
	// Settings lists what users can set with --system-set.
	Settings() []Setting
	// Promise returns what the system promises for the messages of a trial, for example what an ack means. The error says
	// why the system cannot run this trial.
	Promise(t *Trial) (runrecord.Promise, error)
	// Serve returns the command that starts a server.
	Serve(t *Trial, at Listen) Command
	// Publishers and Subscribers connect to a running server. They return an error at once if the server cannot be
	// reached or refuses the client.
	Publishers(ctx context.Context, t *Trial, s *Server) (Publishers, error)
	Subscribers(ctx context.Context, t *Trial, s *Server) (Subscribers, error)
}

// DropCounter is what a System also implements if its server counts the messages that it drops.
type DropCounter interface {
	// Dropped returns how many deliveries the server has dropped since its start.
	Dropped(ctx context.Context, t *Trial, s *Server) (uint64, error)
}

// Trial is what a System has to know about a trial.
type Trial struct {
	Case workload.Case     // the load: message sizes, rates, numbers of clients
	Set  map[string]string // the value of every setting that Settings lists, by name
	TLS  bool
}

// Batch returns the field Batch of a Promise, for a system that sends each message of a batch by itself.
func (t *Trial) Batch() string {
	if t.Case.Batch == 1 {
		return runrecord.BatchOne
	}
	return runrecord.BatchMany
}

// Setting is one setting that users can change with --system-set.
type Setting struct {
	Name, Help string
	// Default is what the system's own documentation calls the default.
	Default string
	// Lossless replaces Default with --policy lossless, unless it is "". It raises a limit that would cut off readers or
	// drop messages.
	Lossless string
	Values   []string // the valid values; nil: any
}

// Listen says where a server listens, and which files it may use.
type Listen struct {
	Host string
	Port int
	// Dir is an empty directory for files of the server.
	Dir string
	// CertFile and KeyFile hold the server's certificate and its key, as PEM. They are "" without TLS.
	CertFile, KeyFile string
}

// Command says how to start a server.
type Command struct {
	Args    []string          // the program and its arguments
	Files   map[string]string // content of files in Listen.Dir, by name
	Install string            // how to install the program
}

// Server is a running server, as its clients see it.
type Server struct {
	Addr           string      // host:port
	TLS            *tls.Config // nil: without TLS
	User, Password string      // "" = none
	Streams        []string    // the name of each stream: its subject, topic or channel
}

var registered = map[workload.System]System{}

// Register makes a system known to this program. Call it from an init function.
func Register(name workload.System, s System) { registered[name] = s }

// Find returns a registered system, nil if this program was built without it.
func Find(name workload.System) System { return registered[name] }

// Configure returns the value of every setting, by name: of those that the system lists, and of the further ones in more.
// chosen has the values that the user has set. The others get their default, which depends on the policy.
func Configure(s System, policy workload.LossPolicy, chosen map[string]string, more ...Setting) (map[string]string, error) {
	values := map[string]string{}
	var names []string
	for _, setting := range slices.Concat(s.Settings(), more) {
		name := setting.Name
		names = append(names, name)
		values[name] = setting.Default
		if policy == workload.PolicyLossless && setting.Lossless != "" {
			values[name] = setting.Lossless
		}
		if value, ok := chosen[name]; ok {
			if len(setting.Values) > 0 && !slices.Contains(setting.Values, value) {
				return nil, fmt.Errorf("%s=%s: want %s", name, value, strings.Join(setting.Values, " or "))
			}
			values[name] = value
		}
	}
	for name := range chosen {
		if _, known := values[name]; !known {
			return nil, fmt.Errorf("unknown setting %q: want one of %s", name, strings.Join(names, ", "))
		}
	}
	return values, nil
}
