package input

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/judge/bycase"
	_ "felix/internal/testkit/hermetic"
)

func TestTrialCountsAgreeInNumber(t *testing.T) {
	for want, cases := range map[string][]bycase.MeasuredCase{
		"1 case of 1 valid trial, 1 invalid (1 trial is not in the figures)":    {{N: 1, Invalid: 1}},
		"2 cases of 3 valid trials, 2 failed (2 trials are not in the figures)": {{N: 1}, {N: 2, Failed: 2}},
	} {
		var got string
		SayTrialCounts(cases, func(format string, args ...any) { got = fmt.Sprintf(format, args...) })
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
