package series

import (
	"flag"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"felix/internal/judge/compare"
	"felix/internal/judge/pairing"
	"felix/internal/judge/proviso"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	_ "felix/internal/testkit/hermetic"
	"felix/latencydemo/internal/options"
)

func madeUp(c workload.Case, edit func(*runrecord.Record)) *runrecord.Record {
	r := &runrecord.Record{Valid: true, Case: runrecord.Case{Case: c, Key: c.Key()}}
	edit(r)
	return r
}

var rewriteGolden = flag.Bool("rewrite", false, "write testdata/paired.golden anew")

func to[T any](v T) *T { return &v }

// pairsOf returns ten pairs. The rates of the case are about share times those of its probe, and its costs and latencies
// are higher by the same factor.
func pairsOf(c, probe workload.Case, share float64) []*pairing.Pair {
	var pairs []*pairing.Pair
	for i := range 10 {
		drift := 1 + 0.3*float64(i) // the machine gets slower, for both alike
		wobble := 1 + 0.01*float64(i%3-1)
		rate := func(v float64) func(*runrecord.Record) {
			return func(r *runrecord.Record) {
				bytes := int64(1e9)
				r.Rates.DeliveredBytesPerSec, r.Rates.WireBytesPerSec = to(v/drift), to(2.1*v/drift)
				r.Rates.WireBytesSent = to(int64(2.1e9))
				r.Counts.Delivered = bytes / int64(max(r.Case.Payload, 1))
				r.Processes = []runrecord.Process{{UserNs: to(int64(4e17 / v)), SystemNs: to(int64(2e17 / v)), VoluntarySwitches: to(int64(900)), InvoluntarySwitches: to(int64(100))}}
				r.Wakeups = []runrecord.Wakeup{
					{Place: "stream_read", Count: 2000}, {Place: "writer_wake", Count: 3000},
					{Place: "publish_inline", Count: 2000}, {Place: "feeder_step", Count: 2000}, {Place: "writer_write", Count: 3000},
				}
				r.Latency.EndToEnd = &runrecord.Distribution{P50Ns: to(int64(1e13 / v)), P99Ns: to(int64(4e13 / v))}
			}
		}
		pairs = append(pairs, &pairing.Pair{Head: madeUp(c, rate(share*wobble*200e6)), Base: madeUp(probe, rate(200e6))})
	}
	return pairs
}

func contestants(t *testing.T, c workload.Case, against workload.Probe) (kase, probe workload.Case) {
	t.Helper()
	kase, err := c.Resolve()
	if err != nil {
		t.Fatal(err)
	}
	if probe, err = options.ProbeFor(kase, against, workload.TransportQUIC); err != nil {
		t.Fatal(err)
	}
	return kase, probe
}

// Both trials of a pair run on an equally slow machine, so their ratio must not show it. The estimated ratio must be the
// true one, and its interval must contain it.
func TestSummarize(t *testing.T) {
	kase, probe := contestants(t, workload.Case{Payload: 4096, Batch: 64}, workload.ProbeRelay)
	pairs := pairsOf(kase, probe, 0.8)
	failed := &runrecord.Record{}
	pairs = append(pairs, &pairing.Pair{Head: failed, Base: pairs[0].Base}, &pairing.Pair{Head: pairs[0].Head, Base: failed},
		&pairing.Pair{Head: failed, Base: failed})
	s := summarize(kase, probe, pairs)
	if s.Pairs != 10 || s.DroppedByCase != 2 || s.DroppedByProbe != 1 {
		t.Errorf("%d pairs, dropped by case %d and by probe %d, want 10, 2, 1", s.Pairs, s.DroppedByCase, s.DroppedByProbe)
	}
	want := map[string]float64{"payload": 0.8, "wire": 0.8, "CPU user": 1.25, "CPU system": 1.25, "switches": 1, "wake-ups": 1, "p50": 1.25, "p99": 1.25}
	for _, m := range s.Metrics {
		w, ok := want[m.Name]
		if !ok || m.N != 10 || m.Ratio == nil || math.Abs(*m.Ratio-w) > 0.01 || *m.Low > w || *m.High < w || *m.Coverage < 0.9375 {
			t.Errorf("%s: %+v, want %v within its interval", m.Name, m, w)
		}
		delete(want, m.Name)
	}
	if len(want) > 0 {
		t.Errorf("no metric %v", want)
	}
}

