// Command analysis turns recorded benchmark results into tables, charts and comparisons. It measures
// nothing itself. Its input is sessions: directories of trial records written by the commands
// latencydemo and matrix. For example:
//
//	analysis table --session latest
//	analysis compare BASE HEAD
//
// A trial is one run of a benchmark case. A cell holds the trials of one case on one build and machine.
// Most sessions measure a grid: a named list of cases.
//
// Run "analysis --help" for all subcommands and their exit codes. If part of the input is unreadable,
// a warning on stderr names the skipped part, and the exit code is still 0.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/cli/completion"
	"felix/internal/show/display"
)

// Exit codes common to all subcommands.
const (
	exitOK    = 0
	exitError = 2 // wrong usage, nothing could be read, or the result could not be written
)

// exitCodeError makes the program exit with the given code and no error message. The subcommands
// gate, history and claims return it after they have printed their verdict.
type exitCodeError int

func (c exitCodeError) Error() string { return fmt.Sprintf("exit code %d", int(c)) }

// softMemoryLimit keeps the garbage of a large session from doubling its memory. A session that needs more gets it, at up to twice
// the CPU time.
const softMemoryLimit = 440e6

func main() {
	// A write to a closed pipe should fail with EPIPE, which run handles, and not kill the process.
	signal.Ignore(syscall.SIGPIPE)
	display.FitTo(os.Stdout)
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(softMemoryLimit)
	}
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// run executes the command line and returns the exit code.
func run(args []string, stdout, stderr io.Writer) int {
	say := func(format string, values ...any) {
		fmt.Fprintf(stderr, "analysis: "+format+"\n", values...)
	}
	out := cli.NewOutput(stdout)
	var err error
	if len(args) > 0 && args[0] == "--version" {
		build.PrintVersion(out, stderr, "analysis")
	} else {
		err = dispatch(args, out, say)
	}
	if err == nil {
		err = out.Err() // catches write errors that the subcommand did not check
	}

	readerLeft := errors.Is(err, syscall.EPIPE) // as in "analysis table | head"
	if err == nil || readerLeft {
		return exitOK
	}
	var code exitCodeError
	if errors.As(err, &code) {
		return int(code)
	}
	cli.PrintError(stderr, "analysis", err)

	// Under "git bisect run", exitError would mark the commit as bad, so abort the bisection instead.
	// The raw arguments are searched because the error may precede the parsing of the flags.
	if slices.Contains(args, "--bisect-exit") {
		return bisectAbort
	}
	return exitError
}

// dispatch runs the subcommand that the first argument names, or prints the help text.
func dispatch(args []string, stdout io.Writer, say func(string, ...any)) error {
	const hint = "analysis --help lists the commands"
	if len(args) == 0 {
		return cli.Usagef(hint, "no command given")
	}
	name := args[0]
	switch name {
	case "help", "-h", "--help", cli.HelpAll:
		fmt.Fprint(stdout, helpText())
		return nil
	case completion.Word:
		return complete(args[1:], stdout)
	}
	var known []string
	for _, c := range commands() {
		if c.name == name {
			return c.run(args[1:], stdout, say)
		}
		known = append(known, c.name)
	}
	return cli.Usagef(hint, "unknown command %q: want one of %s", name, strings.Join(known, ", "))
}

func complete(args []string, stdout io.Writer) error {
	program := completion.Command{Name: "analysis"}
	for _, c := range commands() {
		program.Commands = append(program.Commands, completion.Command{
			Name:     c.name,
			Parse:    func(args []string) error { return c.run(args, io.Discard, func(string, ...any) {}) },
			Sessions: c.name != "cpu" && c.name != "claims",
		})
	}
	return completion.Run(program, args, stdout)
}

// command is a subcommand.
type command struct {
	name    string
	args    string // synopsis of the arguments, for the help text
	summary string // one-line description, for the help text

	// run executes the subcommand. Results go to stdout. Diagnostics go to say, which formats
	// like Printf and writes a line to stderr.
	run func(args []string, stdout io.Writer, say func(string, ...any)) error
}

