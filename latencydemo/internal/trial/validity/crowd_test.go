package validity

import (
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

func TestLimitsOfTheCrowdAreNotTheServers(t *testing.T) {
	for _, tt := range []struct {
		cause runrecord.CrowdFailure
		late  int64
		want  finding.Blame
	}{
		{runrecord.CrowdNoFiles, 0, finding.BlameBench},
		{runrecord.CrowdNoPorts, 0, finding.BlameBench},
		{runrecord.CrowdTimeout, 50, finding.BlameBench},
		{runrecord.CrowdNotStarted, 50, finding.BlameBench},
		{runrecord.CrowdTimeout, 3, finding.BlameServer},
		{runrecord.CrowdRefused, 50, finding.BlameServer},
	} {
		j := &judgement{Plan: &runplan.Plan{Spec: runplan.Spec{Case: workload.Case{Churn: 10}}}}
		j.Results.Crowd = &role.Result{Crowd: &role.CrowdResult{Churn: role.Arrivals{
			Tried: 100, Done: 93, Late: tt.late, Failed: map[runrecord.CrowdFailure]role.Failures{tt.cause: {N: 7}},
		}}}
		j.judgeCrowd(&runrecord.Record{})
		if last := j.verdict.Findings[len(j.verdict.Findings)-1]; !last.Invalidates || last.Blame != tt.want || last.Counts.N != 7 {
			t.Errorf("%s with %d late: %+v, want the blame %s", tt.cause, tt.late, last, tt.want)
		}
	}
}
