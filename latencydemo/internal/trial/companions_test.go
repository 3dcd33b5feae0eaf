package trial

import (
	"testing"

	"felix/internal/plan/workload"
	"felix/latencydemo/internal/trial/runplan"
)

// A trial is torn down even if its set-up has failed at once.
func TestCompanionsEndWhatTheyHaveNotBegun(t *testing.T) {
	x := newTrial(&runplan.Plan{Spec: runplan.Spec{Case: workload.Case{Churn: 5}, Pprof: runplan.Profiles{runplan.ProfileCPU}}})
	defer x.release()
	if o := x.tearDown(t.Context()); len(x.log.Findings) > 0 || o.Results.Crowd != nil {
		t.Errorf("findings %v, and the result %v of a crowd", x.log.Findings, o.Results.Crowd)
	}
}
