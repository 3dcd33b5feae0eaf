package bisect

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/deployment"
	"felix/internal/record/store"
	"felix/internal/show/display"
	"felix/internal/show/doc"
	"felix/internal/show/verdicts"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
	"felix/matrix/internal/ab"
	"felix/matrix/internal/cmd"
)

// bisection finds the commit that caused a performance regression, as git bisect does for a bug. It
// holds the state of one invocation of
//
//	matrix bisect GOOD [BAD]
//
// Each step measures one commit against the good commit, in pairs, until the commit can be classified as good
// or bad with statistical confidence. Every step records its trials in its own session (a subdirectory). The
// results are saved after each step, so an interrupted bisection can be resumed.
type bisection struct {
	bisectState
	*cmd.Console
	opts         *ab.Options // the flags, a subset of those of matrix ab
	dir          string      // holds the saved state and the sessions of the steps
	suspectCount int         // number of commits that may have caused the regression
	explained    string      // the session in dir that compares the commit found with the one before; "" if none
}

// exitNotFound is the exit code of matrix bisect if there is no regression that it can search for, or
// if the user interrupts.
const exitNotFound = 3

// Command runs matrix bisect and returns the exit code.
func Command(c *cmd.Console, args []string) (int, error) {
	o := &ab.Options{}
	f := newBisectFlags(o)
	err := o.Parse(f, args)
	if err != nil {
		return 0, err
	}
	b := &bisection{Console: c, opts: o}
	if o.Resume != "" {
		err = b.resume(f)
	} else {
		err = b.begin(f)
	}
	if err != nil {
		return 0, err
	}
	suspects, err := b.repo().Suspects(b.Bad, []string{b.Good})
	if err != nil {
		return 0, err
	}
	b.suspectCount = len(suspects)
	b.writePlan()
	if o.DryRun {
		return cmd.ExitOK, nil
	}
	release := c.WatchStops()
	defer release()
	code, err := b.search()
	if err == nil && b.Stops.Soft.Err() == nil {
		c.Report(&b.opts.Options, filepath.Join(b.dir, cmp.Or(b.explained, stepDirName(b.Bad))))
	}
	return code, err
}

// begin sets up a new bisection: it resolves the GOOD and BAD arguments and chooses the directory.
func (b *bisection) begin(f *pflag.FlagSet) error {
	bad := "HEAD"
	switch f.NArg() {
	case 1: // BAD defaults to HEAD
	case 2:
		bad = f.Arg(1)
	default:
		return cli.Usagef("matrix bisect --help shows how to call it",
			"want a good commit and a bad one, not %d words", f.NArg())
	}
	if err := b.findRepo(); err != nil {
		return err
	}
	goodID, badID, err := b.repo().CommitRange(f.Arg(0), bad)
	if err != nil {
		return err
	}
	b.bisectState = bisectState{
		StartedAt: time.Now().UTC(),
		Args:      secret.Args(b.opts.Args),
		Repo:      b.Repo,
		Good:      goodID,
		Bad:       badID,
	}
	b.dir = b.opts.NewDir(b.StartedAt, "bisect", store.NewSessionID())
	if _, err := os.Stat(filepath.Join(b.dir, bisectFile)); err == nil {
		return cli.Usagef("continue it with --resume "+b.dir+", or give another directory",
			"--session %s: the directory already holds a bisection", b.dir)
	}
	return nil
}

// findRepo sets b.Repo if the commits are those of the user's own server.
func (b *bisection) findRepo() (err error) {
	if err = b.opts.FindBuildableRepo(); err == nil && b.opts.Repo != "" {
		b.Repo, err = filepath.Abs(b.opts.Repo)
	}
	return err
}

// restoreSecrets checks the commands that --resume repeats for their secrets against the stored ones, and that none is missing.
func (b *bisection) restoreSecrets(repeated deployment.Target) error {
	stored := &ab.Options{}
	if err := stored.Parse(newBisectFlags(stored), b.Args); err != nil {
		return err
	}
	for _, c := range []struct{ flag, stored, repeated string }{
		{"serve", stored.Target.Serve, repeated.Serve}, {"build", stored.Target.Build, repeated.Build},
		{"setup", stored.Target.Setup, repeated.Setup},
	} {
		if c.repeated != "" && !secret.Fits("--"+c.flag, c.stored, c.repeated) {
			return cmd.KeepsSettings(c.flag)
		}
		if c.repeated == "" && secret.IsMasked(c.stored) && !b.opts.DryRun {
			if secret.IsSealed(c.stored) {
				return cmd.CommandsMissing("session "+b.dir, []string{"--" + c.flag, c.stored})
			}
			return cmd.SecretsMissing(b.dir, []string{"--" + c.flag, c.stored})
		}
	}
	return nil
}

