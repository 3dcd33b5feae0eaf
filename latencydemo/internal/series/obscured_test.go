package series

import (
	"strings"
	"testing"

	"felix/internal/judge/pairing"
	"felix/internal/judge/proviso"
	"felix/internal/plan/workload"
	"felix/internal/testkit/casetest"
)

func TestObscuredPercentileIsMarkedBesideAProbe(t *testing.T) {
	for obscured, want := range map[int]string{1: "us   n=4", 5: "us (bench)"} {
		var pairs []*pairing.Pair
		for _, r := range casetest.WithObscuredP99(obscured, 5) {
			pairs = append(pairs, &pairing.Pair{Base: casetest.WithObscuredP99(0, 1)[0], Head: r})
		}
		c, probe := pairs[0].Head.Case.Case, workload.Case{Probe: workload.ProbeRelay}
		var b strings.Builder
		if printPaired(&b, c, probe, summarize(c, probe, pairs), proviso.Set{}, false); !strings.Contains(b.String(), want) {
			t.Errorf("%d of 5 pairs are obscured: want %q in\n%s", obscured, want, &b)
		}
	}
}

func TestFirstLineOfSeveralTrialsNamesAnObscuredPercentile(t *testing.T) {
	var b strings.Builder
	printStatistics(&b, casetest.WithObscuredP99(3, 3), false)
	if first, _, _ := strings.Cut(b.String(), "\n"); !strings.HasSuffix(first, "p99 may be the bench's") {
		t.Errorf("the first line hides it:\n%s", &b)
	}
}
