package drivertest

import (
	"slices"
	"testing"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/runplan"
	"felix/latencydemo/internal/trial/trialtest"
)

// testWork sends batches faster than the subscribers can work them off. Each message must take its time and arrive once, and the
// server must get no blame for the wait.
func testWork(t *testing.T, name workload.System) {
	const each, total = 5 * time.Millisecond, 48
	everybody := levels.SubscriberSet{Stream: levels.All, Index: levels.All}
	c := workload.Case{System: name, Payload: 256, Batch: 8, Rate: 4000, Overload: true, Slow: levels.Slows{{Which: everybody, Time: each}}}
	if name.Traits().Groups {
		c.GroupSize = 2
	}
	r := run(t, c, func(s *runplan.Spec) { s.Sizes.Total = total })
	trialtest.MustBeComplete(t, r)
	most := int64(total)
	if members := r.Subscribers[0].Members; members != nil {
		most = slices.Max(members)
	}
	if took, least := time.Duration(r.Rates.WindowNs), time.Duration(most-1)*each; took < least {
		t.Errorf("a subscriber took up %d messages within %v, want at least %v", most, took, least)
	}
	if !r.Has(finding.CodeSubscribersBusy) || r.HasFault() || r.Counts.Duplicate > 0 {
		t.Errorf("%d duplicates, reasons %q, warnings %q: want only that the subscribers were busy", r.Counts.Duplicate, r.Reasons, r.Warnings)
	}
}
