package ab

import (
	"cmp"
	"slices"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/plan/deployment"
	"felix/internal/plan/omb"
	"felix/internal/record/store"
	"felix/internal/small/quantity"
	"felix/matrix/internal/cmd"
)

// parseComparison parses the command line of matrix ab or aa, whose arguments go into builds. It rejects unknown
// flags, extra arguments and contradictory flags.
//
// What is compared can be given in one of these ways:
//
//   - two builds or two sets of settings: --base, --head, --base-set and --head-set;
//   - two servers: --base-target and --head-target;
//   - two or more sets of settings for one build: --arm;
//   - one build and a slowed copy of it: --canary;
//   - the builds and settings of two sessions: --base and --head;
//   - whatever an earlier session compared: --resume.
func (o *Options) parseComparison(f *pflag.FlagSet, args []string, builds ...*string) error {
	if err := o.Parse(f, args); err != nil {
		return err
	}
	if err := o.takeBuildArguments(builds); err != nil {
		return err
	}
	if o.Resume != "" {
		return o.checkResume()
	}
	if o.kind == gate.KindAB {
		if err := o.splitBranches(); err != nil {
			return err
		}
	}
	if o.kind == gate.KindAB && !o.fromBranchPoint {
		if err := o.findSessions(); err != nil || o.headSession != nil {
			return err
		}
	}
	switch err := cmp.Or(o.checkNewSession(), o.ReadCase(omb.SearchByRamp)); {
	case err != nil:
		return err
	case o.Canary != "":
		return o.setCanary()
	}
	return cmp.Or(o.moveToBranchPoint(), o.checkComparison())
}

// Parse parses args with f, whose flags must be bound to the fields of o. It rejects negative
// durations, empty values and contradictory flags.
func (o *Options) Parse(f *pflag.FlagSet, args []string) error {
	if err := o.Options.Parse(f, args); err != nil {
		return err
	}
	if o.explain && o.NoExplain {
		return cli.Usagef("leave one of them out", "--explain and --no-explain contradict each other")
	}
	return cmp.Or(o.CheckDurations(), o.CheckNotEmpty())
}

// takeBuildArguments reads "matrix ab BASE [HEAD]" as --base BASE [--head HEAD]. It rejects any
// other argument, and one whose flag is given too.
func (o *Options) takeBuildArguments(builds []*string) error {
	for i, word := range o.Flags.Args() {
		if i >= len(builds) || *builds[i] != "" {
			hint := "flags start with --; " + o.Flags.Name() + " --help-all lists the flags"
			return cli.Usagef(hint, "unexpected argument %q", word)
		}
		*builds[i] = word
	}
	return nil
}

// checkNewSession rejects invalid values and combinations of the flags that describe a new session.
func (o *Options) checkNewSession() error {
	if err := cmp.Or(o.checkBenchFlags(), o.checkSideTargets(), o.checkRepo()); err != nil {
		return err
	}
	if len(o.arms) > 0 {
		if err := o.checkArmFlags(); err != nil {
			return err
		}
	}
	if o.accept != "" && (len(o.arms) > 0 || o.Canary != "") {
		return cli.Usagef("leave --accept out", "--accept cannot be used with --arm or --canary")
	}
	if o.hasOwnCase() && len(o.Only) > 0 {
		return cli.Usagef("add --grid, or leave --only out", "--only cannot be used with --%s, which gives one case", o.FirstCaseFlag())
	}
	if o.Flags.Changed("pairs") && o.Pairs < 1 {
		return cli.Usagef("leave --pairs out to run as many as the gate needs",
			"--pairs %d: want at least 1", o.Pairs)
	}
	if o.Pairs > store.MaxTrials {
		return cli.Usagef("give fewer", "--pairs %d: want at most %d", o.Pairs, store.MaxTrials)
	}
	// With --repo, base and head are servers, and --bin is the latencydemo that measures them.
	if o.Bin != "" && o.hasBaseOrHead() && !o.hasRepo() {
		return cli.Usagef("compare two builds with --base and --head, or settings of one build with --bin",
			"--bin cannot be used with --base or --head")
	}
	return nil
}

func (o *Options) hasBaseOrHead() bool { return o.Base != "" || o.Head != "" }

func (o *Options) hasSideSettings() bool { return len(o.baseSet) > 0 || len(o.headSet) > 0 }

