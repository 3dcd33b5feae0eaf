package compare_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/analysis/internal/compare"
	"felix/internal/judge/contrast"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/testkit/casetest"
	"felix/internal/testkit/racetest"
)

// counts are the totals of one trial. One that is 0 is unknown.
type counts struct{ warmup, deliveries, rss, allocated, allocs, wire float64 }

func (c counts) set(r *runrecord.Record) {
	known := func(n float64) *int64 { return optional.NonZero(int64(n)) }
	r.Counts.Delivered, r.Rates.WireBytesSent = int64(c.deliveries), known(c.wire)
	r.Config.Broker = map[string]runrecord.Setting{"log_capacity": {Value: 1024, From: "default"}}
	casetest.NoAnomalies(r)
	r.Anomalies.Warmup.Published = int64(c.warmup)
	r.Processes = []runrecord.Process{{Name: "broker", MaxRSSBytes: known(c.rss), AllocBytes: known(c.allocated), Allocs: known(c.allocs)}}
}

func TestWhichCountsAreJudged(t *testing.T) {
	const deliveries = 1000
	traffic := []string{"traffic"}
	for _, tt := range []struct {
		name   string
		c      workload.Case
		ofHead float64 // deliveries
		want   []string
	}{
		{"one message at a time", workload.Case{}, deliveries, []string{"RSS", "allocated", "allocs", "traffic"}},
		{"a shorter trial", workload.Case{}, 0.9 * deliveries, traffic},
		{"a running server", workload.Case{Topology: workload.TopologyExternal}, deliveries, traffic},
		{"saturated", workload.Case{Batch: 64, Load: workload.LoadSaturate}, deliveries, traffic},
		{"a flood", workload.Case{Batch: 64}, deliveries, nil},
		{"a fixed rate", workload.Case{Load: workload.LoadOpen, Rate: 1000}, deliveries, nil},
	} {
		session := func(deliveries float64) compare.Side {
			var records []*runrecord.Record
			for range 5 {
				records = append(records, casetest.Latency(tt.c, 100, counts{2000, deliveries, 30e6, 1e6, 4e3, 7e5}.set))
			}
			return side("", records)
		}
		var got []string
		for _, r := range compared(t, session(deliveries), session(tt.ofHead)).Rows {
			if r.Counted {
				got = append(got, r.Label)
			}
		}
		slices.Sort(got)
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: %s", tt.name, diff)
		}
	}
}

// recordedCounts returns the real sessions in a file, after a change to the counts of each trial.
func recordedCounts(t *testing.T, file string, change func(*counts)) map[int]compare.Side {
	t.Helper()
	text, err := os.ReadFile("testdata/" + file + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	trials := map[int][]*runrecord.Record{}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var session, fanout int
		var p50 float64
		var c counts
		var ofFiles, speed, p99, ack int64
		var noise runrecord.Noise
		const ifAbsent = " 0 0 0 0 unknown"
		if _, err := fmt.Sscan(line+ifAbsent, &session, &fanout, &p50, &c.warmup, &c.deliveries, &c.rss, &c.allocated, &c.allocs, &c.wire,
			&ofFiles, &speed, &p99, &ack, &noise.Grade); err != nil {
			t.Fatal(err)
		}
		change(&c)
		r := casetest.Latency(workload.Case{Payload: 256, Fanout: fanout}, p50/1000, c.set)
		if r.Server().FileRSSBytes = optional.NonZero(ofFiles); speed > 0 {
			casetest.AtSpeed(1)(r)
			r.Speed.PerSec, r.Host.Noise, r.Latency.EndToEnd.P99Ns = speed, &noise, &p99
			r.Latency.AckRTT = casetest.Latency(workload.Case{}, float64(ack)/1000).Latency.EndToEnd
		}
		trials[session] = append(trials[session], r)
	}
	sessions := map[int]compare.Side{}
	for number, records := range trials {
		sessions[number] = side(file, records)
	}
	return sessions
}

func findsCount(c *compare.Comparison) bool {
	return slices.ContainsFunc(c.Rows, func(r compare.Row) bool {
		pooled := slices.ContainsFunc(c.Pools, func(p compare.Pool) bool { return p.Metric == r.Metric && p.Change.Significant })
		return r.Counted && (pooled || r.Change().Significant)
	})
}

