package main

import (
	"cmp"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/session"
)

// abOptions holds the command-line flags of matrix ab, which checks whether a new build (head) is slower than an old build
// (base), and of matrix aa, which compares a build with itself. newABFlags has the help text of each flag.
type abOptions struct {
	commonOptions
	aa               bool     // the command is matrix aa
	base, head       string   // commit or binary
	baseSet, headSet []string // key=value settings of each side
	gate             string   // file with the pass/fail rules
	grids            []string // lists of cells (benchmark cases)
	looks            []int    // pair counts at which the gate tries to decide
	pairs            int      // number of pairs (one trial of each side); 0 means up to the last look
	arms             []string // three or more variants to compare, instead of base and head
	bench            string
	allowUnknown     []string
	noiseFloor       string
	resume           string
	canary           string        // deliberate slowdown of head, such as "20%"
	sentinel         time.Duration // duration of each speed check of the machine
	markdown         string
	bisectExit       bool
	explain          bool
	noExplain        bool
	unequal          bool
	repoFlags

	slowBy float64 // --canary as a fraction: 0.2 for 20%
}

// kind returns the name of the subcommand: "ab" or "aa".
func (o *abOptions) kind() string {
	if o.aa {
		return gate.KindAA
	}
	return gate.KindAB
}

func newABFlags(o *abOptions) *pflag.FlagSet {
	f := newFlagSet("matrix " + o.kind())
	if o.aa {
		f.StringVar(&o.base, "base", "", "commit or latencydemo binary to measure (default: this checkout)")
		f.IntVar(&o.pairs, "pairs", 0, "pairs to run; more pairs test the gate repeatedly (default: once)")
	} else {
		f.StringVar(&o.base, "base", "", "commit or latencydemo binary to compare with (default: see --bin)")
		f.StringVar(&o.head, "head", "", "commit or latencydemo binary to judge (default: this checkout)")
		f.StringArrayVar(&o.baseSet, "base-set", nil, "settings of base, as `KEY=VALUE`; repeatable")
		f.StringArrayVar(&o.headSet, "head-set", nil, "settings of head, as `KEY=VALUE`; repeatable")
		f.StringArrayVar(&o.arms, "arm", nil, "one of three or more variants to compare, as `NAME:KEY=VALUE`")
	}
	f.StringVar(&o.bench, "bench", gate.BenchOwn, "latencydemo that measures: own, or head for all")
	f.StringSliceVar(&o.allowUnknown, "allow-unknown", nil,
		"with --bench head: broker settings that an older brokerd may lack")
	f.StringVar(&o.repo, "repo", "", "compare the servers of two commits of another repository, in `DIR`")
	f.StringVar(&o.build, "build", "", "with --repo: shell `COMMAND` that builds a server")
	f.StringVar(&o.serve, "serve", "", "with --repo: `COMMAND` that starts a server on {port}")
	f.StringVar(&o.system, "system", "", "with --repo: the protocol that the server speaks, as nats")
	f.BoolVar(&o.unequal, "unequal", false, "compare systems that promise different things for a message")
	f.StringVar(&o.canary, "canary", "", "slow head by a share, as 20%, to test that the gate then fails")
	f.StringVar(&o.bin, "bin", "", "latencydemo whose settings are compared (default: this checkout)")
	f.StringVar(&o.gate, "gate", "", "YAML file of the gate (default: the built-in presets/gate.yml)")
	f.StringVar(&o.noiseFloor, "noise-floor", "", "tolerate the noise in this `FILE`, which matrix aa has written")
	f.StringArrayVar(&o.grids, "grid", nil, "measure this `GRID` instead of the gate's; repeatable")
	f.StringArrayVar(&o.only, "only", nil, "measure only the cells with `FACTOR=LEVELS`; repeatable")
	f.IntSliceVar(&o.looks, "looks", nil, "judge after so many pairs, as 12,20 (default: the gate's)")
	f.DurationVar(&o.budget, "budget", 0, "limit for the total time; without a verdict by then: inconclusive")
	f.DurationVar(&o.timeout, "timeout", 0, "kill a trial after this time (default: 4 x estimate, at least 2m)")
	f.DurationVar(&o.cooldown, "cooldown", 200*time.Millisecond, "pause before each trial")
	f.DurationVar(&o.sentinel, "sentinel", session.SentinelTime, "time of each speed check of the machine; 0: none")
	f.Uint64Var(&o.seed, "seed", 0, "seed of the random order (default: a new one)")
	f.StringVar(&o.sessionDir, "session-dir", "", "directory for the session (default: a new one in --results)")
	f.StringVar(&o.sessionFile, "session-file", "", "write the path of the session's directory to this `FILE`")
	f.StringVar(&o.resume, "resume", "", "continue the session in this `DIR`; recorded pairs are kept")
	f.StringVar(&o.results, "results", "results", "directory that holds the sessions")
	f.StringVar(&o.markdown, "markdown", "", "append the verdict as Markdown to this `FILE`")
	if !o.aa {
		f.BoolVar(&o.explain, "explain", false, "say why head differs, even if the gate does not fail")
		f.BoolVar(&o.noExplain, "no-explain", false, "only judge; do not say why the gate fails")
	}
	f.BoolVar(&o.calibrate, "calibrate", false, "test the bench first, and mark trials outside its range")
	f.BoolVar(&o.noWait, "no-wait", false, "fail if another measurement is running, instead of waiting for it")
	f.BoolVar(&o.dryRun, "dry-run", false, "print the plan, but build and run nothing")
	f.BoolVar(&o.bisectExit, "bisect-exit", false, "exit with 125 instead of 2 or 3, for git bisect run")
	return f
}

