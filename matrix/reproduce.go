package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/claim"
	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/verdict"
	"felix/internal/workload"
	"felix/presets"
)

// reproduction checks whether a published benchmark result, called a claim, also holds on this machine. It holds the state of
// one invocation of
//
//	matrix reproduce claim.json
//
// Only ratios can be reproduced, such as the latency of head divided by the latency of base. Each side of the ratio is a build
// with its settings. The sides are measured in pairs of one trial each, until the ratio is precise enough to judge.
type reproduction struct {
	claimed  *claim.Claim // the published figure
	measured *claim.Claim // the figure measured on this machine; nil until there are enough pairs
	answer   claim.Answer
	obstacle string      // why the claim cannot be judged on this machine; "" if it can
	x        *experiment // measures the pairs
}

// exitNotReproducible is the exit code of matrix reproduce if the claim cannot be judged on this machine.
const exitNotReproducible = 3

// reproduceCommand runs matrix reproduce and returns the exit code.
func reproduceCommand(c *console, args []string) (int, error) {
	o := &abOptions{}
	f := newReproduceFlags(o)
	err := o.parse(f, args)
	if err != nil {
		return 0, err
	}
	if f.NArg() != 1 {
		return 0, cli.Usagef("matrix reproduce --help shows how to call it", "want one claim, not %d words", f.NArg())
	}
	if o.canary != "" {
		if o.slowBy, err = parseShare(o.canary); err != nil {
			return 0, err
		}
	}
	claimed, err := claim.Read(f.Arg(0))
	if err != nil {
		return 0, cli.Usagef("analysis claim writes such a file", "%w", err)
	}
	r := &reproduction{claimed: claimed}
	if r.obstacle, err = r.prepare(c, o); err != nil {
		return 0, err
	}
	fmt.Fprintf(c.stderr, "claim      %s\n", claimed)
	if o.dryRun {
		return exitOK, nil
	}
	if r.obstacle == "" {
		release := c.watchStops()
		defer release()
		if err := r.measure(); err != nil {
			return 0, err
		}
	}
	return r.printAnswer(c.stdout), nil
}

// prepare sets up r.x and prints the plan. If the claim cannot be judged on this machine, it returns the reason instead.
func (r *reproduction) prepare(c *console, o *abOptions) (obstacle string, err error) {
	if r.claimed.Base == nil {
		return "it is an absolute figure, which depends on the machine; latencydemo --against compares a case with its relay", nil
	}
	if cores, claimedCores := host.Facts().Cores, r.claimed.Host.Cores(); cores < claimedCores {
		return fmt.Sprintf("it was measured with %d processors, and this machine has %d", claimedCores, cores), nil
	}
	base, head, obstacle, err := r.findBuilds(o)
	if err != nil || obstacle != "" {
		return obstacle, err
	}
	o.unequal = true // allow different delivery guarantees: the claim dictates what is compared
	o.sessionDir = o.newDir(time.Now(), "reproduce", runrecord.NewSessionID())
	maxPairs := claim.Looks[len(claim.Looks)-1] // Looks lists the pair counts at which the claim is judged
	x := &experiment{
		opts: o, model: presets.Model(), pairs: maxPairs, console: c,
		arms: []*arm{claimArm(verdict.Base, r.claimed.Base, base), claimArm(verdict.Head, &r.claimed.Head, head)},
		gate: &gate.Gate{Name: "claim", Why: "Whether a claim can be reproduced: " + r.claimed.String()},
	}
	for _, m := range runrecord.Metrics() { // only the claimed metric matters, so allow any metric to be missing
		x.spec.AllowMissing = append(x.spec.AllowMissing, string(m))
	}
	if x.spec, err = x.spec.Resolve(); err != nil {
		return "", err
	}
	x.enough = r.judge // replaces the stopping rule of matrix ab
	r.x = x
	fmt.Fprintf(c.stderr, "build      %s\npairs      %d to %d: at most %s\n",
		head, claim.Looks[0], maxPairs, about(x.timeFor(maxPairs)))
	return "", session.CheckVacant(o.sessionDir)
}

