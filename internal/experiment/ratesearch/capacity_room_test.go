package ratesearch

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// The bench has refused the higher rates, so nothing is known of the server there.
func TestRoomIsNoCapacity(t *testing.T) {
	objective := Objective{Metric: runrecord.P50}
	arm := &session.Arm{AtRate: func(float64) workload.PlannedCase { return workload.PlannedCase{} }}
	search := &Capacity{Arm: arm, First: 1000, Lowest: 10, Kept: func(r *runrecord.Record) bool { return r.Valid }}
	var done []session.Done
	var withoutRoom []*runrecord.Record
	for _, rate := range []float64{1000, 2000, 8000, 4000, 3000} {
		r := &runrecord.Record{Valid: true}
		if r.Case.Rate = rate; rate > 2000 {
			r.Invalidate(finding.CodeNoRoom.Reason("no room"))
			withoutRoom = append(withoutRoom, r)
		}
		done = append(done, session.Done{Record: r})
	}
	type outcome struct {
		GoesOn, AtLeast bool
		Rate, High      *float64
	}
	_, more := search.Next(done, 0)
	result := objective.Result(workload.Case{}, search.Found(done), withoutRoom)
	if diff := cmp.Diff(outcome{AtLeast: true, Rate: new(2000.0)}, outcome{more, result.AtLeast, result.MsgsPerSec, result.High}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
