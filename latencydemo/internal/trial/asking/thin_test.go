package asking

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/small/thin"
)

func TestStepsOfADayStayBoundedAndAddUp(t *testing.T) {
	const second, n, pauseEvery = int64(time.Second), 86_400, 97
	type sums struct{ CPUNs, Answers, Pauses, Lowest, Highest int64 }
	want := sums{Answers: n, Lowest: 1000, Highest: 1002}
	var steps []Step
	for i := range int64(n) {
		s := Step{Span: Span{From: i * second, To: (i + 1) * second}, CPUNs: new(second / 10), CollectorNs: new(int64), ResidentBytes: 1000 + i%3}
		if i%pauseEvery == 0 {
			*s.CollectorNs = second * 15 / 100
			want.Pauses++
		}
		want.CPUNs += *s.CPUNs
		steps = Thinning.Append(steps, s)
	}
	var got sums
	for _, s := range steps {
		got.CPUNs, got.Answers = got.CPUNs+*s.CPUNs, got.Answers+1+int64(s.Joined)
		if *s.CollectorNs > 0 && s.Joined == 0 {
			got.Pauses++
		}
		if s.Joined >= 2 {
			got.Lowest, got.Highest = max(got.Lowest, s.ResidentBytes-s.ResidentRangeBytes), max(got.Highest, s.ResidentBytes)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" || len(steps) > thin.Usual {
		t.Errorf("%d steps (-want +got):\n%s", len(steps), diff)
	}
}
