// Package deployment describes the server that a command measures: one that runs already, or one that a command of the user
// starts. Flags and a target file say the same, and every command reads both through this package.
//
//	var given deployment.Target
//	given.Declare(flags)              // --broker, --serve, --target, …
//	t, err := given.Load(os.Environ()) // after parsing: adds the file, and checks the whole
//	child := t.Args()                 // for a child latencydemo, through secret.Pack
//	stored := t.WithoutSecrets()      // for a session; Restore undoes it
//
// The package opens no connection. Only package foreign, which reads the files of other tools, knows systems and schemes.
package deployment

import (
	"cmp"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"felix/internal/cli"
	"felix/internal/plan/deployment/foreign"
	"felix/internal/small/secret"
)

// Target describes a server. Each field holds the flag of the same name, and is "" if that was not given. The zero value
// leaves it to the bench to start a server.
type Target struct {
	File string `json:"file,omitempty"` // --target

	// A server that runs already. Broker and SubBroker are lists of addresses; see Nodes.
	Broker    string `json:"broker,omitempty"`
	SubBroker string `json:"sub_broker,omitempty"`
	Admin     string `json:"broker_admin,omitempty"`
	Pprof     string `json:"broker_pprof,omitempty"`
	Tenant    string `json:"tenant,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Stream    string `json:"stream,omitempty"`
	SubStream string `json:"sub_stream,omitempty"` // makes SubBroker a server of its own; see FarServer

	AllowUnchecked string `json:"allow_unchecked,omitempty"` // see Unchecked

	// A server to start.
	Build        string `json:"build,omitempty"`
	Serve        string `json:"serve,omitempty"`
	Setup        string `json:"setup,omitempty"`         // of the cases that have none of their own
	ServeDir     string `json:"serve_dir,omitempty"`     // see Dir
	ReadyTimeout string `json:"ready_timeout,omitempty"` // see ReadyWithin

	// Where the credentials are, unless they stand in Broker. See Credentials.
	User      string `json:"user,omitempty"`
	TokenFile string `json:"token_file,omitempty"`
	TokenEnv  string `json:"token_env,omitempty"`
	CredsFile string `json:"creds,omitempty"`
	NKeyFile  string `json:"nkey,omitempty"`

	CAFile     string `json:"tls_ca,omitempty"`
	Pin        string `json:"tls_pin,omitempty"`
	ServerName string `json:"server_name,omitempty"`
	CertFile   string `json:"tls_cert,omitempty"`
	KeyFile    string `json:"tls_key,omitempty"`

	// Only a file sets these two. Their flags belong to the case.
	System    string            `json:"system,omitempty"`
	SystemSet map[string]string `json:"system_set,omitempty"`
}

// IsZero reports whether t says nothing.
func (t Target) IsZero() bool { return reflect.ValueOf(t).IsZero() }

// Running reports whether t names a server that runs already.
func (t Target) Running() bool { return t.Broker != "" }

// Unchecked reports whether the user accepts what the bench cannot rule out about the data of others.
func (t Target) Unchecked() bool { return t.AllowUnchecked == "true" }

// Resumed returns t with the --allow-unchecked of a command that resumes a session. That changes nothing of what is measured.
func (t Target) Resumed(again Target) Target {
	if t.Running() || t.SubBroker != "" {
		t.AllowUnchecked = cmp.Or(again.AllowUnchecked, t.AllowUnchecked)
	}
	return t
}

// Dir returns the directory in which Build, Serve and Setup run: ServeDir, or that of the file. "" is the current one.
func (t Target) Dir() string {
	if t.ServeDir == "" && t.File != "" {
		return filepath.Dir(t.File)
	}
	return t.ServeDir
}

// ReadyWithin returns the time that a server may take to accept clients, or 0 if t does not say.
func (t Target) ReadyWithin() time.Duration {
	d, _ := parseTimeout(t.ReadyTimeout) // checked when it was set
	return d
}

// String names the server in messages, without secrets.
func (t Target) String() string {
	shown := t.WithoutSecrets()
	return cmp.Or(shown.Broker, shown.File, shown.Serve)
}

// Load returns t with what its file says, and with absolute paths. What t says itself overrides the file. The file may refer
// to the variables of environ. Errors are of type *cli.UsageError.
func (t Target) Load(environ []string) (Target, error) {
	if err := t.makeAbsolute("."); err != nil {
		return Target{}, err
	}
	dirOfFarFile := "."
	if t.File != "" {
		if t.SubBroker == "" {
			dirOfFarFile = filepath.Dir(t.File)
		}
		file, err := readFile(t.File, environ)
		if err != nil {
			return Target{}, t.withUnreadableFiles(err, environ)
		}
		typed := t.Serve != "" || t.Setup != "" && file.Serve == ""
		if typed && t.ServeDir == "" { // a command that was typed runs where it was typed
			t.ServeDir, _ = filepath.Abs(".") // makeAbsolute has succeeded
		}
		t = file.overriddenBy(t)
	}
	t.locateFarFile(dirOfFarFile)
	secret.Learn(append(t.Args(), "--build", t.Build)...)
	if err := t.check(); err != nil {
		return t, err
	}
	_, err := t.FarServer(environ)
	return t, err
}

// makeAbsolute resolves the paths of t against dir.
func (t *Target) makeAbsolute(dir string) error {
	for _, o := range options {
		path := o.field(t)
		if !o.isPath || *path == "" || filepath.IsAbs(*path) {
			continue
		}
		abs, err := filepath.Abs(filepath.Join(dir, *path))
		if err != nil {
			return cli.Usagef("give an absolute path", "--%s %s: %w", o.name, *path, err)
		}
		*path = abs
	}
	return nil
}

// overriddenBy returns t with the values of flags. A flag also displaces the alternatives to it: --broker a command that
// starts a server, and credentials of one kind those of another.
func (t Target) overriddenBy(flags Target) Target {
	if t.IsPath() || flags.IsPath() { // no other flag is about the far server
		flags.SubBroker = cmp.Or(flags.SubBroker, t.SubBroker)
	}
	if flags.Broker != "" {
		t.Build, t.Serve, t.Setup, t.ServeDir, t.ReadyTimeout, t.SubBroker = "", "", "", "", "", ""
	}
	if strings.Contains(flags.Broker, "://") { // the scheme says whether there is TLS, and WebSocket
		delete(t.SystemSet, "tls")
		if t.SystemSet["transport"] == "ws" || secret.IsWebSocket(flags.Broker) {
			delete(t.SystemSet, "transport")
		}
	}
	if flags.Serve != "" {
		t.Broker, t.SubBroker, t.Admin, t.Pprof, t.CAFile, t.Pin, t.ServerName, t.AllowUnchecked = "", "", "", "", "", "", "", ""
	}
	inAddress := withoutCredentials(flags.Broker) != flags.Broker
	if inAddress {
		t.User = ""
	}
	if inAddress || cmp.Or(flags.TokenFile, flags.TokenEnv, flags.CredsFile, flags.NKeyFile) != "" {
		t.TokenFile, t.TokenEnv, t.CredsFile, t.NKeyFile = "", "", "", ""
		t.Broker, t.SubBroker = withoutCredentials(t.Broker), withoutCredentials(t.SubBroker)
	}
	if flags.CAFile != "" || flags.Pin != "" {
		t.CAFile, t.Pin = "", ""
	}
	for _, o := range options {
		*o.field(&t) = cmp.Or(*o.field(&flags), *o.field(&t))
	}
	return t
}

// Args returns the flags that tell a child latencydemo of the server. They stand alone: the child reads no target file and
// builds nothing. They may hold secrets, so they must pass through secret.Pack, as those of a session.Process do.
func (t Target) Args() []string {
	if t.Serve != "" || t.Setup != "" {
		t.ServeDir = t.Dir()
	}
	t.File, t.Build = "", ""
	var args []string
	for _, o := range options {
		if value := *o.field(&t); value != "" && !o.ofCase && !o.isBool {
			args = append(args, "--"+cmp.Or(o.alias, o.name), value)
		}
	}
	if t.Unchecked() { // last, so that all others come in pairs
		args = append(args, "--allow-unchecked")
	}
	return args
}

// WithoutSecrets returns t with its secrets masked, for records and sessions. Files and variables keep their names.
func (t Target) WithoutSecrets() Target {
	for _, o := range options {
		if value := o.field(&t); *value != "" {
			*value = secret.Args([]string{"--" + o.name, *value, "--serve-dir", t.Dir()})[1]
		}
	}
	return t
}

// Restore undoes WithoutSecrets for a session that is resumed. It takes each masked value from again, the flags of the
// command that resumes, or else from the target file. The value must be the stored one but for its secrets.
func (t Target) Restore(again Target, environ []string) (Target, error) {
	t = t.Resumed(again)
	sources := []Target{again}
	var fileErr error
	if name := cmp.Or(again.File, t.File); name != "" {
		var file Target
		file, fileErr = readFile(name, environ)
		sources = append(sources, file)
	}
	for _, o := range options {
		value := o.field(&t)
		if !secret.IsMasked(*value) {
			continue
		}
		at := slices.IndexFunc(sources, func(s Target) bool { return secret.Fits("--"+o.name, *value, *o.field(&s)) })
		switch {
		case at >= 0:
			*value = *o.field(&sources[at])
		case o.ofCase: // the cases ask for their commands
		case fileErr != nil:
			return Target{}, fileErr
		default:
			return Target{}, cli.Usagef("repeat --"+o.name+" as it was, with the secret",
				"--%s %s: a session stores no secrets", o.name, *value)
		}
	}
	secret.Learn(append(t.Args(), "--build", t.Build)...)
	return t, nil
}

// Includes reports whether t has every value that the flags in given have.
func (t Target) Includes(given Target) bool {
	if err := given.makeAbsolute("."); err != nil {
		return false
	}
	t.Setup, given.Setup = secret.Seal(t.Setup), secret.Seal(given.Setup)
	given.SubStream = cmp.Or(given.SubStream, t.SubStream)
	given.locateFarFile(".")
	return !slices.ContainsFunc(options, func(o option) bool { return given.has(o.name) && *o.field(&given) != *o.field(&t) })
}

// check refuses what contradicts itself, whatever the system.
func (t Target) check() error {
	var refused foreign.Refusals
	if t.Setup != "" && t.Running() {
		refused.Add(0, "prepare that server yourself, and name its stream with --stream",
			"--setup cannot be used with --broker: only a server that the bench starts is prepared")
	}
	for _, pair := range exclusive {
		if t.has(pair[0]) && t.has(pair[1]) {
			refused.Add(0, "leave one of them out", "--%s cannot be used with --%s", pair[0], pair[1])
		}
	}
	for _, o := range options {
		if t.has(o.name) && len(o.needs) > 0 && !slices.ContainsFunc(o.needs, t.has) {
			needs := "--" + strings.Join(o.needs, " or --")
			refused.Add(0, "add "+needs+", or leave --"+o.name+" out", "--%s needs %s", o.name, needs)
		}
	}
	refused.Include(t.checkPath())
	nodes, err := t.Nodes()
	refused.Include(err)
	for _, name := range []string{"token", "token-env", "user", "creds", "nkey"} {
		if nodes.token != "" && t.has(name) {
			refused.Add(0, "leave one of them out", "--%s cannot be used with credentials in --broker", name)
		}
	}
	_, err = t.AdminURLs()
	refused.Include(err)
	return refused.Err()
}

// exclusive lists the flags that cannot be used together.
var exclusive = [][2]string{
	{"serve", "broker"}, {"tls-ca", "tls-pin"}, {"token", "token-env"}, {"creds", "nkey"},
}

// has reports whether the named flag has a value.
func (t Target) has(name string) bool { return *find(name).field(&t) != "" }
