package episode

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/levels"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
)

func TestSignsOfMisleadingEpisodes(t *testing.T) {
	type signs = []runrecord.EpisodeSign
	var cycles []Span // in which Redis expires keys
	for at := 3 * second; at < 4*second; at += 100 * ms {
		cycles = append(cycles, spans(at, 28*ms)...)
	}
	stalled := workload.Case{Rate: 500, Fanout: 3, Stall: levels.Stalls{{At: time.Second, For: 2 * time.Second}}}
	for name, tt := range map[string]struct {
		world
		want signs
	}{
		"many short spells of work":    {world{Case: open, busy: cycles}, signs{runrecord.SignCPU}},
		"many short waits":             {world{Case: open, asleep: cycles}, signs{""}},
		"loss at the end of --stall":   {world{Case: stalled, loss: spans(2*second, second)}, signs{runrecord.SignPlanned}},
		"loss in the midst of --stall": {world{Case: stalled, loss: spans(2*second, 400*ms)}, signs{runrecord.SignPlanned, runrecord.SignLoss}},
	} {
		episodes, _ := Find(tt.run(t, 2))
		var got signs
		for _, e := range episodes {
			got = append(got, e.Evidence.Sign)
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
