package main

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"felix/analysis/internal/chart"
	"felix/analysis/internal/compare"
	"felix/analysis/internal/export"
	"felix/analysis/internal/history"
	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/analysis/internal/view"
	"felix/internal/cli"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/judge/stat"
	"felix/internal/record/store"
	"felix/internal/small/git"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

const historyHint = "run analysis history [SESSION…] [--grid NAME] [--last N]"

const historyHelp = `analysis history [SESSION…] follows the medians and the memory of every case from session to
session, in the order of the commits, and finds steps and slopes of at least 5 %. It needs ten
sessions. By default it reads all that measured a grid. Of sessions of matrix ab it follows the
ratio to their common base, also from machine to machine.

Exit codes with --fail-on: 0 no regression found; 1 a metric has become that much worse, and still
is, or the last session has several new faults, or loses, refuses or doubles more messages; 3 a
series has too few sessions, its last two are several times worse, or the last one has a fault or
too few valid trials.`

// historyOptions holds the flags of "analysis history".
type historyOptions struct {
	format     *formatFlag
	grid       string // read only the sessions of this grid; "" means any
	lastN      int    // read only the newest lastN sessions; 0 means all
	failOn     string
	judge      history.Options
	chartsDir  string
	resultsDir string
}

// runHistory implements "analysis history". It tracks benchmark results across sessions and reports the
// sessions at which a metric changed significantly.
func runHistory(args []string, stdout io.Writer, say func(string, ...any)) error {
	opts := historyOptions{format: newReportFormat()}
	f := opts.flagSet()
	if done, err := parseFlags(f, args, historyHelp, stdout); done || err != nil {
		return err
	}
	if err := opts.validate(f); err != nil {
		return err
	}
	sessions, err := opts.selectSessions(f.Args(), say)
	if err != nil {
		return err
	}
	results, err := readEachSession(sessions, say)
	if err != nil {
		return err
	}
	report := history.Build(results, opts.judge)
	if len(report.Series) == 0 {
		return input.ErrNoRecord
	}
	if opts.chartsDir != "" {
		if err := drawHistory(opts.chartsDir, report, say); err != nil {
			return err
		}
	}
	return withExitCode(report.ExitCode(), writeReport(stdout, opts.format, report))
}

func (o *historyOptions) flagSet() *pflag.FlagSet {
	f := cli.NewFlagSet("history")
	f.Var(o.format, "format", "format of the report")
	f.StringVar(&o.grid, "grid", "", "read only the sessions of this `GRID`")
	f.IntVar(&o.lastN, "last", 0, "read only the newest `N` sessions")
	f.StringVar(&o.failOn, "fail-on", "", "fail on a lasting regression of this `SIZE`, such as 10%")
	f.Float64Var(&o.judge.Level, "level", history.DefaultLevel, "significance level for all series together")
	f.StringVar(&o.chartsDir, "charts", "", "also draw each case and metric, as SVG files, in this `DIR`")
	f.StringVar(&o.resultsDir, "results", "results", "directory that holds the sessions")
	return f
}

// validate checks the values that f has parsed into o.
func (o *historyOptions) validate(f *pflag.FlagSet) error {
	if f.Changed("last") && o.lastN < 1 {
		return cli.Usagef(historyHint, "--last %d: want at least 1", o.lastN)
	}
	var err error
	if o.judge.FailOn, err = parseFailOn(f, o.failOn); err != nil {
		return err
	}
	inRange := o.judge.Level > 0 && o.judge.Level < 1 // false for NaN too
	if !inRange {
		const hint = "leave --level out for 0.05"
		return cli.Usagef(hint, "--level %v: want more than 0 and less than 1", o.judge.Level)
	}
	return nil
}

// selectSessions returns the sessions to analyse, in the order of their commits: the named ones, or else all that measured
// a grid, narrowed down by --grid and --last.
func (o *historyOptions) selectSessions(names []string, say load.Say) ([]*store.Session, error) {
	var sessions []*store.Session
	var err error
	if len(names) == 0 {
		sessions, err = allGridSessions(o.resultsDir, say)
	} else {
		sessions, err = namedSessions(o.resultsDir, names, say)
	}
	if err != nil {
		return nil, err
	}
	if o.grid != "" {
		if sessions, err = sessionsOfGrid(sessions, o.grid); err != nil {
			return nil, err
		}
	}
	if len(names) == 0 {
		sessions = withoutStrayGates(sessions, say)
	}
	history.Sort(sessions, git.Runner{Timeout: git.QueryTimeout})
	sessions = history.JoinSplit(sessions)
	if o.lastN > 0 && len(sessions) > o.lastN {
		say("left out the oldest %s", phrase.Count(len(sessions)-o.lastN, "session"))
		sessions = sessions[len(sessions)-o.lastN:]
	}
	if len(sessions) == 0 {
		return nil, cli.Usagef(historyHint, "no session to read")
	}
	return sessions, nil
}

