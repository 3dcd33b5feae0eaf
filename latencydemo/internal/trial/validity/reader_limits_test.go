package validity

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/trial/runplan"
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

func TestWhyASubscriberWasCutOff(t *testing.T) {
	const (
		limit, deadline = "; the server limits slow readers with size 8mb", "; the server limits slow readers with time 10s"
		defect          = "; its backlog was within the server's limits, but it has a defect"
		limits, log     = "check the server's limits for slow readers", "look for the client in the server's log"
	)
	for name, tt := range map[string]struct {
		backlog                             int64
		flawed, timed, unlimited, saturates bool
		text, hint                          string
	}{
		"beyond the limit":           {backlog: 40e6, text: limit, hint: limits},
		"beyond it, with a defect":   {backlog: 40e6, flawed: true, text: limit, hint: limits},
		"far below it":               {backlog: 1e6, hint: log},
		"below it, with a defect":    {backlog: 1e6, flawed: true, text: defect, hint: "upgrade"},
		"below it, with a deadline":  {backlog: 1e6, timed: true, text: deadline, hint: limits},
		"the lead has kept it below": {backlog: 40e6, saturates: true, flawed: true, text: defect, hint: "upgrade"},
		"there is no limit":          {backlog: 40e6, unlimited: true, flawed: true, text: defect, hint: "upgrade"},
		"no socket was full":         {backlog: 1e3, flawed: true, hint: log},
	} {
		c, r := workload.Case{Payload: 256, Rate: 100}, &runrecord.Record{Promise: &runrecord.Promise{SlowReader: runrecord.SlowCutOff}}
		if tt.saturates {
			c = workload.Case{Payload: 256, Load: workload.LoadSaturate}
		}
		j := &judgement{Plan: resolved(t, c)}
		d := &j.Description
		d.ReaderLimits, d.MaxBacklog = map[string][]string{runrecord.SlowCutOff: {"size 8mb"}}, runplan.SafeBacklog{Shared: 6e6}
		if tt.flawed {
			d.CutsOff = driver.Defect{Text: "it has a defect", Hint: "upgrade"}
		}
		if tt.timed {
			d.AnyBacklogLimits = map[string][]string{runrecord.SlowCutOff: {"time 10s"}}
		}
		if tt.unlimited {
			r.Promise.SlowReader = runrecord.SlowCatchUp
		}
		j.MeasureStart, r.Rates.PeakBacklogBytes = 1, tt.backlog
		for range 2 { // polls
			j.Invalidate(finding.CodeSubscriberEnded, "ended")
		}
		j.nameReaderLimits(r)
		found := j.verdict.Findings.Distinct()
		if diff := cmp.Diff([]string{"ended" + tt.text, tt.hint}, append(found.Texts(), found[0].Hint)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
