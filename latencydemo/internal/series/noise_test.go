package series

import (
	"strings"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/record/runrecord"
)

// Heavy noise heads the result, unless the trial that had it is left out of the figures.
func TestHeavyNoiseHeadsTheResult(t *testing.T) {
	const want = "NOISY       other programs used 89 % of the CPU time in 1 of 2 trials"
	for _, counts := range []bool{true, false} {
		quiet, noisy := rateTrial(flood(t, 4096), 100), rateTrial(flood(t, 4096), 10)
		noisy.Valid, noisy.Host.Noise = counts, &runrecord.Noise{Grade: "contaminated", OthersCPU: new(0.89)}
		var trials, pairs strings.Builder
		printStatistics(&trials, []*runrecord.Record{quiet, noisy}, false)
		printNoiseOfPairs(&pairs, []*pairing.Pair{{Head: quiet, Base: noisy}})
		for _, got := range []string{trials.String(), pairs.String()} {
			if strings.HasPrefix(got, want) != counts || strings.Contains(got, "NOISY") != counts {
				t.Errorf("the noisy trial counts: %t, got\n%s", counts, got)
			}
		}
	}
}
