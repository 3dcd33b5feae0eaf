package main

import (
	"io"

	"github.com/spf13/pflag"

	"felix/internal/settings"
	"felix/internal/workload"
	"felix/latencydemo/internal/trial/plan"
)

// options holds the parsed command line. The flags describe a workload to measure, called the case,
// how many trials (runs) of it to make, and where to store the record of each trial.
//
// Most fields hold the flag of the same name, whose help text explains it.
type options struct {
	// The input.
	args    []string
	environ []string
	flags   *pflag.FlagSet

	// What to measure.
	workload   workload.Case
	givenSizes workload.Sizes  // raw values of the size flags
	sizes      plan.Sizes      // number of messages, duration and warm-up; includes givenSizes
	config     string          // name of a YAML file with settings
	layers     settings.Layers // settings from that file and the environment
	pprof      plan.Profiles
	diagnose   bool

	// Where the broker runs, if latencydemo does not simply start it on this machine.
	serve         plan.Serve // how to start the user's own server
	externalFlags externalFlags
	external      *plan.External // a running broker; nil without --topology external
	clusterFlags  clusterFlags
	cluster       *plan.Cluster // nil for a trial on one machine
	tokenFile     string        // the external broker's token, or the cluster's shared secret

	// Repeating the case, or comparing it with a probe: a minimal stand-in for the broker.
	repeat           int
	sameProcess      bool
	against          workload.Probe
	againstTransport workload.Transport // the probe's transport
	pairs            int                // each pair is one trial of the case and one of the probe

	// The machine-wide lock that serialises measurements.
	noWait   bool
	lockHeld string // non-empty if a parent process holds the lock

	// Output.
	jsonOut string // --json
	outDir  string // --out
	session string
	verbose bool
	dryRun  bool
	version bool
}

// parseFlags reads the command line and the environment. The error is pflag.ErrHelp or a
// *cli.UsageError.
func parseFlags(args, environ []string) (*options, error) {
	o := &options{args: args, environ: environ}
	f := newFlags(o)
	f.BoolFunc(helpAllFlag, "", func(string) error { return pflag.ErrHelp }) // as pflag does for --help
	if err := parseArgs(f, args); err != nil {
		return nil, err
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	return o, nil
}

// newFlags declares every flag, each storing its value in o.
func newFlags(o *options) *pflag.FlagSet {
	f := newSilentFlagSet("latencydemo")
	f.SortFlags = false

	addCaseFlags(f, &o.workload)
	addFlags(f, o.givenSizes.Flags())
	f.Var(&o.pprof, "pprof", "profile every process; marks the run as perturbed")
	f.BoolVar(&o.diagnose, "diagnose", false, "tell what held each sender back; marks the run as perturbed")
	o.declareHiddenFlags(f)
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

	f.StringVar(&o.serve.Command, "serve", "",
		"`COMMAND` that starts the server, with {port}, {dir}, {cert} and {key}")
	f.StringVar(&o.serve.Dir, "serve-dir", "", "`DIR` in which --serve runs (default: this one)")
	o.declareExternalFlags(f)
	o.clusterFlags.declare(f)

	o.flags = f
	return f
}

// declareHiddenFlags declares the flags for "matrix ab", the command that compares two builds. The
// canary flags slow a trial on purpose, to test whether a comparison detects a slowdown.
func (o *options) declareHiddenFlags(f *pflag.FlagSet) {
	canary := &o.sizes.Canary
	f.Var(&o.sizes.Turn, "turn", "publish in turn with other trials that run at the same time")
	f.DurationVar(&canary.Delay, "canary-delay", 0, "wait after the stamp of every publish (latency cases)")
	f.DurationVar(&canary.Pause, "canary-pause", 0, "wait before the stamp of every publish (latency cases)")
	f.Float64Var(&canary.Rate, "canary-rate", 0, "most messages/s of all publishers (throughput cases)")
	for _, name := range []string{"turn", "canary-delay", "canary-pause", "canary-rate"} {
		f.Lookup(name).Hidden = true
	}
}

// spec describes the trial that the flags ask for. The trial records args as its command line.
func (o *options) spec(args []string, stderr io.Writer) plan.Spec {
	return plan.Spec{
		Case:     o.workload,
		Sizes:    o.sizes,
		YAML:     o.layers.YAML,
		YAMLName: o.layers.YAMLName,
		Environ:  o.layers.Environ,
		Pprof:    o.pprof,
		Diagnose: o.diagnose,
		Serve:    o.serve,
		External: o.external,
		Cluster:  o.cluster,
		Args:     args,
		Stderr:   stderr,
	}
}
