package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/settings"
)

// newFlagSet returns an empty flag set that prints nothing and lists flags in the order of their definition.
func newFlagSet(command string) *pflag.FlagSet {
	f := pflag.NewFlagSet(command, pflag.ContinueOnError)
	f.SortFlags = false
	f.Usage = func() {} // Main prints errors and the help itself
	f.SetOutput(io.Discard)
	return f
}

// parseFlags parses the arguments of any subcommand. It returns pflag.ErrHelp if they ask for help, and a
// usage error if they are wrong.
func parseFlags(f *pflag.FlagSet, args []string) error {
	if slices.Contains(args, helpAllFlag) {
		return pflag.ErrHelp
	}
	err := f.Parse(args)
	if err == nil || errors.Is(err, pflag.ErrHelp) {
		return err
	}
	hint := f.Name() + " --help-all lists the flags"
	if suggestion := suggestFlag(f, args); suggestion != "" {
		hint = fmt.Sprintf("did you mean --%s?", suggestion)
	}
	return cli.Usagef(hint, "%w", err)
}

// suggestFlag returns the known flag that is closest to the first unknown flag in args, or "" if there is no
// unknown flag or nothing is close.
func suggestFlag(f *pflag.FlagSet, args []string) string {
	var known []string
	f.VisitAll(func(flag *pflag.Flag) { known = append(known, flag.Name) })
	for _, arg := range args {
		nameAndValue, isFlag := strings.CutPrefix(arg, "--")
		name, _, _ := strings.Cut(nameAndValue, "=")
		if isFlag && name != "" && !slices.Contains(known, name) {
			return settings.Nearest(name, known)
		}
	}
	return ""
}

// firstDisallowedFlag returns the name of the first given flag that allowed does not list, or "".
func firstDisallowedFlag(f *pflag.FlagSet, allowed []string) string {
	for _, flag := range givenFlags(f) {
		if !slices.Contains(allowed, flag.Name) {
			return flag.Name
		}
	}
	return ""
}

// givenFlags returns the flags that the command line has set.
func givenFlags(f *pflag.FlagSet) []*pflag.Flag {
	var given []*pflag.Flag
	f.Visit(func(flag *pflag.Flag) { given = append(given, flag) })
	return given
}
