package run

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/felix/settings"
	"felix/internal/judge/absolute"
	"felix/internal/plan/deployment"
	"felix/internal/plan/omb"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/session/lookup"
	"felix/internal/small/quantity"
	"felix/internal/small/secret"
	"felix/matrix/internal/cmd"
)

// runOptions holds the command-line flags of matrix run, which measures each cell of a grid several times and
// prints a table. For example:
//
//	matrix run --grid fast --only preset=P1_hash --trials 3
//
// newRunFlags has the help text of each flag.
type runOptions struct {
	cmd.Options

	// What to measure.
	grid   string   // name of a built-in grid, or path of a YAML file
	set    []string // parameter overrides, such as "payload=0,256"
	config string   // YAML file with settings of Felix; an absolute path once the flags are parsed
	trials int      // measurements per cell; 0 means the grid's default
	resume bool     // continue an earlier session instead of starting one
	name   string   // the session to continue, as package lookup takes it

	// What follows the table.
	explain  bool // answer the grid's questions
	verbose  bool // print every trial, and the details of an investigation
	capacity bool // search the capacity of each system
	limits   absolute.Limits

	target deployment.Target // Options.Target with its file, or the target of the resumed session

	// How to run the trials.
	order       string        // OrderRandom or OrderListed
	waitQuiet   time.Duration // maximum wait for an idle machine before each trial
	retries     int           // maximum number of retries of a trial that crashed or hung
	repeatNoisy int           // maximum number of repeats of a trial that other programs disturbed
	launch      string        // command that starts a trial on several machines; "" means this machine
}

// defaultGrid has one cell: the case of latencydemo without flags.
const defaultGrid = "default"

// newRunFlags returns the flags of matrix run, bound to the fields of o.
func newRunFlags(o *runOptions) *pflag.FlagSet {
	f := cli.NewFlagSet("matrix run")

	// What to measure.
	f.StringVar(&o.grid, "grid", "", "built-in `GRID`, or YAML file (default: the case of the flags)")
	f.StringArrayVar(&o.set, "set", nil, "set `FACTOR=LEVELS` in the whole grid, as payload=0,256; repeatable")
	f.StringArrayVar(&o.Only, "only", nil, "measure only the cases with `FACTOR=LEVELS`; repeatable")
	f.StringVar(&o.config, "config", "", "YAML `FILE` of settings")
	f.IntVar(&o.trials, "trials", 0, "trials of every case (default: the number in the grid)")

	o.DefineServerFlags(f)

	// Where the results go.
	f.StringVar(&o.SessionDir, "session", "", "keep the session in `DIR` (default: a new one in --results)")
	f.StringVar(&o.Results, "results", "results", "directory that holds the sessions")
	f.StringVar(&o.SessionFile, "session-file", "", "write the path of the session's directory to this `FILE`")
	f.BoolVar(&o.explain, "explain", false, "at the end, answer the questions that the grid asks")
	f.BoolVar(&o.capacity, "capacity", false, "at the end, search each system's highest rate with "+capacitySLO)
	f.Var(&o.limits, "limit", "exit with 3 unless this holds, as 'p99 < 5ms'; repeatable")
	f.BoolVarP(&o.verbose, "verbose", "v", false, "print every trial, and all details of an investigation")
	o.DefineNoReport(f)
	f.Var(resumeFlag{o}, "resume", "continue a session; recorded trials are not run again")
	f.Lookup("resume").NoOptDefVal = "true"

	// Order and timing of the trials.
	f.StringVar(&o.order, "order", cmd.OrderRandom, "order of cases: random, or listed as in the grid")
	f.Uint64Var(&o.Seed, "seed", 0, "seed of the random order (default: a new one)")
	f.DurationVar(&o.Timeout, "timeout", 0, "kill a trial after this time (default: 4 x estimate, at least 2m)")
	f.DurationVar(&o.Cooldown, "cooldown", 500*time.Millisecond, "pause before each trial (fresh servers that store nothing: if given)")
	f.DurationVar(&o.waitQuiet, "wait-quiet", 0, "before each trial, wait up to this long for a quiet machine")
	f.DurationVar(&o.Budget, "budget", 0, "limit for the total time; if short, every case gets fewer trials")

	// Protection against unreliable trials.
	f.IntVar(&o.retries, "retries", 2, "retries of a trial that crashed, hung or left no record")
	f.IntVar(&o.repeatNoisy, "repeat-noisy", 0, "at the end, repeat each noisy trial up to this many times")
	f.BoolVar(&o.Calibrate, "calibrate", false, "test the bench first, and mark trials outside its range")

	// Whether, where and with which binary to start.
	f.BoolVar(&o.NoWait, "no-wait", false, "fail if another measurement is running, instead of waiting for it")
	f.BoolVar(&o.DryRun, "dry-run", false, "print the cases and the estimated duration, but run nothing")
	f.StringVar(&o.launch, "launch", "", "`COMMAND` that starts multi-machine trials, as 'srun -N2 -n2 -c8'")
	f.StringVar(&o.Bin, "bin", "", "latencydemo to use (default: this checkout, or the installed one)")
	o.DefineCaseFlags(f)
	return f
}

