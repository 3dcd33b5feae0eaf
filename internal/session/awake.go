package session

import (
	"context"
	"slices"

	"felix/internal/workload"
)

// awakeFlag controls whether latencydemo, the benchmark program, keeps idle CPUs from halting,
// which saves wake-up time. A latencydemo of an older commit lacks the flag.
const awakeFlag = "--awake"

// EqualiseAwake makes all sides of a comparison treat idle CPUs alike. A side that lacks --awake would
// look slower than the others, so if there is one, EqualiseAwake turns the feature off for all. It
// reports whether any setting changed.
func EqualiseAwake(ctx context.Context, arms ...*Arm) (changed bool) {
	lacksFlag := func(a *Arm) bool { return !a.knowsAwake(ctx) }
	if !slices.ContainsFunc(arms, lacksFlag) {
		return false
	}
	for _, a := range arms {
		if a.Grid.DisableAwake() {
			changed = true
		}
		a.cellByKey = nil // invalidate the cache: the keys include the awake setting
	}
	return changed
}

// withoutAwake removes "--awake off" from args if the arm's latencydemo does not know the flag.
// Such a latencydemo lets idle CPUs halt anyway.
func (a *Arm) withoutAwake(args []string) []string {
	flagAt := slices.Index(args, awakeFlag)
	if flagAt < 0 {
		return args
	}
	valueAt := flagAt + 1
	if args[valueAt] != workload.AwakeOff.String() || a.knowsAwake(context.Background()) {
		return args
	}
	return slices.Delete(args, flagAt, valueAt+1)
}

func (a *Arm) knowsAwake(ctx context.Context) bool { return a.Knows(ctx, awakeFlag, "off") }
