package main

import (
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"felix/internal/claim"
	"felix/internal/cli"
)

// runClaims implements "analysis claims check", which keeps the benchmark results quoted in Markdown pages verifiable. Each
// measured figure must be followed by the name of a claim, a file written by "analysis claim" that holds the same figure:
//
//	0.996 [0.962, 1.042] n=12<!-- claim relay-4k -->
//
// Violations are printed to stdout and result in exit code 1.
func runClaims(args []string, stdout io.Writer, say func(string, ...any)) error {
	f := pflag.NewFlagSet("claims", pflag.ContinueOnError)
	claimsDir := f.String("claims", "results/reference", "directory that holds the claims, as NAME.json")
	const about = "analysis claims check PAGE|DIR… looks for measured figures on Markdown pages: intervals, rates,\n" +
		"percentiles, CPU costs and sample sizes. Behind each one must stand the name of its claim, as in\n" +
		"0.996 [0.962, 1.042] n=12<!-- claim relay-4k -->, and the claim must have that figure."
	if done, err := parseFlags(f, args, about, stdout); done || err != nil {
		return err
	}
	const hint = "run analysis claims check README.md docs/"
	if f.Arg(0) != "check" {
		return cli.Usagef(hint, "claims %s: want check", f.Arg(0))
	}
	if f.NArg() < 2 {
		return cli.Usagef(hint, "no page given")
	}
	problems, numChecked, err := claim.CheckPages(*claimsDir, f.Args()[1:]...)
	if err != nil {
		return &cli.UsageError{Err: err, Hint: hint}
	}
	for _, p := range problems {
		fmt.Fprintln(stdout, p)
	}
	if len(problems) > 0 {
		say("hint: write <!-- claim NAME --> behind a figure, and <!-- run ID --> or <!-- example --> above a code block. A limit\n" +
			"begins with at most or at least. docs/claims.md tells more.")
		return exitCodeError(1)
	}
	say("every measured figure has its claim; claims checked: %d", numChecked)
	return nil
}
