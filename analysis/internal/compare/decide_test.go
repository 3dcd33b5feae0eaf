package compare_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/judge/contrast"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
)

func compared(t *testing.T, base, head compare.Side) *compare.Comparison {
	t.Helper()
	c, err := compare.Sessions(base, head)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func beginsWithDifference(c *compare.Comparison) bool {
	first := c.Conclusion()
	return strings.Contains(first, " is worse") || strings.Contains(first, " is better") || strings.HasSuffix(first, "results are unclear")
}

// recorded returns the eight real sessions of a system, with every latency multiplied by factor.
func recorded(t *testing.T, system string, factor float64) (sessions []compare.Side) {
	t.Helper()
	text, err := os.ReadFile("testdata/" + system + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	var trials [8][]*runrecord.Record
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var session, payload int
		var speed, p50, p99, ack float64
		if _, err := fmt.Sscan(line, &session, &payload, &speed, &p50, &p99, &ack); err != nil {
			t.Fatal(err)
		}
		r := casetest.Latency(workload.Case{Payload: payload}, factor*p50/1000, casetest.AtSpeed(1))
		r.Speed.PerSec, r.Latency.EndToEnd.P99Ns = int64(speed), to(int64(factor*p99))
		if ack > 0 {
			r.Latency.AckRTT = casetest.Latency(workload.Case{}, factor*ack/1000).Latency.EndToEnd
		}
		trials[session-1] = append(trials[session-1], r)
	}
	for _, records := range trials {
		sessions = append(sessions, side(system, records))
	}
	return sessions
}

// The machine was restless: the p50 of these equal sessions differs by up to 87 % for Felix, and 54 % for NATS. So 30 % more
// latency is mostly within their luck, and leastFound only guards the little power there is.
func TestRealSessionsOfOneBuild(t *testing.T) {
	for system, leastFound := range map[string]int{"felix": 3, "nats": 15} {
		sessions, slower := recorded(t, system, 1), recorded(t, system, 1.3)
		var different, found int
		for i, base := range sessions {
			for k, head := range sessions {
				if i < k && beginsWithDifference(compared(t, base, head)) {
					different++
				}
				if i != k && strings.Contains(compared(t, base, slower[k]).Conclusion(), "is worse than") {
					found++
				}
			}
		}
		t.Logf("%s: %d of 28 equal comparisons differ, and %d of 56 find 30 %% more latency", system, different, found)
		if different > 2 || found < leastFound {
			t.Errorf("%s: want at most 2, and at least %d", system, leastFound)
		}
	}
}

// simulated describes sessions. Its deviations are those of logarithms.
type simulated struct {
	cases, trials int
	scatter       float64 // between trials
	luck          float64 // shared by a whole session, and unseen by the speed check
	speed         float64 // of the machine, between sessions and between trials
	wild          float64 // share of the trials that take three times as long
}

func (s simulated) session(rng *rand.Rand, us float64, fanout int) (records []*runrecord.Record) {
	draw := func(deviation float64) float64 { return math.Exp(deviation * rng.NormFloat64()) }
	m := casetest.Machine{Rand: rng, Speed: draw(s.speed), Varies: s.speed, Power: 2, Rest: s.scatter}
	us *= draw(s.luck)
	for i := range s.cases * s.trials {
		own := us
		if rng.Float64() < s.wild {
			own *= 3
		}
		r := m.Trial(workload.Case{Payload: 64 + i/s.trials, Fanout: fanout}, own)
		r.Trial, r.Latency.EndToEnd.P99Ns = to(1+i%s.trials), to(int64(float64(*r.Latency.EndToEnd.P99Ns)*draw(2*s.scatter)))
		records = append(records, r)
	}
	return records
}

func TestFirstLineOfEqualBuilds(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	for cases, comparisons := range map[int]int{2: 2000, 120: 200} {
		for _, tt := range []struct {
			name   string
			paired bool
			simulated
		}{
			{"steady", false, simulated{trials: 5, scatter: 0.02, luck: 0.02}},
			{"restless", false, simulated{trials: 5, scatter: 0.09, luck: 0.04, speed: 0.05}},
			{"wild", false, simulated{trials: 5, scatter: 0.09, luck: 0.04, wild: 0.01}},
			{"levels", true, simulated{trials: 6, scatter: 0.09}},
		} {
			tt.cases = cases
			comparisons := comparisons
			if tt.paired { // these use nearly all of their risk of 4 %, which a smaller sample cannot tell from 5 %
				comparisons = max(comparisons, 3000)
			}
			rng, wrong := rand.New(rand.NewPCG(5, 6)), 0
			last := side("a", tt.session(rng, 100, 1))
			for range comparisons {
				var c *compare.Comparison
				if tt.paired {
					all, _, err := compare.Levels(side("", tt.session(rng, 100, 1), tt.session(rng, 100, 2)), "fanout", "")
					if err != nil {
						t.Fatal(err)
					}
					c = all[0]
				} else {
					next := side("b", tt.session(rng, 100, 1))
					c, last = compared(t, last, next), next
				}
				if beginsWithDifference(c) {
					wrong++
				}
			}
			t.Logf("%s, %d cases: %d of %d comparisons differ", tt.name, cases, wrong, comparisons)
			if wrong > comparisons/20 {
				t.Errorf("%s, %d cases: want at most 5 %%", tt.name, cases)
			}
		}
	}
}

func TestManyCases(t *testing.T) {
	s, rng := simulated{cases: 60, trials: 5, scatter: 0.07}, rand.New(rand.NewPCG(7, 8))
	base := side("a", s.session(rng, 100, 1))
	oneSlow := s.session(rng, 100, 1)
	copy(oneSlow, s.session(rng, 350, 1)[:s.trials])
	for _, tt := range []struct {
		head []*runrecord.Record
		want string
	}{
		{s.session(rng, 100, 1), "Cannot tell whether b differs from a: p50 could be from "},
		{s.session(rng, 118, 1), "% higher over all 60 cases"},
		{oneSlow, "b is worse than a in "},
	} {
		c := compared(t, base, side("b", tt.head))
		if !strings.Contains(c.Conclusion(), tt.want) {
			t.Errorf("%q, want %q", c.Conclusion(), tt.want)
		}
		for _, r := range c.Rows {
			if change := r.Change(); change.Significant != change.ExcludesOne() {
				t.Errorf("%s: %s beside %s", r.Case, r.Finding, change.Interval())
			}
		}
	}
}

func TestSpeedMakesNoFinding(t *testing.T) {
	m := casetest.Machine{Rand: rand.New(rand.NewPCG(1, 2)), Speed: 1, Varies: 0.05, Power: 2, Rest: 0.02}
	base := m.Trials(12, 100, 64, 256)
	m.Speed = 1.15
	c := compared(t, side("a", base), side("b", m.Trials(12, 138, 64, 256)))
	if beginsWithDifference(c) || c.Rows[0].Finding != contrast.Unclear {
		t.Errorf("%s; the first row is %s", c.Conclusion(), c.Rows[0].Finding)
	}
}

func TestMoreLatencyIsFoundOnACalmerMachine(t *testing.T) {
	s, rng, found := simulated{cases: 2, trials: 5, scatter: 0.07, luck: 0.03, speed: 0.01}, rand.New(rand.NewPCG(9, 10)), 0
	for range 200 {
		c := compared(t, side("a", s.session(rng, 100, 1)), side("b", s.session(rng, 130, 1)))
		if strings.Contains(c.Conclusion(), "is worse than") {
			found++
		}
	}
	t.Logf("%d of 200 comparisons find 30 %% more latency", found)
	if found < 160 {
		t.Error("want at least 80 %")
	}
}

func TestNextCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	session := func(dir string, files ...string) compare.Side {
		s := side(dir, floods(fast))
		s.Session = &store.Session{Dir: dir, Kind: store.SessionKindGrid}
		for _, name := range files {
			if _, err := store.WriteFile(dir, name, nil); err != nil {
				t.Fatal(err)
			}
		}
		return s
	}
	base := session("results/a", store.GridFile)
	for want, head := range map[string]compare.Side{
		"results/a 'results/b c'": session("results/b c", store.GridFile),
		"results/a ./main":        session("main", store.GridFile),
		"--base c --head c " + strings.Join(flood(1).Case.Args(), " "): session("only-records"),
	} {
		if diff := cmp.Diff("matrix ab "+want, compared(t, base, head).Next()); diff != "" {
			t.Error(diff)
		}
	}
}
