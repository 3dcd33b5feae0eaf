package episode

import (
	"strings"
	"testing"

	"felix/internal/plan/workload"
	"felix/internal/show/explained/episodetext"
	"felix/internal/testkit/racetest"
)

// inSteps returns a world of four cycles. Its server carries 1,250 messages a second.
func inSteps(t *testing.T, rate string, w world) world {
	t.Helper()
	must(t, w.RateProfile.Set(rate))
	w.lengthNs = 4 * int64(w.RateProfile.Cycle())
	if w.workNs == nil {
		w.workNs = func(int64) int64 { return 800 * us }
	}
	return w
}

func TestAPlannedLoadIsNoEpisode(t *testing.T) {
	lossy := func(r *Run) { r.Lossy = true }
	for name, w := range map[string]world{
		"carried":           inSteps(t, "100:3s,600:1s", world{}),
		"too much":          inSteps(t, "100:3s,2000:1s", world{}),
		"a little too much": inSteps(t, "100:3s,1270:1s", world{}),
		"mostly behind":     inSteps(t, "2000:1s,500:1200ms", world{}),
		"two bursts":        inSteps(t, "100:2s,1800:1s,100:2s,2500:500ms", world{}),
		"random":            inSteps(t, "100:3s,2000:1s", world{Case: workload.Case{Arrival: workload.ArrivalPoisson}}),
		"fanout":            inSteps(t, "100:3s,2000:1s", world{Case: workload.Case{Fanout: 3}}),
		"no subscribers":    inSteps(t, "100:3s,2000:1s", world{Case: workload.Case{NoSubscribers: true}}),
		"silence":           inSteps(t, "0:3s,2000:1s,0:2s", world{}),
		"silence and loss":  inSteps(t, "0:3s,500:1s,2:2s", world{edit: lossy}),
	} {
		for seed := range uint64(seeds) {
			if episodes, _ := Find(w.run(t, seed)); len(episodes) > 0 {
				t.Errorf("%s, seed %d: episodes %q", name, seed, explanations(episodes))
			}
		}
	}
}

func TestAStallAmongStepsIsFoundAndBlamed(t *testing.T) {
	const length, overloading = 300 * ms, "100:3s,2000:1s"
	for _, rate := range []string{"100:3s,600:1s", overloading} {
		for when, at := range map[string]int64{
			"in a calm step": 6000 * ms, "just before a burst": 6650 * ms, "in a burst": 7300 * ms, "in its backlog": 8200 * ms,
		} {
			planted := spans(at, length)
			for want, w := range map[string]world{
				"server stopped: frozen": {frozen: planted}, "server stopped: asleep": {asleep: planted},
				"bench: ": {benchFrozen: planted}, "network: ": {loss: planted}, "server busy": {busy: planted},
			} {
				if w.loss != nil && rate == overloading && at > 7*second {
					continue // the server works off its queue meanwhile
				}
				t.Run(rate+"/"+when+"/"+want, func(t *testing.T) {
					e := only(t, inSteps(t, rate, w).run(t, 1))
					if !strings.HasPrefix(episodetext.Explanation(&e), want) || !near(e.AtNs, at, 100*ms) {
						t.Errorf("at %d ms: %s", e.AtNs/ms, episodetext.Explanation(&e))
					}
				})
			}
		}
	}
}

func TestAStallInEveryBurstIsNoHabit(t *testing.T) {
	w := inSteps(t, "100:2500ms,2000:1s,100:500ms", world{frozen: every(4*second, 200*ms, 16*second)})
	if episodes, totals := Find(w.run(t, 1)); len(episodes) != 4 || !near(totals.PeriodNs, 4*second, 50*ms) {
		t.Errorf("episodes %q, want four with a period", explanations(episodes))
	}
}

func TestOneBurstThatIsFarSlowerIsAnEpisode(t *testing.T) {
	w := inSteps(t, "100:3s,1500:1s", world{workNs: func(at int64) int64 {
		if 7*second < at && at < 9*second {
			return 3 * ms
		}
		return 800 * us
	}})
	if e := only(t, w.run(t, 1)); !near(e.AtNs, 7*second, 150*ms) {
		t.Errorf("an episode at %d ms", e.AtNs/ms)
	}
}

// After an hour, an interval is longer than some steps.
func TestHoursOfBursts(t *testing.T) {
	racetest.Heavy(t)
	const inBurst, inCalm = 7203_300 * ms, 8002_000 * ms
	w := inSteps(t, "20:3s,200:1s", world{workNs: func(int64) int64 { return 8 * ms }})
	w.lengthNs, w.frozen = 9000*second, append(spans(inBurst, 300*ms), spans(inCalm, 300*ms)...)
	episodes, _ := Find(w.run(t, 1))
	if len(episodes) != 2 || !near(episodes[0].AtNs, inBurst, 100*ms) || !near(episodes[1].AtNs, inCalm, 100*ms) {
		t.Errorf("%d episodes: %.400q", len(episodes), strings.Join(explanations(episodes), "; "))
	}
}
