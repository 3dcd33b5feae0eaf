package cmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/cli/caseflags"
)

// ParseFlags parses the arguments of any subcommand. The error is pflag.ErrHelp or a *cli.UsageError.
func ParseFlags(f *pflag.FlagSet, args []string) error {
	return cli.ParseFlags(f, args, f.Name()+" --help-all lists the flags")
}

// FirstDisallowedFlag returns the name of the first given flag that allowed does not list, or "".
func FirstDisallowedFlag(f *pflag.FlagSet, allowed []string) string {
	for _, flag := range GivenFlags(f) {
		if !slices.Contains(allowed, flag.Name) {
			return flag.Name
		}
	}
	return ""
}

// GivenFlags returns the flags that the command line has set.
func GivenFlags(f *pflag.FlagSet) []*pflag.Flag {
	var given []*pflag.Flag
	f.Visit(func(flag *pflag.Flag) {
		if flag.Changed { // see TakeCommands
			given = append(given, flag)
		}
	})
	return given
}

// flagGroups are the sections of --help-all. The flags that none of them lists follow as "more".
var flagGroups = []struct{ title, names string }{
	{"what to compare", "base head base-set head-set base-target head-target arm commits canary unequal"},
	{"what to measure", "grid only case set config trials pairs gate budget"},
	{"your own server", "broker target token tls-ca system serve build repo keep-server"},
	{"session and output", "dry-run resume session label markdown explain no-explain no-report"},
}

// FlagHelp lists the flags of f: all of them in sections, or else the common ones, whose names are separated by spaces.
func FlagHelp(f *pflag.FlagSet, all bool, common string) string {
	if !all {
		return cli.FlagHelp(f, strings.Fields(common)...) + cli.HelpAllLine
	}
	var text strings.Builder
	var listed, ofCase, more []string
	for _, group := range flagGroups {
		names := strings.Fields(group.names)
		if lines := cli.FlagHelp(f, names...); lines != "" {
			fmt.Fprintf(&text, "%s:\n%s\n", group.title, lines)
		}
		listed = append(listed, names...)
	}
	f.VisitAll(func(flag *pflag.Flag) {
		if caseflags.Is(flag) {
			ofCase = append(ofCase, flag.Name)
		} else if !slices.Contains(listed, flag.Name) {
			more = append(more, flag.Name)
		}
	})
	if len(ofCase) > 0 {
		fmt.Fprintf(&text, "the case, as for latencydemo:\n%s\n", cli.FlagHelp(f, ofCase...))
	}
	return text.String() + "more:\n" + cli.FlagHelp(f, more...)
}
