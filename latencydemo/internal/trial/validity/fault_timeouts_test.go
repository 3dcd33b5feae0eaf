package validity

import (
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/internal/trial/control"
	"felix/latencydemo/internal/trial/role"
)

// No publish succeeds after the fault.
func TestWhoIsBlamedForAMissingRecovery(t *testing.T) {
	const second = int64(time.Second)
	for _, tt := range []struct {
		why                      string
		lastArrival, lastTimeout int64 // seconds
		want                     finding.Code
	}{
		{"acks take longer than we wait", 120, 120, finding.CodeTimeoutTooShort},
		{"nothing arrives", 5, 120, finding.CodeNotRecovered},
		{"our clients have waited", 120, 5, finding.CodeNotRecovered},
	} {
		j := &judgement{}
		j.Fault = control.NewFaultWatch(resolved(t, workload.Case{}), 0)
		j.Fault.StruckAt, j.Fault.EndedAt = 1, second
		for now := second; !j.Fault.Over; now += second {
			if f := j.Fault.Update(now, role.Progress{}, []role.SubscriberProgress{{Measured: min(now, tt.lastArrival*second)}}); f.Found() {
				j.Add(f)
			}
		}
		j.Results.Pubs = &role.Result{Timeouts: []role.Timeout{{At: tt.lastTimeout * second, Settings: "ack_timeout=1s"}}}
		judgeTimeouts(j)
		if reasons := j.verdict.Findings.Reasons(); len(reasons) != 1 || reasons[0].Code != tt.want || !j.verdict.Findings.Has(finding.CodeTimeoutExpired) {
			t.Errorf("%s: %v, want %v", tt.why, j.verdict.Findings, tt.want)
		}
	}
}

func TestOnlyATimeoutNearTheEndOfAStopIsNamed(t *testing.T) {
	for at, want := range map[int64]string{110: "", 119: "timeout=19s", 121: ""} {
		j := &judgement{}
		j.Results.Pubs = &role.Result{Timeouts: []role.Timeout{{At: at, Settings: "timeout=19s"}}}
		if got := j.TimeoutThatEnded(runrecord.Stop{AtNs: 100, Ns: 20}); got != want {
			t.Errorf("a timeout at %d: %q, want %q", at, got, want)
		}
	}
}
