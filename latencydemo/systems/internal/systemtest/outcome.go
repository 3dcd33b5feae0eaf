package systemtest

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/trialtest"
)

// Outcome is what has become of a load on a server in use.
type Outcome string

const (
	Refused  Outcome = "refused"
	Harmed   Outcome = "harmed"
	Stopped  Outcome = "stopped"
	Doubted  Outcome = "complete, with one doubt"
	Complete Outcome = "complete"
)

// WantOutcome checks the results of a trial.
func WantOutcome(t *testing.T, r *runrecord.Record, err error, want Outcome) {
	t.Helper()
	got := Complete
	switch {
	case finding.CodeOf(err) == finding.CodeNoRoom:
		got = Refused
		t.Log(err)
	case err != nil:
		t.Fatal(err)
	case r.Has(finding.CodeHarmed):
		got = Harmed
		t.Log(r.Reasons)
	case r.Findings.Reasons().Has(finding.CodeNoRoom):
		got = Stopped
		t.Log(r.Reasons)
	default:
		trialtest.MustBeComplete(t, r)
		for _, f := range r.AllFindings() {
			if f.Code == finding.CodeNotRuledOut && got == Doubted {
				t.Errorf("a second doubt: %s", f.Text)
			} else if f.Code == finding.CodeNotRuledOut {
				got = Doubted
			}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("outcome (-want +got):\n%s", diff)
	}
}
