package deployment

import (
	"errors"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/small/phrase"
	"felix/internal/small/quantity"
)

// option is a flag, and the key of a target file with the same name.
type option struct {
	name   string
	alias  string // a second name of the flag, which Args uses
	help   string
	field  func(*Target) *string
	isPath bool
	isBool bool     // the flag needs no value, and the field holds "true" or "false"
	ofCase bool     // a factor, whose flag a latencydemo gets with its case
	needs  []string // flags of which one must be given too
	check  func(string) error
}

var (
	broker        = []string{"broker"}
	serve         = []string{"serve"}
	brokerOrServe = []string{"broker", "serve"}
	serveOrSetup  = []string{"serve", "setup"}
	anyServer     = []string{"broker", "serve", "setup"}
)

var options = []option{
	{
		name: "target", help: "`FILE`: YAML, Kafka's properties, an OMB driver, a nats context",
		field: func(t *Target) *string { return &t.File }, isPath: true, check: notEmpty,
	},
	{
		name: "broker", help: "running server, as `URL` or HOST:PORT; several with commas",
		field: func(t *Target) *string { return &t.Broker }, check: notEmpty,
	},
	{
		name: "sub-broker", help: "`URL` of the subscribers' nodes; with --sub-stream any server or file",
		field: func(t *Target) *string { return &t.SubBroker }, needs: []string{"broker", "sub-stream"}, check: notEmpty,
	},
	{
		name: "broker-admin", help: "`URL` of the server's admin or metrics page; several with commas",
		field: func(t *Target) *string { return &t.Admin }, needs: broker,
	},
	{
		name: "broker-pprof", help: "`URL` of the server's pprof endpoint, or perf, for CPU profiles",
		field: func(t *Target) *string { return &t.Pprof }, needs: broker, check: checkPprof,
	},
	{
		name: "tenant", help: "`NAME` of the tenant on a Felix broker (default t1)",
		field: func(t *Target) *string { return &t.Tenant }, needs: broker,
	},
	{
		name: "namespace", help: "`NAME` of the stream's namespace in Felix (default \"default\")",
		field: func(t *Target) *string { return &t.Namespace }, needs: broker,
	},
	{
		name: "stream", help: "first stream's `NAME`; more are NAME-1, NAME-2 … (default latency)",
		field: func(t *Target) *string { return &t.Stream }, needs: anyServer,
	},
	{
		name: "sub-stream", help: "`NAME` that subscribers read, behind your bridge or service",
		field: func(t *Target) *string { return &t.SubStream }, needs: []string{"stream"}, check: notEmpty,
	},
	{
		name: "allow-unchecked", help: "run although harm to the data of others cannot be ruled out",
		field: func(t *Target) *string { return &t.AllowUnchecked }, isBool: true, needs: []string{"broker", "sub-broker"}, check: checkBool,
	},
	{
		name: "serve", help: "`COMMAND` that starts a server: {port} {pprof} {dir} {cert} {key}",
		field: func(t *Target) *string { return &t.Serve },
	},
	{
		name: "setup", help: "`COMMAND` that prepares each server: {host} {port} {cert} {stream}",
		field: func(t *Target) *string { return &t.Setup }, ofCase: true, check: notEmpty,
	},
	{
		name: "build", help: "shell `COMMAND` that builds the server of --serve",
		field: func(t *Target) *string { return &t.Build }, needs: serve,
	},
	{
		name: "serve-dir", help: "`DIR` in which --serve runs (default: this one, or the target's)",
		field: func(t *Target) *string { return &t.ServeDir }, isPath: true, needs: serveOrSetup,
	},
	{
		name: "ready-timeout", help: "`TIME` that a server may take to accept clients (default 12s)",
		field: func(t *Target) *string { return &t.ReadyTimeout },
		check: func(text string) error { _, err := parseTimeout(text); return err },
	},
	{
		name: "token", alias: BrokerTokenFlag, help: "`FILE` with the token, the password, or USER:PASSWORD",
		field: func(t *Target) *string { return &t.TokenFile }, isPath: true, needs: brokerOrServe,
	},
	{
		name: "token-env", help: "`NAME` of a variable that holds the same, instead of --token",
		field: func(t *Target) *string { return &t.TokenEnv }, needs: brokerOrServe, check: checkVariableName,
	},
	{
		name: "user", help: "user's `NAME`; the token is then only the password",
		field: func(t *Target) *string { return &t.User }, needs: brokerOrServe,
	},
	{
		name: "creds", help: "NATS credentials `FILE`, with a JWT and a seed",
		field: func(t *Target) *string { return &t.CredsFile }, isPath: true, needs: brokerOrServe,
	},
	{
		name: "nkey", help: "`FILE` with the seed of a NATS nkey",
		field: func(t *Target) *string { return &t.NKeyFile }, isPath: true, needs: brokerOrServe,
	},
	{
		name: "tls-ca", help: "`FILE` with the certificate to trust (PEM)",
		field: func(t *Target) *string { return &t.CAFile }, isPath: true, needs: brokerOrServe,
	},
	{
		name: "tls-pin", help: "SHA-256 of the certificate to trust, in `HEX`, instead of --tls-ca",
		field: func(t *Target) *string { return &t.Pin }, needs: brokerOrServe,
	},
	{
		name: "server-name", help: "`NAME` in the server's certificate (default: the host)",
		field: func(t *Target) *string { return &t.ServerName }, needs: brokerOrServe,
	},
	{
		name: "tls-cert", help: "`FILE` with the clients' own certificate (PEM)",
		field: func(t *Target) *string { return &t.CertFile }, isPath: true, needs: brokerOrServe,
	},
	{
		name: "tls-key", help: "`FILE` with its key (default: the file of --tls-cert)",
		field: func(t *Target) *string { return &t.KeyFile }, isPath: true, needs: []string{"tls-cert"},
	},
}

