package main

import (
	"cmp"
	"errors"
	"io"
	"slices"

	"github.com/spf13/pflag"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/analysis/internal/view"
	"felix/internal/cli"
	"felix/internal/record/store"
	"felix/internal/session/lookup"
	"felix/internal/small/phrase"
)

const compareHelp = `analysis compare BASE HEAD [HEAD…] compares each head with the base, case by case: what has
changed, the largest change first, and in which stage. BASE and HEAD are sessions (see analysis
table --help), commits that a session measured, or files of latencydemo --json. SESSION@STATE
chooses one of several builds or arms: by the beginning of its tree, commit or binary, or by name.
Sessions of two different systems are compared in the workloads that both have run.
Sessions of matrix ab are compared by their ratios to a common base, also between machines.

analysis compare [SESSION] --by FACTOR compares the levels of a factor within one session, by
default the latest. FACTOR is a flag that describes the case, such as payload, or broker.KEY,
client.KEY, transport.KEY, system.KEY, an environment variable, a word in the names of the grid's
cases, or arm.

The exit code is 1 if a head session or arm has significantly more faults than base, or loses,
refuses or doubles significantly more messages. Only with --fail-on do the figures count: 0 no
regression found; 1 a figure is significantly worse, and by that much, or a stage that only computes
has grown by that share of p50; 3 a main figure looks that much worse or another one several times
worse, but is unclear, a figure cannot be judged, or head lacks a case. Among many cases, an unclear
figure counts only if it stands out from their scatter.`

// compareOptions holds the flags of "analysis compare".
type compareOptions struct {
	format       *formatFlag
	factor       string // the parameter whose values are compared; "" compares sessions instead
	baseLevel    string // the value of factor that the others are compared with; "" means the first
	chartsDir    string
	allowUnequal bool // compare systems even if their delivery guarantees differ
	resultsDir   string
	failOn       string
	verbose      bool
}

// runCompare implements "analysis compare", which reports the ratios between sets of benchmark results:
//
//	analysis compare BASE HEAD     # two sessions
//	analysis compare --by payload  # the values of one parameter within a session
func runCompare(args []string, stdout io.Writer, say func(string, ...any)) error {
	opts := compareOptions{format: newReportFormat()}
	f := opts.flagSet()
	if done, err := parseFlags(f, args, compareHelp, stdout); done || err != nil {
		return err
	}
	failOn, err := parseFailOn(f, opts.failOn)
	if err != nil {
		return err
	}
	if failOn > 0 && opts.factor != "" {
		return cli.Usagef("name two sessions, or judge the arms of one with analysis gate", "--fail-on does not go with --by")
	}
	var report *compare.Report
	if opts.factor == "" {
		report, err = opts.compareSessions(f.Args(), say)
	} else {
		report, err = opts.compareLevels(f.Args(), say)
	}
	if err != nil {
		return err
	}
	report.FailOn, report.Verbose = failOn, opts.verbose
	if !opts.allowUnequal {
		if err := requireEqualGuarantees(report); err != nil {
			return err
		}
	}

	if opts.chartsDir != "" {
		if err := drawComparisons(opts.chartsDir, report, say); err != nil {
			return err
		}
	}
	err = writeReport(stdout, opts.format, report)
	if report.ExitCode() == exitError {
		return cmp.Or(err, errors.New("nothing to compare: no case has valid trials on both sides"))
	}
	return withExitCode(report.ExitCode(), err)
}

func (o *compareOptions) flagSet() *pflag.FlagSet {
	f := cli.NewFlagSet("compare")
	f.Var(o.format, "format", "format of the report")
	f.BoolVarP(&o.verbose, "verbose", "v", false, "print all figures, as the other formats do")
	f.StringVar(&o.failOn, "fail-on", "", "fail on a regression of this `SIZE`, such as 10%")
	f.StringVar(&o.factor, "by", "", "compare the levels of this `FACTOR` within one session")
	f.StringVar(&o.baseLevel, "against", "", "with --by: compare with this level (default: first of the grid)")
	f.StringVar(&o.chartsDir, "charts", "", "also draw the comparison, as SVG files, in this `DIR`")
	f.BoolVar(&o.allowUnequal, "unequal", false, "compare systems whose delivery guarantees differ")
	f.StringVar(&o.resultsDir, "results", "results", "directory that holds the sessions")
	return f
}

