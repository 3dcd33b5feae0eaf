package validity

import (
	"testing"
	"time"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
)

func TestReadAheadThatHeldTheBacklog(t *testing.T) {
	slow := levels.Slows{{Time: time.Millisecond}}
	for name, tt := range map[string]struct {
		slow          levels.Slows
		ahead, behind int64
		warns         bool
	}{
		"it held the backlog":         {slow, 16384, 2100, true},
		"it held a part":              {slow, 500, 2100, true},
		"the server's queue had room": {slow, 16384, 1010, false},
		"it is the usual one":         {slow, 20, 2100, false},
		"no subscriber was slow":      {nil, 16384, 2100, false},
	} {
		j := &judgement{Plan: resolved(t, workload.Case{Payload: 256, Rate: 100, Slow: tt.slow})}
		j.Description.ReadAhead = driver.ReadAhead{Messages: tt.ahead, Usual: 20, ServerQueue: 1000}
		r := &runrecord.Record{Promise: &runrecord.Promise{SlowReader: runrecord.SlowDrops}}
		r.Rates.PeakBacklogBytes = tt.behind * 256
		if j.nameReaderLimits(r); j.verdict.Findings.Has(finding.CodeServerSetting) != tt.warns {
			t.Errorf("%s: findings %v, want a warning: %t", name, j.verdict.Findings, tt.warns)
		}
	}
}
