package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/settings"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial"
)

// options holds the parsed command line. The flags describe a case (the workload to measure), how many trials (runs) of the
// case to make, and where to store the record of each trial.
type options struct {
	args  []string // the command line
	flags *pflag.FlagSet

	workload workload.Case // what to measure
	sizes    trial.Sizes   // number of messages, duration and warm-up
	serve    trial.Serve   // --serve: how to start the user's own server

	givenSizes workload.Sizes // raw values of the size flags; readSizes copies the values into sizes

	pprof    trial.Profiles
	diagnose bool

	repeat           int
	sameProcess      bool
	against          workload.Probe     // the probe (a minimal stand-in for the broker) to compare with
	againstTransport workload.Transport // the probe's transport
	pairs            int                // number of pairs, each one trial of the case and one of the probe

	noWait   bool
	lockHeld string // non-empty if a parent process holds the machine-wide lock that serialises measurements

	jsonOut, outDir, session string // where the results go
	dryRun, version, verbose bool

	config string          // name of a YAML file with settings
	layers settings.Layers // settings from the config file and the environment

	// A broker that is already running.
	broker, tenant, namespace, stream string
	tlsCA, tlsPin, serverName, admin  string
	external                          *trial.External // built from the flags above; nil without --topology external

	// A trial on several machines.
	clusterFlags clusterFlags
	cluster      *trial.Cluster // built from clusterFlags; nil for a trial on one machine

	tokenFile string // --token: the external broker's token, or the cluster's shared secret
}

// parseFlags reads the command line and the environment. The error is pflag.ErrHelp or a *cli.UsageError.
func parseFlags(args, environ []string) (*options, error) {
	o := &options{args: args}
	f := newFlags(o)
	f.BoolFunc(helpAllFlag, "", func(string) error { return pflag.ErrHelp }) // as pflag does for --help
	if err := parseArgs(f, args); err != nil {
		return nil, err
	}
	if err := o.readWords(f.Args()); err != nil {
		return nil, err
	}
	if f.Changed("json") && o.jsonOut == "" {
		return nil, cli.Usagef("give a file, or - for stdout", "--json is empty")
	}
	if o.dryRun && f.Changed("json") && !o.jsonToStdout() {
		return nil, cli.Usagef("use --json - to print the plan as JSON",
			"--json %s cannot be used with --dry-run, which makes no record", o.jsonOut)
	}
	if err := o.checkRepeat(); err != nil {
		return nil, err
	}
	if err := o.readLockHeld(environ); err != nil {
		return nil, err
	}
	if f.Changed("payload-mix") && f.Changed("payload") {
		return nil, cli.Usagef("leave one of them out", "--payload cannot be used with --payload-mix")
	}
	if err := o.readAgainst(); err != nil {
		return nil, err
	}
	if err := o.readSizes(); err != nil {
		return nil, err
	}
	if err := o.checkPprof(); err != nil {
		return nil, err
	}
	if err := o.readCluster(os.Getenv); err != nil {
		return nil, err
	}
	if err := o.readExternal(environ); err != nil {
		return nil, err
	}
	var err error
	if o.layers, err = settings.LayersFor(o.config, environ); err != nil {
		return nil, cli.Usagef("give a YAML file of settings with --config", "%w", err)
	}
	return o, nil
}

// readWords parses the positional arguments: an optional "cluster", then an optional probe, such as "probe relay".
func (o *options) readWords(words []string) error {
	const (
		flagsHint = "flags start with --; latencydemo --help-all lists them"
		probeHint = "write it as: latencydemo probe relay --payload 4096 --batch 64"
	)
	if len(words) > 0 && words[0] == clusterWord {
		if o.flags.Changed("topology") && o.workload.Topology != workload.TopologyCluster {
			return cli.Usagef("leave --topology out", "--topology %s cannot be used on several machines", o.workload.Topology)
		}
		o.workload.Topology, words = workload.TopologyCluster, words[1:]
	}
	switch {
	case len(words) == 0:
		return nil
	case words[0] != workload.ProbeWord:
		return cli.Usagef(flagsHint, "unexpected argument %q", words[0])
	case len(words) == 1:
		return cli.Usagef(probeHint, "probe needs a name: raw, relay, echo or echo-relay")
	case len(words) > 2:
		return cli.Usagef(flagsHint, "unexpected argument %q", words[2])
	}
	if err := o.workload.Probe.Set(words[1]); err != nil || o.workload.Probe == workload.ProbeNone {
		return cli.Usagef(probeHint, "probe %q: want raw, relay, echo or echo-relay", words[1])
	}
	return nil
}

