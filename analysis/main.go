// Command analysis turns recorded benchmark results into tables, charts and comparisons. It measures nothing itself. Its input
// is sessions: directories of trial records written by the commands latencydemo and matrix. For example:
//
//	analysis table --session latest
//	analysis compare BASE HEAD
//
// Run "analysis --help" for all subcommands and their exit codes. If part of the input is unreadable, a warning on stderr
// names the skipped part, and the exit code is still 0.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/pflag"

	"felix/internal/cli"
)

// Exit codes common to all subcommands. The gate and claims subcommands return further codes as an exitCodeError.
const (
	exitOK    = 0
	exitError = 2 // wrong usage, nothing could be read, or the result could not be written
)

func main() {
	// A reader such as head closes the pipe early. With SIGPIPE ignored, the write fails with EPIPE, which run expects.
	signal.Ignore(syscall.SIGPIPE)
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// command is a subcommand.
type command struct {
	name    string
	args    string // synopsis of the arguments, for the help text
	summary string // one-line description, for the help text
	// run executes the subcommand. Results go to stdout. say is a printf-style function for diagnostics on stderr.
	run func(args []string, stdout io.Writer, say func(string, ...any)) error
}

// commands returns all subcommands, in the order of the help text.
func commands() []command {
	return []command{
		{"table", "[--session latest|all|ID|DIR] [--format text|md]", "prints the cells of a session as a table", runTable},
		{"compare", "BASE HEAD [HEAD…] | [SESSION] --by FACTOR", "compares sessions, commits, or the levels of a factor",
			runCompare},
		{"history", "[SESSION…] [--grid NAME] [--last N]", "shows how the results of a grid change from session to session",
			runHistory},
		{"charts", "[--session latest|all|ID|DIR] [--out DIR] [--format svg,png]", "draws the results of a session",
			runCharts},
		{"report", "[SESSION…] [--out FILE]", "writes one HTML page about a session, or about several", runReport},
		{"export", "[--bench FILE] [--hgrm DIR] [--hlog FILE] [--tracker DIR]",
			"writes files for benchstat, HdrHistogram and github-action-benchmark", runExport},
		{"aggregate", "[--runs FILE] [--cells FILE] [--format csv|json]",
			"writes tables of runs and cells for other programs", runAggregate},
		{"cpu", "FILE|DIR… [--per-gb] [--format text|md|csv|json]", "shows what the CPU time of a run was spent on", runCPU},
		{"gate", "[SESSION] [--gate FILE] [--format text|md|comment|json|junit|github]", "judges the pairs of matrix ab again",
			runGate},
		{"explain", "[A] [B] [--slow] [--format text|md|json]",
			"says why one side is slower than the other: where, and what changed",
			runExplain},
		{"claim", "SESSION|RUN… [--out FILE] [--metric NAME]", "keeps one figure in a file that others can check", runClaim},
		{"claims", "check PAGE|DIR…", "checks that every measured figure on a page is that of a claim", runClaims},
	}
}

// run executes the command line and returns the exit code.
func run(args []string, stdout, stderr io.Writer) int {
	say := func(format string, values ...any) { fmt.Fprintf(stderr, "analysis: "+format+"\n", values...) }
	out := cli.NewOutput(stdout)
	err := dispatch(args, out, say)
	if err == nil {
		err = out.Err() // catches write errors that the subcommand did not check
	}
	var code exitCodeError
	switch {
	case err == nil, errors.Is(err, syscall.EPIPE): // EPIPE: the reader, such as head, closed the pipe early
		return exitOK
	case errors.As(err, &code):
		return int(code)
	}
	cli.PrintError(stderr, "analysis", err)
	// Search the raw arguments, because the error may have occurred before the flags were parsed.
	if slices.Contains(args, "--bisect-exit") {
		return bisectAbort
	}
	return exitError
}

// exitCodeError makes run return an exit code without a message, because the command has already printed its verdict.
type exitCodeError int

func (c exitCodeError) Error() string { return fmt.Sprintf("exit code %d", int(c)) }

// dispatch runs the subcommand that the first argument names, or prints the help text.
func dispatch(args []string, stdout io.Writer, say func(string, ...any)) error {
	if len(args) == 0 {
		return cli.Usagef("analysis --help lists the commands", "no command given")
	}
	switch args[0] {
	case "help", "-h", "--help":
		fmt.Fprint(stdout, helpText())
		return nil
	}
	var names []string
	for _, c := range commands() {
		if c.name == args[0] {
			return c.run(args[1:], stdout, say)
		}
		names = append(names, c.name)
	}
	return cli.Usagef("analysis --help lists the commands", "unknown command %q: want one of %s", args[0],
		strings.Join(names, ", "))
}

func helpText() string {
	var b strings.Builder
	b.WriteString("analysis turns the records of sessions into tables, charts and comparisons. It measures nothing.\n\n")
	for _, c := range commands() {
		fmt.Fprintf(&b, "  analysis %s %s\n      %s\n", c.name, c.args, c.summary)
	}
	b.WriteString("\nanalysis COMMAND --help lists the flags of a command. " +
		"Results go to stdout, and remarks on the input go to stderr.\n" +
		"Exit codes: 0 success, even if some of the input could not be read; 2 wrong flags, or nothing could be read.\n" +
		"Exit codes of gate: 0 pass; 1 a regression; 2 cannot judge; 3 inconclusive.\n" +
		"Exit codes of claims: 0 every figure has its claim; 1 some do not; 2 wrong usage.\n")
	return b.String()
}

// parseFlags parses the flags of a subcommand and leaves the positional arguments in f.Args. For --help it prints the
// description and the flags, and returns done = true.
func parseFlags(f *pflag.FlagSet, args []string, description string, stdout io.Writer) (done bool, err error) {
	f.SetOutput(io.Discard) // run prints the errors
	f.SortFlags = false
	f.Usage = func() {} // the usage text is printed below
	err = f.Parse(args)
	if errors.Is(err, pflag.ErrHelp) {
		fmt.Fprintf(stdout, "%s\n\n%s", description, f.FlagUsages())
		return true, nil
	}
	if err != nil {
		return false, &cli.UsageError{Err: err, Hint: fmt.Sprintf("analysis %s --help lists the flags", f.Name())}
	}
	return false, nil
}

// parseFlagsOnly is like parseFlags, but rejects positional arguments.
func parseFlagsOnly(f *pflag.FlagSet, args []string, description string, stdout io.Writer) (done bool, err error) {
	done, err = parseFlags(f, args, description, stdout)
	if err == nil && !done && f.NArg() > 0 {
		err = cli.Usagef(fmt.Sprintf("give flags only, which start with --; analysis %s --help lists them", f.Name()),
			"unexpected argument %q", f.Arg(0))
	}
	return done, err
}