func TestCountsOfRealSessions(t *testing.T) {
	for _, tt := range []struct {
		system, name string
		change       func(*counts)
		least, most  float64 // share of the comparisons in which a count differs
	}{
		{"felix", "equal", func(*counts) {}, 0, 0.05},
		{"felix", "a warm-up that leaves the log to fill", func(c *counts) { c.warmup, c.allocated = 500, 3*c.allocated }, 0, 0.05},
		{"nats", "equal", func(*counts) {}, 0, 0.05},
		// In these sessions the allocated bytes of trials deviate by up to 16 %, and the allocations by up to 6 %.
		{"felix", "50 % more allocated", func(c *counts) { c.allocated *= 1.5 }, 0.9, 1},
		{"felix", "20 % more allocs", func(c *counts) { c.allocs *= 1.2 }, 0.9, 1},
		{"felix", "10 % more traffic", func(c *counts) { c.wire *= 1.1 }, 0.9, 1},
		{"felix", "30 % more RSS", func(c *counts) { c.rss *= 1.3 }, 0.9, 1},
		{"nats", "twice the RSS", func(c *counts) { c.rss *= 2 }, 0.9, 1},
	} {
		var found, all float64
		heads := recordedCounts(t, tt.system+"-counts", tt.change)
		for i, base := range recordedCounts(t, tt.system+"-counts", func(*counts) {}) {
			for k, head := range heads {
				if i == k {
					continue
				}
				all++
				if c := compared(t, base, head); findsCount(c) && beginsWithDifference(c) {
					found++
				}
			}
		}
		t.Logf("%s, %s: a count differs in %v of %v comparisons", tt.system, tt.name, found, all)
		if all == 0 || found < tt.least*all || found > tt.most*all {
			t.Errorf("%s, %s: want a share of %v to %v", tt.system, tt.name, tt.least, tt.most)
		}
	}
}

func isWorseIn(c *compare.Comparison, m runrecord.Metric) bool {
	return slices.ContainsFunc(c.Pools, func(p compare.Pool) bool { return p.Metric == m && p.Change.Finding() == contrast.Worse }) ||
		slices.ContainsFunc(c.Rows, func(r compare.Row) bool { return r.Metric == m && r.Finding == contrast.Worse })
}

func TestPlantedCostsOfRealSessions(t *testing.T) {
	for system, metric := range map[string]runrecord.Metric{"felix": runrecord.AllocBytesPerDelivery, "nats": runrecord.PeakDataBytes} {
		equal, planted := recordedCounts(t, system+"-equal", func(*counts) {}), recordedCounts(t, system+"-planted", func(*counts) {})
		var found, different, alike int
		for i, base := range equal {
			for k, head := range planted {
				if isWorseIn(compared(t, base, head), metric) {
					found++
				}
				if i >= k {
					continue
				}
				for _, c := range []*compare.Comparison{compared(t, base, equal[k]), compared(t, planted[i], head)} {
					if alike++; beginsWithDifference(c) {
						different++
						t.Logf("sessions %d and %d: %s", i, k, c.Conclusion())
					}
				}
			}
		}
		unlike := len(equal) * len(planted)
		t.Logf("%s: %d of %d comparisons find the plant, and %d of %d equal ones differ", system, found, unlike, different, alike)
		if alike == 0 || 10*found < 9*unlike || 20*different > alike {
			t.Errorf("%s: want at least 90 %%, and at most 5 %%", system)
		}
	}
}

func TestCountsShareTheRisk(t *testing.T) {
	racetest.Only(t, racetest.Simulations)
	const comparisons = 2000
	rng, wrong := rand.New(rand.NewPCG(17, 18)), 0
	around := func(c counts) counts {
		draw := func(n float64) float64 { return n * math.Exp(0.01*rng.NormFloat64()) }
		return counts{c.warmup, c.deliveries, draw(c.rss), draw(c.allocated), draw(c.allocs), draw(c.wire)}
	}
	session := func() compare.Side {
		records := simulated{cases: 2, trials: 5, scatter: 0.02, luck: 0.02}.session(rng, 100, 1)
		typical := around(counts{2000, 1000, 30e6, 1e6, 4e3, 7e5})
		for _, r := range records {
			around(typical).set(r)
		}
		return side("", records)
	}
	for range comparisons {
		if beginsWithDifference(compared(t, session(), session())) {
			wrong++
		}
	}
	t.Logf("%d of %d comparisons differ", wrong, comparisons)
	if wrong > comparisons/20 {
		t.Error("want at most 5 %")
	}
}
