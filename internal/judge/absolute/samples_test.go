package absolute_test

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli"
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
		"a short time":      {workload.Case{Rate: 300}, workload.Sizes{Duration: time.Second}, "use --duration 4s"},
		"just enough":       {workload.Case{Rate: 1000}, workload.Sizes{Duration: time.Second}, ""},
		"many subscribers":  {workload.Case{Rate: 300, Fanout: 4}, workload.Sizes{Duration: time.Second}, ""},
		"a small total":     {workload.Case{}, workload.Sizes{Total: 100}, "use --total 1100"},
		"an unknown rate":   {workload.Case{}, workload.Sizes{Duration: time.Millisecond}, ""},
		"an automatic size": {workload.Case{Rate: 300}, workload.Sizes{}, ""},
	} {
		var limits absolute.Limits
		if err := limits.Set("p99 < 5ms"); err != nil {
			t.Fatal(err)
		}
		hint, planned := "", workload.PlannedCase{Case: pairtest.Resolved(tt.c).Case, Sizes: tt.sizes}
		if refusal, refused := errors.AsType[*cli.UsageError](limits.Check(runrecord.CaseOfPlan(&planned))); refused {
			hint = refusal.Hint
		}
		if diff := cmp.Diff(tt.want, hint); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
