package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"felix/internal/cli"
)

// parseFlags parses the flags of a subcommand and leaves the positional arguments in f.Args.
// For --help it prints the description and the flags and returns done = true, after which the
// subcommand should return.
func parseFlags(f *pflag.FlagSet, args []string, description string, stdout io.Writer) (done bool, err error) {
	f.SetOutput(io.Discard) // the caller reports the errors
	f.SortFlags = false
	f.Usage = func() {} // the usage text is printed below

	err = f.Parse(args)
	if errors.Is(err, pflag.ErrHelp) {
		fmt.Fprintf(stdout, "%s\n\n%s", description, f.FlagUsages())
		return true, nil
	}
	if err != nil {
		hint := fmt.Sprintf("analysis %s --help lists the flags", f.Name())
		return false, &cli.UsageError{Err: err, Hint: hint}
	}
	return false, nil
}

// parseFlagsOnly is like parseFlags, but rejects positional arguments.
func parseFlagsOnly(f *pflag.FlagSet, args []string, description string, stdout io.Writer) (done bool, err error) {
	done, err = parseFlags(f, args, description, stdout)
	if done || err != nil {
		return done, err
	}
	if f.NArg() > 0 {
		hint := fmt.Sprintf("give flags only, which start with --; analysis %s --help lists them", f.Name())
		return false, cli.Usagef(hint, "unexpected argument %q", f.Arg(0))
	}
	return false, nil
}
