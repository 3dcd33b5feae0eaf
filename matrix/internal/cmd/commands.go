package cmd

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Stored cases have only the digests of their commands. To measure them again, the user repeats --setup and --fault.

// TakeCommands moves each --setup and --fault to o.Commands, so that they no longer describe a case or a server.
func (o *Options) TakeCommands() {
	_ = o.Flags.ParseAll(o.Args, func(flag *pflag.Flag, text string) error { // they have been parsed before
		if flag.Name == "setup" || flag.Name == "fault" {
			o.Commands, flag.Changed = append(o.Commands, [2]string{flag.Name, text}), false
		}
		return nil
	})
	o.Target.Setup, o.Case.Fault = "", workload.Fault{}
}

// CheckCommands returns an error if one of o.Commands is none of the stored cases, or if a command of theirs is missing.
// owner names what has stored them. It also restores the values of their labelled variables.
func (o *Options) CheckCommands(owner string, cases []workload.PlannedCase) error {
	for _, given := range o.Commands {
		var c workload.PlannedCase
		factor := given[0]
		if err := c.Set(factor, given[1]); err != nil {
			return cli.Usagef("give it as it was", "--%s: %w", factor, err)
		}
		if !slices.ContainsFunc(cases, func(stored workload.PlannedCase) bool { return stored.Level(factor) == c.Level(factor) }) {
			return cli.Usagef("give it exactly as it was, or leave --"+factor+" out", "%s has no case with --%s %s",
				owner, factor, phrase.Shell(c.Level(factor)))
		}
	}
	if missing := commandFlags(cases, (*workload.Case).MissingCommands); len(missing) > 0 && !o.DryRun {
		return CommandsMissing(owner, missing)
	}
	return o.restoreLevels(owner, cases)
}

// HasCommand reports whether one of o.Commands spells out the sealed command.
func (o *Options) HasCommand(sealed string) bool {
	return slices.ContainsFunc(o.Commands, func(given [2]string) bool {
		return !secret.IsMasked(given[1]) && strings.HasSuffix(secret.Level(given[0], given[1]), sealed)
	})
}

// CommandFlags returns the flags that --resume needs again for the commands of the cases, sealed.
func CommandFlags(cases []workload.PlannedCase) []string {
	return commandFlags(cases, (*workload.Case).SealedCommands)
}

func commandFlags(cases []workload.PlannedCase, of func(*workload.Case) []string) (flags []string) {
	for i := range cases {
		for flag := range slices.Chunk(of(&cases[i].Case), 2) {
			if !slices.Contains(flags, flag[1]) {
				flags = append(flags, flag...)
			}
		}
	}
	return flags
}

// CommandsMissing returns the error for the lack of the given flags, whose commands are sealed.
func CommandsMissing(owner string, flags []string) error {
	return cli.Usagef("add, with each command as it was: "+phrase.Shell(flags...), "%s stores only the digest of a command, so it needs it again", owner)
}