// allGridSessions returns all sessions that measured a grid, alone or beside a base. Single runs are too few to show a trend.
func allGridSessions(resultsDir string, say load.Say) ([]*store.Session, error) {
	all, err := load.Select(resultsDir, load.All, say)
	if errors.Is(err, store.ErrNoSession) {
		return nil, &cli.UsageError{Err: err, Hint: historyHint + "; " + input.ResultsDirHint}
	}
	if err != nil {
		return nil, err
	}
	var sessions []*store.Session
	for _, s := range all {
		if x := input.BesideBase(s); s.Kind == store.SessionKindGrid || x != nil && input.MeasuresCommit(x) {
			sessions = append(sessions, s)
		} else if _, err := gate.ReadExperiment(s.Dir); s.Kind == store.SessionKindAB && err != nil {
			say("left out: %v", err)
		}
	}
	if others := len(all) - len(sessions); others > 0 {
		say("left out %s that measured no grid", phrase.Count(others, "session"))
	}
	return sessions, nil
}

// withoutStrayGates drops the sessions of the gate that lie among those of a history, unless enough of them have one base.
// Each would be a series that is too short to judge.
func withoutStrayGates(sessions []*store.Session, say load.Say) []*store.Session {
	baseOf, gates := map[*store.Session]string{}, map[string]int{}
	for _, s := range sessions {
		if x := input.BesideBase(s); x != nil && !input.IsForHistory(x) {
			base := &x.Arms[0].Build
			baseOf[s] = optional.OrZero(cmp.Or(base.Commit, base.BinarySHA256))
			gates[baseOf[s]]++
		}
	}
	kept := slices.DeleteFunc(slices.Clone(sessions), func(s *store.Session) bool {
		base, isGate := baseOf[s]
		return isGate && gates[base] < stat.MinSeries && len(baseOf) < len(sessions)
	})
	if n := len(sessions) - len(kept); n > 0 {
		say("left out %s of the gate: too few have a common base", phrase.Count(n, "session"))
	}
	return kept
}

// namedSessions resolves session names and drops duplicates. It rejects comparisons that have no single base, and names of the
// form SESSION@STATE, unless that is the head beside a base.
func namedSessions(resultsDir string, names []string, say load.Say) ([]*store.Session, error) {
	var sessions []*store.Session
	seen := map[string]bool{} // by session id
	for _, name := range names {
		found, err := input.FindSession(resultsDir, name, say)
		if err != nil {
			return nil, err
		}
		x := input.BesideBase(found.Session)
		if isHead := x != nil && found.State == x.Arms[1].Name; found.State != "" && !isHead { // the name selects only one of the session's builds
			return nil, cli.Usagef(historyHint, "%s: want a whole session, without @STATE", name)
		}
		if err := input.RequireWhole(name, found.Session); err != nil {
			return nil, &cli.UsageError{Err: err, Hint: historyHint}
		}
		if found.Session.Kind == store.SessionKindAB && x == nil {
			return nil, cli.Usagef("analysis compare shows the difference between its arms",
				"%s: want a session of matrix ab with one base and one head, and its %s", name, store.ExperimentFile)
		}
		if id := found.Session.SessionID; !seen[id] {
			seen[id] = true
			sessions = append(sessions, found.Session)
		}
	}
	return sessions, nil
}

// sessionsOfGrid returns the sessions that measured the named grid. If only other grids were measured, it
// returns an error that lists their names.
func sessionsOfGrid(sessions []*store.Session, grid string) ([]*store.Session, error) {
	byGrid := map[string][]*store.Session{}
	for _, s := range sessions {
		if s.Grid != nil {
			byGrid[s.Grid.Name] = append(byGrid[s.Grid.Name], s)
		}
	}
	if len(byGrid) > 0 && len(byGrid[grid]) == 0 {
		known := slices.Sorted(maps.Keys(byGrid))
		return nil, cli.Usagef(historyHint, "--grid %s: no session measured this grid: want one of %s",
			grid, strings.Join(known, ", "))
	}
	return byGrid[grid], nil
}

// readEachSession returns the summarised results of each session. One without records has no cells.
func readEachSession(sessions []*store.Session, say load.Say) ([]compare.Side, error) {
	var results []compare.Side
	for _, s := range sessions {
		result, err := input.ReadCells(bycase.NewGrouper(), s, input.IgnoreRecord, say)
		if errors.Is(err, input.ErrNoRecord) {
			say("left out %s: %v", filepath.Base(s.Dir), err)
			result = compare.Side{Session: s}
		} else if err != nil {
			return nil, err
		}
		results = append(results, result)
	}
	return results, nil
}

// drawHistory draws one chart per series into dir, named after its case and metric.
func drawHistory(dir string, r *history.Report, say load.Say) error {
	var data chart.SessionData
	uses := map[string]int{} // series can differ in what their names do not show, such as the environment
	for i := range r.Series {
		s := &r.Series[i]
		trend := view.TrendOf(s)
		trend.Name = export.FileName(r.Name(s), s.Points[0].ID) + "-" + string(s.Metric)
		if uses[trend.Name]++; uses[trend.Name] > 1 {
			trend.Name += "-" + strconv.Itoa(uses[trend.Name])
		}
		data.Trends = append(data.Trends, trend)
	}
	return drawFiles(dir, data, say)
}
