package validity

import (
	"strings"
	"testing"

	"felix/latencydemo/internal/trial/observe"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/runplan"
)

// A process that is really stopped has both a long gap and a SIGCONT. Each of the two must also count alone.
func TestWhichGapsMakeARunInvalid(t *testing.T) {
	for _, tt := range []struct {
		name            string
		gap             role.GapLine
		invalid, warned bool
	}{
		{"long, as in a paused machine", role.GapLine{End: 3e9, Ns: 500e6}, true, false},
		{"short, but stopped on purpose", role.GapLine{End: 3e9, Ns: 60e6, Continued: true}, true, false},
		{"short", role.GapLine{End: 3e9, Ns: 499e6}, false, true},
		{"before the measurement", role.GapLine{End: 0.9e9, Ns: 600e6}, false, false},
	} {
		x := &judgement{Plan: &runplan.Plan{}, Observed: observe.Observed{Timeline: observe.Timeline{MeasureStart: 1e9, DrainEnd: 5e9}}}
		x.Processes = []role.ProcessResult{{Name: "subscriber", Gaps: []role.GapLine{tt.gap}}}
		x.judgeGaps()
		names := func(texts []string) bool { return len(texts) == 1 && strings.Contains(texts[0], "subscriber for ") }
		if names(x.verdict.Findings.Reasons().Texts()) != tt.invalid || names(x.verdict.Findings.Warnings().Texts()) != tt.warned {
			t.Errorf("%s: reasons %q, warnings %q; want a reason: %v, a warning: %v", tt.name, x.verdict.Findings.Reasons().Texts(), x.verdict.Findings.Warnings().Texts(), tt.invalid, tt.warned)
		}
	}
}
