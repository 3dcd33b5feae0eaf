package runrecord_test

import (
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/record/runrecord"
)

func TestWhichStallsAreTheServers(t *testing.T) {
	const ms = int64(time.Millisecond)
	for _, tt := range []struct {
		name    string
		episode runrecord.Episode
		lateNs  int64 // of the bench
		want    float64
	}{
		{"stopped", runrecord.Episode{MaxNs: 150 * ms, Cause: runrecord.EpisodeServerStopped}, 0, 75e6},
		{"elsewhere", runrecord.Episode{MaxNs: 150 * ms, Cause: runrecord.EpisodeUnknown}, 0, 75e6},
		{"a hiccup", runrecord.Episode{MaxNs: 30 * ms, Cause: runrecord.EpisodeUnknown}, 0, 0},
		{"the machine", runrecord.Episode{MaxNs: 150 * ms, Cause: runrecord.EpisodeMachine}, 0, 0},
		{"the bench", runrecord.Episode{MaxNs: 150 * ms, Cause: runrecord.EpisodeBench}, 150 * ms, 0},
		{"planned", runrecord.Episode{MaxNs: 150 * ms, Cause: runrecord.EpisodeServerStopped, Evidence: runrecord.Evidence{Planned: "--fault"}}, 0, 0},
		{"the machine, for half the run", runrecord.Episode{MaxNs: 60_000 * ms, Cause: runrecord.EpisodeMachine}, 0, math.NaN()},
		{"a bench that is late all the time", runrecord.Episode{}, 60_000 * ms, math.NaN()},
	} {
		r := &runrecord.Record{Growth: &runrecord.Growth{}, EpisodeTotals: &runrecord.EpisodeTotals{}}
		r.Rates.WindowNs = int64(2 * time.Minute)
		r.OwnDelays = &runrecord.OwnDelays{Processes: []runrecord.ProcessDelays{{NsByCause: map[string]int64{"waiting": tt.lateNs}}}}
		r.EpisodeTotals.AddStall(&tt.episode)
		if diff := cmp.Diff(tt.want, runrecord.Stalls.Value(r), cmpopts.EquateNaNs()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
