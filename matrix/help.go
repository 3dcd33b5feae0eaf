package main

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"
)

// helpAllFlag requests the full help. The measuring commands have many flags, so plain --help lists only the common flags.
const helpAllFlag = "--help-all"

// commonFlags lists, by heading, the flags that plain --help shows for matrix run, ab and aa. A command skips the flags that it
// does not define. Any flag not listed here counts as rare.
var commonFlags = []struct {
	title string
	names []string
}{
	{"what to compare", []string{"base", "head", "base-set", "head-set", "arm", "canary", "unequal"}},
	{"what to measure", []string{"grid", "only", "set", "trials", "pairs", "budget"}},
	{"the server of another repository", []string{"repo", "build", "serve", "system"}},
	{"session and output", []string{"dry-run", "resume", "session-dir", "markdown", "explain", "no-explain"}},
}

// groupedFlags returns the usage text of the common flags, grouped under their headings. If includeRare is set, the remaining
// flags follow under the heading "rare".
func groupedFlags(flags *pflag.FlagSet, includeRare bool) string {
	var b strings.Builder
	listed := map[string]bool{}
	writeGroup := func(title string, names []string) {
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
		writeGroup(g.title, g.names)
	}
	if !includeRare {
		return b.String() + helpAllFlag + " also lists the rare flags: timeouts, seeds, binaries and more\n"
	}
	var names []string
	flags.VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	writeGroup("rare", names) // skips the flags already listed
	return strings.TrimSuffix(b.String(), "\n")
}