// commands returns all subcommands, in the order of the help text.
func commands() []command {
	return []command{
		{
			name:    "table",
			args:    "[SESSION|all] [--format text|md]",
			summary: "prints the cases of a session as a table",
			run:     runTable,
		},
		{
			name:    "compare",
			args:    "BASE HEAD [HEAD…] | [SESSION] --by FACTOR",
			summary: "compares sessions, commits, or the levels of a factor",
			run:     runCompare,
		},
		{
			name:    "history",
			args:    "[SESSION…] [--grid NAME] [--last N] [--fail-on 10%]",
			summary: "shows how the results of a grid change from session to session",
			run:     runHistory,
		},
		{
			name:    "charts",
			args:    "[SESSION|all] [--out DIR] [--format svg,png]",
			summary: "draws the results of a session",
			run:     runCharts,
		},
		{
			name:    "report",
			args:    "[SESSION…] [--out FILE]",
			summary: "writes one HTML page about a session, or about several",
			run:     runReport,
		},
		{
			name:    "export",
			args:    "[--bench FILE] [--hgrm DIR] [--hlog FILE] [--tracker DIR] [--bencher FILE]",
			summary: "writes files for benchstat, HdrHistogram, github-action-benchmark and Bencher",
			run:     runExport,
		},
		{
			name:    "aggregate",
			args:    "[SESSION|all] [--runs FILE] [--cells FILE] [--format csv|json]",
			summary: "writes tables of runs and cases for other programs",
			run:     runAggregate,
		},
		{
			name:    "cpu",
			args:    "FILE|DIR|SESSION… [--per-gb] [--format text|md|csv|json]",
			summary: "shows what the CPU time and the memory of a run went to",
			run:     runCPU,
		},
		{
			name:    "gate",
			args:    "[SESSION] [--gate FILE] [--format text|md|comment|json|junit|github]",
			summary: "judges the pairs of matrix ab again",
			run:     runGate,
		},
		{
			name:    "explain",
			args:    "[A] [B] [--slow] [--format text|md|json]",
			summary: "says why one side is slower than the other, or what happened in one run",
			run:     runExplain,
		},
		{
			name:    "claim",
			args:    "SESSION|RUN… [--out FILE] [--metric NAME]",
			summary: "keeps one figure in a file that others can check",
			run:     runClaim,
		},
		{
			name:    "claims",
			args:    "check PAGE|DIR…",
			summary: "checks that every measured figure on a page is that of a claim",
			run:     runClaims,
		},
	}
}

const helpHeader = `analysis turns the records of sessions into tables, charts and comparisons. It measures nothing.

`

const helpFooter = `
analysis COMMAND --help lists its flags. Results go to stdout, and remarks on the input to stderr.
analysis completion bash|zsh|fish prints a script for your shell. --version identifies this build.
Exit codes: 0 success, even if some input could not be read; 2 wrong flags, or nothing was read.
Exit codes of gate: 0 pass; 1 a regression; 2 cannot judge; 3 inconclusive.
Exit codes of history --fail-on: 0 no regression found; 1 a regression; 3 inconclusive.
Exit codes of claims: 0 every figure has its claim; 1 some do not; 2 wrong usage.
`

func helpText() string {
	var b strings.Builder
	b.WriteString(helpHeader)
	for _, c := range commands() {
		fmt.Fprintf(&b, "  analysis %s %s\n      %s\n", c.name, c.args, c.summary)
	}
	b.WriteString(helpFooter)
	return b.String()
}

// withExitCode returns the error of a command whose verdict has this exit code, and whose output has ended with writeErr. The
// code must carry the verdict even if the reader has closed the pipe.
func withExitCode(code int, writeErr error) error {
	if code != exitOK && (writeErr == nil || errors.Is(writeErr, syscall.EPIPE)) {
		return exitCodeError(code)
	}
	return writeErr
}
