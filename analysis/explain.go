package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/cells"
	"felix/internal/cli"
	"felix/internal/explain"
	"felix/internal/gate"
	"felix/internal/phrase"
	"felix/internal/runrecord"
	"felix/internal/stat"
	"felix/internal/workload"
)

const explainHint = "run analysis explain [A] [B]; each can be a run, a session, a commit, or SESSION@ARM"

// runExplain implements "analysis explain", which says why one set of benchmark trials is slower than another. The arguments
// select the two sides of the comparison:
//
//	analysis explain A B               # two runs, commits or sessions (recorded series of trials)
//	analysis explain [SESSION]         # the two variants of an A/B session
//	analysis explain --slow [SESSION]  # the slow and the fast trials of one session
func runExplain(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newFormatFlag("text", "md", "json")
	var resultsDir string
	var slowVsFast bool
	f := pflag.NewFlagSet("explain", pflag.ContinueOnError)
	f.Var(format, "format", "format of the explanation")
	f.BoolVar(&slowVsFast, "slow", false, "compare the slow trials of a session with its fast ones")
	f.StringVar(&resultsDir, "results", "results", "directory that holds the sessions")
	const about = "analysis explain [A] [B] says why B is slower or faster than A: in which place, and what changed there.\n" +
		"By default it compares the arms of the newest matrix ab. A and B can be runs, sessions or commits.\n" +
		"SESSION@ARM names one arm of a matrix ab.\n" +
		"\n" +
		"analysis explain --slow [SESSION] compares the slow trials of each case with the fast ones.\n" +
		"\n" +
		"analysis explain SESSION answers the questions of a grid, if the session's grid has some. The grids\n" +
		"investigate/… do.\n" +
		"\n" +
		"Only certain differences are named. The exit code does not depend on them."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	var result explanation
	var err error
	switch {
	case f.NArg() > 2, slowVsFast && f.NArg() > 1:
		return cli.Usagef(explainHint, "%d arguments are too many", f.NArg())
	case slowVsFast:
		result, err = explainSlow(resultsDir, f.Arg(0), say)
	case f.NArg() == 2:
		result, err = explainTwo(resultsDir, f.Arg(0), f.Arg(1), say)
	default:
		result, err = explainSession(resultsDir, f.Arg(0), say)
	}
	if err != nil {
		return err
	}
	switch format.name {
	case "md":
		return result.WriteMarkdown(stdout)
	case "json":
		return result.WriteJSON(stdout)
	}
	return result.WriteText(stdout)
}

// explanation is the printable result of the subcommand. It is implemented by *explain.Explanation and by answers.
type explanation interface {
	WriteText(w io.Writer) error
	WriteMarkdown(w io.Writer) error
	WriteJSON(w io.Writer) error
}

// explainSession explains a single session. If the session's grid (its list of benchmark cases) defines questions, the result
// is their answers. Otherwise explainSession falls back to explainArms.
func explainSession(resultsDir, name string, say load.Say) (explanation, error) {
	if name != "" {
		gridAnswers, err := answerGrid(resultsDir, name, say)
		if err != nil {
			return nil, err
		}
		if gridAnswers != nil {
			return gridAnswers, nil
		}
	}
	return explainArms(resultsDir, name, say)
}

// explainArms compares the two arms (the builds or settings under test) of an A/B session. An empty name selects the newest
// A/B session.
func explainArms(resultsDir, name string, say load.Say) (*explain.Explanation, error) {
	s, experiment, err := findABSession(resultsDir, name)
	if err != nil {
		return nil, &cli.UsageError{Err: err, Hint: explainHint}
	}
	var arms []string
	for _, a := range experiment.Arms {
		arms = append(arms, a.Name)
	}
	if len(arms) < 2 {
		return nil, cli.Usagef(explainHint, "%s has %d arms: want two", s.Dir, len(arms))
	}
	if len(arms) > 2 {
		id := runrecord.ShortID(s.SessionID)
		return nil, cli.Usagef(fmt.Sprintf("run analysis explain %s@%s %s@%s", id, arms[0], id, arms[len(arms)-1]),
			"%s has %d arms: want two of them", s.Dir, len(arms))
	}
	say("session %s in %s", s.SessionID, s.Dir)
	return gate.Explain(s, arms[0], arms[1], say)
}

// explainTwo compares two sides named by the user, in every benchmark case that they have in common.
func explainTwo(resultsDir, baseName, headName string, say load.Say) (*explain.Explanation, error) {
	base, baseRecords, err := readSideWithRecords(resultsDir, baseName, say)
	if err != nil {
		return nil, err
	}
	head, headRecords, err := readSideWithRecords(resultsDir, headName, say)
	if err != nil {
		return nil, err
	}
	sameSession := base.Session.SessionID == head.Session.SessionID
	baseArm, headArm := base.Cells[0].Arm, head.Cells[0].Arm // a side has only one arm
	singleTrial := len(base.Cells[0].Trials) == 1            // probably a run that the user named, not a whole arm
	armsOfOneSession := sameSession && base.Session.Kind == runrecord.SessionKindAB && baseArm != headArm
	if armsOfOneSession && !singleTrial {
		// The trials ran in pairs, and a paired comparison is more informative.
		return gate.Explain(base.Session, baseArm, headArm, say)
	}
	var cases []explain.Trials
	for _, m := range compare.Match(base, head) {
		t := explain.Trials{
			Name: m.Name, Case: m.Base.Case, Base: usedRecords(m.Base, baseRecords), Head: usedRecords(m.Head, headRecords),
		}
		if canProfile(m.Base) && canProfile(m.Head) {
			t.TakeProfiles = []string{
				profileCommand(m.Base, "5", "results/before") + " # with the build of " + baseName,
				profileCommand(m.Head, "5", "results/after") + " # with the build of " + headName,
				"analysis explain results/before results/after",
			}
		}
		t.BaseProfiles = explain.ReadProfiles(base.Session, t.Base, say)
		t.HeadProfiles = explain.ReadProfiles(head.Session, t.Head, say)
		cases = append(cases, t)
	}
	if len(cases) == 0 {
		return nil, cli.Usagef(explainHint, "%s and %s have no case in common", baseName, headName)
	}
	return explain.Explain(baseName, headName, cases), nil
}

