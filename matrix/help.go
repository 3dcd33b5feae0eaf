package main

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"
)

// helpAllFlag asks for the help with the rare flags too.
const helpAllFlag = "--help-all"

// commonFlags are the flags that --help lists for run, ab and aa, if the command has them. All other flags are rare.
var commonFlags = []struct {
	title string
	names []string
}{
	{"what to compare", []string{"base", "head", "base-set", "head-set", "arm", "canary", "unequal"}},
	{"what to measure", []string{"grid", "only", "set", "trials", "pairs", "budget"}},
	{"the server of another repository", []string{"repo", "build", "serve", "system"}},
	{"session and output", []string{"dry-run", "resume", "session-dir", "markdown", "explain", "no-explain"}},
}

// groupedFlags returns the help of the common flags, in groups. If all is set, the rare flags follow.
func groupedFlags(flags *pflag.FlagSet, all bool) string {
	var b strings.Builder
	listed := map[string]bool{}
	list := func(title string, names []string) {
		group := &pflag.FlagSet{}
		for _, name := range names {
			if f := flags.Lookup(name); f != nil && !listed[name] {
				listed[name] = true
				group.AddFlag(f)
			}
		}
		if group.HasFlags() {
			fmt.Fprintf(&b, "%s:\n%s\n", title, group.FlagUsages())
		}
	}
	for _, g := range commonFlags {
		list(g.title, g.names)
	}
	if !all {
		return b.String() + helpAllFlag + " also lists the rare flags: timeouts, seeds, binaries and more\n"
	}
	var names []string
	flags.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	list("rare", names)
	return strings.TrimSuffix(b.String(), "\n")
}
