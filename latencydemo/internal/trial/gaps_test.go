package trial

import (
	"strings"
	"testing"
)

// A process that is really stopped has both a long gap and a SIGCONT. Each of the two must also count alone.
func TestWhichGapsMakeARunInvalid(t *testing.T) {
	for _, tt := range []struct {
		name            string
		gap             gapLine
		invalid, warned bool
	}{
		{"long, as in a paused machine", gapLine{End: 3e9, Ns: 500e6}, true, false},
		{"short, but stopped on purpose", gapLine{End: 3e9, Ns: 60e6, Continued: true}, true, false},
		{"short", gapLine{End: 3e9, Ns: 499e6}, false, true},
		{"before the measurement", gapLine{End: 0.9e9, Ns: 600e6}, false, false},
	} {
		x := &judgement{Plan: &Plan{}, Observed: Observed{measureStart: 1e9, drainEnd: 5e9}}
		x.processes = []processResult{{Name: "subscriber", Gaps: []gapLine{tt.gap}}}
		x.judgeGaps()
		names := func(texts []string) bool { return len(texts) == 1 && strings.Contains(texts[0], "subscriber for ") }
		if names(x.reasons) != tt.invalid || names(x.warnings) != tt.warned {
			t.Errorf("%s: reasons %q, warnings %q; want a reason: %v, a warning: %v", tt.name, x.reasons, x.warnings, tt.invalid, tt.warned)
		}
	}
}
