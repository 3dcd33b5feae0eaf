package options

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/settings"
	"felix/internal/workload"
)

// This file adapts pflag for latencydemo and its subcommands. Instead of pflag's own messages, a
// mistake yields a short error with a hint, such as "did you mean --payload?".

// NewSilentFlagSet returns an empty flag set that prints nothing. The caller prints errors and help.
func NewSilentFlagSet(command string) *pflag.FlagSet {
	f := pflag.NewFlagSet(command, pflag.ContinueOnError)
	f.Usage = func() {}
	f.SetOutput(io.Discard)
	return f
}

// AddCaseFlags declares the flags that describe a workload, and resets c to their defaults.
func AddCaseFlags(f *pflag.FlagSet, c *workload.Case) {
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

// ParseArgs parses args. The error is pflag.ErrHelp or a *cli.UsageError.
func ParseArgs(f *pflag.FlagSet, args []string) error {
	err := cli.ParseFlags(f, args)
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

// With --repeat or --against, latencydemo runs each trial (benchmark run) in a child process. This
// file derives the child's command line from the parent's.

// OutputFlags choose where records are written.
var OutputFlags = []string{"json", "out", "session", "label"}

// ParentFlags are handled by the parent and are not passed to children.
var ParentFlags = append([]string{"repeat", "same-process", "no-wait"}, OutputFlags...)

// WithoutFlags returns args without the named flags and their values. For example, removing "repeat"
// from "--repeat 5 --batch 64" leaves "--batch 64". f must already have parsed args successfully.
func WithoutFlags(f *pflag.FlagSet, args []string, names ...string) []string {
	_, others := partitionFlags(f, args, names)
	return others
}

// OnlyFlags returns only the named flags in args, with their values.
func OnlyFlags(f *pflag.FlagSet, args []string, names ...string) []string {
	named, _ := partitionFlags(f, args, names)
	return named
}

// partitionFlags splits args into the named flags, with their values, and all other arguments. Both
// keep their order. The end-of-flags marker "--" is dropped.
func partitionFlags(f *pflag.FlagSet, args, names []string) (named, others []string) {
	named, others = []string{}, []string{}
	for len(args) > 0 {
		length := 1
		if len(args) > 1 && takesNextArg(f, args[0]) {
			length = 2
		}
		flagAndValue := args[:length]
		args = args[length:]

		switch first := flagAndValue[0]; {
		case first == "--":
			continue
		case slices.Contains(names, flagNameIn(first)):
			named = append(named, flagAndValue...)
		default:
			others = append(others, flagAndValue...)
		}
	}
	return named, others
}

// takesNextArg reports whether arg is a flag whose value is the next argument. That is true of
// "--batch", but not of "--batch=64", a boolean flag or a positional argument.
func takesNextArg(f *pflag.FlagSet, arg string) bool {
	if !strings.HasPrefix(arg, "--") || strings.Contains(arg, "=") {
		return false
	}
	flag := f.Lookup(flagNameIn(arg))
	return flag != nil && flag.NoOptDefVal == "" // boolean flags have a NoOptDefVal
}

// flagNameIn returns "batch" for both "--batch" and "--batch=64".
func flagNameIn(arg string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
	return name
}
