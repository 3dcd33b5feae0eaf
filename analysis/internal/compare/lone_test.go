package compare_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/judge/contrast"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/casetest"
)

// singles returns trials of a closed loop around a median of so many us, on a machine with the given time of a wake-up.
func singles(load workload.Load, us float64, wakeNs int64) (trials []*runrecord.Record) {
	for _, off := range []float64{0, 1, -1, 2, -2, 0} {
		trials = append(trials, casetest.Latency(workload.Case{Load: load}, us+off, func(r *runrecord.Record) { r.Host.WakeNs = &wakeNs }))
	}
	return trials
}

func TestWakeupsExplainOnlyTheirShareOfALoneMessage(t *testing.T) {
	for _, tt := range []struct {
		name   string
		us     float64
		wakeNs int64
		want   contrast.Finding
	}{
		{"the machine's slow state", 93, 12_000, contrast.Unclear},
		{"the same change in one state", 93, 9000, contrast.Worse},
		{"more than three wake-ups explain", 105, 12_000, contrast.Worse},
		{"slower although wake-ups are faster", 95, 7000, contrast.Worse},
	} {
		base, head := side("a", singles(workload.LoadAuto, 83, 9000)), side("b", singles(workload.LoadAuto, tt.us, tt.wakeNs))
		if diff := cmp.Diff(tt.want, first(t, base, head).Finding); diff != "" {
			t.Errorf("%s:\n%s", tt.name, diff)
		}
	}
}

func TestTheTwoLoopsAreNotCompared(t *testing.T) {
	acksOnly, lone := singles(workload.LoadClosed, 126, 0), singles(workload.LoadAuto, 105, 0)
	if _, err := compare.Sessions(side("a", acksOnly), side("b", lone)); err == nil || !strings.Contains(err.Error(), "measure the older one again") {
		t.Errorf("got the error %v, want one that tells the two loops apart", err)
	}
	c, err := compare.Sessions(side("a", acksOnly, floods(fast)), side("b", lone, floods(fast)))
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, m := range c.Missing {
		got = append(got, m.Why)
	}
	if diff := cmp.Diff([]string{"in b it also waits for the deliveries", "in a it waits for acks only"}, got); diff != "" {
		t.Error(diff)
	}
}
