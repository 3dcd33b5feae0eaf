package control

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/runsize"
	"felix/latencydemo/internal/measure"
)

func TestRunGoesOnWhileItsRateSettles(t *testing.T) {
	type outcome struct {
		Seconds  float64
		Unsteady bool
	}
	for _, tt := range []struct {
		name  string
		later int64 // bytes a poll from the first second on, after 100
		cap   int64
		want  outcome
	}{
		{"level", 100, 0, outcome{2, false}},
		{"the machine loses a fifth", 80, 0, outcome{3.6, false}},
		{"the rate halves", 50, 0, outcome{4, true}},
		{"the user's cap ends it", 80, 1, outcome{2, true}},
	} {
		w := LengthWatch{Sizing: runsize.Sizing{Saturating: true, MaxDeliveries: tt.cap}}
		var r runsize.RunProgress
		for ; !w.Over(r, r.RunBytes); r.Elapsed += 10 * time.Millisecond {
			if r.Deliveries++; r.Elapsed < time.Second {
				r.RunBytes += 100
			} else {
				r.RunBytes += tt.later
			}
		}
		_, unsteady := w.flow.Unsteady(measure.SteadyTolerance)
		if diff := cmp.Diff(tt.want, outcome{r.Elapsed.Round(100 * time.Millisecond).Seconds(), unsteady}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
