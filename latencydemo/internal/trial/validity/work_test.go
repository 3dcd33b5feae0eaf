package validity

import (
	"testing"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
)

// The subscriber takes 200 messages a second, and has time to spare on average.
func TestWhoEndsASubscriberInABurst(t *testing.T) {
	for rate, ours := range map[string]bool{"0:3s,400:1s": true, "100:3s,150:1s": false} {
		everybody := levels.SubscriberSet{Stream: levels.All, Index: levels.All}
		c := workload.Case{Payload: 256, Slow: levels.Slows{{Which: everybody, Time: 5 * time.Millisecond}}}
		if err := c.RateProfile.Set(rate); err != nil {
			t.Fatal(err)
		}
		p := resolved(t, c)
		r := &runrecord.Record{Case: p.CaseRecord(), Subscribers: []runrecord.Subscriber{{Delivered: 400}}}
		r.Rates.WindowNs, r.Rates.PeakBacklogBytes = int64(4*time.Second), 200*256
		j := &judgement{Plan: p}
		j.Invalidate(finding.CodeSubscriberEnded, "the server has closed the connection")
		j.judgeWork(r)
		if j.verdict.Findings.Has(finding.CodeSubscribersBusy) != ours || j.verdict.Findings.First(finding.CodeSubscriberEnded).IsFault() == ours {
			t.Errorf("%s: findings %+v; want our subscribers named: %t", rate, j.verdict.Findings, ours)
		}
	}
}
