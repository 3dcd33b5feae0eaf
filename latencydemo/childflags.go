package main

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// hasParent reports whether another process, of latencydemo or matrix, started this one to run a single trial. The parent
// prints the results.
func (o *options) hasParent() bool { return o.lockHeld != "" }

// outputFlags choose where records are written.
var outputFlags = []string{"json", "out", "session"}

// parentFlags are for the process that starts the trials. The processes that run them do not get these flags.
var parentFlags = append([]string{"repeat", "same-process", "no-wait"}, outputFlags...)

// without returns args without the named flags and their values. The args must have been parsed without an error.
func without(f *pflag.FlagSet, args []string, names ...string) []string {
	return filterFlags(f, args, func(name string) bool { return !slices.Contains(names, name) })
}

// only returns the named flags of args, with their values.
func only(f *pflag.FlagSet, args []string, names ...string) []string {
	return filterFlags(f, args, func(name string) bool { return slices.Contains(names, name) })
}

// filterFlags returns the flags of args that keep accepts, with their values. It also asks keep about words that are no flags, such
// as those in "probe relay".
func filterFlags(f *pflag.FlagSet, args []string, keep func(name string) bool) []string {
	kept := []string{}
	for len(args) > 0 {
		if args[0] == "--" { // it only says that no flags follow
			args = args[1:]
			continue
		}
		name, _, hasValue := strings.Cut(strings.TrimPrefix(args[0], "--"), "=")
		known := f.Lookup(name)
		wantsValue := strings.HasPrefix(args[0], "--") && known != nil && known.NoOptDefVal == "" // a switch wants none
		words := 1
		if wantsValue && !hasValue && len(args) > 1 { // the value is the next word
			words = 2
		}
		if keep(name) {
			kept = append(kept, args[:words]...)
		}
		args = args[words:]
	}
	return kept
}
