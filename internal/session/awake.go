package session

import (
	"context"
	"slices"

	"felix/internal/workload"
)

// SameAwake makes all arms (the sides of a comparison) treat idle CPUs alike. The benchmark program, latencydemo, can keep
// CPUs from halting (--awake), which saves wake-up time. An arm built from an older commit lacks the flag and would look
// slower, so if there is such an arm, SameAwake turns the feature off for all arms. It reports whether any setting changed.
func SameAwake(ctx context.Context, arms ...*Arm) (changed bool) {
	lacksFlag := func(a *Arm) bool { return !a.knowsAwake(ctx) }
	if !slices.ContainsFunc(arms, lacksFlag) {
		return false
	}
	for _, a := range arms {
		changed = a.Grid.DisableAwake() || changed
		a.cellByKey = nil // invalidate the cache: the keys include the awake setting
	}
	return changed
}

func (a *Arm) knowsAwake(ctx context.Context) bool { return a.Knows(ctx, "--awake", "off") }

// Knows reports whether the arm's latencydemo accepts flag with the given value. It runs the binary once per flag and caches
// the answer.
func (a *Arm) Knows(ctx context.Context, flag, value string) bool {
	known, cached := a.knownFlags[flag]
	if !cached {
		_, _, err := queryBinary(ctx, a.Binary, nil, flag, value, "--version")
		known = err == nil
		if a.knownFlags == nil {
			a.knownFlags = map[string]bool{}
		}
		a.knownFlags[flag] = known
	}
	return known
}

// withoutAwake removes "--awake off" from args if the arm's latencydemo does not know the flag.
func (a *Arm) withoutAwake(args []string) []string {
	i := slices.Index(args, "--awake")
	hasAwakeOff := i >= 0 && args[i+1] == workload.AwakeOff.String()
	if hasAwakeOff && !a.knowsAwake(context.Background()) {
		return slices.Delete(args, i, i+2)
	}
	return args
}
