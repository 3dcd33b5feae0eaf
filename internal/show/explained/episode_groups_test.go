package explained_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/record/runrecord"
	"felix/internal/show/explained"
	_ "felix/internal/testkit/hermetic"
)

func TestHeadlineTellsADelayFromALength(t *testing.T) {
	long := runrecord.Episode{AtNs: 2e9, DurationNs: 600e6, MaxNs: 35e6, PeriodNs: 5e9, Cause: runrecord.EpisodeMachine}
	stop := runrecord.Episode{AtNs: 2e9, DurationNs: 600e6, MaxNs: 598e6, Cause: runrecord.EpisodeServerStopped}
	for want, episodes := range map[string][]runrecord.Episode{
		"At 2.0 s the machine held messages up for up to 35.0 ms, in an episode of 600 ms":         {long},
		"Every 5.00 s the machine held messages up for up to 35.0 ms, in episodes of up to 600 ms": {long, long},
		"At 2.0 s the server stopped for 600 ms":                                                   {stop},
	} {
		if diff := cmp.Diff(want, explained.Headline(episodes)); diff != "" {
			t.Error(diff)
		}
	}
}
