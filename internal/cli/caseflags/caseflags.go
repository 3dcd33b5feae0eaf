// Package caseflags defines the flags that describe a case, and what the server of a command means for its cases. Every
// command that measures uses it.
package caseflags

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
)

// mark is the annotation of the flags of this package.
const mark = "case"

// Add declares the flags, except those whose name f already uses for something else.
func Add(f *pflag.FlagSet, flags []workload.Flag) {
	for _, v := range flags {
		if f.Lookup(v.Name) != nil {
			continue
		}
		flag := f.VarPF(v.Value, v.Name, "", v.Help)
		flag.Annotations = map[string][]string{mark: nil}
		if v.Value.Type() == "bool" {
			flag.NoOptDefVal = "true" // the flag needs no value
		}
	}
}

// AddAll declares all flags of a case, and resets c to their defaults.
func AddAll(f *pflag.FlagSet, c *workload.Case, sizes *workload.Sizes) {
	*c = workload.NewCase()
	Add(f, c.Flags())
	addWorkload(f)
	Add(f, sizes.Flags())
}

// Levels returns what the given flags of f say about the case. Call ReadWorkload first.
func Levels(f *pflag.FlagSet) (levels []grid.Level) {
	f.VisitAll(func(flag *pflag.Flag) { levels = append(levels, LevelsOf(flag)...) }) // Visit misses those of a workload file
	return levels
}

// LevelsOf is Levels for one flag.
func LevelsOf(flag *pflag.Flag) (levels []grid.Level) {
	if !flag.Changed || !Is(flag) || slices.Contains(WorkloadFlags, flag.Name) {
		return nil
	}
	text := flag.Value.String()
	switch value := flag.Value.(type) {
	case *workload.Settings:
		for _, key := range slices.Sorted(maps.Keys(*value)) {
			levels = append(levels, grid.Level{Factor: strings.TrimSuffix(flag.Name, "-set") + "." + key, Text: (*value)[key]})
		}
		return levels
	case *workload.PayloadFile: // its level is a digest
		text = value.Arg()
	}
	if flag.Value.Type() == "bool" { // a switch that is off has no text
		text = cmp.Or(text, "false")
	}
	return []grid.Level{{Factor: strings.ReplaceAll(flag.Name, "-", "_"), Text: text}}
}

// Is reports whether this package has declared the flag, which may be nil.
func Is(flag *pflag.Flag) bool {
	if flag == nil {
		return false
	}
	_, marked := flag.Annotations[mark]
	return marked
}
