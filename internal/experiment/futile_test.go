package experiment

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/cli"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/session"
)

// Every pair of such a comparison was run, and then it asked for more.
func TestCaseThatCannotBeValidGetsNoFurtherTrial(t *testing.T) {
	c, err := workload.Case{Payload: 256, Load: workload.LoadSaturate}.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	type result struct {
		Trials int
		Hint   string
	}
	tooSmall := finding.CodeUndersized.Reason("undersized")
	for name, tt := range map[string]struct {
		arms   int
		lasts  time.Duration
		second finding.Finding // of the second arm
		want   result
	}{
		"repeats":            {1, time.Second, tooSmall, result{Trials: 1}},
		"pairs":              {2, time.Second, tooSmall, result{2, tooSmall.Hint}},
		"a near miss":        {2, 1900 * time.Millisecond, tooSmall, result{Trials: 8}},
		"a fault is pursued": {2, time.Second, finding.CodeCrash.Reason("crash"), result{Trials: 8}},
	} {
		arms := []*session.Arm{testArm("base", 1), testArm("head", 1)}[:tt.arms]
		s := simulation{Plan: Plan{Config: session.Config{Arms: arms}, Pairs: &Pairs{Arms: arms}}}
		s.trial = func(trial session.Trial) (*runrecord.Record, time.Duration) {
			r := &runrecord.Record{Valid: true, Case: runrecord.Case{Case: c, Total: new(int64(20_000))}, Rates: runrecord.Rates{WindowNs: int64(tt.lasts)}}
			r.Invalidate(map[string]finding.Finding{"base": tooSmall, "head": tt.second}[trial.Arm.Name])
			return r, time.Second
		}
		x, err := s.measure(t, []Policy{&Repeats{Trials: 4}, Paired{Last: 3}}[tt.arms-1])
		if diff := cmp.Diff(tt.want, result{len(x.Done()), cli.HintFor(err)}); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
