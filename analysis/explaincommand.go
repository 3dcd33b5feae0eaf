package main

import (
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/explain"
	"felix/internal/gate"
	"felix/internal/runrecord"
)

const explainHint = "run analysis explain [A] [B]; each can be a run, a session, a commit, or SESSION@ARM"

const explainHelp = `analysis explain [A] [B] says why B is slower or faster than A: where, and what changed there.
By default it compares the arms of the newest matrix ab. A and B can be runs, sessions or commits.
SESSION@ARM names one arm of a matrix ab.

analysis explain --slow [SESSION] compares the slow trials of each case with the fast ones.

analysis explain SESSION answers the questions of a grid, if the session's grid has any, as the
grids under investigate/ do.

Only significant differences are reported. The exit code does not depend on them.`

// runExplain implements "analysis explain", which says why one set of benchmark trials is slower than
// another. A session is a recorded series of trials. The arguments select the two sets:
//
//	analysis explain A B               # two runs, commits or sessions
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
	if done, err := parseFlags(f, args, explainHelp, stdout); done || err != nil {
		return err
	}
	maxArgs := 2
	if slowVsFast {
		maxArgs = 1
	}
	if f.NArg() > maxArgs {
		return cli.Usagef(explainHint, "%d arguments are too many", f.NArg())
	}

	var result explanation
	var err error
	switch {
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
	return writeExplanation(stdout, format, result)
}

// explanation is the printable result of the subcommand: an *explain.Explanation, or answers.
type explanation interface {
	WriteText(w io.Writer) error
	WriteMarkdown(w io.Writer) error
	WriteJSON(w io.Writer) error
}

func writeExplanation(w io.Writer, format *formatFlag, e explanation) error {
	switch format.name {
	case "md":
		return e.WriteMarkdown(w)
	case "json":
		return e.WriteJSON(w)
	}
	return e.WriteText(w)
}

// explainSession explains a single session. If the session was set up to answer questions, such as how
// latency changes with payload size, the result is their answers. Otherwise it compares the A/B arms.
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

// explainArms compares the two arms of an A/B session, which are the builds or settings under test.
// An empty name selects the newest A/B session.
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
		hint := fmt.Sprintf("run analysis explain %s@%s %s@%s", id, arms[0], id, arms[len(arms)-1])
		return nil, cli.Usagef(hint, "%s has %d arms: want two of them", s.Dir, len(arms))
	}
	say("session %s in %s", s.SessionID, s.Dir)
	return gate.Explain(s, arms[0], arms[1], say)
}
