package options

import (
	"io"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/felix/settings"
	"felix/internal/judge/absolute"
	"felix/internal/machine/remains"
	"felix/internal/plan/advice"
	"felix/internal/plan/deployment"
	"felix/internal/plan/omb"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/session"
	"felix/latencydemo/internal/trial/runplan"
)

// Options holds the parsed command line. The flags describe a workload to measure, called the case,
// how many trials (runs) of it to make, and where to store the record of each trial.
//
// Most fields hold the flag of the same name, whose help text explains it.
type Options struct {
	// The input.
	Args    []string
	environ []string
	Flags   *pflag.FlagSet

	// What to measure.
	Workload   workload.Case
	GivenSizes workload.Sizes  // raw values of the size flags
	Sizes      runplan.Sizes   // number of messages, duration and warm-up; includes GivenSizes
	config     string          // name of a YAML file with settings
	Layers     settings.Layers // settings from that file and the environment
	Reading    *omb.Reading    // of the workload file; nil if there is none
	pprof      runplan.Profiles
	diagnose   bool

	// Where the broker runs, if latencydemo does not simply start it on this machine.
	Target       deployment.Target
	serve        runplan.Serve     // how to start the user's own server
	external     *runplan.External // a running broker; nil without --broker
	path         *runplan.Path     // nil without --sub-stream
	login        runplan.Login
	clusterFlags clusterFlags
	cluster      *runplan.Cluster // nil for a trial on one machine
	tokenFile    string           // the server's token, or the cluster's shared secret
	HoldServer   bool             // start the server for the trials of other processes
	held         *runplan.Held    // the server that another process has started for this trial

	// Repeating the case, or comparing it with a probe: a minimal stand-in for the broker.
	Repeat           int
	SameProcess      bool
	Against          workload.Probe
	AgainstTransport workload.Transport // the probe's transport
	Pairs            int                // each pair is one trial of the case and one of the probe

	// The machine-wide lock that serialises measurements.
	NoWait   bool
	LockHeld string // non-empty if a parent process holds the lock

	Server *store.Revision // the commit of the server of --serve, if BuildServer has found one

	leftOut advice.Change // the flags of Flags that do not count; see without

	storedIn  string // see StoredIn
	sessionID string // of a session that this command may begin

	// Output.
	Limits  absolute.Limits
	Report  bool
	JSONOut string // --json
	OutDir  string // --out
	Session string
	Label   session.Label
	Verbose bool
	DryRun  bool
	Check   bool
	Remove  string
	Version bool
}

