package ab

import (
	"slices"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/machine/sentinel"
	"felix/internal/record/store"
	"felix/matrix/internal/cmd"
)

// Options holds the command-line flags that the commands of this package share.
type Options struct {
	cmd.Options
	kind string // the name of the subcommand, such as gate.KindAB

	// What is compared.
	Base, Head             string   // commit or binary
	fromBranchPoint        bool     // base was given as BASE...HEAD
	baseSet, headSet       []string // key=value settings of each side
	BaseTarget, HeadTarget string   // file or address of the server of each side
	Repo                   string   // directory of the repository whose servers are compared; "" for Felix itself
	arms                   []string // two or more variants to compare, instead of base and head
	Bench                  string   // whose latencydemo measures: gate.BenchOwn, gate.BenchHead, or "" to choose
	allowUnknown           []string // broker settings that an older brokerd may lack
	unequal                bool     // allow sides with different delivery guarantees
	alike                  bool     // base and head are the same build on purpose
	Canary                 string   // deliberate slowdown of head, such as "20%"
	SlowBy                 float64  // canary as a fraction, such as 0.2

	baseSession, headSession *store.Session // set if Base and Head name sessions

	// How it is measured and judged.
	gate       string        // file with the pass/fail rules
	noiseFloor string        // file with the noise that the gate tolerates
	accept     string        // why every regression is accepted
	grids      []string      // lists of benchmark cases
	onlyCase   string        // name of the one case of the grids to measure
	looks      []int         // numbers of pairs after which alone the gate may stop
	Pairs      int           // number of pairs; 0 means as many as the gate needs
	NoLimits   bool          // ignore the limits of the gate, which say nothing of a difference between two builds
	sentinel   time.Duration // time between two readings of the machine's speed

	Within gate.Goal // see gate.Experiment.Within

	// Session and output.
	Resume     string // directory of the session to continue
	Markdown   string // file to append the verdict to
	Verbose    bool   // print all of the verdict
	explain    bool   // explain any verdict, without a limit of time
	NoExplain  bool   // explain nothing
	bisectExit bool   // use the exit codes of git bisect run
}

// NewFlags returns the flags of matrix ab, bound to the fields of o. The help lists the rare flags in
// the order of their definition.
func NewFlags(o *Options) *pflag.FlagSet {
	f := o.NewFlagSet(gate.KindAB)
	f.StringVar(&o.Base, "base", "", "commit or latencydemo binary to compare with (default: see --bin)")
	f.StringVar(&o.Head, "head", "", "commit or latencydemo to judge (default: checkout, or installed)")
	f.StringArrayVar(&o.baseSet, "base-set", nil, "settings of base, as `KEY=VALUE`; repeatable")
	f.StringArrayVar(&o.headSet, "head-set", nil, "settings of head, as `KEY=VALUE`; repeatable")
	f.StringVar(&o.BaseTarget, "base-target", "", "server of base: a target `FILE`, or a URL")
	f.StringVar(&o.HeadTarget, "head-target", "", "server of head: a target `FILE`, or a URL")
	f.StringArrayVar(&o.arms, "arm", nil, "one of two or more variants to compare, as `NAME:KEY=VALUE`")
	f.Var(&o.Within, "within", "go on until each case's change is known this closely, as 2%")
	f.StringVar(&o.onlyCase, "case", "", "measure only the load with this `NAME`, such as '200 streams'")
	f.StringVar(&o.accept, "accept", "", "waive every regression for this `REASON`, but no fault or limit")
	o.addSharedFlags(f)
	o.DefineCaseFlags(f)
	return f
}

// NewFlagSet makes o the options of the given subcommand.
func (o *Options) NewFlagSet(kind string) *pflag.FlagSet {
	o.kind = kind
	return cli.NewFlagSet("matrix " + kind)
}

// addSharedFlags adds the shared flags to f, apart from the named ones.
func (o *Options) addSharedFlags(f *pflag.FlagSet, but ...string) {
	o.SharedFlags().VisitAll(func(flag *pflag.Flag) {
		if !slices.Contains(but, flag.Name) {
			f.AddFlag(flag)
		}
	})
}