// BrokerTokenFlag is a hidden second name of --token. It also works in a trial on several machines, where --token is the
// secret of the ranks.
const BrokerTokenFlag = "broker-token"

// find returns the option with this name, or nil.
func find(name string) *option {
	if i := slices.IndexFunc(options, func(o option) bool { return o.name == name }); i >= 0 {
		return &options[i]
	}
	return nil
}

// FlagNames returns the flags that Declare adds, without the hidden one.
func FlagNames() []string {
	return phrase.Each(options, func(o option) string { return o.name })
}

// Declare adds the flags of a target to f, except those that f has as factors of a case. They store their values in t.
func (t *Target) Declare(f *pflag.FlagSet) {
	for _, o := range options {
		if o.ofCase && f.Lookup(o.name) != nil {
			continue
		}
		f.Var(flagValue{o, t}, o.name, o.help)
		if o.isBool {
			f.Lookup(o.name).NoOptDefVal = "true"
		}
		if o.alias != "" {
			f.Var(flagValue{o, t}, o.alias, o.help)
			f.Lookup(o.alias).Hidden = true
		}
	}
}

// flagValue is the value of an option in a target.
type flagValue struct {
	option
	target *Target
}

func (v flagValue) String() string { return *v.field(v.target) }
func (v flagValue) Type() string   { return phrase.Either(v.isBool, "bool", "text") }

func (v flagValue) Set(text string) error {
	if v.check != nil {
		if err := v.check(text); err != nil {
			return err
		}
	}
	*v.field(v.target) = text
	return nil
}

// notEmpty catches --broker "$URL" without such a variable, with which the bench would measure a server of its own.
func notEmpty(text string) error {
	if text == "" {
		return errors.New("the value is empty")
	}
	return nil
}

func checkBool(text string) error {
	if text != "true" && text != "false" {
		return errors.New("want true or false")
	}
	return nil
}

// Perf is the value of --broker-pprof that lets perf attach to the running server.
const Perf = "perf"

func checkPprof(text string) error {
	u, err := url.Parse(text)
	if text != Perf && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		return errors.New("want a URL such as http://127.0.0.1:6060, or " + Perf)
	}
	return nil
}

func parseTimeout(text string) (time.Duration, error) {
	d, err := quantity.ParseDuration(text)
	if err != nil {
		return 0, err
	}
	if d <= 0 {
		return 0, errors.New("want more than 0")
	}
	return d, nil
}
