package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/spf13/pflag"

	"cmp"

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

// runExplain runs "analysis explain". It says why one side of a comparison is slower than the other. A side is a session, which
// is a series of benchmark trials, or a part of one.
func runExplain(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newFormatFlag("text", "md", "json")
	var results string
	var slow bool
	f := pflag.NewFlagSet("explain", pflag.ContinueOnError)
	f.Var(format, "format", "format of the explanation")
	f.BoolVar(&slow, "slow", false, "compare the slow trials of a session with its fast ones")
	f.StringVar(&results, "results", "results", "directory that holds the sessions")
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
	var x explanation
	var err error
	switch {
	case f.NArg() > 2, slow && f.NArg() > 1:
		return cli.Usagef(explainHint, "%d arguments are too many", f.NArg())
	case slow:
		x, err = explainSlow(results, f.Arg(0), say)
	case f.NArg() == 2:
		x, err = explainTwo(results, f.Arg(0), f.Arg(1), say)
	default:
		x, err = explainSession(results, f.Arg(0), say)
	}
	if err != nil {
		return err
	}
	switch format.word {
	case "md":
		return x.WriteMarkdown(stdout)
	case "json":
		return x.WriteJSON(stdout)
	}
	return x.WriteText(stdout)
}

// explanation is an *explain.Explanation, or the answers to the questions of a grid.
type explanation interface {
	WriteText(w io.Writer) error
	WriteMarkdown(w io.Writer) error
	WriteJSON(w io.Writer) error
}

// explainSession answers the questions of a session's grid, the list of its cases. If there are none, it compares the session's
// arms, as explainArms does.
func explainSession(results, name string, say load.Say) (explanation, error) {
	if name != "" {
		all, err := answerGrid(results, name, say)
		if err != nil {
			return nil, err
		}
		if all != nil {
			return all, nil
		}
	}
	return explainArms(results, name, say)
}

// explainArms compares the two arms of an A/B session: the builds or settings that it measured in pairs of trials. If name is "",
// it takes the newest such session.
func explainArms(results, name string, say load.Say) (*explain.Explanation, error) {
	s, experiment, err := findABSession(results, name)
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

// explainTwo compares any two sides, each of which the user named.
func explainTwo(results, baseName, headName string, say load.Say) (*explain.Explanation, error) {
	base, baseRecords, err := readWholeSide(results, baseName, say)
	if err != nil {
		return nil, err
	}
	head, headRecords, err := readWholeSide(results, headName, say)
	if err != nil {
		return nil, err
	}
	sameSession := base.Session.SessionID == head.Session.SessionID
	baseArm, headArm := base.Cells[0].Arm, head.Cells[0].Arm // all cells of a side have the same arm
	singleTrial := len(base.Cells[0].Trials) == 1            // probably a run that the user named, not a whole arm
	if sameSession && base.Session.Kind == runrecord.SessionKindAB && baseArm != headArm && !singleTrial {
		return gate.Explain(base.Session, baseArm, headArm, say) // compares pairs of trials, which tells more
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
		t.BaseProfiles, t.HeadProfiles = explain.ReadProfiles(base.Session, t.Base, say), explain.ReadProfiles(head.Session, t.Head, say)
		cases = append(cases, t)
	}
	if len(cases) == 0 {
		return nil, cli.Usagef(explainHint, "%s and %s have no case in common", baseName, headName)
	}
	return explain.Explain(baseName, headName, cases), nil
}

// profileCommand returns the command that measures the case of a cell with CPU profiles, into the session in dir.
func profileCommand(c *cells.Cell, trials, dir string) string {
	var words []string
	if len(c.Env) > 0 {
		words = append(words, "env")
	}
	for _, name := range slices.Sorted(maps.Keys(c.Env)) {
		words = append(words, name+"="+c.Env[name])
	}
	words = append(append(words, "latencydemo"), c.Case.Args()...)
	if total := c.Case.Total; total != nil {
		words = append(words, "--total", fmt.Sprint(*total))
	}
	if ns := c.Case.DurationNs; ns != nil {
		words = append(words, "--duration", time.Duration(*ns).String())
	}
	if warmup := c.Case.Warmup; warmup != nil {
		words = append(words, "--warmup", fmt.Sprint(*warmup))
	}
	return phrase.Shell(append(words, "--pprof", "cpu", "--repeat", trials, "--session", dir)...)
}

// canProfile reports whether latencydemo can profile the broker of a cell: it must be ours, and latencydemo must start it.
func canProfile(c *cells.Cell) bool {
	startsBroker := c.Case.Topology != workload.TopologyExternal && c.Case.Topology != workload.TopologyCluster
	return c.Case.System == workload.SystemFelix && startsBroker
}

// readWholeSide reads a single run, or one build or arm of a session. It also returns the whole records, by run id.
func readWholeSide(results, name string, say load.Say) (compare.Side, map[string]*runrecord.Record, error) {
	const idLength = 36 // a run has a UUID, and so has a session
	if len(name) == idLength {
		s, found, err := findRecords(results, []string{name}, say)
		if err == nil && len(found) == 1 && found[0].RunID == name {
			side := compare.Side{Label: name, Session: s, Cells: cells.Group(found)}
			return side, map[string]*runrecord.Record{name: found[0]}, nil
		}
	}
	side, err := readOneState(results, name, say)
	if err != nil {
		return side, nil, err
	}
	records, err := wholeRecords(side.Session)
	return side, records, err
}

// explainSlow compares the slow trials of each case with the fast ones. If name is "", it takes the latest grid session.
func explainSlow(results, name string, say load.Say) (*explain.Explanation, error) {
	session, err := readNamed(results, cmp.Or(name, runrecord.Latest), say)
	if err != nil {
		return nil, err
	}
	records, err := wholeRecords(session.Session)
	if err != nil {
		return nil, err
	}
	var cases []explain.Trials
	for i := range session.Cells {
		c := &session.Cells[i]
		t := explain.Trials{
			Name: c.Key, Case: c.Case,
			Failed: []runrecord.Metric{c.Case.ComparedMetrics()[0]}, // differs for certain, because it tells slow from fast
		}
		for k := range c.Trials {
			trial := &c.Trials[k]
			record := records[trial.RunID]
			switch {
			case !trial.Used() || record == nil: // not part of the figures, or the file changed since readSide
			case trial.Slow:
				t.Head = append(t.Head, record)
			default:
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

// wholeRecords returns the records of a session by run id. The cells that readSide returns have only a summary of each.
func wholeRecords(s *runrecord.Session) (map[string]*runrecord.Record, error) {
	silent := func(string, ...any) {} // readSide has reported the lines that cannot be read
	all, err := runrecord.NewSessionReader(silent).All(s, runrecord.RecordsFile)
	records := map[string]*runrecord.Record{}
	for _, r := range all {
		records[r.RunID] = r
	}
	return records, err
}

// usedRecords returns the records of those trials of a cell that are part of its figures.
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
