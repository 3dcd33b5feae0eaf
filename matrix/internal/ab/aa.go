package ab

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/judge/gate"
	"felix/internal/judge/gatefile"
	"felix/internal/judge/pairing"
	"felix/internal/judge/verdict"
	"felix/internal/show/verdicts"
	"felix/matrix/internal/cmd"
)

// selfTest is the mode of matrix aa, which shows how reliable the gate is on this machine. Base and head are the same build,
// so every regression that the gate finds is a false alarm, and every difference between them is noise.
type selfTest struct{ *Gated }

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
	f := o.newFlagSet(gate.KindAA)
	f.StringVar(&o.Base, "base", "", "commit or latencydemo to measure (default: checkout, or installed)")
	f.IntVar(&o.pairs, "pairs", 0, "pairs to run; more pairs test the gate repeatedly (default: once)")
	o.addSharedFlags(f, "explain", "no-explain")
	o.DefineCaseFlags(f)
	return f
}

// AACommand runs matrix aa and returns the exit code.
func AACommand(c *cmd.Console, args []string) (int, error) {
	o := &Options{alike: true}
	if err := o.parseComparison(newAAFlags(o), args); err != nil {
		return codeOfWrongFlags(args), err
	}
	if o.SlowBy > 0 { // the arms now differ, so they are judged as in matrix ab
		o.kind = gate.KindAB
		return o.forGitBisect(compare(c, o))
	}
	o.Head, o.NoLimits = o.Base, true
	g, err := Prepare(c, o)
	if err != nil {
		return o.forGitBisect(0, err)
	}
	x := selfTest{g}
	x.mode, x.forStopping = x, verdict.Spec.ForAA
	if x.resumed && x.Pairs != x.Spec.MaxPairs { // an older matrix has not noted --pairs
		o.pairs = x.Pairs
	}
	return o.forGitBisect(x.follow(x.report))
}

func (x selfTest) writePlan(w io.Writer) { x.writeMeasuring(w, x.writeArms) }

// report prints the result, saves it as verdict.json and returns the exit code. It also saves the
// measured noise, for use with --noise-floor.
func (x selfTest) report() (int, error) {
	r := x.judge()
	if err := cmd.WriteJSON(x.Dir, gate.VerdictFile, &r); err != nil {
		return 0, err
	}
	code := r.ExitCode(x.Spec.Inconclusive)
	if err := cmd.PrintResult(x.Stdout, x.opts.Markdown, verdicts.AAScreen(&r, code, x.ResumeCommand).Text(x.opts.Verbose)); err != nil {
		return 0, err
	}
	if len(r.NoiseFloor) == 0 {
		return code, nil
	}
	return code, x.saveNoiseFloor(r.NoiseFloor)
}

// judge runs the gate on the recorded trials. If they cannot be arranged in pairs of one base and
// one head trial, the outcome is CannotJudge.
func (x selfTest) judge() verdict.AAResult {
	cases, err := pairing.Pairs(x.Records(), x.arms.armFactors()...)
	if err != nil {
		return verdict.AAResult{Outcome: verdict.CannotJudge, Reasons: []verdict.Reason{verdict.Unusable(err)}}
	}
	return verdict.AA(x.Spec, cases, x.opts.pairs > 0)
}

// saveNoiseFloor writes the noise of each metric to a YAML file in the session directory, and prints
// the file's path.
func (x selfTest) saveNoiseFloor(floor verdict.NoiseFloor) error {
	var b strings.Builder
	b.WriteString("# The noise of this machine: the standard deviation of log(head/base) when both are the same build.\n")
	b.WriteString("noise_floor:\n")
	for _, key := range slices.Sorted(maps.Keys(floor)) {
		fmt.Fprintf(&b, "  %s: %.5f\n", strconv.Quote(key), floor[key])
	}
	path := filepath.Join(x.Dir, gatefile.NoiseFloorFile)
	if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
		return err
	}
	x.Log("noise floor, for --noise-floor or a gate's file: " + path)
	return nil
}