func abHelp(aa, all bool) string {
	text := `matrix ab measures two builds, or two settings of one build, in pairs. Then it judges whether head
is worse than base.

usage: matrix ab --base REF|BIN [--head REF|BIN] [flags], or matrix ab BASE [HEAD] [flags]
       matrix ab [--base-set k=v,…] --head-set k=v,… [flags]
       matrix ab --arm before: --arm fix:k=v,… --arm reverted: [--arm …] [flags]
       matrix ab --canary 20% [flags]
       matrix ab --repo DIR --build COMMAND --serve COMMAND --system NAME BASE HEAD
       matrix ab --resume DIR [--budget 20m]

`
	if aa {
		text = `matrix aa measures one build against itself. It shows how often the gate fails without a cause, and
how much each metric varies.

usage: matrix aa [--base REF|BIN] [flags]
       matrix aa --resume DIR
       matrix aa --canary 20% [flags]       slows head, to test that the gate notices

`
	}
	settings := ""
	if !aa {
		settings = `
A KEY is a flag that describes the case, such as payload, or broker.KEY, client.KEY, transport.KEY
or env.NAME. Separate several settings by commas. With --arm, every two variants are compared, and
the first one is the baseline.
`
	}
	return text + groupedFlags(newABFlags(&abOptions{aa: aa}), all) + settings + `
With --bench own, each build measures itself. With --bench head, the latencydemo of head measures
the brokerd of every build. Use it if the measuring code has changed.

Each pair is one trial of each build or setting, in balanced random order. If a case publishes one
message at a time, both run at the same time and take turns. The first pair of every cell is
discarded.
exit codes: 0 pass; 1 a regression; 2 cannot judge; 3 inconclusive
`
}

// parse parses args with f, whose flags must be bound to the fields of o. It rejects negative durations and empty values.
func (o *abOptions) parse(f *pflag.FlagSet, args []string) error {
	if err := o.commonOptions.parse(f, args); err != nil {
		return err
	}
	return cmp.Or(o.checkDurations(), o.checkNotEmpty())
}