// findBuilds returns the sources of the base and head builds. Normally both are the build given by --build. If the claim
// compares two commits, those commits are used, and a non-empty obstacle says why they cannot be built here.
func (r *reproduction) findBuilds(o *abOptions) (base, head session.Source, obstacle string, err error) {
	claimedBase, claimedHead := &r.claimed.Base.Build, &r.claimed.Head.Build
	baseSum, headSum := claimedBase.BinarySHA256, claimedHead.BinarySHA256
	comparesTwoBuilds := baseSum != nil && headSum != nil && *baseSum != *headSum
	if !comparesTwoBuilds {
		base, err = session.FindSource("--build", o.bin)
		return base, base, "", err
	}
	if o.bin != "" {
		return base, head, "", cli.Usagef("leave --build out", "--build: this claim compares two builds")
	}
	if base, err = findCommit(verdict.Base, claimedBase); err == nil {
		head, err = findCommit(verdict.Head, claimedHead)
	}
	if err != nil {
		return base, head, textWithHint(err), nil
	}
	return base, head, "", nil
}

// findCommit looks up the commit of build b in this repository. name is "base" or "head".
func findCommit(name string, b *runrecord.Build) (session.Source, error) {
	if b.Commit == nil || b.Dirty == nil || *b.Dirty {
		return session.Source{}, errors.New("one of its two builds is no commit, so nobody else can build it")
	}
	return session.FindSource(name, *b.Commit)
}

// textWithHint returns the message of err, followed by its usage hint, if any.
func textWithHint(err error) string {
	var usageErr *cli.UsageError
	if errors.As(err, &usageErr) && usageErr.Hint != "" {
		return err.Error() + "; " + usageErr.Hint
	}
	return err.Error()
}

// claimArm converts one side of a claim to an arm, the form in which an experiment measures it.
func claimArm(name string, side *claim.Side, source session.Source) *arm {
	cell := workload.Cell{Name: side.Name, Case: side.Case, Sizes: side.Sizes}
	grid := &workload.Grid{Name: "claim", Cells: []workload.Cell{cell}}
	source.Systems = hasOtherSystems(grid)
	a := &arm{Arm: session.Arm{Name: name, Grid: grid}, source: source, fullGrid: grid}
	for _, variable := range slices.Sorted(maps.Keys(side.Env)) {
		a.Env = append(a.Env, variable+"="+side.Env[variable])
	}
	return a
}

// measure runs pairs until judge stops the experiment. On success, r.answer or r.obstacle is set.
func (r *reproduction) measure() error {
	x := r.x
	release, err := x.openSession()
	// An arm is unmeasurable if, for example, its build does not support a setting.
	if _, unmeasurable := errors.AsType[unmeasurableError](err); unmeasurable {
		r.obstacle = textWithHint(err)
		return nil
	}
	if err != nil {
		return err
	}
	defer release()
	fmt.Fprintf(x.stderr, "session    %s\n", x.Dir)
	if err := x.measure(); err != nil {
		return err
	}
	switch {
	case x.stop.Soft.Err() != nil:
		r.obstacle = "the command was interrupted"
	case r.answer == claim.Undecided && r.obstacle == "":
		r.obstacle = fmt.Sprintf("after %d pairs the ratio is not certain enough", r.measured.N)
	}
	return nil
}

// giveUpAfterPairs is the number of pairs after which judge gives up if no trial has been valid.
const giveUpAfterPairs = 3