// resume loads the bisection given by --resume, and reapplies the flags with which it was started.
func (b *bisection) resume(f *pflag.FlagSet) error {
	disallowed := cmd.FirstDisallowedFlag(f, resumedBisectFlags)
	if f.NArg() > 0 || disallowed != "" {
		extra := cmp.Or(f.Arg(0), "--"+disallowed)
		return cli.Usagef("give only the directory",
			"--resume cannot be used with %s: the bisection keeps its settings", extra)
	}
	b.dir = b.opts.Resume
	if err := b.loadState(); err != nil {
		return cli.Usagef("name the directory that matrix bisect has printed", "--resume: %w", err)
	}
	if err := b.restoreSecrets(b.opts.Target); err != nil {
		return err
	}
	args := slices.Concat(b.Args, b.opts.Args) // if a flag is repeated, the later value wins
	b.opts = &ab.Options{}
	return b.opts.Parse(newBisectFlags(b.opts), args)
}

// writePlan prints the range of commits, and an estimate of how many of them will be measured.
func (b *bisection) writePlan() {
	steps := int(math.Ceil(math.Log2(float64(b.suspectCount)))) // each step halves the suspects
	fmt.Fprintf(b.Stderr, "good       %s\n", b.repo().CommitTitle(b.Good))
	fmt.Fprintf(b.Stderr, "bad        %s\n", b.repo().CommitTitle(b.Bad))
	fmt.Fprintf(b.Stderr, "commits    %d, about %d of them are measured after the bad one\n",
		b.suspectCount, steps)
}

// search first determines what regressed, then which commit caused the regression. It returns the exit code.
func (b *bisection) search() (code int, err error) {
	if err := os.MkdirAll(b.dir, 0o755); err != nil {
		return 0, cli.Usagef("give a writable directory", "--session: %w", err)
	}
	fmt.Fprintf(b.Stderr, "session    %s\n", b.dir)
	if err := b.saveState(); err != nil {
		return 0, err
	}
	if b.Regression == nil { // may already be known after --resume
		found, err := b.findRegression()
		if err != nil {
			return 0, err
		}
		if !found {
			return exitNotFound, nil
		}
	}
	return b.narrowSuspects()
}

// findRegression compares the bad commit with the good commit, as matrix ab does. If the bad commit is worse,
// it saves the affected benchmark case and metric in b.Regression. Later steps measure only that case.
func (b *bisection) findRegression() (found bool, err error) {
	result, err := b.compareBadWithGood()
	if b.reportIfInterrupted() { // takes precedence over err
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if result.Outcome == verdict.CannotJudge {
		return false, fmt.Errorf("the bad commit cannot be judged: %s", strings.Join(verdict.Wording{}.All(result.Reasons), "; "))
	}
	regression, found := verdict.RegressionOf(result.Verdict)
	if !found {
		d := verdicts.Of(result)
		headline := doc.Headline{Text: "NOTHING TO FIND: the bad commit is not significantly worse than the good one"}
		d = append(doc.Document{headline, doc.List{d.Headline().Text}}, d[1:]...)
		_, err := io.WriteString(b.Stdout, d.Text(b.opts.Verbose))
		return false, err
	}

	if !regression.CanBeRuledOut(verdict.StepPairs, verdict.StepLevel(b.suspectCount)) {
		fmt.Fprintln(b.Stdout, display.Fit(fmt.Sprintf(
			"CANNOT BE SEARCHED: %s: %s. That is too rare to see in the %d pairs of a step",
			regression.Case, verdicts.Effect(&regression), verdict.StepPairs)))
		return false, nil
	}
	b.Regression = &regression
	b.Logf("found: %s: %s", regression.Case, verdicts.Effect(&regression))
	return true, b.saveState()
}

// compareBadWithGood measures all benchmark cases, with the good commit as base and the bad commit as head.
func (b *bisection) compareBadWithGood() (gate.TwoArms, error) {
	d, err := b.planComparison(stepDirName(b.Bad), b.Good, b.Bad)
	if err != nil {
		return gate.TwoArms{}, err
	}
	result, err := b.opts.Judge(b.Console, d)
	if err != nil {
		return gate.TwoArms{}, err
	}
	return result.(gate.TwoArms), nil
}

// narrowSuspects measures one suspect after another until none is left to measure, and prints the answer. It
// returns the exit code.
func (b *bisection) narrowSuspects() (code int, err error) {
	for {
		suspects, err := b.repo().Suspects(b.lastBad(), b.knownGood())
		if err != nil {
			return 0, err
		}
		// suspects starts with the best midpoint and ends with the commit that is known to be bad.
		next := slices.IndexFunc(suspects[:len(suspects)-1], func(id string) bool { return !b.skipped(id) })
		if next < 0 {
			return cmd.ExitOK, b.answer()
		}
		commit := suspects[next]
		b.Logf("%d commits left; next: %s", len(suspects), b.repo().CommitTitle(commit))
		if err := b.measureStep(commit); err != nil {
			return 0, err
		}
		if b.reportIfInterrupted() {
			return exitNotFound, nil
		}
	}
}

// reportIfInterrupted reports whether the user has pressed Ctrl-C. If so, it prints how to resume.
func (b *bisection) reportIfInterrupted() bool {
	if b.Stops.Soft.Err() == nil {
		return false
	}
	b.Logf("resume with: matrix bisect --resume %s", phrase.Shell(b.dir))
	return true
}