// parseAB parses the command line. It rejects unknown flags, extra arguments and contradictory flags.
func parseAB(args []string, aa bool) (*abOptions, error) {
	o := &abOptions{aa: aa}
	f := newABFlags(o)
	if err := o.parse(f, args); err != nil {
		return nil, err
	}
	help := f.Name() + " --help-all lists the flags"
	for i, word := range f.Args() { // matrix ab BASE HEAD
		switch {
		case i == 0 && !aa && o.base == "":
			o.base = word
		case i == 1 && !aa && o.head == "":
			o.head = word
		default:
			return nil, cli.Usagef("flags start with --; "+help, "unexpected argument %q", word)
		}
	}
	if o.explain && o.noExplain {
		return nil, cli.Usagef("leave one of them out", "--explain and --no-explain contradict each other")
	}
	if o.resume != "" {
		return o, o.checkResume()
	}
	if o.bench != gate.BenchOwn && o.bench != gate.BenchHead {
		return nil, cli.Usagef("leave --bench out for own",
			"--bench %q: want %s or %s", o.bench, gate.BenchOwn, gate.BenchHead)
	}
	if len(o.allowUnknown) > 0 && o.bench != gate.BenchHead {
		return nil, cli.Usagef("add --bench head, or leave --allow-unknown out", "--allow-unknown needs --bench head")
	}
	if err := o.checkRepo(); err != nil {
		return nil, err
	}
	if len(o.arms) > 0 {
		if err := o.checkArmFlags(); err != nil {
			return nil, err
		}
	}
	if f.Changed("pairs") && o.pairs < 1 {
		return nil, cli.Usagef("leave --pairs out to run as many as the gate's last look needs",
			"--pairs %d: want at least 1", o.pairs)
	}
	if o.bin != "" && !o.hasRepo() && (o.base != "" || o.head != "") {
		return nil, cli.Usagef("compare two builds with --base and --head, or settings of one build with --bin",
			"--bin cannot be used with --base or --head")
	}
	if o.canary != "" {
		if err := o.setCanary(); err != nil {
			return nil, err
		}
	} else if !aa {
		if err := o.checkComparison(); err != nil {
			return nil, err
		}
	}
	return o, nil
}

// setCanary configures --canary, a self-test of the gate: head is the same build as base, slowed down on purpose.
func (o *abOptions) setCanary() error {
	share, err := parseShare(o.canary)
	if err != nil {
		return err
	}
	otherBuild := o.head != "" || (o.base != "" && !o.aa) // matrix aa allows --base, which names its only build
	if otherBuild || len(o.baseSet)+len(o.headSet) > 0 {
		return cli.Usagef("leave out --base, --head, --base-set and --head-set",
			"--canary compares one binary with itself: it allows no other builds or settings")
	}
	if o.flags.Changed("pairs") {
		return cli.Usagef("set the numbers of pairs with --looks 12,20,30", "--pairs cannot be used with --canary")
	}
	o.slowBy, o.head = share, o.base
	o.aa = false // the arms now differ, so they are judged as in matrix ab
	return nil
}

// checkComparison returns an error if matrix ab has nothing to compare: neither two builds nor any settings.
func (o *abOptions) checkComparison() error {
	switch {
	case o.base != "": // head defaults to this checkout
		return nil
	case o.head != "":
		return cli.Usagef("run matrix ab --base main --head "+o.head, "--head needs --base")
	case len(o.baseSet)+len(o.headSet)+len(o.arms) == 0:
		return cli.Usagef("run matrix ab --base main, or matrix ab --head-set broker.KEY=VALUE",
			"nothing to compare: neither --base nor settings are given")
	}
	return nil
}

// checkArmFlags requires at least three arms, and rejects the flags that apply only to base and head.
func (o *abOptions) checkArmFlags() error {
	switch {
	case len(o.arms) < 3:
		return cli.Usagef("compare two variants with --base-set and --head-set",
			"--arm is given %d times: want three or more", len(o.arms))
	case o.base != "" || o.head != "" || len(o.baseSet)+len(o.headSet) > 0:
		return cli.Usagef("--arm compares settings of one binary: name the binary with --bin",
			"--arm cannot be used with --base, --head, --base-set or --head-set")
	case o.canary != "":
		return cli.Usagef("leave --canary out", "--canary cannot be used with --arm")
	}
	return nil
}

// resumeFlags are the flags allowed with --resume. All other settings come from the saved session.
var resumeFlags = []string{
	"resume", "budget", "timeout", "markdown", "session-file", "no-wait", "dry-run", "bisect-exit", "explain", "no-explain",
}

// checkResume rejects flags and arguments that would change a resumed session.
func (o *abOptions) checkResume() error {
	if name := firstDisallowedFlag(o.flags, resumeFlags); name != "" {
		return cli.Usagef("leave --"+name+" out", "--%s cannot be used with --resume: the session keeps its settings", name)
	}
	if o.flags.NArg() > 0 {
		return cli.Usagef("give only the directory of the session", "unexpected argument %q with --resume", o.flags.Arg(0))
	}
	return nil
}
