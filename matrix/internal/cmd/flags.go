package cmd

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

// NewFlagSet returns an empty flag set that prints nothing and lists flags in the order of their definition.
func NewFlagSet(command string) *pflag.FlagSet {
	f := pflag.NewFlagSet(command, pflag.ContinueOnError)
	f.SortFlags = false
	f.Usage = func() {} // Main prints errors and the help itself
	f.SetOutput(io.Discard)
	return f
}

// ParseFlags parses the arguments of any subcommand. It returns pflag.ErrHelp if they ask for help, and a
// usage error if they are wrong.
func ParseFlags(f *pflag.FlagSet, args []string) error {
	if slices.Contains(args, HelpAllFlag) {
		return pflag.ErrHelp
	}
	err := cli.ParseFlags(f, args)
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
	f.Visit(func(flag *pflag.Flag) { given = append(given, flag) })
	return given
}

// HelpAllFlag requests the full help. The measuring commands have many flags, so plain --help lists
// only the common flags.
const HelpAllFlag = "--help-all"

// flagGroup is a section of the help text.
type flagGroup struct {
	title string
	names []string // flag names, without the leading --
}

// commonFlags lists the flags that plain --help shows for matrix run, ab and aa. Each flag belongs to at most
// one group. Any flag not listed here counts as rare.
var commonFlags = []flagGroup{
	{"what to compare", []string{"base", "head", "base-set", "head-set", "base-target", "head-target", "arm", "commits", "canary", "unequal"}},
	{"what to measure", []string{"grid", "only", "set", "trials", "pairs", "budget"}},
	{"your own server", []string{"broker", "target", "token", "tls-ca", "system", "serve", "build", "repo", "keep-server"}},
	{"session and output", []string{"dry-run", "resume", "session-dir", "label", "markdown", "explain", "no-explain", "no-report"}},
}

// GroupedFlags returns the usage text of the common flags, grouped under their headings. If includeRare is
// set, the remaining flags follow under the heading "rare".
func GroupedFlags(flags *pflag.FlagSet, includeRare bool) string {
	var text strings.Builder
	for _, group := range commonFlags {
		text.WriteString(group.usage(flags))
	}
	if !includeRare {
		text.WriteString(HelpAllFlag + " also lists the rare flags: timeouts, seeds, binaries and more\n")
		return text.String()
	}
	text.WriteString(rareFlags(flags).usage(flags))
	return strings.TrimSuffix(text.String(), "\n") // no blank line after the last group
}

// usage returns the group's heading, the usage of its flags and a blank line. It skips the names that flags
// does not define, and returns "" if none is left.
func (g flagGroup) usage(flags *pflag.FlagSet) string {
	defined := &pflag.FlagSet{}
	for _, name := range g.names {
		if f := flags.Lookup(name); f != nil {
			defined.AddFlag(f)
		}
	}
	if !defined.HasFlags() {
		return ""
	}
	return fmt.Sprintf("%s:\n%s\n", g.title, defined.FlagUsages())
}

// rareFlags returns the group of all flags that commonFlags does not list.
func rareFlags(flags *pflag.FlagSet) flagGroup {
	rare := flagGroup{title: "rare"}
	flags.VisitAll(func(f *pflag.Flag) {
		if !isCommonFlag(f.Name) {
			rare.names = append(rare.names, f.Name)
		}
	})
	return rare
}

func isCommonFlag(name string) bool {
	for _, group := range commonFlags {
		if slices.Contains(group.names, name) {
			return true
		}
	}
	return false
}
