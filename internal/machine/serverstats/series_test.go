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

func TestJoinKeepsPeakAndTrough(t *testing.T) {
	for _, rss := range [][]int64{{9, 1, 5}, {1, 9, 5}, {5, 9, 1}, {9, serverstats.Unknown, 1}, {serverstats.Unknown, 1, 9}} {
		at := func(i int) serverstats.Sample { return serverstats.Sample{ServerRSSBytes: rss[i]} }
		for _, s := range []serverstats.Sample{at(0).Join(at(1)).Join(at(2)), at(0).Join(at(1).Join(at(2)))} {
			if diff := cmp.Diff([2]int64{1, 9}, [2]int64{s.ServerRSSBytes - s.ServerRSSRangeBytes, s.ServerRSSBytes}); diff != "" {
				t.Errorf("%v (-want +got):\n%s", rss, diff)
			}
		}
	}
}

// What a node tells after a silence would make its memory look level during it.
func TestSumKeepsTheSilenceOfOneNode(t *testing.T) {
	const unknown = serverstats.Unknown
	answersAt := func(minutes ...int64) (s serverstats.Series) {
		var start int64
		for _, minute := range minutes {
			end := minute * int64(time.Minute)
			s, start = append(s, serverstats.Sample{End: end, Ns: end - start, ServerRSSBytes: 1}), end
		}
		return s
	}
	for name, tt := range map[string]struct {
		other serverstats.Series
		want  []int64
	}{
		"it is silent for a while": {answersAt(1, 2, 3, 8), []int64{2, 2, 2, unknown, unknown, 2, 2, 2}},
		"it is asked less often":   {answersAt(4, 8), []int64{2, 2, 2, 2, 2, 2, 2, 2}},
	} {
		var got []int64
		for _, s := range answersAt(1, 2, 3, 4, 5, 6, 7, 8).Plus(tt.other) {
			got = append(got, s.ServerRSSBytes)
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