// checkRepeat checks --repeat and --same-process.
func (o *options) checkRepeat() error {
	switch {
	case o.repeat < 1:
		return cli.Usagef("leave it out for one trial", "--repeat %d: want at least 1", o.repeat)
	case o.sameProcess && o.repeat == 1:
		return cli.Usagef("add --repeat N, or leave --same-process out", "--same-process needs --repeat 2 or more")
	}
	return nil
}

// readLockHeld reads the environment variable that a parent process sets when it holds the machine-wide lock.
func (o *options) readLockHeld(environ []string) error {
	o.lockHeld, _ = lookupEnv(environ, host.LockHeldEnv)
	if o.lockHeld != "" && o.lockHeld != host.LockHeld {
		return cli.Usagef("unset this variable: only matrix and latencydemo may set it, for the processes that they start",
			"%s=%q: want %q", host.LockHeldEnv, o.lockHeld, host.LockHeld)
	}
	return nil
}

// lookupEnv is like os.LookupEnv, but searches environ. If name occurs more than once, the last value wins.
func lookupEnv(environ []string, name string) (value string, ok bool) {
	for _, variable := range environ {
		if v, found := strings.CutPrefix(variable, name+"="); found {
			value, ok = v, true
		}
	}
	return value, ok
}

// readSizes completes o.sizes and validates the --canary flags, which slow a trial on purpose.
func (o *options) readSizes() error {
	o.sizes.Take(o.givenSizes)
	canary := o.sizes.Canary
	const hint = "leave it out to run at full speed"
	switch {
	case o.flags.Changed("canary-rate") && canary.Rate <= 0:
		return cli.Usagef(hint, "--canary-rate %v: want messages per second, more than 0", canary.Rate)
	case o.flags.Changed("canary-delay") && canary.Delay <= 0:
		return cli.Usagef(hint, "--canary-delay %v: want more than 0", canary.Delay)
	case o.flags.Changed("canary-pause") && canary.Pause <= 0:
		return cli.Usagef(hint, "--canary-pause %v: want more than 0", canary.Pause)
	}
	return nil
}

// checkPprof rejects --pprof in a comparison, because profiling distorts the figures. It also rejects --pprof if one profile
// would cover several trials, or if there is no output directory.
func (o *options) checkPprof() error {
	switch {
	case len(o.pprof) == 0:
		return nil
	case o.against != workload.ProbeNone:
		return cli.Usagef("profile the case and the probe in runs of their own",
			"--pprof %s cannot be used with --against %s: profiling would distort the ratios", &o.pprof, o.against)
	case o.sameProcess && slices.ContainsFunc(o.pprof, trial.Profile.Accumulates):
		return cli.Usagef("leave --same-process out, or use only cpu and trace",
			"--pprof %s with --same-process: heap, block and mutex profiles would include earlier trials", &o.pprof)
	case o.outDir == "" && o.session == "":
		return cli.Usagef("add --session DIR or --out DIR", "--pprof %s needs a directory for its files", &o.pprof)
	}
	return nil
}