// SharedFlags returns the flags for the server, the builds, the gate, the timing of the trials and the session.
func (o *Options) SharedFlags() *pflag.FlagSet {
	f := cli.NewFlagSet("")
	o.DefineServerFlags(f)

	f.StringVar(&o.Bench, "bench", "", "own, or head for only the brokers (default: head's code for both)")
	f.StringSliceVar(&o.allowUnknown, "allow-unknown", nil,
		"with --bench head: broker settings that an older brokerd may lack")
	f.StringVar(&o.Repo, "repo", "", "compare the servers of commits of another repository, in `DIR`")
	f.BoolVar(&o.unequal, "unequal", false, "compare systems whose delivery guarantees differ")
	f.StringVar(&o.Canary, "canary", "", "slow head by a share, as 20%, to test that the gate then fails")
	f.StringVar(&o.Bin, "bin", "", "latencydemo to use (default: this checkout, or the installed one)")

	f.StringVar(&o.gate, "gate", "", "YAML file, thorough or history (default: presets/gate.yml)")
	f.StringVar(&o.noiseFloor, "noise-floor", "", "tolerate the noise in this `FILE`, which matrix aa has written")
	f.StringArrayVar(&o.grids, "grid", nil, "measure this `GRID` instead of the gate's; repeatable")
	f.StringArrayVar(&o.Only, "only", nil, "measure only the cases with `FACTOR=LEVELS`; repeatable")
	f.IntSliceVar(&o.looks, "looks", nil, "stop only after so many pairs, as 12,20 (default: after any)")

	f.DurationVar(&o.Budget, "budget", 0, "limit for the total time; without a verdict by then: inconclusive")
	f.DurationVar(&o.Timeout, "timeout", 0, "kill a trial after this time (default: 4 x estimate, at least 2m)")
	f.DurationVar(&o.Cooldown, "cooldown", 200*time.Millisecond, "pause before each trial (in turns or storing nothing: if given)")
	f.DurationVar(&o.sentinel, "sentinel", sentinel.DefaultEvery, "time between readings of the machine's speed; 0: none")
	f.Uint64Var(&o.Seed, "seed", 0, "seed of the random order (default: a new one)")

	f.StringVar(&o.SessionDir, "session", "", "keep the session in `DIR` (default: a new one in --results)")
	f.StringVar(&o.SessionFile, "session-file", "", "write the path of the session's directory to this `FILE`")
	f.StringVar(&o.Resume, "resume", "", "continue the session in this `DIR`; recorded pairs are kept")
	f.StringVar(&o.Results, "results", "results", "directory that holds the sessions")
	f.StringVar(&o.Markdown, "markdown", "", "append the verdict as Markdown to this `FILE`")
	f.BoolVarP(&o.Verbose, "verbose", "v", false, "print all rows and details of the verdict")
	f.BoolVar(&o.explain, "explain", false, "say why head differs, whatever the verdict and however long it takes")
	f.BoolVar(&o.NoExplain, "no-explain", false, "only judge; do not say why head differs")
	o.DefineNoReport(f)
	f.BoolVar(&o.Calibrate, "calibrate", false, "test the bench first, and mark trials outside its range")
	f.BoolVar(&o.NoWait, "no-wait", false, "fail if another measurement is running, instead of waiting for it")
	f.BoolVar(&o.DryRun, "dry-run", false, "print the plan, but build and run nothing")
	f.BoolVar(&o.bisectExit, "bisect-exit", false, "exit with 125 instead of 2 or 3, for git bisect run")
	return f
}

// Help returns the help of matrix ab. It lists the rare flags only if all is set.
func Help(all bool) string {
	const common = "base head head-set head-target arm within case explain " + commonFlags + " repo build"
	return abHelpIntro + cmd.FlagHelp(NewFlags(&Options{}), all, common) + abHelpSettings + helpFooter(all)
}

func helpFooter(all bool) string {
	if all {
		return abHelpMethod + abExitCodes
	}
	return abExitCodes
}

// commonFlags are in the plain help of every comparison.
const commonFlags = "gate grid only budget session label markdown resume dry-run target system serve"

const abHelpIntro = `matrix ab measures two builds, servers or settings in pairs, and judges whether head is worse.

  matrix ab main                            is this checkout worse than main?
  matrix ab main...HEAD                     is this branch worse than where it has left main?
  matrix ab v1.2 HEAD --gate gate.yml       two commits, by your own rules
  matrix ab v1.2 --gate history             every case of a grid, beside a fixed base
  matrix ab SESSION SESSION                 what two sessions of matrix run have left unclear
  matrix ab --head-set broker.KEY=VALUE     two settings
  matrix ab --base-target URL --head-target URL --payload 1KiB --rate 1000
  matrix ab --repo DIR --build COMMAND --serve COMMAND --system NAME BASE HEAD
  matrix ab --arm before: --arm fix:KEY=VALUE --arm reverted:

`

const abHelpSettings = `
A KEY is a flag of the case, such as payload, or broker.KEY, client.KEY, transport.KEY or env.NAME.
Commas separate settings. With --arm, every two variants are compared; the first is the baseline.
`

const abHelpMethod = `
The flags of a case, such as --payload or --workload, give one case to measure in place of the
gate's grids. With --grid, they apply to every case. The rules of the gate still apply.

If the harness has changed, base is built with that of head. With --bench own, each build
measures itself. With --bench head, the latencydemo of head measures the brokerd of every build.

Each pair is one trial of each build or setting, in balanced random order. If a case publishes one
message at a time, or has --load saturate, both run at the same time and take turns. The first pair
of every case is discarded.
`

const abExitCodes = "exit codes: 0 pass; 1 a regression; 2 cannot judge; 3 inconclusive\n"