// judge decides from the pairs so far whether the claim is reproduced. It reports whether measuring can stop, either because
// the answer is statistically significant or because more pairs cannot help.
func (r *reproduction) judge(pair int) (enough bool) {
	anyValid := slices.ContainsFunc(r.x.records(), func(t *runrecord.Record) bool {
		return t.Valid && t.Kind != verdict.SentinelKind // sentinel records are speed checks of the machine, not trials
	})
	hopeless := pair >= giveUpAfterPairs && !anyValid
	if !hopeless && !slices.Contains(claim.Looks, pair) {
		return false
	}
	measured, err := claim.New(r.x.records(), r.x.description, claim.Choice{Metric: r.claimed.Metric})
	if err != nil { // too few valid pairs; more pairs may help
		r.obstacle = err.Error()
		return hopeless || pair == r.x.pairs
	}
	r.measured = measured
	if r.obstacle = r.claimed.MissingOffload(measured); r.obstacle != "" {
		return true
	}
	r.answer = r.claimed.Judge(measured)
	if r.answer == claim.Undecided {
		r.x.sayf("%d pairs: %s, not decided yet", pair, measured.Figure())
	}
	return r.answer != claim.Undecided
}

// printAnswer prints whether the claim is reproduced, and both figures. It returns the exit code.
func (r *reproduction) printAnswer(w io.Writer) (code int) {
	var text string
	switch {
	case r.obstacle != "":
		code, text = exitNotReproducible, "CANNOT BE JUDGED HERE: "+r.obstacle
	case r.answer == claim.NotReproduced:
		code, text = exitFailed, "NOT REPRODUCED: the ratio certainly does not lie"
	default:
		code, text = exitOK, "REPRODUCED: the ratio certainly lies"
	}
	if r.obstacle == "" {
		low, high := r.claimed.Range()
		text += fmt.Sprintf(" between %.3f and %.3f", low, high)
	}
	fmt.Fprintf(w, "%s%s (exit code %d)\n\n", text, runrecord.UnequalWarning(r.claimed.Unequal), code)
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	if r.claimed.Base != nil {
		base, head := r.claimed.Base.Name, r.claimed.Head.Name
		fmt.Fprintf(table, "\t%s / %s\t%s\t%s\tbuild\tmachine\n", head, base, head, base)
	}
	printFigure(table, "claimed", r.claimed)
	if r.measured != nil {
		printFigure(table, "here", r.measured)
	}
	_ = table.Flush() // Main notices failed writes
	return code
}

// printFigure writes one row of the table that compares the claimed figure with the measured figure.
func printFigure(table io.Writer, name string, c *claim.Claim) {
	fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n",
		name, c.Figure(), strings.Join(c.Medians(), "\t"), buildName(&c.Head.Build), &c.Host)
}

func buildName(b *runrecord.Build) string {
	if b.Commit == nil {
		return "unknown"
	}
	name := phrase.ShortHash(*b.Commit)
	if optional.OrZero(b.Dirty) {
		name += " with changes"
	}
	return name
}

// reproduceFlags lists the flags that matrix reproduce borrows from matrix ab.
var reproduceFlags = []string{"timeout", "cooldown", "results", "session-dir", "canary", "no-wait", "dry-run"}

func newReproduceFlags(o *abOptions) *pflag.FlagSet {
	f := newFlagSet("matrix reproduce")
	f.StringVar(&o.bin, "build", "", "commit or latencydemo binary to measure (default: this checkout)")
	abFlags := newABFlags(o)
	for _, name := range reproduceFlags {
		f.AddFlag(abFlags.Lookup(name))
	}
	return f
}

func reproduceHelp(bool) string {
	return fmt.Sprintf(`matrix reproduce measures a claim again, on this machine.

usage: matrix reproduce CLAIM.json [flags]

A claim is a figure that analysis claim has written into a file. Only ratios can be judged: those of
a case to its relay, or of two builds or settings. The claim is reproduced if the ratio of this
machine is certainly within 10 %% of the claimed one, or within the claim's interval. That takes %d to
%d pairs of trials.

By default this checkout is measured. If the claim compares two commits, these are built and
measured.

%s
exit codes: 0 reproduced; 1 not reproduced; 2 wrong flags, or no claim; 3 cannot be judged here
`, claim.Looks[0], claim.Looks[len(claim.Looks)-1], newReproduceFlags(&abOptions{}).FlagUsages())
}
