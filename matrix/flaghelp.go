package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// helpAllFlag requests the full help. The measuring commands have many flags, so plain --help lists
// only the common flags.
const helpAllFlag = "--help-all"

// flagGroup is a section of the help text.
type flagGroup struct {
	title string
	names []string // flag names, without the leading --
}

// commonFlags lists the flags that plain --help shows for matrix run, ab and aa. Each flag belongs to at most
// one group. Any flag not listed here counts as rare.
var commonFlags = []flagGroup{
	{"what to compare", []string{"base", "head", "base-set", "head-set", "arm", "canary", "unequal"}},
	{"what to measure", []string{"grid", "only", "set", "trials", "pairs", "budget"}},
	{"the server of another repository", []string{"repo", "build", "serve", "system"}},
	{"session and output", []string{"dry-run", "resume", "session-dir", "markdown", "explain", "no-explain"}},
}

// groupedFlags returns the usage text of the common flags, grouped under their headings. If includeRare is
// set, the remaining flags follow under the heading "rare".
func groupedFlags(flags *pflag.FlagSet, includeRare bool) string {
	var text strings.Builder
	for _, group := range commonFlags {
		text.WriteString(group.usage(flags))
	}
	if !includeRare {
		text.WriteString(helpAllFlag + " also lists the rare flags: timeouts, seeds, binaries and more\n")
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