// The same pairs have one interval here and in a gate.
func TestIntervalIsThatOfAGate(t *testing.T) {
	kase, probe := contestants(t, workload.Case{Payload: 4096, Batch: 64}, workload.ProbeRelay)
	pairs := pairsOf(kase, probe, 0.98)
	values := pairing.Judged(pairs, runrecord.DeliveredBytesPerSec)
	want := values.Sample(compare.Pairs).At(compare.Level{Within: 0.05, Risk: 0.0125}) // of the main figure of one case
	m := summarize(kase, probe, pairs).Metrics[0]
	if diff := cmp.Diff([]float64{want.Ratio, want.Low, want.High}, []float64{*m.Ratio, *m.Low, *m.High}, cmpopts.EquateApprox(1e-9, 0)); diff != "" {
		t.Error(diff)
	}
}

// A delivery through the broker is compared with half of the probe's round trip.
func TestSummarizeHalfTheRoundTrip(t *testing.T) {
	kase, probe := contestants(t, workload.Case{Payload: 256}, workload.ProbeEchoRelay)
	s := summarize(kase, probe, pairsOf(kase, probe, 1))
	if m := s.Metrics[0]; m.Name != "p50" || math.Abs(*m.Ratio-2) > 0.01 || math.Abs(2**m.Probe-*m.Case) > 0.02**m.Case {
		t.Errorf("p50 first, and twice half the round trip: %+v", m)
	}
}

// With a probe of one hop, rates and costs are compared by bytes on the wire only.
func TestSummarizeOneHop(t *testing.T) {
	kase, probe := contestants(t, workload.Case{Payload: 4096, Batch: 64}, workload.ProbeRaw)
	var names []string
	for _, m := range summarize(kase, probe, pairsOf(kase, probe, 0.5)).Metrics {
		names = append(names, m.Name)
	}
	if got := strings.Join(names, " "); got != "wire CPU user CPU system switches wake-ups" {
		t.Errorf("metrics %q", got)
	}
}

// A single pair has a ratio, but no interval.
func TestPrintOnePair(t *testing.T) {
	kase, probe := contestants(t, workload.Case{Payload: 4096, Batch: 64}, workload.ProbeRelay)
	var b strings.Builder
	printPaired(&b, kase, probe, summarize(kase, probe, pairsOf(kase, probe, 0.8)[:1]), proviso.Set{}, false)
	if text := b.String(); !strings.Contains(text, "n=1 pair") || strings.Contains(text, "[") {
		t.Errorf("want n=1 and no interval:\n%s", text)
	}
}

// Compares the whole output with a file.
func TestPrintPaired(t *testing.T) {
	var b strings.Builder
	for i, tt := range []struct {
		c       workload.Case
		against workload.Probe
		share   float64
	}{
		{workload.Case{Payload: 4096, Batch: 64}, workload.ProbeRelay, 0.8},
		{workload.Case{Payload: 256}, workload.ProbeEchoRelay, 0.9},
		{workload.Case{Payload: 4096, Batch: 64}, workload.ProbeRaw, 0.5},
		{workload.Case{Batch: 64}, workload.ProbeRelay, 0.5}, // messages without a payload
	} {
		kase, probe := contestants(t, tt.c, tt.against)
		pairs := pairsOf(kase, probe, tt.share)
		pairs[9].Base = &runrecord.Record{} // failed
		printPaired(&b, kase, probe, summarize(kase, probe, pairs), proviso.Set{}, i%2 == 1)
		b.WriteByte('\n')
	}
	const golden = "testdata/paired.golden"
	if *rewriteGolden {
		if err := os.WriteFile(golden, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if b.String() != string(want) {
		t.Errorf("go test ./latencydemo/internal/series -run PrintPaired -rewrite\ngot:\n%s\nwant:\n%s", b.String(), want)
	}
}