// resumeFlag takes the name of a session, as in the other commands, or the value of a switch.
type resumeFlag struct{ *runOptions }

func (resumeFlag) Type() string     { return "SESSION" }
func (r resumeFlag) String() string { return strconv.FormatBool(r.resume) }

func (r resumeFlag) Set(value string) (err error) {
	if r.resume, err = quantity.ParseBool(value); err != nil && value != "" {
		r.resume, r.name, err = true, value, nil
	}
	return err
}

// Help returns the help text of matrix run. If all is set, it includes the rarely used flags.
func Help(all bool) string {
	const common = "grid set only duration trials budget session label resume dry-run explain no-report broker target token tls-ca system serve"
	return `matrix run runs every case of a grid, several trials each, and ends with a table and a report.

  matrix run --grid quick                        a few minutes, then the table
  matrix run --set payload=256,4096              the default case with two payloads
  matrix run --grid fast --only fanout=1         some cases of a grid
  matrix run --grid quick --duration 2s          a flag of latencydemo applies to every case
  matrix run --grid quick --broker nats://HOST   a server that runs already
  matrix run --resume [SESSION]                  continues a session that was stopped
  matrix rank nats redis                         ranks servers, which matrix run does not

` + cmd.FlagHelp(newRunFlags(&runOptions{}), all, common) + "\n" + lookup.Help + `
The first Ctrl-C finishes and records the running trial, and prints how to resume. The second one
stops at once.
--resume repeats interrupted trials, and failed ones that have retries left. All records are kept.
`
}

// parseRun parses the command line of matrix run. It rejects unknown flags, invalid values and
// contradictory flags.
func parseRun(args []string) (*runOptions, error) {
	o := &runOptions{}
	f := newRunFlags(o)
	if err := o.Parse(f, args); err != nil {
		return nil, err
	}
	args = f.Args()
	if o.resume && o.name == "" && len(args) > 0 {
		o.name, args = args[0], args[1:]
	}
	if len(args) > 0 {
		return nil, cli.Usagef("give flags only, which start with --; matrix run --help lists them",
			"unexpected argument %q", args[0])
	}
	isFactor := func(set string) bool {
		return !strings.HasPrefix(set, workload.VariablePrefix) || !secret.IsMasked(secret.Args([]string{"--set", set})[1])
	}
	if o.resume && cmp.Or(o.name, o.SessionDir) != "" && o.grid == "" && !o.describesCase() && !slices.ContainsFunc(o.set, isFactor) {
		for _, set := range o.set { // which only repeats what the session has not stored
			o.TakeLevels(strings.TrimPrefix(set, workload.VariablePrefix))
		}
		o.set = nil
	}
	if o.resume && o.grid == "" && len(o.set) == 0 && !o.describesCase() {
		o.TakeCommands()
	}
	o.launch = strings.TrimSpace(o.launch)         // so that a blank command counts as empty
	namesServer := !o.Target.IsZero() && !o.resume // with --resume, it only repeats a secret
	if o.grid == "" && (len(o.set) > 0 || o.FirstCaseFlag() != "" || namesServer || o.config != "" && !o.resume) {
		o.grid = defaultGrid
	}
	if err := o.checkValues(); err != nil {
		return nil, err
	}
	if err := o.checkCombination(); err != nil {
		return nil, err
	}
	if err := o.CheckNotEmpty(); err != nil {
		return nil, err
	}
	if err := cmp.Or(o.checkLaunch(), o.findConfig(), o.ReadCase(omb.SearchByRamp)); err != nil {
		return nil, err
	}
	return o, o.CheckSetOnce(o.allSet(), "--set or --launch")
}