// checkBenchFlags checks --bench and the flag that depends on it.
func (o *Options) checkBenchFlags() error {
	if o.Bench != "" && o.Bench != gate.BenchOwn && o.Bench != gate.BenchHead {
		return cli.Usagef("leave --bench out",
			"--bench %q: want %s or %s", o.Bench, gate.BenchOwn, gate.BenchHead)
	}
	if len(o.allowUnknown) > 0 && o.Bench != gate.BenchHead {
		return cli.Usagef("add --bench head, or leave --allow-unknown out", "--allow-unknown needs --bench head")
	}
	return nil
}

// setCanary configures --canary, a self-test of the gate: head is the same build as base, slowed down on purpose.
func (o *Options) setCanary() error {
	share, err := ParseShare(o.Canary)
	if err != nil {
		return err
	}
	otherBuild := o.Head != "" || (o.Base != "" && !o.alike) // matrix aa allows --base, which names its only build
	if otherBuild || o.hasSideSettings() {
		return cli.Usagef("leave out --base, --head, --base-set and --head-set",
			"--canary compares one binary with itself: it allows no other builds or settings")
	}
	if o.Flags.Changed("pairs") {
		return cli.Usagef("set the numbers of pairs with --looks 12,20,30", "--pairs cannot be used with --canary")
	}
	o.SlowBy, o.alike, o.kind = share, true, gate.KindAB // the arms differ, so those of matrix aa too are judged as in matrix ab
	return nil
}

// ParseShare parses the value of --canary, such as "20%" or "0.2", as a fraction.
func ParseShare(text string) (float64, error) {
	const maxShare = 10 // 1000 %
	share, err := quantity.ParseShare(text)
	if quantity.IsAmbiguous(err) {
		return 0, cli.Usagef("write it as --canary 20%", "--canary %q: %w", text, err)
	}
	inRange := share > 0 && share <= maxShare
	if err != nil || !inRange {
		return 0, cli.Usagef("write it as --canary 20%", "--canary %q: want a share such as 20%%", text)
	}
	return share, nil
}

// checkComparison returns an error if matrix ab has nothing to compare: neither two builds nor any settings.
func (o *Options) checkComparison() error {
	switch {
	case o.alike || o.Base != "" || o.hasSideTargets(): // head defaults to this checkout
		return nil
	case o.Head != "":
		return cli.Usagef("run matrix ab --base main --head "+o.Head, "--head needs --base")
	case !o.hasSideSettings() && len(o.arms) == 0:
		return cli.Usagef("run matrix ab --base main, or matrix ab --head-set broker.KEY=VALUE",
			"nothing to compare: neither --base nor settings are given")
	}
	return nil
}

// checkArmFlags requires at least two arms, and rejects the flags that apply only to base and head.
func (o *Options) checkArmFlags() error {
	switch {
	case len(o.arms) < 2:
		return cli.Usagef("add the variant to compare it with, as --arm before:", "--arm is given once: want two or more")
	case o.hasBaseOrHead() || o.hasSideSettings():
		return cli.Usagef("--arm compares settings of one binary: name the binary with --bin",
			"--arm cannot be used with --base, --head, --base-set or --head-set")
	case o.Canary != "":
		return cli.Usagef("leave --canary out", "--canary cannot be used with --arm")
	case o.Within > 0 && len(o.arms) > 2:
		return cli.Usagef("compare two variants at a time", "--within cannot be used with --arm for three or more variants")
	}
	return nil
}

// ResumeFlags are the flags allowed with --resume. All other settings come from the saved session.
var ResumeFlags = []string{
	"resume", "results", "budget", "timeout", "markdown", "verbose", "session-file",
	"no-wait", "dry-run", "bisect-exit", "explain", "no-explain", "no-report",
}

// checkResume rejects flags and arguments that would change a resumed session.
func (o *Options) checkResume() error {
	o.TakeCommands()
	// RestoreSecrets checks that the flags of a server say what the session has stored.
	allowed := slices.Concat(ResumeFlags, deployment.FlagNames(), []string{"base-target", "head-target"})
	allowed = slices.DeleteFunc(allowed, func(name string) bool { return name == "build" || name == "serve-dir" })
	for _, flag := range cmd.GivenFlags(o.Flags) {
		if slices.Contains(flagsWithSecrets, flag.Name) && holdsSecret(flag) { // RestoreSecrets checks its value
			allowed = append(allowed, flag.Name)
		}
	}
	if name := cmd.FirstDisallowedFlag(o.Flags, allowed); name != "" {
		return cmd.KeepsSettings(name)
	}
	if o.Flags.NArg() > 0 {
		return cli.Usagef("give only the directory of the session",
			"unexpected argument %q with --resume", o.Flags.Arg(0))
	}
	return nil
}
