package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/settings"
	"felix/internal/workload"
)

// This file adapts pflag for latencydemo and its subcommands. Instead of pflag's own messages, a
// mistake yields a short error with a hint, such as "did you mean --payload?".

// newSilentFlagSet returns an empty flag set that prints nothing. The caller prints errors and help.
func newSilentFlagSet(command string) *pflag.FlagSet {
	f := pflag.NewFlagSet(command, pflag.ContinueOnError)
	f.Usage = func() {}
	f.SetOutput(io.Discard)
	return f
}

// addCaseFlags declares the flags that describe a workload, and resets c to their defaults.
func addCaseFlags(f *pflag.FlagSet, c *workload.Case) {
	*c = workload.NewCase()
	addFlags(f, c.Flags())
}

func addFlags(f *pflag.FlagSet, flags []workload.Flag) {
	for _, v := range flags {
		f.Var(v.Value, v.Name, v.Help)
		if v.Value.Type() == "bool" {
			f.Lookup(v.Name).NoOptDefVal = "true" // the flag needs no value
		}
	}
}

// parseArgs parses args. The error is pflag.ErrHelp or a *cli.UsageError.
func parseArgs(f *pflag.FlagSet, args []string) error {
	err := f.Parse(args)
	if err == nil || errors.Is(err, pflag.ErrHelp) {
		return err
	}
	var invalid *pflag.InvalidValueError
	if errors.As(err, &invalid) {
		err = shortValueError(invalid)
	}
	return cli.Usagef(flagHint(f, args), "%w", err)
}

// shortValueError rewords err as "--flag value: cause". pflag's message would repeat the value.
func shortValueError(err *pflag.InvalidValueError) error {
	value := err.GetValue()
	cause := strings.TrimPrefix(err.Unwrap().Error(), strconv.Quote(value)+": ")
	return fmt.Errorf("--%s %s: %s", err.GetFlag().Name, value, cause)
}

// flagHint returns a hint for a parse error. For an unknown flag it suggests the most similar one.
func flagHint(f *pflag.FlagSet, args []string) string {
	var known []string
	f.VisitAll(func(flag *pflag.Flag) { known = append(known, flag.Name) })
	for _, arg := range args {
		name := flagNameIn(arg)
		isFlag := strings.HasPrefix(arg, "--") && name != ""
		if !isFlag || f.Lookup(name) != nil {
			continue
		}
		if suggestion := settings.Nearest(name, known); suggestion != "" {
			return fmt.Sprintf("did you mean --%s?", suggestion)
		}
	}
	return "latencydemo --help-all lists the flags and their values"
}
