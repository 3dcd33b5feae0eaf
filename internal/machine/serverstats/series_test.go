package serverstats_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/serverstats"
	"felix/internal/small/thin"
	_ "felix/internal/testkit/hermetic"
)

func TestADayStaysBoundedAndKeepsItsGaps(t *testing.T) {
	const second, day, pauseEvery, gapEvery = int64(time.Second), 86_400, 197, 5000
	type sums struct{ CPUNs, UnseenNs, Pauses, Lowest, Highest int64 }
	for _, detail := range []thin.Detail{thin.Full, thin.Outline} {
		want := sums{Lowest: 1000, Highest: 1002}
		var series serverstats.Series
		for i := range int64(day) {
			if i%gapEvery == gapEvery-1 {
				want.UnseenNs += second
				continue
			}
			s := serverstats.Gap(i*second, (i+1)*second)
			s.ServerCPUNs, s.CollectorNs, s.ServerRSSBytes = second/10, 0, 1000+i%3
			if i%pauseEvery == 0 {
				s.CollectorNs = second * 15 / 100
				want.Pauses++
			}
			want.CPUNs += s.ServerCPUNs
			series.Add(detail, s, s) // it counts once
		}
		got := sums{Highest: series.PeakBytes()}
		for _, s := range series {
			if s.ServerCPUNs == serverstats.Unknown {
				got.UnseenNs += s.Ns
				continue
			}
			if got.CPUNs += s.ServerCPUNs; s.CollectorNs > 0 && !s.Thinned {
				got.Pauses++
			}
			if s.Ns >= 3*second {
				got.Lowest = max(got.Lowest, s.ServerRSSBytes-s.ServerRSSRangeBytes)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" || len(series) > thin.Usual/int(detail)+2*int(want.Pauses) {
			t.Errorf("detail %d: %d samples (-want +got):\n%s", detail, len(series), diff)
		}
	}
}
