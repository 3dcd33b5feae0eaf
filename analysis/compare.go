package main

import (
	"errors"
	"io"

	"github.com/spf13/pflag"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/runrecord"
)

const compareHint = "run analysis compare BASE HEAD [HEAD…], or analysis compare [SESSION] --by FACTOR"

// runCompare implements "analysis compare", which reports the ratios between two or more sets of benchmark results:
//
//	analysis compare BASE HEAD     # two sessions (recorded series of trials)
//	analysis compare --by payload  # the values of one parameter within a session
//
// The comparison is made per cell, that is, per combination of benchmark parameters.
func runCompare(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newReportFormat()
	var resultsDir, factor, baseLevel, chartsDir string
	f := pflag.NewFlagSet("compare", pflag.ContinueOnError)
	f.Var(format, "format", "format of the report")
	f.StringVar(&factor, "by", "", "compare the levels of this `FACTOR` within one session")
	f.StringVar(&baseLevel, "against", "", "with --by: compare with this level (default: first of the grid)")
	f.StringVar(&chartsDir, "charts", "", "also draw the comparison, as SVG files, in this `DIR`")
	allowUnequal := f.Bool("unequal", false, "compare systems that promise different things for a message")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	const about = "analysis compare BASE HEAD [HEAD…] compares each head with the base, cell by cell: the ratio of\n" +
		"medians with its interval, the clearest differences first. BASE and HEAD are sessions (see analysis\n" +
		"table --help), or commits that a session measured. SESSION@STATE chooses one of several builds or\n" +
		"arms of a session: by the beginning of its tree, commit or binary, or by the arm's name.\n" +
		"\n" +
		"analysis compare [SESSION] --by FACTOR compares the levels of a factor within one session, by\n" +
		"default the latest. FACTOR is a flag that describes the case, such as payload, or broker.KEY,\n" +
		"client.KEY, transport.KEY, system.KEY, an environment variable, a word in the names of the grid's\n" +
		"cells, or arm.\n" +
		"\n" +
		"The exit code does not depend on the differences."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	names := f.Args()
	switch {
	case factor == "" && len(names) < 2:
		return cli.Usagef(compareHint, "want at least two sessions or commits")
	case factor == "" && baseLevel != "":
		return cli.Usagef(compareHint, "--against needs --by")
	case factor != "" && len(names) > 1:
		return cli.Usagef(compareHint, "--by compares within one session: %d are given", len(names))
	}
	var report *compare.Report
	var err error
	switch {
	case factor == "":
		report, err = compareSessions(resultsDir, names, say)
	case len(names) == 0:
		report, err = compareLevels(resultsDir, runrecord.Latest, factor, baseLevel, say)
	default:
		report, err = compareLevels(resultsDir, names[0], factor, baseLevel, say)
	}
	if err != nil {
		return err
	}
	// Systems with different delivery guarantees are compared only on request.
	for _, c := range report.Comparisons {
		if c.Unequal != "" && !*allowUnequal {
			return cli.Usagef("add --unequal to compare them all the same", "unequal promises: %s", c.Unequal)
		}
	}
	if chartsDir != "" {
		if err := drawComparisons(chartsDir, report, say); err != nil {
			return err
		}
	}
	if err := writeReport(stdout, format, report); err != nil {
		return err
	}
	if !hasRatio(report) {
		return errors.New("nothing to compare: no cell has valid trials on both sides")
	}
	return nil
}

// hasRatio reports whether at least one metric was measured on both sides of a comparison.
func hasRatio(r *compare.Report) bool {
	for _, c := range r.Comparisons {
		for i := range c.Rows {
			if c.Rows[i].Finding != compare.NoRatio {
				return true
			}
		}
	}
	return false
}

// compareSessions compares the first session with each of the others.
func compareSessions(resultsDir string, names []string, say load.Say) (*compare.Report, error) {
	var sides []compare.Side
	for _, name := range names {
		side, err := readOneState(resultsDir, name, say)
		if err != nil {
			return nil, err
		}
		sides = append(sides, side)
	}
	base := sides[0]
	report := &compare.Report{}
	for _, head := range sides[1:] {
		// All cells of a side share one state (the build or variant under test), so checking the first cell is enough.
		sameState := compare.StateOf(&head.Cells[0]) == compare.StateOf(&base.Cells[0])
		if sameState && head.Session.SessionID == base.Session.SessionID {
			return nil, cli.Usagef(compareHint, "%s and %s are the same trials", base.Label, head.Label)
		}
		c, err := compare.Sessions(base, head)
		if err != nil {
			return nil, err
		}
		report.Comparisons = append(report.Comparisons, c)
	}
	return report, nil
}

// armFactor is the --by value that compares the arms of an A/B session: the builds or settings that it measured alternately.
const armFactor = "arm"

// compareLevels compares the levels (values) of one factor (parameter) within a session, for example the payload sizes. Each
// level is compared with baseLevel, or with the first level if baseLevel is empty.
func compareLevels(resultsDir, name, factor, baseLevel string, say load.Say) (*compare.Report, error) {
	session, err := readNamed(resultsDir, name, say)
	if err != nil {
		return nil, err
	}
	if states := compare.States(session.Cells); factor != armFactor && len(states) > 1 {
		return nil, severalStatesError(name, session.Session, states)
	}
	comparisons, best, err := compare.Levels(session, factor, baseLevel)
	if err != nil {
		return nil, &cli.UsageError{Err: err, Hint: "see the factors in analysis compare --help"}
	}
	if factor == armFactor {
		best = nil // analysis gate decides which arm is better
	}
	return &compare.Report{Comparisons: comparisons, Best: best}, nil
}
