package session

import (
	"cmp"
	"slices"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
)

// latencydemo refuses a trial in the same way whether the server is gone or only cannot take that case, as when its messages
// are too large. Another case tells the two apart.

// markRefusedCase gives t the finding CodeCaseRefused if its server has refused it, does so again, and takes another case.
// serverIsUp is true if it takes another case at all.
func (s *Session) markRefusedCase(t *endedTrial) (serverIsUp bool) {
	// A server that one side of a comparison starts must run every case. One that stays up leaves no port for a second.
	startsOwn := t.Arm.Target.Serve != "" && len(s.Arms) == 1 && len(s.kept) == 0
	if !t.Arm.Target.Running() && !startsOwn || t.Failure.Found() || t.isScout() || !s.takesAnotherCase(t) {
		return false
	}
	if again := s.askServer(t.Trial); again != nil && again.refused() { // or it was away for a moment
		t.Failure = finding.CodeCaseRefused.Reason("%s", t.Complaint.Message)
	}
	return true
}

// takesAnotherCase reports whether latencydemo has refused t, while a message of another case passes through the same server.
func (s *Session) takesAnotherCase(t *endedTrial) bool {
	ofCase := !t.Failure.Found() || t.Failure.Code == finding.CodeNoRoom
	if !t.refused() || !ofCase || t.Arm.searches() || len(s.Stored.Launch) > 0 {
		return false
	}
	return slices.ContainsFunc(s.likelyCases(t.Trial), func(other int) bool {
		checked := s.askServer(Trial{Arm: t.Arm, Slot: Slot{Case: other, Trial: 1}}, TrialsFollowEnv+"=1")
		return checked != nil && checked.ExitCode == 0
	})
}

// askServer is runCheck for a session that goes on. It returns nil if the session must stop, as after a check that has done harm.
func (s *Session) askServer(t Trial, env ...string) *Ending {
	stops := func() bool { return s.checkErr != nil || s.Stop.Soft.Err() != nil }
	if stops() {
		return nil
	}
	checked, err := s.runCheck(t, env...)
	if err == nil {
		err = checked.damage()
	}
	if s.checkErr = err; stops() {
		return nil
	}
	return checked.Ending
}

// likelyCases returns the cases beside that of t which its server is the most likely to take. They are few, because a server that
// is gone can keep each check waiting.
func (s *Session) likelyCases(t Trial) (cases []int) {
	for _, d := range slices.Backward(s.Done) {
		if d.Arm == t.Arm && d.Case != t.Case && ranToItsEnd(d.Record) {
			return []int{d.Case}
		}
	}
	cells := t.Arm.Grid.Cells
	lightest := slices.MinFunc(cells, func(a, b workload.PlannedCase) int {
		x, y := &a.Case, &b.Case
		return cmp.Or(cmp.Compare(x.LargestMessage(), y.LargestMessage()), cmp.Compare(x.Batch, y.Batch),
			cmp.Compare(x.AllPublishers()+x.Subscribers(), y.AllPublishers()+y.Subscribers()))
	})
	for _, i := range []int{t.Arm.Grid.CellOf(lightest.Key()), 0, len(cells) - 1} {
		if i != t.Case && !slices.Contains(cases, i) {
			cases = append(cases, i)
		}
	}
	return cases
}
