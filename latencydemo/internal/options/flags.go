package options

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
	"felix/internal/plan/workload"
)

// ParseArgs parses args. The error is pflag.ErrHelp or a *cli.UsageError.
func ParseArgs(f *pflag.FlagSet, args []string) error {
	err := cli.ParseFlags(f, args, "latencydemo --help-all lists the flags and their values")
	wrong, ok := errors.AsType[*cli.ValueError](err)
	if !ok || !listsLevels(wrong.Flag.Name, wrong.Text) {
		return explainRefused(err)
	}
	factor := strings.ReplaceAll(wrong.Flag.Name, "-", "_")
	hint := fmt.Sprintf("matrix run --set %s=%s measures each; it takes a --set for every factor", factor, wrong.Text)
	if mayBeOneNumber.MatchString(wrong.Text) {
		return cli.Usagef(hint, "%w", err)
	}
	return cli.Usagef(hint, "--%s %s: a run has one value of it", wrong.Flag.Name, wrong.Text)
}

// mayBeOneNumber matches a comma that groups thousands, or is a decimal point.
var mayBeOneNumber = regexp.MustCompile(`^(\d{1,3},\d{3}|0,\d+)\D*$`)

// listsLevels reports whether the flag is that of a factor, and text has several of its levels with commas between them.
func listsLevels(name, text string) bool {
	f := cli.NewFlagSet("")
	caseflags.Add(f, new(workload.NewCase()).Flags())
	caseflags.Add(f, slices.DeleteFunc(new(workload.Sizes).Flags(), func(s workload.Flag) bool { return s.Name != "total" && s.Name != "duration" }))
	levels := strings.Split(text, ",")
	hasParts := strings.ContainsAny(text, ":=") // such a level may have commas of its own
	return len(levels) > 1 && !hasParts && !slices.ContainsFunc(levels, func(level string) bool { return f.Set(name, level) != nil })
}

// With --trials or --against, latencydemo runs each trial (benchmark run) in a child process. This
// file derives the child's command line from the parent's.

// OutputFlags choose where records are written.
var OutputFlags = []string{"json", "out", "session", "label", "report"}

// ParentFlags are handled by the parent and are not passed to children.
var ParentFlags = append([]string{"trials", "limit", "same-process", "no-wait"}, OutputFlags...)

// WithoutFlags returns args without the named flags and their values. For example, removing "trials"
// from "--trials 5 --batch 64" leaves "--batch 64". f must already have parsed args successfully.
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

		first := flagAndValue[0]
		switch flag := f.Lookup(flagNameIn(first)); { // it knows the aliases
		case first == "--":
			continue
		case flag != nil && strings.HasPrefix(first, "--") && slices.Contains(names, flag.Name):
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