// newFlags declares every flag. The flag set prints nothing, because the caller prints the errors.
func newFlags(o *options) *pflag.FlagSet {
	f := pflag.NewFlagSet("latencydemo", pflag.ContinueOnError)
	f.SortFlags = false
	f.Usage = func() {}
	f.SetOutput(io.Discard)

	addCaseFlags(f, &o.workload)
	addFlags(f, o.givenSizes.Vars())

	f.Var(&o.pprof, "pprof", "profile every process; marks the run as perturbed")
	f.BoolVar(&o.diagnose, "diagnose", false, "tell what held each sender back; marks the run as perturbed")
	// The next four flags are hidden: only "matrix ab" uses them. A canary tests whether a comparison detects a slowdown.
	f.Var(&o.sizes.Turn, "turn", "publish in turn with other trials that run at the same time")
	f.DurationVar(&o.sizes.Canary.Delay, "canary-delay", 0, "wait after the stamp of every publish (latency cases)")
	f.DurationVar(&o.sizes.Canary.Pause, "canary-pause", 0, "wait before the stamp of every publish (latency cases)")
	f.Float64Var(&o.sizes.Canary.Rate, "canary-rate", 0, "most messages/s of all publishers (throughput cases)")
	for _, name := range []string{"turn", "canary-delay", "canary-pause", "canary-rate"} {
		f.Lookup(name).Hidden = true
	}
	f.StringVar(&o.config, "config", "", "YAML `FILE` of settings")
	f.StringVar(&o.jsonOut, "json", "", "append the record, one JSON line, to `FILE`; - prints it on stdout")
	f.StringVar(&o.outDir, "out", "", "`DIR` for time series, histograms and profiles")
	f.StringVar(&o.session, "session", "", "keep the record and its files in the session in this `DIR`")
	f.IntVar(&o.repeat, "repeat", 1, "trials of the case, each in a fresh process")
	f.BoolVar(&o.sameProcess, "same-process", false, "run all trials of --repeat in one process")
	f.Var(&o.against, "against", "compare the case with this probe")
	f.IntVar(&o.pairs, "pairs", 0, "pairs to run with --against; a first extra pair is discarded")
	f.BoolVar(&o.noWait, "no-wait", false, "fail if another measurement is running, instead of waiting for it")
	f.BoolVar(&o.dryRun, "dry-run", false, "print the case and all settings, but run nothing; --json -: as JSON")
	f.BoolVarP(&o.verbose, "verbose", "v", false, "print everything that was measured, not only what stands out")
	f.BoolVar(&o.version, "version", false, "print the identity of this build; --json -: as JSON")

	f.StringVar(&o.serve.Command, "serve", "", "`COMMAND` that starts the server, with {port}, {dir}, {cert} and {key}")
	f.StringVar(&o.serve.Dir, "serve-dir", "", "`DIR` in which --serve runs (default: this one)")
	f.StringVar(&o.broker, "broker", "", "address of the broker, as `HOST:PORT`")
	f.StringVar(&o.tenant, "tenant", "t1", "tenant on that broker")
	f.StringVar(&o.namespace, "namespace", "default", "namespace of the stream")
	f.StringVar(&o.stream, "stream", "latency", "first stream; --streams adds STREAM-1, STREAM-2 …")
	f.StringVar(&o.tokenFile, "token", "", "`FILE` with the tenant's token")
	f.StringVar(&o.tlsCA, "tls-ca", "", "`FILE` with the certificate to trust (PEM)")
	f.StringVar(&o.tlsPin, "tls-pin", "", "SHA-256 of the certificate to trust, in hex, instead of --tls-ca")
	f.StringVar(&o.serverName, "server-name", "", "host name in the broker's certificate (default localhost)")
	f.StringVar(&o.admin, "broker-admin", "", "`URL` of the broker's admin page, to read how much it dropped")
	o.clusterFlags.declare(f)
	o.flags = f
	return f
}

// addCaseFlags declares the flags that describe a case, and resets c to the default case.
func addCaseFlags(f *pflag.FlagSet, c *workload.Case) {
	*c = workload.NewCase()
	addFlags(f, c.Vars())
}

func addFlags(f *pflag.FlagSet, flags []workload.Flag) {
	for _, v := range flags {
		f.Var(v.Value, v.Name, v.Help)
		if v.Value.Type() == "bool" {
			f.Lookup(v.Name).NoOptDefVal = "true" // the flag needs no value
		}
	}
}

// parseArgs parses args. The error is pflag.ErrHelp or a *cli.UsageError.
func parseArgs(f *pflag.FlagSet, args []string) error {
	err := f.Parse(args)
	if err == nil || errors.Is(err, pflag.ErrHelp) {
		return err
	}
	if bad := (*pflag.InvalidValueError)(nil); errors.As(err, &bad) { // pflag's message would repeat the value
		cause := strings.TrimPrefix(bad.Unwrap().Error(), strconv.Quote(bad.GetValue())+": ")
		err = fmt.Errorf("--%s %s: %s", bad.GetFlag().Name, bad.GetValue(), cause)
	}
	return cli.Usagef(flagHint(f, args), "%w", err)
}

// flagHint returns a hint for a parse error. For an unknown flag it suggests the most similar known flag.
func flagHint(f *pflag.FlagSet, args []string) string {
	var names []string
	f.VisitAll(func(fl *pflag.Flag) { names = append(names, fl.Name) })
	for _, a := range args {
		name, ok := strings.CutPrefix(a, "--")
		name, _, _ = strings.Cut(name, "=")
		if ok && name != "" && f.Lookup(name) == nil {
			if suggestion := settings.Nearest(name, names); suggestion != "" {
				return fmt.Sprintf("did you mean --%s?", suggestion)
			}
		}
	}
	return "latencydemo --help-all lists the flags and their values"
}

// spec returns the specification of the trial that the flags describe. The trial records args as its command line.
func (o *options) spec(args []string, stderr io.Writer) trial.Spec {
	return trial.Spec{
		Case: o.workload, Sizes: o.sizes, External: o.external, YAML: o.layers.YAML, YAMLName: o.layers.YAMLName,
		Environ: o.layers.Environ, Args: args, Stderr: stderr, Pprof: o.pprof, Diagnose: o.diagnose, Serve: o.serve,
		Cluster: o.cluster,
	}
}
