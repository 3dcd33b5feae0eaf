package ab

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/judge/gate"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/show/verdicts"
	"felix/matrix/internal/cmd"
)

const aaHelpIntro = `matrix aa measures one build against itself. It shows how often the gate fails without a cause, and
how much each metric varies.

usage: matrix aa [--base REF|BIN] [flags]
       matrix aa --broker URL | --target FILE [flags]
       matrix aa --resume DIR
       matrix aa --canary 20% [flags]       slows head, to test that the gate notices

`

// AAHelp returns the help of matrix aa. It lists the rare flags only if all is set.
func AAHelp(all bool) string {
	return aaHelpIntro + cmd.FlagHelp(newAAFlags(&Options{}), all, "base pairs canary "+commonFlags+" broker") + helpFooter(all)
}

func newAAFlags(o *Options) *pflag.FlagSet {
	f := o.NewFlagSet(gate.KindAA)
	f.StringVar(&o.Base, "base", "", "commit or latencydemo to measure (default: checkout, or installed)")
	f.IntVar(&o.Pairs, "pairs", 0, "pairs to run; more pairs test the gate repeatedly (default: once)")
	o.addSharedFlags(f, "explain", "no-explain")
	o.DefineCaseFlags(f)
	return f
}

// AACommand runs matrix aa, which shows how reliable the gate is on this machine. Base and head are the same build, so every
// regression that the gate finds is a false alarm, and every difference between them is noise.
func AACommand(c *cmd.Console, args []string) (int, error) {
	o := &Options{alike: true}
	if err := o.parseComparison(newAAFlags(o), args); err != nil {
		return codeOfWrongFlags(args), err
	}
	return o.forGitBisect(compare(c, o, nil))
}

// reportAA prints the result, saves it as verdict.json and returns the exit code. It also saves the
// measured noise, for use with --noise-floor.
func (g *gated) reportAA() (int, error) {
	r := g.judgeAA()
	if err := cmd.WriteJSON(g.x.Dir(), gate.VerdictFile, &r); err != nil {
		return 0, err
	}
	code := r.ExitCode(g.x.Spec.Inconclusive)
	if err := g.opts.Print(g.x.Stdout, verdicts.AA(&r, g.x.Experiment.ResumeCommand)); err != nil {
		return 0, err
	}
	if len(r.NoiseFloor) == 0 {
		return code, nil
	}
	return code, g.saveNoiseFloor(r.NoiseFloor)
}

// judgeAA runs the gate on the recorded trials. If they cannot be arranged in pairs of one base and
// one head trial, the outcome is CannotJudge.
func (g *gated) judgeAA() verdict.AAResult {
	cases, err := pairing.Pairs(g.x.Records(), g.x.Arms.ArmFactors()...)
	if err != nil {
		return verdict.AAResult{Outcome: verdict.CannotJudge, Reasons: []verdict.Reason{verdict.Unusable(err)}}
	}
	return verdict.AA(g.x.Spec, cases, g.x.AllPairs)
}

// saveNoiseFloor writes the noise of each metric to a YAML file in the session directory, and prints
// the file's path.
func (g *gated) saveNoiseFloor(floor verdict.NoiseFloor) error {
	var b strings.Builder
	b.WriteString("# The noise of this machine: the standard deviation of log(head/base) when both are the same build.\n")
	b.WriteString("noise_floor:\n")
	for _, key := range slices.Sorted(maps.Keys(floor)) {
		fmt.Fprintf(&b, "  %s: %.5f\n", strconv.Quote(key), floor[key])
	}
	path := filepath.Join(g.x.Dir(), gate.NoiseFloorFile)
	if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
		return err
	}
	g.x.Log("noise floor, for --noise-floor or a gate's file: " + path)
	return nil
}