// Parse reads the command line and the environment. The error is pflag.ErrHelp or a
// *cli.UsageError.
func Parse(args, environ []string) (*Options, error) {
	o := &Options{Args: args, environ: environ}
	f := newFlags(o)
	if err := ParseArgs(f, args); err != nil {
		return nil, err
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	return o, nil
}

// newFlags declares every flag, each storing its value in o.
func newFlags(o *Options) *pflag.FlagSet {
	f := cli.NewFlagSet("latencydemo")

	caseflags.AddAll(f, &o.Workload, &o.GivenSizes)
	f.Var(&o.pprof, "pprof", "profile every process; marks the run as perturbed")
	f.BoolVar(&o.diagnose, "diagnose", false, "tell what held each sender back; marks the run as perturbed")
	f.BoolVar(&o.Sizes.TraceWrites, "trace-writes", false, "trace Felix's writes to one subscriber; marks the run as perturbed")
	o.declareHiddenFlags(f)
	declareOriginalFlags(f)
	f.StringVar(&o.config, "config", "", "YAML `FILE` of settings")

	f.Var(&o.Limits, "limit", "exit with 3 unless this holds, as 'p99 < 5ms'; repeatable")
	f.BoolVar(&o.Report, "report", false, "end with an HTML page, in --session or a new session in results/")
	f.StringVar(&o.JSONOut, "json", "", "append the record, one JSON line, to `FILE`; - prints it on stdout")
	f.StringVar(&o.OutDir, "out", "", "`DIR` for time series, histograms and profiles")
	f.StringVar(&o.Session, "session", "", "keep the record and its files in the session in this `DIR`")
	f.Var(&o.Label, "label", session.LabelHelp)

	f.IntVar(&o.Repeat, "trials", 1, "trials of the case, each in a fresh process")
	f.BoolVar(&o.SameProcess, "same-process", false, "run all trials of --trials in one process")
	f.Var(&o.Against, "against", "compare the case with this probe")
	f.IntVar(&o.Pairs, "pairs", 0, "pairs to run with --against; a first extra pair is discarded")

	f.BoolVar(&o.NoWait, "no-wait", false, "fail if another measurement is running, instead of waiting for it")
	f.BoolVar(&o.DryRun, "dry-run", false, "print the case and all settings, but run nothing; --json -: as JSON")
	f.BoolVarP(&o.Verbose, "verbose", "v", false, "print everything that was measured, not only what stands out")
	f.BoolVar(&o.Version, "version", false, "print the identity of this build; --json -: as JSON")

	o.DeclareTarget(f)
	f.BoolVar(&o.Check, "check", false, "only connect the clients, log in and send a few messages")
	f.StringVar(&o.Remove, remains.RemoveFlag, "", "only remove what the run with this `ID` has left on the server")
	o.clusterFlags.declare(f)

	return f
}

// declareHiddenFlags declares the flags for "matrix ab", the command that compares two builds. The
// canary flags slow a trial on purpose, to test whether a comparison detects a slowdown.
func (o *Options) declareHiddenFlags(f *pflag.FlagSet) {
	canary := &o.Sizes.Canary
	f.Var(&o.Sizes.Turn, "turn", "publish in turn with other trials that run at the same time")
	f.BoolVar(&o.Sizes.Turn.Sliced, "slices", false, "with --turn: publish in the slices that the parent hands out")
	f.BoolVar(&o.Sizes.Turn.Concurrent, "abreast", false, "with --turn: publish all the time, and begin each phase with the others")
	f.BoolVar(&o.Sizes.Turn.Lingers, "linger", false, "with --turn: wait for the others before and after measuring")
	f.DurationVar(&canary.Delay, "canary-delay", 0, "wait after the stamp of every publish (latency cases)")
	f.DurationVar(&canary.Pause, "canary-pause", 0, "wait before the stamp of every publish (latency cases)")
	f.Float64Var(&canary.Rate, "canary-rate", 0, "most messages/s of all publishers (throughput cases)")
	f.BoolVar(&o.HoldServer, session.HoldFlag, false, "start the server, and leave it up until the end of stdin")
	for _, name := range []string{session.HoldFlag, "turn", "slices", "abreast", "linger", "canary-delay", "canary-pause", "canary-rate"} {
		f.Lookup(name).Hidden = true
	}
}

// Spec describes the trial that the flags ask for. The trial records args as its command line.
func (o *Options) Spec(args []string, stderr io.Writer) runplan.Spec {
	sizes := o.Sizes
	if text, learned := lookupEnv(o.environ, session.ClimbEnv); learned {
		if climb, err := time.ParseDuration(text); err == nil { // otherwise the trial finds it out
			sizes.Climb = &climb
		}
	}
	if text, learned := lookupEnv(o.environ, session.LeadEnv); learned {
		sizes.UsualLead, _ = strconv.ParseInt(text, 10, 64) // with 0, the lead has no such bound
	}
	_, sizes.SharesProfile = lookupEnv(o.environ, session.SharedProfileEnv)
	return runplan.Spec{
		Case:     o.Workload,
		Sizes:    sizes,
		YAML:     o.Layers.YAML,
		YAMLName: o.Layers.YAMLName,
		Environ:  o.Layers.Environ,
		Pprof:    o.pprof,
		Diagnose: o.diagnose,
		Serve:    o.serve,
		Held:     o.held,
		External: o.external,
		Path:     o.path,
		Login:    o.login,
		Remains:  o.remainsServer(),
		Remove:   o.Remove,
		Cluster:  o.cluster,
		Args:     args,
		Stderr:   stderr,

		AllowUnchecked: o.Target.Unchecked(),
		InSession:      o.HasParent(),
	}
}
