package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/analysis/internal/history"
	"felix/internal/judge/bycase"
	"felix/internal/judge/contrast"
	"felix/internal/judge/gate"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/pairtest"
	"felix/internal/testkit/racetest"
)

// readRealSessions returns the sessions of a file in testdata, in the order in which they ran. The label of each is its neighbour.
func readRealSessions(t *testing.T, system string) (unchanged, planted []compare.Side) {
	t.Helper()
	text, err := os.ReadFile("testdata/beside-" + system + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	trials, hasPlant, neighbours := map[int][]*runrecord.Record{}, map[int]bool{}, map[int]string{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var session int
		var plant bool
		var neighbour string
		r := pairtest.Trial(pairtest.LatencyCase, "", 0)
		r.Pair, r.Latency.AckRTT = new(int), &runrecord.Distribution{N: 1200, P50Ns: new(int64)}
		e := r.Latency.EndToEnd
		if _, err := fmt.Sscan(line, &session, &plant, &neighbour, r.Pair, r.Arm, e.P50Ns, e.P99Ns, r.Latency.AckRTT.P50Ns); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		trials[session], hasPlant[session], neighbours[session] = append(trials[session], r), plant, neighbour
	}
	for n := 1; n <= len(trials); n++ {
		x := &gate.Experiment{Arms: []gate.Arm{{Name: "base", Build: nightsBuild(0)}, {Name: "head", Build: nightsBuild(n)}}}
		s := compare.Side{Label: neighbours[n], Session: &store.Session{Kind: store.SessionKindAB}, Cells: bycase.Group(trials[n])}
		if s.Beside = compare.CasesBeside(s.Session, x, s.Cells); hasPlant[n] {
			planted = append(planted, s)
		} else {
			unchanged = append(unchanged, s)
		}
	}
	return unchanged, planted
}

// Beside a second bench on the same processors, the pairs of Felix scatter by 10 to 25 %, and ten of them cannot show 10 %. So
// the plant need not be found in those sessions, but they count for the false alarms.
func TestCompareRealSessionsBesideABase(t *testing.T) {
	racetest.Heavy(t)
	var alarms, equal int
	for _, system := range []string{"felix", "nats"} {
		unchanged, planted := readRealSessions(t, system)
		all := slices.Concat(unchanged, planted)
		var found, withPlant int
		for k, head := range all {
			for i, base := range all[:k] {
				c, err := compare.Sessions(base, head)
				if err != nil {
					t.Fatal(err)
				}
				has := func(d contrast.Finding) bool {
					return slices.ContainsFunc(c.Rows, func(r compare.Row) bool { return r.Finding == d })
				}
				switch sameBuild := k < len(unchanged) || i >= len(unchanged); {
				case sameBuild:
					if equal++; has(contrast.Worse) || has(contrast.Better) {
						alarms++
					}
				case base.Label != "bench" && head.Label != "bench":
					if withPlant++; has(contrast.Worse) && !has(contrast.Better) {
						found++
					}
				}
			}
		}
		t.Logf("%s: the plant is found in %d of %d comparisons; so far %d of %d equal ones differ", system, found, withPlant, alarms, equal)
		if withPlant == 0 || 10*found < 9*withPlant {
			t.Errorf("%s: the plant is found in %d of %d comparisons, want 90 %%", system, found, withPlant)
		}
	}
	if 20*alarms > equal {
		t.Errorf("%d of %d comparisons of equal builds differ, want at most 5 %%", alarms, equal)
	}
}

func TestHistoryOfRealSessionsBesideABase(t *testing.T) {
	for _, system := range []string{"felix", "nats"} {
		t.Run(system, func(t *testing.T) {
			unchanged, planted := readRealSessions(t, system)
			all := slices.Concat(unchanged, planted)
			var steps [][2]int
			for _, s := range history.Build(all, history.Options{Level: history.DefaultLevel}).Series {
				for _, c := range s.Changes {
					steps = append(steps, [2]int{c.From, c.At})
				}
			}
			if diff := cmp.Diff([][2]int{{len(unchanged) - 1, len(unchanged)}}, slices.Compact(steps)); diff != "" {
				t.Errorf("the sessions between which the history has a step (-want +got):\n%s", diff)
			}
		})
	}
}
