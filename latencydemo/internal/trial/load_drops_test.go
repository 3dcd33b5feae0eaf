package trial

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// tellingRarely is a broker that tells its drops after each interval.
type tellingRarely struct {
	noCounters
	began    time.Time
	interval time.Duration
	dropped  uint64
}

func (b tellingRarely) Counters(context.Context) (*role.ServerCounts, error) {
	counts := &role.ServerCounts{DroppedAge: time.Since(b.began) % b.interval}
	if time.Since(b.began) >= b.interval {
		counts.Dropped = b.dropped
	}
	return counts, nil
}

func TestDrainAwaitsTheCountOfDrops(t *testing.T) {
	const s = time.Second
	for name, tt := range map[string]struct {
		published      int64 // of which 100 arrive, in a second
		dropped        uint64
		interval, want time.Duration
		gaveUp, untold bool
	}{
		"nothing is missing": {100, 0, 11 * s, s, false, false},
		"dropped":            {110, 10, 11 * s, 11 * s, false, false},
		"lost":               {110, 9, 11 * s, 11 * s, true, false},
		"never told":         {110, 10, time.Hour, s + role.DropsRenewal, true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := &steadyFlow{perSec: 100, most: 100}
			x := flowLoad(t, workload.Case{Payload: 256, Policy: workload.PolicyProduction}, runplan.Sizes{}, f)
			x.sides.broker = tellingRarely{began: time.Now(), interval: tt.interval, dropped: tt.dropped}
			x.measured = &role.Published{Counts: []int64{tt.published}}
			f.start()
			x.drain(t.Context())
			if took := f.since().Round(s); took != tt.want || (x.log.GaveUp != "") != tt.gaveUp || x.log.Findings.Has(finding.CodeUnobserved) != tt.untold {
				t.Errorf("%s: drained for %v with %q, want %+v", name, took, x.log.Findings.Texts(), tt)
			}
		})
	}
}
