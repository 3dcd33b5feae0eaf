package main

import (
	"github.com/spf13/pflag"
	"slices"

	"felix/internal/cli"
	"felix/internal/gate"
)

// parseAB parses the command line of matrix ab, or of matrix aa if aa is set. It rejects unknown
// flags, extra arguments and contradictory flags.
//
// What is compared can be given in one of these ways:
//
//   - two builds or two sets of settings: --base, --head, --base-set and --head-set;
//   - three or more sets of settings for one build: --arm;
//   - one build and a slowed copy of it: --canary;
//   - whatever an earlier session compared: --resume.
func parseAB(args []string, aa bool) (*abOptions, error) {
	o := &abOptions{aa: aa}
	if err := o.parse(newABFlags(o), args); err != nil {
		return nil, err
	}
	if err := o.takeBuildArguments(); err != nil {
		return nil, err
	}
	if o.explain && o.noExplain {
		return nil, cli.Usagef("leave one of them out", "--explain and --no-explain contradict each other")
	}
	if o.resume != "" {
		return o, o.checkResume()
	}
	if err := o.checkNewSession(); err != nil {
		return nil, err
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

// parse parses args with f, whose flags must be bound to the fields of o. It rejects negative
// durations and empty values.
func (o *abOptions) parse(f *pflag.FlagSet, args []string) error {
	if err := o.commonOptions.parse(f, args); err != nil {
		return err
	}
	if err := o.checkDurations(); err != nil {
		return err
	}
	return o.checkNotEmpty()
}

// takeBuildArguments reads "matrix ab BASE [HEAD]" as --base BASE [--head HEAD]. It rejects any
// other argument, and one whose flag is given too.
func (o *abOptions) takeBuildArguments() error {
	for i, word := range o.flags.Args() {
		switch {
		case !o.aa && i == 0 && o.base == "":
			o.base = word
		case !o.aa && i == 1 && o.head == "":
			o.head = word
		default:
			hint := "flags start with --; " + o.flags.Name() + " --help-all lists the flags"
			return cli.Usagef(hint, "unexpected argument %q", word)
		}
	}
	return nil
}

// checkNewSession rejects invalid values and combinations of the flags that describe a new session.
func (o *abOptions) checkNewSession() error {
	if err := o.checkBenchFlags(); err != nil {
		return err
	}
	if err := o.checkRepo(); err != nil {
		return err
	}
	if len(o.arms) > 0 {
		if err := o.checkArmFlags(); err != nil {
			return err
		}
	}
	if o.flags.Changed("pairs") && o.pairs < 1 {
		return cli.Usagef("leave --pairs out to run as many as the gate's last look needs",
			"--pairs %d: want at least 1", o.pairs)
	}
	// With --repo, base and head are servers, and --bin is the latencydemo that measures them.
	if o.bin != "" && o.hasBaseOrHead() && !o.hasRepo() {
		return cli.Usagef("compare two builds with --base and --head, or settings of one build with --bin",
			"--bin cannot be used with --base or --head")
	}
	return nil
}

func (o *abOptions) hasBaseOrHead() bool { return o.base != "" || o.head != "" }

func (o *abOptions) hasSideSettings() bool { return len(o.baseSet) > 0 || len(o.headSet) > 0 }

// checkBenchFlags checks --bench and the flag that depends on it.
func (o *abOptions) checkBenchFlags() error {
	if o.bench != gate.BenchOwn && o.bench != gate.BenchHead {
		return cli.Usagef("leave --bench out for own",
			"--bench %q: want %s or %s", o.bench, gate.BenchOwn, gate.BenchHead)
	}
	if len(o.allowUnknown) > 0 && o.bench != gate.BenchHead {
		return cli.Usagef("add --bench head, or leave --allow-unknown out", "--allow-unknown needs --bench head")
	}
	return nil
}

// setCanary configures --canary, a self-test of the gate: head is the same build as base, slowed down on purpose.
func (o *abOptions) setCanary() error {
	share, err := parseShare(o.canary)
	if err != nil {
		return err
	}
	otherBuild := o.head != "" || (o.base != "" && !o.aa) // matrix aa allows --base, which names its only build
	if otherBuild || o.hasSideSettings() {
		return cli.Usagef("leave out --base, --head, --base-set and --head-set",
			"--canary compares one binary with itself: it allows no other builds or settings")
	}
	if o.flags.Changed("pairs") {
		return cli.Usagef("set the numbers of pairs with --looks 12,20,30", "--pairs cannot be used with --canary")
	}
	o.slowBy = share
	o.head = o.base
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
	case !o.hasSideSettings() && len(o.arms) == 0:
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
	case o.hasBaseOrHead() || o.hasSideSettings():
		return cli.Usagef("--arm compares settings of one binary: name the binary with --bin",
			"--arm cannot be used with --base, --head, --base-set or --head-set")
	case o.canary != "":
		return cli.Usagef("leave --canary out", "--canary cannot be used with --arm")
	}
	return nil
}

// resumeFlags are the flags allowed with --resume. All other settings come from the saved session.
var resumeFlags = []string{
	"resume", "budget", "timeout", "markdown", "session-file",
	"no-wait", "dry-run", "bisect-exit", "explain", "no-explain",
}

// checkResume rejects flags and arguments that would change a resumed session.
func (o *abOptions) checkResume() error {
	allowed := slices.Clone(resumeFlags)
	for _, flag := range givenFlags(o.flags) {
		if slices.Contains(flagsWithSecrets, flag.Name) && holdsSecret(flag) { // restoreSecrets checks its value
			allowed = append(allowed, flag.Name)
		}
	}
	if name := firstDisallowedFlag(o.flags, allowed); name != "" {
		return keepsSettings(name)
	}
	if o.flags.NArg() > 0 {
		return cli.Usagef("give only the directory of the session",
			"unexpected argument %q with --resume", o.flags.Arg(0))
	}
	return nil
}

// keepsSettings returns the error for a flag that would change a resumed session.
func keepsSettings(name string) error {
	return cli.Usagef("leave --"+name+" out", "--%s cannot be used with --resume: the session keeps its settings", name)
}
