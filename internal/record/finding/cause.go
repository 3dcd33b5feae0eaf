package finding

import (
	"cmp"
	"slices"
)

// Cause says why a trial is not valid. It is a disturbance, which says nothing about the system, or else a fault.
type Cause string

// Faults of the system.
const (
	CauseNoStart     Cause = "no start"
	CauseCrash       Cause = "crash"
	CauseHang        Cause = "hang"
	CauseCorrupt     Cause = "corrupt messages"
	CauseDoubled     Cause = "doubled messages"
	CauseReordered   Cause = "reordered messages"
	CauseRefused     Cause = "refused messages"
	CauseLost        Cause = "lost messages"
	CauseUndelivered Cause = "undelivered messages" // missing, but not shown to be lost
	CauseCutOff      Cause = "client cut off"
	CauseBehind      Cause = "fell behind"         // the system did not carry the load
	CauseUnexpected  Cause = "unexpected messages" // delivered, although refused or never sent
	// CauseUnexplained is for records of other releases. It counts as a fault, because nothing shows that the system was sound.
	CauseUnexplained Cause = "unexplained"
)

// Disturbances.
const (
	CauseInterrupted    Cause = "interrupted"
	CauseSuspended      Cause = "suspension"
	CauseNotReached     Cause = "not reached"
	CauseUnfairSlices   Cause = "unfair slices"
	CauseLateGenerator  Cause = "late generator"
	CauseUnchecked      Cause = "no final read" // nothing is known to be missing, or to be there
	CauseBenchFailed    Cause = "bench failure"
	CauseUndersized     Cause = "undersized"
	CauseUnsuitableCase Cause = "unsuitable case"
)

// IsFault reports whether c is a fault of the system. That includes any cause that this build does not know.
func (c Cause) IsFault() bool {
	return !slices.ContainsFunc(codeInfos, func(row CodeInfo) bool { return row.Cause == c && !row.Blame.OfSystem() })
}

// arrivedWrongly reports whether c is about messages that the bench has seen, and not about ones that it misses.
func (c Cause) arrivedWrongly() bool {
	return c == CauseCorrupt || c == CauseDoubled || c == CauseReordered
}

// Main returns the finding that explains the others best. all must not be empty.
func (all Findings) Main() Finding {
	return slices.MinFunc(all, func(a, b Finding) int { return cmp.Compare(a.rank(), b.rank()) })
}

// rank is that of the code, but what only follows from another finding comes last.
func (f Finding) rank() int {
	if f.Blame != f.Code.Info().Blame && !f.IsFault() {
		return len(codeInfos)
	}
	return f.Code.rank()
}

// Cause returns the cause of a trial that f makes invalid, and "" for a warning. It is a fault exactly if f is one.
func (f Finding) Cause() Cause {
	switch cause := f.Code.Info().Cause; {
	case !f.Invalidates:
		return ""
	case cause != "" && cause.IsFault() == f.IsFault():
		return cause
	case f.IsFault():
		return CauseUnexplained
	}
	return CauseBenchFailed
}
