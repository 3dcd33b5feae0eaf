package main

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// With --repeat or --against, latencydemo runs each trial (benchmark run) in a child process. This file derives the child's
// command line from the parent's.

// hasParent reports whether this process is such a child, started by latencydemo or matrix. The parent prints the results.
func (o *options) hasParent() bool { return o.lockHeld != "" }

// outputFlags choose where records are written.
var outputFlags = []string{"json", "out", "session"}

// parentFlags are handled by the parent and are not passed to children.
var parentFlags = append([]string{"repeat", "same-process", "no-wait"}, outputFlags...)

// withoutFlags returns args without the named flags and their values. For example, removing "repeat" from
// "--repeat 5 --batch 64" leaves "--batch 64". The args must already have been parsed successfully.
func withoutFlags(f *pflag.FlagSet, args []string, names ...string) []string {
	return filterFlags(f, args, func(name string) bool { return !slices.Contains(names, name) })
}

// onlyFlags returns only the named flags in args, with their values.
func onlyFlags(f *pflag.FlagSet, args []string, names ...string) []string {
	return filterFlags(f, args, func(name string) bool { return slices.Contains(names, name) })
}

// filterFlags returns the flags in args that keep accepts, with their values. Positional arguments, such as "probe relay", are
// also passed to keep.
func filterFlags(f *pflag.FlagSet, args []string, keep func(name string) bool) []string {
	kept := []string{}
	for len(args) > 0 {
		if args[0] == "--" { // drop the end-of-flags marker
			args = args[1:]
			continue
		}
		name, _, hasInlineValue := strings.Cut(strings.TrimPrefix(args[0], "--"), "=")
		flag := f.Lookup(name)
		isFlag := strings.HasPrefix(args[0], "--") && flag != nil
		needsValue := isFlag && flag.NoOptDefVal == "" // boolean flags have a NoOptDefVal
		numArgs := 1
		if needsValue && !hasInlineValue && len(args) > 1 { // the value is the next argument
			numArgs = 2
		}
		if keep(name) {
			kept = append(kept, args[:numArgs]...)
		}
		args = args[numArgs:]
	}
	return kept
}
