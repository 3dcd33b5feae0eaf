package main

import (
	"errors"
	"io"
	"path/filepath"

	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/analysis/internal/why"
	"felix/internal/cli"
	"felix/internal/judge/explain"
	"felix/internal/record/store"
	"felix/internal/show/explained"
)

const explainHelp = `analysis explain [A] [B] says why B is slower or faster than A: where, and what changed there.
By default it compares the arms of the newest matrix ab. A and B can be runs, sessions or commits.
SESSION@ARM names one arm of a matrix ab.

analysis explain --slow [SESSION] compares the slow trials of each case with the fast ones.

analysis explain SESSION answers the questions of a grid, if the session's grid has any, as the
grids under investigate/ do. Otherwise it says how the result depends on each factor of --set.

analysis explain RUN says what happened in one run: its episodes with their causes, its drift, and
the context switches of each process. For any other session it takes the run with the worst
episode, and names the others that have some.

Of two sessions, it explains what analysis compare finds. The exit code does not depend on that.`

// runExplain implements "analysis explain", which says why one set of benchmark trials is slower than
// another. The arguments select the two sets:
//
//	analysis explain A B               # two runs, commits or sessions
//	analysis explain [SESSION]         # the two variants of an A/B session
//	analysis explain --slow [SESSION]  # the slow and the fast trials of one session
func runExplain(args []string, stdout io.Writer, say func(string, ...any)) error {
	format := newFormatFlag("text", "md", "json")
	var resultsDir string
	var slowVsFast bool
	f := cli.NewFlagSet("explain")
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
		return cli.Usagef(why.Hint, "%d arguments are too many", f.NArg())
	}

	var result document
	var err error
	switch {
	case slowVsFast:
		result, err = printable(why.Slow(resultsDir, f.Arg(0), say))
	case f.NArg() == 2:
		result, err = printable(why.Two(resultsDir, f.Arg(0), f.Arg(1), say))
	default:
		result, err = explainSession(resultsDir, f.Arg(0), say)
	}
	if err != nil {
		return err
	}
	return writeDocument(stdout, format, result)
}

func printable(x *explain.Explanation, err error) (document, error) {
	if err != nil {
		return nil, err
	}
	return explained.Of(x), nil
}

// explainSession explains a single session or run. If the session was set up to answer questions, such as how
// latency changes with payload size, the result is their answers. If it has arms, it compares those. Otherwise it tells
// what happened in its runs.
func explainSession(resultsDir, name string, say load.Say) (document, error) {
	if s, alone := load.NewestUnfinished(resultsDir, name, say); s != nil {
		if !alone {
			say("the finished trials of %s are left out, because a later one has not ended; analysis report shows all", s.Name())
		}
		return printable(why.Runs(s, say))
	}
	if name == "" {
		return explainNewest(resultsDir, say)
	}
	s, err := load.Whole(resultsDir, name, load.SayNothing) // if it has no arms, the next search tells what it finds
	if _, _, noArms := input.FindABSession(resultsDir, name, load.SayNothing); err != nil || noArms == nil || s.Kind == store.SessionKindAB {
		return printable(why.Arms(resultsDir, name, say)) // which prefers a comparison among several sessions, or reports the bad name
	}
	if s, err = load.Whole(resultsDir, name, say); err != nil {
		return nil, err
	}
	for _, u := range load.Unfinished(s, load.SayNothing) {
		say("left out an unfinished run: analysis explain %s", filepath.Dir(u.RunDir(u.SessionID)))
	}
	if !s.IsPart() {
		gridAnswers, err := why.AnswerGrid(resultsDir, name, say)
		if err != nil || gridAnswers != nil {
			return gridAnswers, err
		}
	}
	return printable(why.Runs(s, say))
}

// explainNewest explains the newest comparison or, if there is none, the newest session.
func explainNewest(resultsDir string, say load.Say) (document, error) {
	arms, err := printable(why.Arms(resultsDir, "", say))
	if errors.Is(err, input.ErrNoABSession) {
		if newestFirst, _, _ := store.Sessions(resultsDir); len(newestFirst) > 0 { // Arms has listed them without an error
			return explainSession(resultsDir, newestFirst[0].Dir, say)
		}
	}
	return arms, err
}