// compareSessions compares the first session with each of the others.
func (o *compareOptions) compareSessions(names []string, say load.Say) (*compare.Report, error) {
	if len(names) < 2 {
		return nil, cli.Usagef(input.CompareHint, "want at least two sessions or commits")
	}
	if o.baseLevel != "" {
		return nil, cli.Usagef(input.CompareHint, "--against needs --by")
	}
	sides, err := input.ReadComparedSides(o.resultsDir, names, say)
	if err != nil {
		return nil, err
	}
	base := sides[0]
	base.Links = input.Links(o.resultsDir)
	report := &compare.Report{}
	for _, head := range sides[1:] {
		if holdSameTrials(base, head) {
			return nil, cli.Usagef(input.CompareHint, "%s and %s are the same trials", base.Label, head.Label)
		}
		c, err := input.Compare(o.resultsDir, base, head, say)
		if err != nil {
			return nil, err
		}
		if head.Edited != nil {
			c.Newer = lookup.Finder{Root: o.resultsDir}.CompareCommand(base.Label, store.ShortID(head.Edited.SessionID))
		}
		report.Comparisons = append(report.Comparisons, c)
	}
	compare.SortWorstFirst(report.Comparisons)
	return report, nil
}

// holdSameTrials reports whether two sides have, in some case, the same build or variant of the same session.
func holdSameTrials(a, b compare.Side) bool {
	return slices.ContainsFunc(compare.Match(a, b), func(m compare.Matched) bool {
		ofA, ofB := a.Session.MemberWith(m.Base.Key), b.Session.MemberWith(m.Head.Key)
		sameRuns := ofA.SessionID == ofB.SessionID && ofA.OnlyRun == ofB.OnlyRun
		return sameRuns && compare.StateOf(m.Base) == compare.StateOf(m.Head)
	})
}

// compareLevels compares the values of one parameter, such as the payload sizes, within the named
// session. Without a name it uses the latest session.
func (o *compareOptions) compareLevels(names []string, say load.Say) (*compare.Report, error) {
	if len(names) > 1 {
		return nil, cli.Usagef(input.CompareHint, "--by compares within one session: %d are given", len(names))
	}
	name := store.Latest
	if len(names) == 1 {
		name = names[0]
	}
	side, err := input.ReadNamedSide(o.resultsDir, name, say)
	if err != nil {
		return nil, err
	}
	byArm := o.factor == compare.ArmFactor
	if err := input.RequireSingleState(name, side); !byArm && err != nil {
		return nil, err
	}
	if byArm {
		side.Gate = input.GateOf(side.Session)
	}
	comparisons, best, err := compare.Levels(side, o.factor, o.baseLevel)
	if err != nil {
		return nil, &cli.UsageError{Err: err, Hint: "see the factors in analysis compare --help"}
	}
	if byArm {
		best = nil // analysis gate decides which arm is better
	}
	report := &compare.Report{Comparisons: comparisons, Best: best}
	if o.factor == compare.SystemFactor {
		report.Orders = compare.Orders(side)
	}
	return report, nil
}

// requireEqualGuarantees fails if the report compares systems with different delivery guarantees.
func requireEqualGuarantees(r *compare.Report) error {
	for _, c := range r.Comparisons {
		if c.Unequal != "" {
			hint := "add --unequal to compare them all the same"
			systems := phrase.Distinct(slices.Concat(c.Base.Systems(), c.Head.Systems()))
			if len(systems) > 1 {
				hint += "; " + compare.RankHint(systems...)
			}
			return cli.Usagef(hint, "unequal guarantees: %s", c.ForPeople(c.Unequal))
		}
	}
	return nil
}

// drawComparisons draws each comparison in the report as a forest plot, in a file under dir.
//
// A comparison has two sides, base and head. Each side has one cell of results per combination of
// benchmark parameters. The plot has a row per cell and metric, which shows the ratio head/base with its
// confidence interval.
func drawComparisons(dir string, r *compare.Report, say load.Say) error {
	var data chart.SessionData
	for _, c := range r.Comparisons {
		data.Comparisons = append(data.Comparisons, view.ForestsOf(c)...)
	}
	return drawFiles(dir, data, say)
}
