package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/session"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// bisection is one call of matrix bisect. It looks for the commit that made something worse.
//
// Each step measures one commit against the good one, in pairs of trials, until it is certain whether that commit is good or
// bad. The records of a step lie in a directory of its own, its session. What the steps have found is stored as bisectState,
// so a stopped bisection can continue.
type bisection struct {
	bisectState
	*console
	opts         *abOptions // matrix ab has all these flags too
	dir          string     // holds the state and the sessions of the steps
	suspectCount int        // number of commits that may have caused the regression
}

// exitNotFound is the exit code of matrix bisect if the bad commit is not certainly worse, or if the user interrupted it.
const exitNotFound = 3

func bisectCommand(c *console, args []string) (int, error) {
	o := &abOptions{}
	f := newBisectFlags(o)
	err := o.parse(f, args)
	if err != nil {
		return 0, err
	}
	b := &bisection{console: c, opts: o}
	if o.resume != "" {
		err = b.resume(f)
	} else {
		err = b.begin(f)
	}
	if err == nil {
		err = b.writePlan()
	}
	if err != nil || o.dryRun {
		return exitOK, err
	}
	release := c.watchStops()
	defer release()
	return b.search()
}

// begin reads the good and the bad commit from the arguments, and chooses the directory.
func (b *bisection) begin(f *pflag.FlagSet) (err error) {
	bad := "HEAD"
	switch f.NArg() {
	case 1:
	case 2:
		bad = f.Arg(1)
	default:
		return cli.Usagef("matrix bisect --help shows how to call it",
			"want a good commit and a bad one, not %d words", f.NArg())
	}
	if b.Good, b.Bad, err = session.CommitRange(f.Arg(0), bad); err != nil {
		return err
	}
	b.StartedAt, b.Args = time.Now().UTC(), b.opts.args
	b.dir = b.opts.newDir(b.StartedAt, "bisect", runrecord.NewSessionID())
	if _, err := os.Stat(filepath.Join(b.dir, bisectFile)); err == nil {
		return cli.Usagef("continue it with --resume "+b.dir+", or give another directory",
			"--session-dir %s: the directory already holds a bisection", b.dir)
	}
	return nil
}

// resume reads the state of the bisection that --resume names. The flags of its first command apply again.
func (b *bisection) resume(f *pflag.FlagSet) error {
	refused := firstFlagOutside(f, resumedBisectFlags)
	if f.NArg() > 0 || refused != "" {
		return cli.Usagef("give only the directory",
			"--resume cannot be used with %s: the bisection keeps its settings", cmp.Or(f.Arg(0), "--"+refused))
	}
	b.dir = b.opts.resume
	if err := b.loadState(); err != nil {
		return cli.Usagef("name the directory that matrix bisect has printed", "--resume: %w", err)
	}
	args := slices.Concat(b.Args, b.opts.args) // of a flag that is given twice, the second value counts
	b.opts = &abOptions{}
	return b.opts.parse(newBisectFlags(b.opts), args)
}

// writePlan counts the commits that may have caused the regression, and prints about how many of them will be measured.
func (b *bisection) writePlan() error {
	suspects, err := session.Suspects(b.Bad, []string{b.Good})
	if err != nil {
		return err
	}
	b.suspectCount = len(suspects)
	steps := int(math.Ceil(math.Log2(float64(b.suspectCount)))) // each step halves the suspects
	fmt.Fprintf(b.stderr, "good       %s\nbad        %s\ncommits    %d, about %d of them are measured after the bad one\n",
		session.CommitTitle(b.Good), session.CommitTitle(b.Bad), b.suspectCount, steps)
	return nil
}

// search finds out what became worse, and then which commit did it. It returns the exit code.
func (b *bisection) search() (code int, err error) {
	if err := os.MkdirAll(b.dir, 0o755); err != nil {
		return 0, cli.Usagef("give a writable directory", "--session-dir: %w", err)
	}
	fmt.Fprintf(b.stderr, "session    %s\n", b.dir)
	if err := b.saveState(); err != nil {
		return 0, err
	}
	if b.Regression == nil { // otherwise an earlier call has found it
		if found, err := b.findRegression(); err != nil || !found {
			return exitNotFound, err
		}
	}
	for {
		// The first suspect splits the others best into two halves. The last one is known to be bad.
		suspects, err := session.Suspects(b.lastBad(), b.knownGood())
		if err != nil {
			return 0, err
		}
		next := slices.IndexFunc(suspects[:len(suspects)-1], func(commit string) bool { return !b.skipped(commit) })
		if next < 0 {
			return exitOK, b.answer()
		}
		b.sayf("%d commits left; next: %s", len(suspects), session.CommitTitle(suspects[next]))
		if err := b.measureStep(suspects[next]); err != nil {
			return 0, err
		}
		if b.stopped() {
			return exitNotFound, nil
		}
	}
}

// stopped reports whether the user has stopped the command. If so, it prints how to go on.
func (b *bisection) stopped() bool {
	if b.stop.Soft.Err() == nil {
		return false
	}
	b.sayf("resume with: matrix bisect --resume %s", phrase.Shell(b.dir))
	return true
}