// profileCommand returns a shell command that reruns a cell (the trials of one benchmark case) with CPU profiling.
func profileCommand(c *cells.Cell, numTrials, sessionDir string) string {
	var argv []string
	if len(c.Env) > 0 {
		argv = append(argv, "env")
	}
	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		argv = append(argv, name+"="+c.Env[name])
	}
	argv = append(argv, "latencydemo")
	argv = append(argv, c.Case.Args()...)
	if total := c.Case.Total; total != nil {
		argv = append(argv, "--total", fmt.Sprint(*total))
	}
	if ns := c.Case.DurationNs; ns != nil {
		argv = append(argv, "--duration", time.Duration(*ns).String())
	}
	if warmup := c.Case.Warmup; warmup != nil {
		argv = append(argv, "--warmup", fmt.Sprint(*warmup))
	}
	return phrase.Shell(append(argv, "--pprof", "cpu", "--repeat", numTrials, "--session", sessionDir)...)
}

// canProfile reports whether latencydemo can profile the cell's broker. The broker must be Felix and be started by
// latencydemo.
func canProfile(c *cells.Cell) bool {
	startsBroker := c.Case.Topology != workload.TopologyExternal && c.Case.Topology != workload.TopologyCluster
	return c.Case.System == workload.SystemFelix && startsBroker
}

// readSideWithRecords reads one side of a comparison: a single run, or one build or arm of a session. It also returns the full
// records, keyed by run id.
func readSideWithRecords(resultsDir, name string, say load.Say) (compare.Side, map[string]*runrecord.Record, error) {
	const uuidLength = 36 // run ids and session ids are both UUIDs
	if len(name) == uuidLength {
		s, found, err := findRecords(resultsDir, []string{name}, say)
		if err == nil && len(found) == 1 && found[0].RunID == name {
			side := compare.Side{Label: name, Session: s, Cells: cells.Group(found)}
			return side, map[string]*runrecord.Record{name: found[0]}, nil
		}
	}
	side, err := readOneState(resultsDir, name, say)
	if err != nil {
		return side, nil, err
	}
	records, err := recordsByRunID(side.Session)
	return side, records, err
}

// explainSlow compares the slow trials of each case with its fast trials. An empty name selects the latest grid session.
func explainSlow(resultsDir, name string, say load.Say) (*explain.Explanation, error) {
	session, err := readNamed(resultsDir, cmp.Or(name, runrecord.Latest), say)
	if err != nil {
		return nil, err
	}
	records, err := recordsByRunID(session.Session)
	if err != nil {
		return nil, err
	}
	var cases []explain.Trials
	for i := range session.Cells {
		c := &session.Cells[i]
		// The main metric defines which trials are slow, so it is known to differ and needs no significance test.
		mainMetric := c.Case.ComparedMetrics()[0]
		t := explain.Trials{Name: c.Key, Case: c.Case, Failed: []runrecord.Metric{mainMetric}}
		for k := range c.Trials {
			trial := &c.Trials[k]
			record := records[trial.RunID]
			if !trial.Used() || record == nil { // record is nil if the file changed between the two reads
				continue
			}
			if trial.Slow {
				t.Head = append(t.Head, record)
			} else {
				t.Base = append(t.Base, record)
			}
		}
		if len(t.Head) > 0 {
			t.BaseProfiles = explain.ReadProfiles(session.Session, t.Base, say)
			t.HeadProfiles = explain.ReadProfiles(session.Session, t.Head, say)
			if canProfile(c) {
				t.TakeProfiles = []string{profileCommand(c, "30", "results/profiled"), "analysis explain --slow results/profiled"}
			}
			cases = append(cases, t)
		}
	}
	if len(cases) == 0 {
		say("no trial is slow: none is more than %v times slower than the fastest tenth of its case", stat.SlowFactor)
	}
	return explain.Explain("the fast trials", "the slow ones", cases), nil
}

// recordsByRunID reads the full records of a session. The cells from readSide hold only a summary of each record.
func recordsByRunID(s *runrecord.Session) (map[string]*runrecord.Record, error) {
	silent := func(string, ...any) {} // readSide has already reported unreadable lines
	all, err := runrecord.NewSessionReader(silent).All(s, runrecord.RecordsFile)
	records := map[string]*runrecord.Record{}
	for _, r := range all {
		records[r.RunID] = r
	}
	return records, err
}

// usedRecords returns the records of the trials that count towards the cell's statistics.
func usedRecords(c *cells.Cell, records map[string]*runrecord.Record) []*runrecord.Record {
	var used []*runrecord.Record
	for i := range c.Trials {
		t := &c.Trials[i]
		if r := records[t.RunID]; t.Used() && r != nil {
			used = append(used, r)
		}
	}
	return used
}
