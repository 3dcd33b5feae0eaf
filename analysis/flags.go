package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/analysis/internal/input"
	"felix/analysis/internal/load"
	"felix/internal/cli"
	"felix/internal/record/store"
	"felix/internal/session/lookup"
	"felix/internal/small/quantity"
)

// addSourceFlags adds the flags that set s.
func addSourceFlags(f *pflag.FlagSet, s *input.Source) {
	f.StringVar(&s.Session, "session", store.Latest, "`NAME` of the session, or all; also as an argument")
	f.StringVar(&s.ResultsDir, "results", "results", "directory that holds the sessions")
}

// parseFlags parses the flags of a subcommand and leaves the positional arguments in f.Args.
// For --help it prints the description and the flags and returns done = true, after which the
// subcommand should return.
//
// A subcommand that reads --results takes sessions as arguments. Unless it has a --session of its own, it gets one whose
// values count as arguments.
func parseFlags(f *pflag.FlagSet, args []string, description string, stdout io.Writer) (done bool, err error) {
	var names []string // the arguments up to the last --session, with the values of that flag among them
	taken := 0         // how many of f.Args these include
	if f.Lookup("results") != nil {
		description += "\n\n" + lookup.Help + "\n" + load.PartHelp
		if f.Lookup("session") == nil {
			f.Func("session", "`NAME` of a session, in place of an argument; repeatable", func(name string) error {
				names, taken = append(append(names, f.Args()[taken:]...), name), f.NArg()
				return nil
			})
		}
	}

	err = cli.ParseFlags(f, args, "analysis "+f.Name()+" --help lists the flags")
	if err == nil && len(names) > 0 {
		err = f.Parse(slices.Concat([]string{"--"}, names, f.Args()[taken:]))
	}
	if errors.Is(err, pflag.ErrHelp) {
		fmt.Fprintf(stdout, "%s\n\n%s", description, cli.FlagHelp(f))
		return true, nil
	}
	return false, err
}

// parseSourceFlags is like parseFlags, for a subcommand with addSourceFlags. Its only argument is the value of --session.
func parseSourceFlags(f *pflag.FlagSet, args []string, description string, stdout io.Writer) (done bool, err error) {
	done, err = parseFlags(f, args, description, stdout)
	switch {
	case done || err != nil || f.NArg() == 0:
		return done, err
	case f.NArg() > 1 || f.Changed("session"):
		return false, cli.Usagef("name one session, or all", "unexpected argument %q", f.Arg(f.NArg()-1))
	}
	return false, f.Set("session", f.Arg(0))
}

// formatFlag implements pflag.Value for a --format flag that accepts one of a fixed list of names.
type formatFlag struct {
	name    string   // the selected format
	choices []string // the accepted formats
}

// newFormatFlag returns a flag that accepts the given formats and defaults to the first.
func newFormatFlag(choices ...string) *formatFlag {
	return &formatFlag{name: choices[0], choices: choices}
}

func (f *formatFlag) String() string { return f.name }

func (f *formatFlag) Set(name string) error {
	if !slices.Contains(f.choices, name) {
		return fmt.Errorf("%q: want one of %s", name, strings.Join(f.choices, ", "))
	}
	f.name = name
	return nil
}

// Type returns the choices, for the flag's usage text.
func (f *formatFlag) Type() string { return strings.Join(f.choices, "|") }

// newReportFormat returns a --format flag that accepts the formats supported by writeReport.
func newReportFormat() *formatFlag { return newFormatFlag("text", "md", "csv", "json") }

// document is a result that need not be a table, such as an explanation.
type document interface {
	WriteText(w io.Writer) error
	WriteMarkdown(w io.Writer) error
	WriteJSON(w io.Writer) error
}

func writeDocument(w io.Writer, format *formatFlag, d document) error {
	switch format.name {
	case "md":
		return d.WriteMarkdown(w)
	case "json":
		return d.WriteJSON(w)
	}
	return d.WriteText(w)
}

// formattedReport is the result of the compare, cpu or history subcommand.
type formattedReport interface {
	document
	WriteCSV(w io.Writer) error
}

// writeReport writes a report in the format that the user chose.
func writeReport(w io.Writer, format *formatFlag, r formattedReport) error {
	if format.name == "csv" {
		return r.WriteCSV(w)
	}
	return writeDocument(w, format, r)
}

// parseFailOn returns the share that the value of --fail-on stands for, or 0 without that flag.
func parseFailOn(f *pflag.FlagSet, value string) (share float64, err error) {
	if !f.Changed("fail-on") {
		return 0, nil
	}
	percent, err := quantity.ParsePercent(value)
	if err != nil || percent <= 0 {
		return 0, cli.Usagef("write it as --fail-on 10%", "--fail-on %q: want a percentage above 0", value)
	}
	return percent / 100, nil
}
