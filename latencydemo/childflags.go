package main

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// With --repeat or --against, latencydemo runs each trial (benchmark run) in a child process. This
// file derives the child's command line from the parent's.

// outputFlags choose where records are written.
var outputFlags = []string{"json", "out", "session"}

// parentFlags are handled by the parent and are not passed to children.
var parentFlags = append([]string{"repeat", "same-process", "no-wait"}, outputFlags...)

// withoutFlags returns args without the named flags and their values. For example, removing "repeat"
// from "--repeat 5 --batch 64" leaves "--batch 64". f must already have parsed args successfully.
func withoutFlags(f *pflag.FlagSet, args []string, names ...string) []string {
	_, others := partitionFlags(f, args, names)
	return others
}

// onlyFlags returns only the named flags in args, with their values.
func onlyFlags(f *pflag.FlagSet, args []string, names ...string) []string {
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