// describesCase reports whether a flag describes the case. With the name of a session, --fault only repeats a command.
func (o *runOptions) describesCase() bool {
	named := o.name != "" || o.SessionDir != ""
	return slices.ContainsFunc(cmd.GivenFlags(o.Flags), func(f *pflag.Flag) bool { return caseflags.Is(f) && (f.Name != "fault" || !named) })
}

// findConfig checks that the file of --config can be read, and names it so that a trial finds it from any directory.
func (o *runOptions) findConfig() (err error) {
	if o.config == "" {
		return nil
	}
	if _, err := settings.LayersFor(o.config, nil); err != nil {
		return cli.Usagef("give a YAML file of settings with --config", "%w", err)
	}
	o.config, err = filepath.Abs(o.config)
	return err
}

// allSet returns the values of --set, and what --launch implies.
func (o *runOptions) allSet() []string {
	if o.launch == "" {
		return o.set
	}
	return append(slices.Clone(o.set), "topology="+workload.TopologyCluster.String())
}

// checkValues rejects an unknown order, and numbers and durations that are too small.
func (o *runOptions) checkValues() error {
	const hint = "leave the flag out for the default"
	switch {
	case o.order != cmd.OrderRandom && o.order != cmd.OrderListed:
		return cli.Usagef("leave --order out for a random order",
			"--order %q: want %s or %s", o.order, cmd.OrderRandom, cmd.OrderListed)
	case o.Flags.Changed("trials") && o.trials < 1:
		return cli.Usagef(hint, "--trials %d: want at least 1", o.trials)
	case o.trials > store.MaxTrials:
		return cli.Usagef(hint, "--trials %d: want at most %d", o.trials, store.MaxTrials)
	case o.retries < 0:
		return cli.Usagef(hint, "--retries %d: want at least 0", o.retries)
	case o.repeatNoisy < 0:
		return cli.Usagef(hint, "--repeat-noisy %d: want at least 0", o.repeatNoisy)
	}
	return o.CheckDurations()
}

// checkCombination rejects flags that are missing or contradictory.
func (o *runOptions) checkCombination() error {
	switch {
	case o.name != "" && o.SessionDir != "":
		return cli.Usagef("leave --session out", "--resume %s and --session %s both name the session", o.name, o.SessionDir)
	case o.grid == "" && !o.resume:
		return cli.Usagef(cmd.GridHint()+"; or vary the default case, as --set payload=256,1024", "--grid is missing")
	case o.grid == "" && len(o.Only) > 0:
		return cli.Usagef("add --grid, or leave --only out to resume with the session's own grid", "--only needs --grid")
	case o.resume && o.Bin != "":
		return cli.Usagef("leave --bin out",
			"--bin cannot be used with --resume, which uses the session's own binary")
	case o.resume && o.DryRun && o.SessionDir == "" && o.name == "":
		return cli.Usagef("write --resume SESSION", "--resume with --dry-run needs the name of the session")
	}
	return nil
}

// checkLaunch rejects --launch in combination with flags that apply only to the local machine.
func (o *runOptions) checkLaunch() error {
	if o.launch == "" {
		return nil
	}
	var localFlag string
	switch {
	case o.waitQuiet > 0:
		localFlag = "wait-quiet"
	case o.Calibrate:
		localFlag = "calibrate"
	case o.NoWait:
		localFlag = "no-wait"
	default:
		return nil
	}
	return cli.Usagef("leave it out",
		"--%s concerns this machine, but --launch runs the trials on others", localFlag)
}
