package input

import (
	"slices"
	"sync"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/load"
	"felix/internal/judge/bycase"
	"felix/internal/judge/gate"
	"felix/internal/record/store"
	"felix/internal/small/optional"
)

// BesideBase returns the experiment of a session that has measured one head beside one base, and otherwise nil.
func BesideBase(s *store.Session) *gate.Experiment {
	if s.Kind != store.SessionKindAB || s.IsPart() {
		return nil
	}
	if x, err := gate.ReadExperiment(s.Dir); err == nil && compare.HasOneBase(x) {
		return x
	}
	return nil
}

// MeasuresCommit reports whether an experiment is about its head, and not a test of the gate, a claim or two earlier sessions.
func MeasuresCommit(x *gate.Experiment) bool { return judgesAChange(x) && x.Settles == nil }

// IsForHistory reports whether an experiment has measured every case in full, whatever the verdict.
func IsForHistory(x *gate.Experiment) bool {
	return MeasuresCommit(x) && optional.OrZero(x.Plan).AllPairs
}

// ReadComparedSides is ReadSingleStateSides, but if all sessions have a base, each stands for its head.
func ReadComparedSides(resultsDir string, names []string, say load.Say) (sides []compare.Side, err error) {
	if sides, err = readSides(resultsDir, names, say); err != nil {
		return nil, err
	}
	allHaveBase := !slices.ContainsFunc(sides, func(s compare.Side) bool { return len(s.Beside) == 0 })
	for i, side := range sides {
		if allHaveBase {
			side = side.OnlyHead()
		}
		if sides[i], err = withSingleState(names[i], side); err != nil {
			return nil, err
		}
	}
	return sides, nil
}

// Links returns a function for compare.Side.Links, which reads the sessions of a directory when it is first called.
func Links(resultsDir string) func() []compare.Beside {
	return sync.OnceValue(func() (cases []compare.Beside) {
		sessions, _, _ := store.Sessions(resultsDir) // what cannot be read joins nothing, and the comparison shows the break
		for _, s := range slices.Backward(sessions) {
			if BesideBase(s) == nil {
				continue
			}
			if side, err := ReadCells(bycase.NewGrouper(), s, IgnoreRecord, load.SayNothing); err == nil {
				cases = append(cases, side.Beside...)
			}
		}
		return cases
	})
}
