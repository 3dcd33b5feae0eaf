// Command matrix benchmarks a message broker across many cases, and compares builds to detect
// performance regressions.
//
//	matrix run --grid quick   # measure a list of cases and print a table
//	matrix ab --base main     # is this checkout slower than main?
//
// A grid is a list of benchmark cases. A trial is one measurement of one case, in a fresh
// process of the benchmark program latencydemo. Trials run in random order, so that a machine that
// slows down affects all cases alike.
//
// The results go into a directory, called a session. Each result is on disk before the next trial
// begins. If matrix is killed, only the running trial is lost, and --resume continues the session.
//
// See helpText for all commands and their exit codes.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/cli/completion"
	"felix/internal/machine/remains"
	"felix/internal/plan/deployment"
	"felix/internal/show/display"
	"felix/internal/small/secret"
	"felix/internal/small/typo"
	_ "felix/latencydemo/systems" // for the names and traits of the systems, before any latencydemo is built
	"felix/matrix/internal/ab"
	"felix/matrix/internal/bisect"
	"felix/matrix/internal/cmd"
	"felix/matrix/internal/ranking"
	"felix/matrix/internal/reproduce"
	"felix/matrix/internal/run"
	"felix/matrix/internal/sessions"
)

func main() {
	display.FitTo(os.Stdout)
	remains.Follow()
	code := Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	remains.Tell(os.Stderr, "matrix")
	os.Exit(code)
}

// Main runs matrix and returns its exit code. A failed write to stdout, for example to a full disk, makes the
// code non-zero.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	secret.Learn(args...)
	found, err := findCommand(args)
	if err != nil {
		cli.PrintError(stderr, "matrix", err)
		return cmd.ExitUsage
	}
	deployment.WarnOfRepeats(stderr, "matrix", args)
	out := cli.NewOutput(stdout) // remembers failed writes
	c := &cmd.Console{Stdin: stdin, Stdout: out, Stderr: stderr, Live: cli.NewLive(stderr)}
	code, err := found.run(c, args[1:])
	switch {
	case errors.Is(err, pflag.ErrHelp):
		fmt.Fprint(out, found.help(slices.Contains(args, cli.HelpAll)))
		code = cmd.ExitOK
	case err != nil:
		failureCode := found.fail(stderr, err)
		if code == ab.ExitBisectSkip || code == ab.ExitBisectAbort { // git bisect run needs these codes unchanged
			return code
		}
		return failureCode
	}
	if code == cmd.ExitOK && out.Err() != nil {
		return found.fail(stderr, fmt.Errorf("write to stdout: %w", out.Err()))
	}
	return code
}

// command is a subcommand of matrix. When adding a command, also add it to helpText.
type command struct {
	name string
	// run returns the exit code, or an error for Main to print. If the error is pflag.ErrHelp, Main
	// prints the help.
	run    func(c *cmd.Console, args []string) (code int, err error)
	help   func(all bool) string // returns the help text; all includes the rarely used flags
	judges bool                  // exit code 1 is reserved for a verdict, such as a regression
}

// fail prints err and returns the command's exit code for it.
func (found command) fail(stderr io.Writer, err error) (code int) {
	isUsage := cli.PrintError(stderr, "matrix", err)
	switch {
	case found.judges: // an error must not look like a regression
		return cmd.ExitCannotJudge
	case isUsage:
		return cmd.ExitUsage
	}
	return cmd.ExitFailed
}

var commands = []command{
	{name: "run", run: run.Command, help: run.Help},
	{name: "rank", run: ranking.Command, help: ranking.Help},
	{name: "ab", run: ab.Command, help: ab.Help, judges: true},
	{name: "aa", run: ab.AACommand, help: ab.AAHelp, judges: true},
	{name: "sweep", run: ab.SweepCommand, help: ab.SweepHelp, judges: true},
	{name: "bisect", run: bisect.Command, help: bisect.Help, judges: true},
	{name: "reproduce", run: reproduce.Command, help: reproduce.Help, judges: true},
	{name: "sessions", run: sessions.Command, help: sessions.Help},
	{name: "help", run: func(*cmd.Console, []string) (int, error) { return 0, pflag.ErrHelp }, help: help},
	{name: "--version", run: versionCommand},
}

// findCommand returns the command that the first argument names, or a usage error.
func findCommand(args []string) (command, error) {
	const want = "run, rank, ab, aa, sweep, bisect, reproduce or sessions"
	hint := "matrix --help shows the commands"
	if len(args) == 0 {
		return command{}, cli.Usagef(hint, "no command given: want %s", want)
	}
	name := args[0]
	switch name {
	case "-h", "--help", cli.HelpAll:
		name = "help"
	case completion.Word:
		return command{run: complete}, nil
	}
	var known []string
	for _, c := range commands {
		if c.name == name {
			return c, nil
		}
		known = append(known, c.name)
	}
	if nearest := typo.Nearest(strings.TrimLeft(name, "-"), known); nearest != "" {
		hint = "did you mean " + nearest + "?"
	}
	return command{}, cli.Usagef(hint, "unknown command %q: want %s", name, want)
}

// help returns the overview of all commands.
func help(all bool) string {
	if all {
		return helpText + "\n" + run.Help(all) + "\n" + sessions.Help(all)
	}
	return helpText
}

func complete(c *cmd.Console, args []string) (int, error) {
	program := completion.Command{Name: "matrix"}
	for _, sub := range commands {
		if sub.name == "--version" {
			continue
		}
		word := completion.Command{Name: sub.name, Parse: func(args []string) error {
			_, err := sub.run(c, args)
			return err
		}}
		if sub.name == "sessions" {
			word.Commands = []completion.Command{{Name: "list"}, {Name: "show", Sessions: true}, {Name: "remove", Sessions: true}}
		}
		program.Commands = append(program.Commands, word)
	}
	return cmd.ExitOK, completion.Run(program, args, c.Stdout)
}

func versionCommand(c *cmd.Console, _ []string) (int, error) {
	build.PrintVersion(c.Stdout, c.Stderr, "matrix")
	return cmd.ExitOK, nil
}

const helpText = `matrix runs every case of a grid, several trials each, and ends with a table and a report.

  matrix run --grid quick                 a few minutes, then the table and a report
  matrix run --grid fast --dry-run        the cases and their estimated duration; runs nothing
  matrix run --resume SESSION             continues a session that was stopped
  matrix rank nats redis --rate 1000      which server or setting is best for a workload?
  matrix ab main                          is this checkout worse than main?
  matrix ab --head-set broker.KEY=VALUE   is this setting worse?
  matrix aa                               how often does the gate fail without a cause?
  matrix sweep v1.2..HEAD                 is it slower since v1.2, by a step or a slope?
  matrix bisect v1.2                      which commit made it slower since v1.2?
  matrix reproduce claim.json             is this figure true here, too?
  matrix sessions list                    what was measured; also show SESSION, remove SESSION...
  matrix completion bash|zsh|fish         a script for your shell

matrix COMMAND --help lists its flags. --version identifies this build.

exit codes of run: 0 all trials valid; 1 one is not, or interrupted; 2 usage; 3 beyond a --limit
exit codes of rank: 0 ranked; 1 a server has failed, or too few trials; 2 usage; 3 beyond a --limit
exit codes of ab, aa and sweep: 0 pass; 1 a regression; 2 cannot judge; 3 inconclusive
exit codes of bisect: 0 found; 2 cannot measure; 3 the bad commit is not significantly worse
exit codes of reproduce: 0 reproduced; 1 not reproduced; 2 no claim; 3 cannot be judged here
`