// findRegression measures the bad commit against the good one, as matrix ab does. If the bad one is worse, it stores in which
// cell (benchmark case) and metric. The steps then measure only that cell.
func (b *bisection) findRegression() (found bool, err error) {
	x, err := b.compare(b.Bad[:12], b.Good, b.Bad)
	if err == nil {
		err = b.measure(x)
	}
	if b.stopped() {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	result := x.result.(gate.TwoArms) // of two arms: base is the good commit, and head the bad one
	regression, found := result.Regression()
	if !found {
		if result.Outcome == verdict.CannotJudge {
			return false, fmt.Errorf("the bad commit cannot be judged: %s", strings.Join(result.Reasons, "; "))
		}
		fmt.Fprintln(b.stdout, "NOTHING TO FIND: the bad commit is not certainly worse than the good one")
		return false, result.WriteText(b.stdout)
	}
	looks, level := verdict.StepLooks(b.suspectCount) // each step is judged after these numbers of pairs
	if most := looks[len(looks)-1]; !regression.CanBeRuledOut(most, level) {
		fmt.Fprintf(b.stdout, "CANNOT BE SEARCHED: %s. That is too rare to see in the %d pairs of a step\n", &regression, most)
		return false, nil
	}
	b.Regression = &regression
	b.sayf("found: %s", regression.String())
	return true, b.saveState()
}

// measureStep measures a commit until it is certain whether it is good or bad, and stores the answer. A commit that does not
// build or cannot be judged is stored as unknown.
func (b *bisection) measureStep(commit string) error {
	step := bisectStep{Commit: commit}
	looks, _ := verdict.StepLooks(b.suspectCount) // the commit is judged after these numbers of pairs
	x, err := b.compareCell(commit[:12], b.goodBuild(), commit, looks)
	if err == nil {
		x.enough = func(pair int) bool { return b.judgeStep(&step, x, pair) }
		err = b.measure(x)
	}
	var unfit unfitError
	switch {
	case b.stop.Soft.Err() != nil: // the step is not complete
		return nil
	case errors.As(err, &unfit): // the commit does not build, for example
		step.Why = err.Error()
	case err != nil:
		return err
	case step.Side == verdict.SideUnknown && step.Why == "":
		step.Why = fmt.Sprintf("not certain after %d pairs: %s", x.pairs, step.Seen)
	}
	b.Steps = append(b.Steps, step)
	b.say(step.String())
	return b.saveState()
}

// judgeStep fills in what the pairs measured so far say about the commit. It reports whether no more pairs are needed.
func (b *bisection) judgeStep(step *bisectStep, x *experiment, pair int) (enough bool) {
	cells, err := verdict.Pairs(x.records())
	if err != nil {
		step.Why = err.Error()
		return true
	}
	if looks, level := verdict.StepLooks(b.suspectCount); slices.Contains(looks, pair) {
		step.Side, step.Seen = b.Regression.SideOf(cells, level)
	}
	// Without a metric, the regression is that trials are invalid or slow. Such trials must not end the step.
	if b.Regression.Metric != "" {
		if v, decided := verdict.Early(x.spec, cells); decided && v.Outcome == verdict.CannotJudge {
			step.Why = v.Reasons[0]
			return true
		}
	}
	return step.Side != verdict.SideUnknown
}

// goodBuild returns the build that the steps compare with: the good commit, or the binary that findRegression has built from
// it.
func (b *bisection) goodBuild() string {
	if b.opts.bench == gate.BenchHead || strings.Contains(b.Regression.Cell, "system=") {
		return b.Good // that binary alone is not enough: the step also needs its broker, or clients of other systems
	}
	return filepath.Join(b.dir, b.Bad[:12], verdict.Base, session.BenchFile)
}

// measure runs the pairs of a comparison. Then x.result says how it ended.
func (b *bisection) measure(x *experiment) error {
	release, err := x.openSession()
	if err != nil {
		return err
	}
	defer release()
	return x.measure()
}

// compare plans a comparison of two builds, in a session with the given name below the bisection's directory. If the session
// exists already, the comparison continues it.
func (b *bisection) compare(name, base, head string) (*experiment, error) {
	o := *b.opts
	o.base, o.head, o.seed = base, head, newSeed()
	o.sessionDir = filepath.Join(b.dir, name)
	o.resume = "" // the flag names the bisection
	if _, err := os.Stat(filepath.Join(o.sessionDir, runrecord.ExperimentFile)); err == nil {
		o.resume = o.sessionDir
	}
	return prepareAB(b.console, &o)
}

// compareCell is compare for the cell of the regression alone. looks are the numbers of pairs after which it is judged. It
// ends after the last of them.
func (b *bisection) compareCell(name, base, head string, looks []int) (*experiment, error) {
	x, err := b.compare(name, base, head)
	if err != nil {
		return nil, err
	}
	x.spec.Looks, x.pairs = looks, looks[len(looks)-1]
	return x, x.keepCell(b.Regression.Cell)
}

// keepCell removes all other cells from the grids of the arms.
func (x *experiment) keepCell(key string) error {
	for _, a := range x.arms {
		i := a.findCell(key)
		if i < 0 {
			// The key can come from a comparison with an older build that cannot keep the processors awake. Then no arm does.
			i = slices.IndexFunc(a.Grid.Cells, func(c workload.Cell) bool {
				c.Case.Awake = workload.AwakeOff
				return c.Key() == key
			})
		}
		if i < 0 {
			return fmt.Errorf("%s: its grid has no cell %s", a.Name, key)
		}
		one := *a.fullGrid
		one.Cells = one.Cells[i : i+1]
		one.Digest = workload.Digest(one.Cells)
		a.fullGrid = &one
		if err := a.setGrid(x.opts.bench); err != nil {
			return err
		}
	}
	return nil
}
