// Command matrix measures a message broker in many benchmark cases, several times each, and compares builds of it.
//
// A grid lists the cases, which are called cells. A trial is one measurement of a cell, in a fresh latencydemo process. The
// trials of all cells run in random order, so that a machine that gets slower affects all cells alike.
//
// The records of the trials are kept in a directory, which is called a session. Each record is on disk before the next trial
// begins. If matrix is killed, only the running trial is lost, and --resume continues from there.
//
// The help text below describes the commands and their exit codes.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/gate"
	"felix/internal/settings"
)

// These are the exit codes of most commands. For ab, aa, bisect and reproduce, 2 means that they have no answer, whether the
// user or something else caused that: see the help text.
const (
	exitOK     = 0
	exitFailed = 1 // a trial is invalid or failed, a build is worse, or a claim is not reproduced
	exitUsage  = 2 // wrong flags, grid or session
)

func main() { os.Exit(Main(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) }

const helpText = `matrix runs every cell of a grid, several trials each, and ends with a table.

usage: matrix run --grid NAME|FILE [flags]
       matrix ab --base REF|BIN [--head REF|BIN] | --head-set k=v,… | --arm NAME:k=v,… … [flags]
       matrix aa [--base REF|BIN] [flags]
       matrix bisect GOOD [BAD] [flags]
       matrix reproduce CLAIM.json [flags]
       matrix sessions list | show ID | remove ID...

  matrix run --grid quick                        a few minutes, then the table
  matrix run --grid fast --dry-run               prints cells and estimated duration, but runs nothing
  matrix run --grid fast --only preset=P1_hash   some of its cells
  matrix run --resume --session-dir DIR          continues a session that was stopped
  matrix ab --base main                          is this checkout worse than main? (ab --help, aa --help)
  matrix ab --base main --bench head             the same, if the measuring code has changed too
  matrix bisect v1.2                             which commit made it slower since v1.2?
  matrix reproduce claim.json                    is this figure true here, too?
  matrix sessions show latest                    what the newest session holds

exit codes: 0 every trial is valid; 1 a trial is invalid, failed or was interrupted; 2 wrong flags, grid or session
exit codes of ab and aa: 0 pass; 1 a regression; 2 cannot judge; 3 inconclusive
exit codes of bisect: 0 found; 2 cannot measure; 3 the bad commit is not certainly worse
exit codes of reproduce: 0 reproduced; 1 not reproduced; 2 no claim; 3 cannot be judged here
`

// Main runs matrix and returns its exit code. If stdout cannot be written, for example because the disk is full, the code is
// never 0.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	out := cli.NewOutput(stdout) // remembers failed writes
	cmd, err := findCommand(args)
	code := exitOK
	if err == nil {
		code, err = cmd.run(&console{stdin: stdin, stdout: out, stderr: stderr, live: cli.NewLive(stderr)}, args[1:])
	}
	if errors.Is(err, pflag.ErrHelp) {
		fmt.Fprint(out, cmd.help(slices.Contains(args, helpAllFlag)))
		code, err = exitOK, nil
	}
	if err == nil && code == exitOK && out.Err() != nil {
		err = fmt.Errorf("write to stdout: %w", out.Err())
	}
	if err == nil {
		return code
	}
	isUsage := cli.PrintError(stderr, "matrix", err)
	switch {
	case code == exitBisectSkip || code == exitBisectAbort:
		return code
	case cmd.judges:
		return exitCannotJudge
	case isUsage:
		return exitUsage
	}
	return exitFailed
}

// command is what the first argument of matrix names. A new command also belongs into helpText.
type command struct {
	name string
	// run returns the exit code, or an error for Main to print. The error pflag.ErrHelp asks for the help.
	run    func(c *console, args []string) (code int, err error)
	help   func(all bool) string // all: with the rare flags
	judges bool                  // exit code 1 is an answer, such as a regression, so an error must not cause it
}

var commands = []command{
	{name: "run", run: runCommand, help: runHelp},
	abCommand(gate.KindAB),
	abCommand(gate.KindAA),
	{name: "bisect", run: bisectCommand, help: bisectHelp, judges: true},
	{name: "reproduce", run: reproduceCommand, help: reproduceHelp, judges: true},
	{name: "sessions", run: sessionsCommand, help: sessionsHelp},
	{name: "help", run: helpCommand},
}

// findCommand returns the command that the first argument names.
func findCommand(args []string) (command, error) {
	const want = "run, ab, aa, bisect, reproduce or sessions"
	hint := "matrix --help shows the commands"
	if len(args) == 0 {
		return command{}, cli.Usagef(hint, "no command given: want %s", want)
	}
	name := args[0]
	if name == "-h" || name == "--help" {
		name = "help"
	}
	var known []string
	for _, c := range commands {
		if c.name == name {
			return c, nil
		}
		known = append(known, c.name)
	}
	if near := settings.Nearest(strings.TrimLeft(name, "-"), known); near != "" {
		hint = "did you mean " + near + "?"
	}
	return command{}, cli.Usagef(hint, "unknown command %q: want %s", name, want)
}

func helpCommand(c *console, _ []string) (int, error) {
	fmt.Fprintf(c.stdout, "%s\nflags of run:\n%s\nflags of sessions:\n%s", helpText,
		newRunFlags(&runOptions{}).FlagUsages(), newSessionsFlags(&sessionsOptions{}).FlagUsages())
	return exitOK, nil
}

// console connects a command with its user.
type console struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	live           *cli.Live // on stderr
	stop           cli.Stops // set by watchStops
}

// say prints a line for the user. Several goroutines may call it.
func (c *console) say(text string) { c.live.Println("matrix: " + text) }

func (c *console) sayf(format string, args ...any) { c.say(fmt.Sprintf(format, args...)) }

// watchStops lets the user stop the command with Ctrl-C. The first one cancels the context stop.Soft: the running trial
// is finished. The second one cancels stop.Hard: the running trial is killed. release ends the watching.
func (c *console) watchStops() (release func()) {
	c.stop, release = cli.WatchStops(func() {
		c.say("interrupted: stopping after the running trial; press Ctrl-C again to stop at once")
	})
	return release
}
