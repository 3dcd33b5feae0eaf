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

// bisection finds the commit that caused a performance regression, as git bisect does for a bug. It holds the state of one
// invocation of
//
//	matrix bisect GOOD [BAD]
//
// Each step measures one commit against the good commit, in pairs of one trial each, until the commit can be classified as good
// or bad with statistical confidence. Every step records its trials in its own session (a subdirectory). The results are saved
// after each step, so an interrupted bisection can be resumed.
type bisection struct {
	bisectState
	*console
	opts         *abOptions // the flags, a subset of those of matrix ab
	dir          string     // holds the saved state and the sessions of the steps
	suspectCount int        // number of commits that may have caused the regression
}

// exitNotFound is the exit code of matrix bisect if there is no regression that it can search for, or if the user interrupts.
const exitNotFound = 3

// bisectCommand runs matrix bisect and returns the exit code.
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

// begin sets up a new bisection: it resolves the GOOD and BAD arguments and chooses the directory.
func (b *bisection) begin(f *pflag.FlagSet) (err error) {
	bad := "HEAD"
	switch f.NArg() {
	case 1: // BAD defaults to HEAD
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

// resume loads the bisection given by --resume, and reapplies the flags with which it was started.
func (b *bisection) resume(f *pflag.FlagSet) error {
	disallowed := firstDisallowedFlag(f, resumedBisectFlags)
	if f.NArg() > 0 || disallowed != "" {
		return cli.Usagef("give only the directory",
			"--resume cannot be used with %s: the bisection keeps its settings", cmp.Or(f.Arg(0), "--"+disallowed))
	}
	b.dir = b.opts.resume
	if err := b.loadState(); err != nil {
		return cli.Usagef("name the directory that matrix bisect has printed", "--resume: %w", err)
	}
	args := slices.Concat(b.Args, b.opts.args) // if a flag is repeated, the later value wins
	b.opts = &abOptions{}
	return b.opts.parse(newBisectFlags(b.opts), args)
}

// writePlan counts the suspect commits and prints an estimate of how many will be measured.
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

// search first determines what regressed, then which commit caused the regression. It returns the exit code.
func (b *bisection) search() (code int, err error) {
	if err := os.MkdirAll(b.dir, 0o755); err != nil {
		return 0, cli.Usagef("give a writable directory", "--session-dir: %w", err)
	}
	fmt.Fprintf(b.stderr, "session    %s\n", b.dir)
	if err := b.saveState(); err != nil {
		return 0, err
	}
	if b.Regression == nil { // may already be known after --resume
		if found, err := b.findRegression(); err != nil || !found {
			return exitNotFound, err
		}
	}
	for {
		// The first suspect is the best midpoint. The last suspect is known to be bad, so it is never measured again.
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

// stopped reports whether the user has pressed Ctrl-C. If so, it also prints the command that resumes the bisection.
func (b *bisection) stopped() bool {
	if b.stop.Soft.Err() == nil {
		return false
	}
	b.sayf("resume with: matrix bisect --resume %s", phrase.Shell(b.dir))
	return true
}

// findRegression compares the bad commit with the good commit, as matrix ab does. If the bad commit is worse, it saves the
// affected cell (benchmark case) and metric in b.Regression. Later steps measure only that cell.
func (b *bisection) findRegression() (found bool, err error) {
	x, err := b.compare(stepDirName(b.Bad), b.Good, b.Bad)
	if err == nil {
		err = b.measure(x)
	}
	if b.stopped() {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	result := x.result.(gate.TwoArms) // base is the good commit, and head is the bad commit
	regression, found := result.Regression()
	if !found {
		if result.Outcome == verdict.CannotJudge {
			return false, fmt.Errorf("the bad commit cannot be judged: %s", strings.Join(result.Reasons, "; "))
		}
		fmt.Fprintln(b.stdout, "NOTHING TO FIND: the bad commit is not certainly worse than the good one")
		return false, result.WriteText(b.stdout)
	}
	looks, level := verdict.StepLooks(b.suspectCount) // the pair counts at which a step is judged, and the significance level
	if maxPairs := looks[len(looks)-1]; !regression.CanBeRuledOut(maxPairs, level) {
		fmt.Fprintf(b.stdout, "CANNOT BE SEARCHED: %s. That is too rare to see in the %d pairs of a step\n",
			&regression, maxPairs)
		return false, nil
	}
	b.Regression = &regression
	b.sayf("found: %s", regression.String())
	return true, b.saveState()
}

// measureStep classifies a commit as good or bad, and saves the result. A commit that does not build or cannot be judged is
// saved as unknown.
func (b *bisection) measureStep(commit string) error {
	step := bisectStep{Commit: commit}
	looks, _ := verdict.StepLooks(b.suspectCount)
	x, err := b.compareCell(stepDirName(commit), b.goodBuild(), commit, looks)
	if err == nil {
		x.enough = func(pair int) bool { return b.judgeStep(&step, x, pair) }
		err = b.measure(x)
	}
	var unmeasurable unmeasurableError
	switch {
	case b.stop.Soft.Err() != nil: // interrupted: do not save an incomplete step
		return nil
	case errors.As(err, &unmeasurable): // the commit does not build, for example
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

// judgeStep updates step from the pairs measured so far, and reports whether measuring can stop.
func (b *bisection) judgeStep(step *bisectStep, x *experiment, pair int) (enough bool) {
	cells, err := verdict.Pairs(x.records())
	if err != nil {
		step.Why = err.Error()
		return true
	}
	if looks, level := verdict.StepLooks(b.suspectCount); slices.Contains(looks, pair) {
		step.Side, step.Seen = b.Regression.SideOf(cells, level)
	}
	// Give up early if too many trials are unusable. A regression without a metric is exempt: invalid or slow trials are then
	// the very symptom being searched for.
	if b.Regression.Metric != "" {
		if v, decided := verdict.Early(x.spec, cells); decided && v.Outcome == verdict.CannotJudge {
			step.Why = v.Reasons[0]
			return true
		}
	}
	return step.Side != verdict.SideUnknown
}

// stepDirName returns the name of the session directory in which a commit is measured: its abbreviated id.
func stepDirName(commit string) string { return commit[:12] }

// goodBuild returns the baseline for the steps. Where possible this is the binary that findRegression has already built from
// the good commit. Otherwise it is the commit itself.
func (b *bisection) goodBuild() string {
	needsBrokerBinary := b.opts.bench == gate.BenchHead
	needsOtherClients := strings.Contains(b.Regression.Cell, "system=") // the cell measures another messaging system
	if needsBrokerBinary || needsOtherClients {
		return b.Good
	}
	return filepath.Join(b.dir, stepDirName(b.Bad), verdict.Base, session.BenchFile)
}

// measure runs a comparison and leaves its outcome in x.result.
func (b *bisection) measure(x *experiment) error {
	release, err := x.openSession()
	if err != nil {
		return err
	}
	defer release()
	return x.measure()
}

// compare plans a comparison of two builds in the subdirectory name. If a session already exists there, it is resumed.
func (b *bisection) compare(name, base, head string) (*experiment, error) {
	o := *b.opts
	o.base, o.head, o.seed = base, head, newSeed()
	o.sessionDir = filepath.Join(b.dir, name)
	o.resume = "" // --resume refers to the bisection, not to this session
	if _, err := os.Stat(filepath.Join(o.sessionDir, runrecord.ExperimentFile)); err == nil {
		o.resume = o.sessionDir
	}
	return prepareAB(b.console, &o)
}

// compareCell is like compare, but measures only the cell that regressed. looks lists the pair counts at which the comparison
// is judged. The last count is the maximum.
func (b *bisection) compareCell(name, base, head string, looks []int) (*experiment, error) {
	x, err := b.compare(name, base, head)
	if err != nil {
		return nil, err
	}
	x.spec.Looks, x.pairs = looks, looks[len(looks)-1]
	return x, x.keepCell(b.Regression.Cell)
}

// keepCell reduces the grid (list of cells) of each compared build to the cell with the given key.
func (x *experiment) keepCell(key string) error {
	for _, a := range x.arms {
		i := a.findCell(key)
		if i < 0 {
			// If key was recorded with an older build that cannot keep processors awake, the feature was off for all builds.
			// Try again with the feature off.
			i = slices.IndexFunc(a.Grid.Cells, func(c workload.Cell) bool {
				c.Case.Awake = workload.AwakeOff
				return c.Key() == key
			})
		}
		if i < 0 {
			return fmt.Errorf("%s: its grid has no cell %s", a.Name, key)
		}
		reduced := *a.fullGrid
		reduced.Cells = reduced.Cells[i : i+1]
		reduced.Digest = workload.Digest(reduced.Cells)
		a.fullGrid = &reduced
		if err := a.setGrid(x.opts.bench); err != nil {
			return err
		}
	}
	return nil
}
