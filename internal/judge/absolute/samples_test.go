package absolute_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/absolute"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/pairtest"
)

func TestLimitOnAPercentileNeedsItsSamples(t *testing.T) {
	for name, tt := range map[string]struct {
		c     workload.Case
		sizes workload.Sizes
		want  string
	}{
		"a short time":      {workload.Case{Rate: 300}, workload.Sizes{Duration: time.Second}, "--limit: p99 needs 1000 samples, and a trial has 300: use --duration 4s"},
		"just enough":       {workload.Case{Rate: 1000}, workload.Sizes{Duration: time.Second}, ""},
		"many subscribers":  {workload.Case{Rate: 300, Fanout: 4}, workload.Sizes{Duration: time.Second}, ""},
		"a small total":     {workload.Case{}, workload.Sizes{Total: 100}, "--limit: p99 needs 1000 samples, and a trial has 100: use --total 1100"},
		"an unknown rate":   {workload.Case{}, workload.Sizes{Duration: time.Millisecond}, ""},
		"an automatic size": {workload.Case{Rate: 300}, workload.Sizes{}, ""},
	} {
		var limits absolute.Limits
		if err := limits.Set("p99 < 5ms"); err != nil {
			t.Fatal(err)
		}
		planned := workload.PlannedCase{Case: pairtest.Resolved(tt.c).Case, Sizes: tt.sizes}
		if diff := cmp.Diff(tt.want, strings.Join(limits.Shortages(runrecord.CaseOfPlan(&planned)), "\n")); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
