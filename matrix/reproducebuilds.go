package main

import (
	"errors"
	"maps"
	"slices"

	"felix/internal/claim"
	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/secret"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/verdict"
	"felix/internal/workload"
)

// findBuilds returns the sources of the base and head builds. Normally both are the build given by --build. If the claim
// compares two commits, those commits are used, and a non-empty obstacle says why they cannot be built here.
func (r *reproduction) findBuilds(o *abOptions) (base, head builds.Source, obstacle string, err error) {
	claimedBase, claimedHead := &r.claimed.Base.Build, &r.claimed.Head.Build
	baseSum, headSum := claimedBase.BinarySHA256, claimedHead.BinarySHA256
	comparesTwoBuilds := baseSum != nil && headSum != nil && *baseSum != *headSum
	if !comparesTwoBuilds {
		base, err = builds.FindSource("--build", o.bin)
		return base, base, "", err
	}
	if o.bin != "" {
		return base, head, "", cli.Usagef("leave --build out", "--build: this claim compares two builds")
	}
	base, err = findCommit(verdict.Base, claimedBase)
	if err != nil {
		return base, head, textWithHint(err), nil
	}
	head, err = findCommit(verdict.Head, claimedHead)
	if err != nil {
		return base, head, textWithHint(err), nil
	}
	return base, head, "", nil
}

// findCommit looks up the commit of build b in this repository. name is "base" or "head".
func findCommit(name string, b *runrecord.Build) (builds.Source, error) {
	if b.Commit == nil || b.Dirty == nil || *b.Dirty {
		return builds.Source{}, errors.New("one of its two builds is no commit, so nobody else can build it")
	}
	return builds.FindSource(name, *b.Commit)
}

// textWithHint returns the message of err, followed by its usage hint, if any.
func textWithHint(err error) string {
	var usageErr *cli.UsageError
	if errors.As(err, &usageErr) && usageErr.Hint != "" {
		return err.Error() + "; " + usageErr.Hint
	}
	return err.Error()
}

// claimArm converts one side of a claim to an arm, the form in which an experiment measures it.
func claimArm(name string, side *claim.Side, source builds.Source) *arm {
	cell := workload.Cell{Name: side.Name, Case: side.Case, Sizes: side.Sizes}
	grid := &workload.Grid{Name: "claim", Cells: []workload.Cell{cell}}
	source.Systems = hasOtherSystems(grid)
	a := &arm{Arm: session.Arm{Name: name, Grid: grid}, source: source, fullGrid: grid}
	for _, variable := range slices.Sorted(maps.Keys(side.Env)) {
		if value := side.Env[variable]; !secret.IsMasked(value) { // a secret comes from this process's environment
			a.Env = append(a.Env, variable+"="+value)
		}
	}
	return a
}
